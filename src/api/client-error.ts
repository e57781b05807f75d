/** Errors of calls to picketd, with messages that name the place and the way out. */
import { type Advice, advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';
import { errorMessage, type Millis } from '#src/host/ports.ts';

export type ControlErrorKind =
  | 'no-daemon'
  | 'denied'
  | 'timeout'
  | 'gone'
  /** The daemon refused the request: `problem` holds its document. */
  | 'refused'
  /** Something other than picketd answered. */
  | 'protocol';

export class ControlError extends Error {
  override readonly name = 'ControlError';
  readonly kind: ControlErrorKind;
  readonly problem: Readonly<Record<string, unknown>> | undefined;
  /** The system's code where there is one: ENOENT, ECONNREFUSED, EACCES ... */
  readonly code: string | undefined;
  /** The message without its remedy. */
  readonly summary: string;
  /** The commands that the remedy proposes. */
  readonly steps: readonly Step[];
  constructor(
    kind: ControlErrorKind,
    message: string | { readonly summary: string; readonly remedy: Advice },
    problem?: Readonly<Record<string, unknown>>,
    code?: string,
  ) {
    const { summary, remedy } =
      typeof message === 'string' ? { summary: message, remedy: advise`` } : message;
    super(`${summary}${remedy.text}`);
    this.summary = summary;
    this.steps = remedy.steps;
    this.kind = kind;
    this.problem = problem;
    this.code = code;
  }
}

const START: Step = { command: ['systemctl', 'start', 'picket'] };
const JOURNAL: Step = { command: ['journalctl', '-u', 'picket'] };

export function timeoutError(after: Millis): ControlError {
  const remedy = advise`. Look at: ${{ command: ['systemctl', 'status', 'picket'] }}, ${JOURNAL}`;
  return new ControlError('timeout', { summary: `picketd did not answer within ${after / 1000} s`, remedy });
}

/** Translates what node:http or JSON.parse threw. A ControlError passes unchanged. */
export function asControlError(error: unknown, socketPath: string, daemon = 'picketd'): ControlError {
  if (error instanceof ControlError) return error;
  const code = codeOf(error);
  switch (code) {
    case 'ENOENT':
    case 'ECONNREFUSED':
    case 'ENOTSOCK':
    case 'ENOTDIR': {
      const summary = `picketd is not running on this host (no answer at ${socketPath})`;
      const remedy = advise`. Start it: ${START}; if it ends again: ${JOURNAL}`;
      return new ControlError('no-daemon', { summary, remedy }, undefined, code);
    }
    case 'EACCES':
    case 'EPERM': {
      const text = `permission denied at ${socketPath}: run as root or join group picket`;
      return new ControlError('denied', text, undefined, code);
    }
    case 'ECONNRESET':
    case 'EPIPE':
    case 'ERR_STREAM_PREMATURE_CLOSE': {
      const text = `${daemon} at ${socketPath} went away before it answered; a command may still go on: see picket status`;
      return new ControlError('gone', text, undefined, code);
    }
    case 'EAGAIN': {
      const text = `${daemon} at ${socketPath} has too many clients; try again`;
      return new ControlError('timeout', text, undefined, code);
    }
    default:
      if (code === 'EINVAL' || code === 'ENAMETOOLONG') {
        return new ControlError(
          'no-daemon',
          `${socketPath} can't be a unix socket: its path is too long`,
          undefined,
          code,
        );
      }
      return new ControlError(
        'protocol',
        `what answered at ${socketPath} is not ${daemon} (${errorMessage(error)})`,
      );
  }
}

function codeOf(error: unknown): string | undefined {
  const code =
    typeof error === 'object' && error !== null ? (error as { readonly code?: unknown }).code : undefined;
  return typeof code === 'string' ? code : undefined;
}
