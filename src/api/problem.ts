/** Represents HTTP API errors as problem documents (RFC 9457), with messages that an operator can act on. */

import { forcedOff, waitsFor } from './types/commands.ts';
import { ResultCode } from './types/result-code.ts';
import { type Infer, integer, list, nullable, object, oneOf, optional, text } from './types/schema.ts';
import { steps } from './types/step.ts';

export type Problem = Infer<typeof Problem>;
export const Problem = object({
  type: oneOf(['about:blank']),
  title: text(),
  status: integer(),
  detail: text(),
  code: optional(ResultCode),
  owner: optional(nullable(text('Node that owns the service after a refused or failed command'))),
  steps: optional(steps),
  forcedOff,
  waitsFor,
  problems: optional(list(text(), 'Errors in a refused configuration, one line each')),
});

/** Thrown by route handlers and the body reader. The server responds with its problem document. */
export class ProblemError extends Error {
  override readonly name = 'ProblemError';
  readonly problem: Problem;
  constructor(problem: Problem) {
    super(problem.detail);
    this.problem = problem;
  }
}

const TITLES: Readonly<Record<number, string>> = {
  400: 'Bad request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not found',
  405: 'Method not allowed',
  408: 'Request timeout',
  409: 'Refused',
  413: 'Request too large',
  422: 'Configuration refused',
  500: 'Internal error',
  502: 'Failed',
  503: 'Service unavailable',
};

export function problem(status: number, detail: string): Problem {
  return { type: 'about:blank', title: TITLES[status] ?? 'Error', status, detail };
}

export function refuse(status: number, detail: string): never {
  throw new ProblemError(problem(status, detail));
}

/** Returns the closest HTTP status for a result. Clients that need the exact result read `code`. */
export function statusOf(code: ResultCode): number {
  switch (code) {
    case 'SUCCESS':
      return 200;
    case 'PERM':
      return 403;
    case 'NOSERVICE':
    case 'NODE':
      return 404;
    case 'AGAIN':
    case 'DEPEND':
    case 'INVAL':
    case 'RUN':
    case 'FROZEN':
    case 'DOMAIN':
    case 'EXCL':
      return 409;
    case 'FAIL':
    case 'ABORT':
    case 'RELO':
      return 502;
    case 'QUORUM':
    case 'FENCE':
      return 503;
  }
}
