/** How a handler's result becomes an HTTP response, and how the client turns the response back into a result. */

import { type Problem, ProblemError, problem, statusOf } from './problem.ts';
import type { CommandResult } from './types/commands.ts';
import type { ConfigPushResult, ReloadResult } from './types/config-results.ts';
import type { ResponseName, ResponseOf, ResponseShape } from './types/responses.ts';

/** `Result` is what the handler returns; `Seen` is what the client returns. */
export interface Reply<Result, Seen = Result, Request = unknown> extends ResponseShape {
  /** The media type, if the response is not JSON. */
  readonly type?: string;
  /** Returns the body of a 200 response, or throws ProblemError. */
  encode(result: Result, request: Request): unknown;
  decode(body: unknown): Seen;
  /** Returns the result that a problem document represents, or undefined if the client should throw. */
  recover?(document: Problem): Seen | undefined;
}

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

/** Sends the result as it is, unless `check` throws ProblemError. */
export function json<N extends ResponseName>(
  schema: N,
  check?: (result: ResponseOf<N>) => void,
): Reply<ResponseOf<N>> {
  return {
    schema,
    encode(result) {
      check?.(result);
      return result;
    },
    decode: (body) => body as ResponseOf<N>,
  };
}

/** Sends a list as the only field of an object. */
export function listOf<N extends ResponseName>(field: string, schema: N): Reply<readonly ResponseOf<N>[]> {
  return {
    schema,
    field,
    encode: (result) => ({ [field]: result }),
    decode: (body) => (body as Record<string, readonly ResponseOf<N>[]>)[field] ?? [],
  };
}

/** Like `listOf`, for a list that is part of a command result. */
export function commandList<F extends string, N extends ResponseName>(
  field: F,
  item: N,
): Reply<CommandResult & Readonly<Record<F, readonly ResponseOf<N>[]>>, readonly ResponseOf<N>[]> {
  return {
    ...listOf(field, item),
    encode(result) {
      requireSuccess(result);
      return { [field]: result[field] };
    },
  };
}

function optionalFields({ steps, forcedOff, waitsFor }: Pick<Problem, 'steps' | 'forcedOff' | 'waitsFor'>) {
  return { ...(steps && { steps }), ...(forcedOff && { forcedOff }), ...(waitsFor && { waitsFor }) };
}

/** The problem document keeps the result code for clients that print rgmanager's messages. */
export function requireSuccess({ code, message, owner, ...rest }: CommandResult): void {
  if (code === 'SUCCESS') return;
  throw new ProblemError({ ...problem(statusOf(code), message), code, owner, ...optionalFields(rest) });
}

export const commandReply: Reply<CommandResult> = {
  ...json('CommandResult', requireSuccess),
  recover: ({ code, detail: message, owner = null, ...rest }) =>
    code && { code, message, owner, ...optionalFields(rest) },
};

export const pushReply: Reply<ConfigPushResult> = {
  ...json('ConfigPushResult', ({ ok, code, message, problems, ...rest }) => {
    if (ok) return;
    const status = code === 'INVAL' || code === 'FAIL' ? 422 : statusOf(code);
    throw new ProblemError({ ...problem(status, message), code, problems, ...optionalFields(rest) });
  }),
  recover: ({ code, detail: message, problems = [], ...rest }) =>
    code && { ok: false, code, message, problems, ...optionalFields(rest) },
};

export const reloadReply: Reply<ReloadResult> = {
  ...json('ReloadResult', ({ ok, message, problems }) => {
    if (!ok) throw new ProblemError({ ...problem(422, message), problems });
  }),
  recover: ({ status, detail: message, problems = [] }) =>
    status === 422 ? { ok: false, message, problems } : undefined,
};

export const emptyReply: Reply<undefined> = {
  schema: 'empty',
  encode: () => ({}),
  decode: () => undefined,
};
