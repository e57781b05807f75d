/** How a node's part of `picket report` reaches the requesting node: it is collected once, then fetched in pieces. */
import type { Millis } from '#src/base/ports.ts';
import { type Infer, integer, object, text, union } from './schema.ts';

/** Wall-clock ms. */
export interface ReportSpan {
  readonly from: Millis;
  readonly to: Millis;
}

export type ReportRequest = ReportSpan | ReportPieceRequest;

export interface ReportPieceRequest {
  readonly part: number;
  readonly piece: number;
}

export type ReportAnswer = Infer<typeof ReportAnswer>;
export const ReportAnswer = union(
  object({ part: integer('Identifies the part in later requests'), pieces: integer('Number of pieces') }),
  object({ data: text('One piece, in base64') }),
  object({ problem: text('Why the node cannot deliver its part') }),
);

/** Collects this host's part as a gzip file. Never rejects. */
export type GatherReport = (span: ReportSpan) => Promise<Uint8Array | { readonly problem: string }>;
