/** Requests between the coordinator and the members of a view; src/cluster/cluster-rpc.ts carries them. */

import type { CommandResult } from '#src/api/types/commands.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Member, NodeId, View } from '#src/membership/types.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { MemberQuestion } from './member-questions.ts';

export type FenceOrder = Extract<Request, { type: 'fence' }>;
export type ReportRequest = Extract<Request, { type: 'report' }>;

/** Outcome of an order to a member. */
export type Performed =
  | ({ readonly kind: 'done' } & Omit<Extract<Reply, { type: 'performed' }>, 'type' | 'epoch'>)
  /** No answer: the operation may have been carried out or not. */
  | { readonly kind: 'unknown'; readonly reason: string };

export interface ClusterRpc {
  /** As coordinator of `view`: an order to one of its members. Never rejects. */
  order(view: View, node: NodeId, service: string, operation: Operation, target?: NodeId): Promise<Performed>;
  /** As member: tells all other members, without waiting for answers. */
  spread(report: Omit<ReportRequest, 'type' | 'epoch' | 'resource'>): void;
  /**
   * As coordinator of `view`: has another member fence a node. The answer counts in this view only: an Error when the
   * view has ended. Never rejects; waits at most the timeout and a deadtime.
   */
  fence(
    view: View,
    node: NodeId,
    order: Omit<FenceOrder, 'type' | 'epoch' | 'version'>,
    timeout: Millis,
  ): Promise<Reply | Error>;
  /** As member: tells the coordinator; false when it could not be told. */
  tell(report: ReportRequest): Promise<boolean>;
  /** As member: an operator's command to the coordinator. Never rejects. */
  forward(command: string, argument: object): Promise<CommandResult>;
  /** A question that any member answers for itself; an Error when there is no answer. Never rejects. */
  ask(to: Member, question: MemberQuestion, argument: object, timeout: Millis): Promise<unknown>;
  /** A question about the configuration to another member; an Error when there is no answer. Never rejects. */
  configure(to: Member, step: string, argument: object, timeout: Millis): Promise<unknown>;
  /** As coordinator: ms since `member` last answered `node`; undefined when it does not tell. Never rejects. */
  echoAge(view: View, member: Member, node: NodeId): Promise<Millis | undefined>;
  /** Handles a request from a member. Never rejects. */
  handle(from: Member, request: Request): Promise<Reply>;
}

/** Timeout of a forwarded command: a little longer than commands wait. */
export const FORWARD_MS: Millis = 16 * 60_000;
