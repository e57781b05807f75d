/** Requests between the coordinator and the members of a view. Implemented in src/cluster/calls/transport.ts. */
import type { CommandResult } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Epoch, Member, NodeId, View } from '#src/membership/types.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import type { CallError } from './call-error.ts';
import type { ArgumentOf, CallTo, ReplyOf } from './calls.ts';

export type FenceOrder = Extract<Request, { type: 'fence' }>;
export type ReportRequest = Extract<Request, { type: 'report' }>;

/** Encodes a fact as a report. The protocol has no message for facts, so the key takes the place of a service ID. */
export function factReport(epoch: Epoch, key: string, fact: unknown): ReportRequest {
  return { type: 'report', epoch, service: key, resource: '', reason: JSON.stringify(fact) };
}

/** Outcome of a command sent to a member. */
export type Performed =
  | ({ readonly kind: 'done' } & Omit<Extract<Reply, { type: 'performed' }>, 'type' | 'epoch'>)
  /** The operation may or may not have been executed. A refusal is routine, for example at the end of a view. */
  | { readonly kind: 'unknown'; readonly reason: string; readonly isRefused?: true };

export interface ClusterRpc {
  /** As coordinator of `view`, sends a command to one of its members. Never rejects. */
  order(view: View, node: NodeId, service: string, operation: Operation, target?: NodeId): Promise<Performed>;
  /** As a member, sends a report to all other members without waiting for replies. */
  spread(report: Omit<ReportRequest, 'type' | 'epoch' | 'resource'>): void;
  /**
   * As coordinator of `view`, asks another member to fence a node. The reply is valid only in this view, so the result
   * is an Error if the view has ended. Never rejects, and waits at most the timeout plus one deadtime.
   */
  fence(
    view: View,
    node: NodeId,
    order: Omit<FenceOrder, 'type' | 'epoch' | 'version'>,
    timeout: Millis,
  ): Promise<Reply | Error>;
  /** As a member, sends a report to the coordinator. Resolves with false if it was not delivered. */
  sendReport(report: ReportRequest): Promise<boolean>;
  /** As a member, forwards an operator's command to the coordinator. Never rejects. */
  forward<Name extends CallTo<'coordinator'>>(
    name: Name,
    argument: ArgumentOf<Name>,
  ): Promise<ReplyOf<Name> | CommandResult>;
  /** Sends a call that any member answers. An ID selects a member of the active view, or this node. Never rejects. */
  ask<Name extends CallTo<'member'>>(
    to: Member | NodeId,
    name: Name,
    argument: ArgumentOf<Name>,
    timeout?: Millis,
  ): Promise<ReplyOf<Name> | CallError>;
  /**
   * As coordinator, asks `member` how many ms ago it last acknowledged a heartbeat from `node`. Resolves with undefined
   * if the member does not report it. Never rejects.
   */
  echoAge(view: View, member: Member, node: NodeId): Promise<Millis | undefined>;
  /** Handles a request from a member. Never rejects. */
  handle(from: Member, request: Request): Promise<Reply>;
}
