/** Errors from calls to picketd. The messages name the socket and the remedy. */
import { type Clock, errorMessage, type Millis, pause } from '#src/base/ports.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import type { Step } from '#src/conditions/step.ts';

export type ControlErrorKind =
  | 'no-daemon'
  | 'denied'
  | 'timeout'
  | 'gone'
  /** The daemon refused the request, and `problem` holds its problem document. */
  | 'refused'
  /** The response did not come from picketd. */
  | 'protocol';

type Message = string | { readonly summary: string; readonly remedy: Advice };

export class ControlError extends Error {
  override readonly name = 'ControlError';
  readonly kind: ControlErrorKind;
  readonly problem: Readonly<Record<string, unknown>> | undefined;
  /** The system error code, if any, such as ENOENT, ECONNREFUSED or EACCES. */
  readonly code: string | undefined;
  /** The message without its remedy. */
  readonly summary: string;
  /** The commands that the remedy proposes. */
  readonly steps: readonly Step[];
  constructor(
    kind: ControlErrorKind,
    message: Message,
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

export function isControlError(error: unknown, ...kinds: readonly ControlErrorKind[]): boolean {
  return error instanceof ControlError && kinds.includes(error.kind);
}

/** Whether picketd is overloaded, or the reporting part that answers the request is down. */
export function isUnavailable(error: unknown): boolean {
  return error instanceof ControlError && error.problem?.['status'] === 503 && !('code' in error.problem);
}

/** Whether the cause may be a restart of the daemon or a reporting part, or a change of the membership. */
function isTemporary(error: unknown): boolean {
  if (!(error instanceof ControlError)) return false;
  const code = error.problem?.['code'];
  return (
    ['no-daemon', 'gone', 'timeout'].includes(error.kind) ||
    code === 'AGAIN' ||
    code === 'QUORUM' ||
    isUnavailable(error)
  );
}

const RETRY_MS: Millis = 500;
const RETRY_LIMIT_MS: Millis = 30_000;

/** Repeats a request during a daemon restart or a change of the membership. */
export async function retryTemporary<T>(
  clock: Clock,
  request: () => Promise<T>,
  signal?: AbortSignal,
): Promise<T> {
  for (const end = clock.now() + RETRY_LIMIT_MS; ; await pause(clock, RETRY_MS, signal)) {
    signal?.throwIfAborted();
    try {
      return await request();
    } catch (error) {
      if (!isTemporary(error) || clock.now() >= end) throw error;
    }
  }
}

const START: Step = { command: ['systemctl', 'start', 'picket'] };
const JOURNAL: Step = { command: ['journalctl', '-u', 'picket'] };

export function timeoutError(after: Millis): ControlError {
  const remedy = advise`. Check ${{ command: ['systemctl', 'status', 'picket'] }} and ${JOURNAL}`;
  return new ControlError('timeout', { summary: `picketd did not respond within ${after / 1000} s`, remedy });
}

/** Translates an error from node:http or JSON.parse. A ControlError is returned unchanged. */
export function asControlError(error: unknown, socketPath: string, daemon = 'picketd'): ControlError {
  if (error instanceof ControlError) return error;
  const code = (error as NodeJS.ErrnoException | null | undefined)?.code;
  const isOneOf = (...codes: readonly string[]): boolean => codes.includes(code ?? '');
  const failure = (kind: ControlErrorKind, message: Message): ControlError =>
    new ControlError(kind, message, undefined, code);
  if (isOneOf('ENOENT', 'ECONNREFUSED', 'ENOTSOCK', 'ENOTDIR'))
    return failure('no-daemon', {
      summary: `picketd is not running on this host (cannot connect to ${socketPath})`,
      remedy: advise`. Start it with ${START}; if it exits again, check ${JOURNAL}`,
    });
  if (isOneOf('EACCES', 'EPERM'))
    return failure('denied', `permission denied for ${socketPath}; run as root or join the group picket`);
  if (isOneOf('ECONNRESET', 'EPIPE', 'ERR_STREAM_PREMATURE_CLOSE')) {
    const text = `${daemon} at ${socketPath} closed the connection before responding; a command may still be running (see picket status)`;
    return failure('gone', text);
  }
  if (code === 'EAGAIN')
    return failure('timeout', `${daemon} at ${socketPath} has too many clients; try again`);
  if (isOneOf('EINVAL', 'ENAMETOOLONG'))
    return failure('no-daemon', `${socketPath} is too long for a Unix socket path`);
  const text = `the response from ${socketPath} did not come from ${daemon} (${errorMessage(error)})`;
  return new ControlError('protocol', text);
}
