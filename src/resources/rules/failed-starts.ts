/**
 * Decides how long a node is avoided after a service failed on it. The other nodes are tried first. Then the same node
 * is retried with increasing delays, so that a transient error never leaves a service down permanently.
 */
import { backoff } from '#src/base/backoff.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Failure, ServiceEntry } from '#src/resources/service-entry.ts';

/** How long other eligible nodes are preferred after a failure. */
export const FAILURE_TIMEOUT: Millis = 600_000;

/** The delay after the first failure. Each further failure doubles it, up to the failure timeout. */
const FIRST_PAUSE: Millis = 60_000;

const RETRY_STATES: readonly ServiceEntry['state'][] = ['stopped', 'starting', 'stopping', 'recovering'];

export interface FailureStanding extends Failure {
  /** When the node may be retried, in wall-clock ms. */
  readonly retryAt: Millis;
  /** The failure timeout has not expired, so other nodes are preferred. */
  readonly recent: boolean;
}

/** The reason of a failure, with a prefix if the start failed. */
export function failureReason({ why, atStart }: Failure): string {
  return atStart === true ? `start: ${why}` : why;
}

/**
 * The last failed start (`atStart`) and the last failed migration for each node since the service last ran there, even
 * if placement has forgotten them.
 */
export function unrefutedFailures({
  failedOn,
  notTo = [],
  clearedFailures = [],
}: Pick<ServiceEntry, 'failedOn' | 'notTo' | 'clearedFailures'>): readonly Failure[] {
  const all = [...clearedFailures, ...failedOn.filter(({ atStart }) => atStart === true), ...notTo];
  return [...new Map(all.map((failure) => [`${failure.node} ${failure.atStart}`, failure])).values()];
}

/** Whether the service should run but does not, and its last start on the node has failed. It stays true during a retry. */
export function awaitsRetryOn(entry: ServiceEntry | undefined, node: number): boolean {
  if (entry === undefined || entry.held || !RETRY_STATES.includes(entry.state)) return false;
  return unrefutedFailures(entry).some((failure) => failure.node === node && failure.atStart === true);
}

/** Whether the service has failed on the node since it was last enabled, or last failed after a stable run. */
export function hasFailedInOutage({ failedOn, unsteady }: ServiceEntry, node: number): boolean {
  return failedOn.some((failure) => failure.node === node && failure.at >= (unsteady?.since ?? 0));
}

/**
 * The failure that confines the service to one node, if any. A lock on a block device protects it only on the host that
 * holds the lock, so a start on another node would succeed and add a second writer.
 */
export function diskConflict({ failedOn }: Pick<ServiceEntry, 'failedOn'>): Failure | undefined {
  return failedOn.findLast(({ diskInUse }) => diskInUse === true);
}

/** How the service moves to the node. Failed migrations only affect `live`. */
export type Way = 'start' | 'live';

/**
 * Evaluates the failures on a node at `now` (wall-clock ms), if there are any. A failure whose time is more than its
 * delay in the future is ignored, so that the wait stays bounded after the clock is set back.
 */
export function failureStanding(
  entry: ServiceEntry,
  node: number,
  now: Millis,
  way: Way = 'start',
): FailureStanding | undefined {
  const failures = way === 'live' ? [...entry.failedOn, ...(entry.notTo ?? [])] : entry.failedOn;
  if (failures.length === 0) return undefined;
  const there = failures.filter((failure) => failure.node === node).sort((a, b) => a.at - b.at);
  const last = there.at(-1);
  if (last === undefined) return undefined;
  const pause = last.worthATry === true ? 0 : backoff(FIRST_PAUSE, FAILURE_TIMEOUT, there.length - 1);
  if (now < last.at - pause) return undefined;
  const retryAt = last.at + pause;
  return { ...last, retryAt, recent: now < last.at + FAILURE_TIMEOUT };
}

/** Returns the earliest retry time after `now` for a service that failed on every node, in wall-clock ms, if any. */
export function nextRetryAt(entry: ServiceEntry, now: Millis): Millis | undefined {
  const ends = [...entry.failedOn, ...(entry.notTo ?? [])]
    .map((failure) => failureStanding(entry, failure.node, now, 'live')?.retryAt)
    .filter((at) => at !== undefined && at > now);
  return ends.length === 0 ? undefined : Math.min(...(ends as Millis[]));
}
