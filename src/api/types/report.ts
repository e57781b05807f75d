/** How the part of one node travels to the node where `picket report` was typed: gathered once, then fetched in pieces. */
import type { Millis } from '#src/host/ports.ts';

/** Wall-clock ms. */
export interface ReportSpan {
  readonly from: Millis;
  readonly to: Millis;
}

export type ReportRequest = ReportSpan | ReportPieceRequest;

export interface ReportPieceRequest {
  /** `part` of the answer to a ReportSpan. */
  readonly part: number;
  /** From 0 on. */
  readonly piece: number;
}

export type ReportAnswer =
  /** The part is ready to be fetched. */
  | { readonly part: number; readonly pieces: number }
  /** A piece, in base64. */
  | { readonly data: string }
  | { readonly problem: string };

/** Gathers the part of this host: a file in gzip, or why there is none. Never rejects. */
export type GatherReport = (span: ReportSpan) => Promise<Uint8Array | { readonly problem: string }>;

export interface ReportControl {
  /** Asks that node, this one included. Never rejects. */
  ask(node: string, request: ReportRequest): Promise<ReportAnswer>;
}
