/**
 * The only interfaces through which Picket accesses time, randomness, the network, processes and disks.
 *
 * Code above src/host reaches the outside world only through these interfaces, so the same code runs in the daemon
 * (src/host/*.ts) and in the simulator. Each module receives only the ports that it needs.
 */
import type { Blocked, Cancel, Clock, Files, Log, Millis } from './port-types.ts';

export type * from './drbd-port.ts';
export { HostError } from './errors.ts';
export type * from './https-port.ts';
export type * from './lock-port.ts';
export type * from './network-port.ts';
export type * from './port-types.ts';
export type * from './tap-port.ts';

/**
 * Schedules the next round of periodic work. It may begin up to half a second early (a second in the reporter), so that
 * rounds share a wakeup, which costs more CPU time than most of them do.
 */
export function afterPeriod(clock: Clock, period: Millis, fn: () => void): Cancel {
  return clock.aligned?.(period, fn) ?? clock.after(period, fn);
}

/** Resolves after `delay` ms, or when `cancel` is aborted. Never rejects, so that callers have a single exit path. */
export function pause(clock: Clock, delay: Millis, cancel?: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  if (cancel?.aborted === true) {
    resolve();
    return promise;
  }
  const done = (): void => {
    stop();
    cancel?.removeEventListener('abort', done);
    resolve();
  };
  const stop = clock.after(delay, done);
  cancel?.addEventListener('abort', done);
  return promise;
}

/** Resolves with undefined if `limit` expires or `cancel` is aborted before the work finishes. The work is not stopped. */
export async function waitAtMost<T>(
  clock: Pick<Clock, 'after'>,
  limit: Millis,
  work: Promise<T>,
  cancel?: AbortSignal,
): Promise<T | undefined> {
  const { promise: late, resolve } = Promise.withResolvers<undefined>();
  const giveUp = (): void => resolve(undefined);
  const stop = clock.after(limit, giveUp);
  if (cancel?.aborted === true) giveUp();
  cancel?.addEventListener('abort', giveUp);
  try {
    return await Promise.race([work, late]);
  } finally {
    stop();
    cancel?.removeEventListener('abort', giveUp);
  }
}

/** `refused`: a reset or "port unreachable", as from a closed port. `rejected`: any other ICMP error. */
export const BLOCKED = ['refused', 'rejected', 'timed-out'] as const satisfies readonly Blocked[];

export function isBlocked(result: string): result is Blocked {
  return BLOCKED.some((one) => one === result);
}

/** The ports of Xen guests and of containers, which come and go with them. */
export const GUEST_PORT = /^(?:vif\d+\.\d+|veth|vb-)/;

/** Largest frame of a session, in bytes. A longer length prefix closes the connection. */
export const FRAME_LIMIT = 16 * 1024 * 1024;

/** Bytes of output kept per stream of a command. */
export const OUTPUT_LIMIT = 256 * 1024;

/** Returns undefined if the file does not exist. Rejects with HostError. */
export async function readText(files: Pick<Files, 'read'>, path: string): Promise<string | undefined> {
  const bytes = await files.read(path);
  return bytes && new TextDecoder().decode(bytes);
}

/** Treats a missing or unreadable file as empty, which suits the files in /proc and /sys. */
export async function readTextOrEmpty(files: Pick<Files, 'read'>, path: string): Promise<string> {
  return new TextDecoder().decode(await files.read(path).catch(() => undefined));
}

const drop = (): void => {};
export const NO_LOG: Log = { debug: drop, info: drop, warn: drop, error: drop, child: () => NO_LOG };

export function errorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
