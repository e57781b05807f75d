/**
 * Tracks flapping services, which keep failing soon after a restart. Each restart in such a series is delayed longer,
 * and after several of them the service moves to another node. A series ends once the service has run for a minute.
 */
import { backoff } from '#src/base/backoff.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Flapping, ServiceEntry } from './service-entry.ts';

/** A service that has run for this long is considered stable. */
export const STEADY_MS: Millis = 60_000;
/** The delays before the restarts of a series are 0, 1 s, 2 s, 4 s and so on, up to 60 s. */
const FIRST_PAUSE: Millis = 1_000;
const LONGEST_PAUSE: Millis = 60_000;
/** The number of failures on one node after which another node is tried. */
const TRIES_HERE = 5;

interface RunningFailure {
  readonly node: number;
  /** Wall-clock ms. */
  readonly now: Millis;
  readonly why: string;
}

/** Adds a failure to the series. */
export function anotherFailure(
  { unsteady: series, since }: Pick<ServiceEntry, 'unsteady' | 'since'>,
  { node, now, why }: RunningFailure,
): Flapping {
  const total = (series?.total ?? 0) + 1;
  // If the clock was set back, the run time is unknown, so the series continues.
  const continues = series !== undefined && now - since < STEADY_MS;
  if (!continues) return { since: now, count: 1, here: 1, total, node, last: now, next: now, why };
  const count = series.count + 1;
  const here = series.node === node ? series.here + 1 : 1;
  const next = now + backoff(FIRST_PAUSE, LONGEST_PAUSE, count - 2);
  return { since: series.since, count, here, total, node, last: now, next, why };
}

export function shouldRelocate({ here }: Flapping): boolean {
  return here >= TRIES_HERE;
}

/** Returns when the restart delay on the node ends (wall-clock ms), if there is one. A clock step cannot extend it. */
export function pausedUntil(
  { unsteady: series }: Pick<ServiceEntry, 'unsteady'>,
  node: number,
  now: Millis,
): Millis | undefined {
  if (series === undefined || series.node !== node) return undefined;
  const { next } = series;
  return next > now && next <= now + LONGEST_PAUSE ? next : undefined;
}

/** Returns the node on which a recovering service will restart after its delay, unless a better one is found, or 0. */
export function returnsTo({ unsteady: series, state, target, failedOn }: ServiceEntry): number {
  if (state !== 'recovering' || series === undefined) return 0;
  const { node } = series;
  const mayReturn = failedOn.some((failure) => failure.node === node && failure.worthATry === true);
  return target === node || mayReturn ? node : 0;
}
