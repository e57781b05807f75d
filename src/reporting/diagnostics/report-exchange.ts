/**
 * Serves this host's part of a report, and fetches the parts of other members. A separate process collects one part at
 * a time. Parts are transferred in chunks, so that no message is large enough to delay others.
 */
import type { HandlersOf } from '#src/api/operations.ts';
import type { ReportAnswer, ReportRequest } from '#src/api/types/report.ts';
import { type Cancel, type Millis, pause } from '#src/base/ports.ts';
import type { PartContext } from '../part.ts';

export type ReportExchangeDeps = Pick<PartContext, 'gatherReport' | 'config' | 'rpc' | 'clock'>;

export interface ReportExchange extends HandlersOf<'report'> {
  /** Answers for this host. Never rejects. */
  report(request: ReportRequest): Promise<ReportAnswer>;
}

/** Chunk size in bytes. It is small because a member's sessions also carry its commands. */
export const PIECE_BYTES = 128 * 1024;
/** A part that is not fetched is discarded after this time. */
const KEPT_MS: Millis = 60_000;
/** Longer than the maximum collection time. */
const GATHER_TIMEOUT: Millis = 150_000;
/** Requests are retried because a reply is lost when the view ends. The next view forms within seconds. */
const TRIES = 6;
const PAUSE_MS: Millis = 2_000;

interface Part {
  readonly number: number;
  readonly span: string;
  readonly answer: Promise<ReportAnswer>;
  /** Undefined while the part is being collected. */
  bytes?: Uint8Array;
  /** The last chunk was requested. It may be requested again, but a new report does not have to wait for that. */
  fetched: boolean;
}

export function createReportExchange(deps: ReportExchangeDeps): ReportExchange {
  const { clock, gatherReport: gather } = deps;
  let numbers = 0;
  let current: Part | undefined;
  let forget: Cancel | undefined;

  function keep(part: Part | undefined): void {
    forget?.();
    current = part;
    forget = part === undefined ? undefined : clock.after(KEPT_MS, () => keep(undefined));
  }

  function begin(from: number, to: number): ReportAnswer | Promise<ReportAnswer> {
    if (gather === undefined) return { problem: 'its picketd cannot collect a report' };
    const span = `${from} ${to}`;
    if (current?.fetched === false) {
      // A requester that lost the reply in a view change repeats its request.
      if (current.span === span) return current.answer;
      return { problem: 'it is collecting another report; try again in a minute' };
    }
    const number = ++numbers;
    const answer = gather({ from, to }).then((bytes): ReportAnswer => {
      const isPart = !('problem' in bytes);
      keep(isPart ? { number, span, answer, bytes, fetched: false } : undefined);
      return isPart ? { part: number, pieces: Math.ceil(bytes.length / PIECE_BYTES) } : bytes;
    });
    forget?.();
    current = { number, span, answer, fetched: false };
    return answer;
  }

  function piece(number: number, index: number): ReportAnswer {
    const part = current;
    const start = index * PIECE_BYTES;
    if (part?.bytes === undefined || part.number !== number || start >= part.bytes.length)
      return { problem: 'it no longer has this part of the report' };
    const data = Buffer.from(part.bytes.subarray(start, start + PIECE_BYTES)).toString('base64');
    part.fetched ||= start + PIECE_BYTES >= part.bytes.length;
    keep(part);
    return { data };
  }

  return {
    report: async (request) =>
      'from' in request ? begin(request.from, request.to) : piece(request.part, request.piece),
    async ask(name, request) {
      const node = deps.config().nodes.find((one) => one.name === name)?.id;
      if (node === undefined) return { problem: 'it is not a member of the cluster' };
      const isPiece = 'piece' in request;
      const end = clock.now() + GATHER_TIMEOUT;
      for (let tries = 1; ; tries++) {
        const reply = await deps.rpc().ask(node, 'report', request, isPiece ? undefined : end - clock.now());
        if (!(reply instanceof Error)) return reply;
        const mayRecover =
          reply.kind === 'no-response' || (reply.kind === 'not-member' && (tries > 1 || isPiece));
        if (!mayRecover || tries === TRIES || clock.now() >= end) return { problem: reply.message };
        await pause(clock, PAUSE_MS);
      }
    },
  };
}
