/** Converts a system error to a HostError with a readable message that names the failed action. */
import { getSystemErrorMessage } from 'node:util';
import { HostError } from '#src/base/ports.ts';

interface SystemError {
  readonly code?: unknown;
  readonly errno?: unknown;
  readonly message?: unknown;
}

/** Returns the system error code, such as ENOENT, or UNKNOWN. */
export function errorCode(error: unknown): string {
  const code = typeof error === 'object' && error !== null ? (error as SystemError).code : undefined;
  return typeof code === 'string' ? code : 'UNKNOWN';
}

/** `action` completes "cannot ...", e.g. `write /var/lib/picket/ledger`. A HostError passes unchanged. */
export function hostError(error: unknown, action: string): HostError {
  if (error instanceof HostError) return error;
  const code = errorCode(error);
  return new HostError(code, `cannot ${action}: ${describe(error)}${code === 'UNKNOWN' ? '' : ` (${code})`}`);
}

function describe(error: unknown): string {
  if (typeof error !== 'object' || error === null) return String(error);
  const { errno, message } = error as SystemError;
  // Node's messages repeat the code, the call and the path, so prefer the system's plain description.
  if (typeof errno === 'number' && errno < 0) return getSystemErrorMessage(errno) ?? String(message);
  return String(message);
}
