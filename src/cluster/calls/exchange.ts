/** Sends and answers the calls of base/calls.ts, and validates whatever arrives. */
import { CommandResult } from '#src/api/types/commands.ts';
import { parseJson, sameJson } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { createTurns } from '#src/base/time-slices.ts';
import { CallError, UnavailableError } from '#src/cluster/base/call-error.ts';
import {
  type ArgumentOf,
  CALLS,
  type Caller,
  type CallHandlers,
  type CallName,
  DEADTIME,
  type ReplyOf,
} from '#src/cluster/base/calls.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { NO_VIEW, result } from '#src/cluster/base/result.ts';
import { conforms, invalidPath } from '#src/cluster/base/validation.ts';
import { includesMember } from '#src/membership/epoch.ts';
import type { Member, View } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';

export interface ExchangeDeps extends Pick<NodeContext, 'clock' | 'log' | 'membership'> {
  readonly self: Member;
  readonly handlers: () => CallHandlers;
  readonly coordinator: () => object | undefined;
  readonly deadtime: () => Millis;
}

export interface Exchange extends Pick<ClusterRpc, 'ask' | 'forward'> {
  answer(from: Member, request: Extract<Request, { type: 'forward' | 'configure' }>): Promise<Reply>;
}

/** `send` resolves with an Error if there is no response. */
export function createExchange(
  deps: ExchangeDeps,
  send: (to: Member, request: Request, timeout: Millis) => Promise<Reply | Error>,
): Exchange {
  const { self, log } = deps;
  const inTurn = createTurns(deps.clock);
  const view = () => deps.membership().agreement.activeView;

  async function run<Name extends CallName>(
    name: Name,
    argument: ArgumentOf<Name>,
    caller: Caller,
  ): Promise<ReplyOf<Name> | CallError> {
    const handler: CallHandlers[Name] = deps.handlers()[name];
    try {
      return await handler(argument, caller);
    } catch (error) {
      if (error instanceof UnavailableError) return new CallError('no-response', error.message);
      throw error;
    }
  }

  async function call<Name extends CallName>(
    to: Member,
    name: Name,
    value: ArgumentOf<Name>,
    timeout = CALLS[name].timeout,
  ): Promise<ReplyOf<Name> | CallError> {
    const epoch = view()?.epoch;
    const { isConfigure } = CALLS[name];
    if (isConfigure && epoch === undefined)
      return new CallError('no-response', 'this node has not joined a view');
    const sendWith = (argument: string): Promise<Reply | Error> =>
      send(
        to,
        isConfigure && epoch !== undefined
          ? { type: 'configure', epoch, step: name, argument }
          : { type: 'forward', command: name, argument },
        timeout === DEADTIME ? deps.deadtime() : timeout,
      );
    const encode = (): string => JSON.stringify(value);
    const response = await (hasLongText(value)
      ? inTurn(encode).then((argument) => inTurn(() => sendWith(argument)))
      : sendWith(encode()));
    if (response instanceof Error) return new CallError('no-response', response.message);
    if (response.type === 'refused') return new CallError('no-response', response.reason);
    const reply = response.type === 'forwarded' ? parseJson(response.result) : undefined;
    if (isUnsupported(name, reply)) return new CallError('too-old');
    const path = invalidPath(CALLS[name].reply, reply);
    if (path === undefined) return reply as ReplyOf<Name>;
    log.warn({ peer: to.id, call: name, path }, 'ignored an invalid reply');
    return new CallError('invalid-reply', path);
  }

  return {
    async ask(to, name, argument, timeout) {
      if (to === self.id) return run(name, argument, { from: self, epoch: view()?.epoch });
      const member = typeof to === 'number' ? view()?.members.find(({ id }) => id === to) : to;
      return member === undefined ? new CallError('not-member') : call(member, name, argument, timeout);
    },
    async forward(name, argument) {
      const coordinator = coordinatorOf(view());
      if (coordinator === undefined) return result('QUORUM', NO_VIEW);
      const reply = await call(coordinator, name, argument);
      if (!(reply instanceof Error)) return reply;
      // After an invalid reply the command may have been executed, so it must not be repeated automatically.
      return reply.kind === 'no-response'
        ? result(
            'AGAIN',
            `cannot reach the coordinator: ${reply.message}. The command may still complete; see picket status`,
          )
        : result('FAIL', `the coordinator ${reply.clause}; see picket status for the outcome`);
    },
    async answer(from, request) {
      // A forwarded directive would be stored only in this view, so a sender in another view would never receive it.
      if (!includesMember(view()?.members ?? [], from))
        return refuse("the sender is not a member of this node's view");
      const isConfigure = request.type === 'configure';
      const name = isConfigure ? request.step : request.command;
      if (!isCall(name) || isConfigure !== (CALLS[name].isConfigure === true))
        return replyWith(
          isConfigure ? {} : result('INVAL', `the coordinator does not support the command "${name}"`),
        );
      const isCommand = CALLS[name].to === 'coordinator';
      if (isCommand && deps.coordinator() === undefined)
        return replyWith(result('AGAIN', 'the coordinator changed; try again'));
      const argument = parseJson(request.argument);
      const path = invalidPath(CALLS[name].argument, argument);
      const caller = { from, epoch: isConfigure ? request.epoch : undefined };
      if (path === undefined) {
        const reply = await run(name, argument as ArgumentOf<CallName>, caller);
        if (!(reply instanceof CallError)) return replyWith(reply);
        return isCommand ? replyWith(result('FAIL', reply.message)) : refuse(reply.message);
      }
      log.warn({ peer: from.id, call: name, path }, 'refused an invalid request');
      const reason = `the request "${name}" is invalid (at argument${path})`;
      // The sender would keep repeating a command after a refusal without a result.
      return isCommand ? replyWith(result('INVAL', reason)) : refuse(reason);
    },
  };
}

export function coordinatorOf(view: View | undefined): Member | undefined {
  return view?.members.find(({ id }) => id === view.epoch.proposer);
}

const LONG_TEXT = 512 * 1024;

/** Encoding a large cluster.xml for all members in one step would delay the heartbeats. */
function hasLongText(argument: unknown): boolean {
  const { text } = (argument ?? {}) as { readonly text?: unknown };
  return typeof text === 'string' && text.length > LONG_TEXT;
}

function isCall(name: string): name is CallName {
  return Object.hasOwn(CALLS, name);
}

/**
 * Recognizes the reply of a version that does not know the call. It answers a `configure` request with an empty object,
 * and treats any other call as an unknown command for the coordinator.
 */
function isUnsupported(name: CallName, reply: unknown): boolean {
  const { to, isConfigure, reply: schema } = CALLS[name];
  if (isConfigure) return sameJson(reply, {}) && invalidPath(schema, reply) !== undefined;
  if (to === 'coordinator' || schema === CommandResult) return false;
  return conforms(CommandResult, reply) && (reply.code === 'INVAL' || reply.code === 'AGAIN');
}

function replyWith(value: object): Reply {
  return { type: 'forwarded', result: JSON.stringify(value) };
}

export function refuse(reason: string): Reply {
  return { type: 'refused', reason, promised: 0 };
}
