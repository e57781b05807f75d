/**
 * Serves this host's part of a report, and fetches the parts of other members. A separate process collects one part at
 * a time. Parts are transferred in chunks, so that no message is large enough to delay others.
 */

import type { HandlersOf } from '#src/api/operations.ts';
import type { ReportAnswer, ReportRequest } from '#src/api/types/report.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import { REPORT_QUESTION } from '#src/cluster/base/member-questions.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type Cancel, type Clock, type Millis, pause } from '#src/host/ports.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Member, NodeId } from '#src/membership/types.ts';

export interface ReportExchangeDeps {
  /** `gatherReport` is absent if reports are unsupported. */
  readonly node: Pick<NodeDeps, 'self' | 'gatherReport'>;
  readonly config: () => Pick<ClusterConfig, 'nodes'>;
  readonly membership: () => Pick<Membership, 'agreement'>;
  readonly rpc: () => Pick<ClusterRpc, 'ask'>;
  readonly clock: Clock;
}

export interface ReportExchange extends HandlersOf<'report'> {
  /** Answers for this host. Never rejects. */
  answer(request: unknown): Promise<ReportAnswer>;
}

/** Chunk size in bytes. It is small because a member's sessions also carry its commands. */
export const PIECE_BYTES = 128 * 1024;
/** A part that is not fetched is discarded after this time. */
const KEPT_MS: Millis = 60_000;
/** Longer than the maximum collection time. */
const GATHER_TIMEOUT: Millis = 150_000;
const PIECE_TIMEOUT: Millis = 5_000;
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
  const { clock, node: here } = deps;
  let numbers = 0;
  let current: Part | undefined;
  let forget: Cancel | undefined;

  function keep(part: Part | undefined): void {
    forget?.();
    current = part;
    forget = part === undefined ? undefined : clock.after(KEPT_MS, () => keep(undefined));
  }

  function begin(from: number, to: number): ReportAnswer | Promise<ReportAnswer> {
    const gather = here.gatherReport;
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

  async function answer(request: unknown): Promise<ReportAnswer> {
    const { from, to, part, piece: index } = request as Readonly<Record<string, unknown>>;
    if (isCount(from) && isCount(to)) return begin(from, to);
    if (isCount(part) && isCount(index)) return piece(part, index);
    return { problem: 'its picketd does not understand the request' };
  }

  function memberOf(node: NodeId | undefined): Member | undefined {
    return deps.membership().agreement.activeView?.members.find(({ id }) => id === node);
  }

  async function askMember(
    node: NodeId | undefined,
    request: ReportRequest,
    within: Millis,
  ): Promise<unknown> {
    const member = memberOf(node);
    if (member === undefined) return new Error('it is not a member of the cluster');
    return deps.rpc().ask(member, REPORT_QUESTION, request, within);
  }

  return {
    answer,
    async ask(name, request) {
      const node = deps.config().nodes.find((one) => one.name === name)?.id;
      if (node === here.self.id) return answer(request);
      const isPiece = 'piece' in request;
      const end = clock.now() + GATHER_TIMEOUT;
      for (let tries = 1; ; tries++) {
        const isMember = memberOf(node) !== undefined;
        const reply = await askMember(node, request, isPiece ? PIECE_TIMEOUT : end - clock.now());
        const isOver = tries === TRIES || clock.now() >= end || (tries === 1 && !isMember && !isPiece);
        if (!(reply instanceof Error) || isOver) return asAnswer(reply);
        await pause(clock, PAUSE_MS);
      }
    },
  };
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function asAnswer(answer: unknown): ReportAnswer {
  if (answer instanceof Error) return { problem: answer.message };
  const { part, pieces, data, problem } = answer as Readonly<Record<string, unknown>>;
  if (isCount(part) && isCount(pieces)) return { part, pieces };
  if (typeof data === 'string') return { data };
  if (typeof problem === 'string') return { problem };
  return { problem: 'it runs an older version of Picket that cannot collect reports' };
}
