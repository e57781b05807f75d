/** Determines whose backups can be the latest one, in a target that several clusters share. */
import type { Millis } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { fail } from '../storage/node.ts';
import type { Origin } from './store.ts';

export type ClusterIdentity = Pick<Origin, 'cluster' | 'clusterId'>;

const SKEW: Millis = 3_600_000;

/** Such a time results from a wrong clock, and no new backup could replace its backup as the newest. */
export function isFuture(time: Millis, now: Millis = createClock().wall()): boolean {
  return time > now + SKEW;
}

export function hasSameId(origin: Partial<ClusterIdentity>, local: ClusterIdentity | undefined): boolean {
  return origin.clusterId !== undefined && origin.clusterId === local?.clusterId;
}

/** `backups` is sorted oldest first. One without `cluster` is unreadable, and may be from any cluster. */
export function eligibleBackups<T extends Partial<ClusterIdentity>>(
  backups: readonly T[],
  local: ClusterIdentity | undefined,
  sourceOf: (backup: T) => string,
): readonly T[] {
  const known = backups.filter(({ cluster }) => cluster !== undefined);
  // A node with version 0.2.0 records no ID.
  const own = known.filter((one) =>
    one.clusterId === undefined ? one.cluster === local?.cluster : hasSameId(one, local),
  );
  if (own.some((one) => hasSameId(one, local)))
    return backups.filter((one) => one.cluster === undefined || own.includes(one));
  const ids = new Set(known.flatMap(({ clusterId }) => clusterId ?? []));
  if (ids.size <= 1 && (own.length === 0 || known.at(-1)?.cluster === local?.cluster)) return backups;
  const newest = new Map(known.map((one) => [one.clusterId ?? one.cluster, one]));
  const choices = [...newest.values()];
  const names = choices.map(({ cluster, clusterId = 'unknown' }) => `${cluster} (ID ${clusterId})`);
  return fail(
    `the backups are from several clusters: ${names.join(', ')}. Specify one: ${choices.map(sourceOf).join(', ')}`,
  );
}

/**
 * A backup from a host whose clock was ahead would remain the latest one, although its data is older. This host's clock may be
 * the wrong one instead, so only an operator can choose. `backups` is sorted oldest first.
 */
export function requireKnownLatest(
  backups: readonly { readonly source: string; readonly time: Millis }[],
): void {
  const future = backups.findLast(({ time }) => isFuture(time));
  const past = backups.findLast(({ time }) => !isFuture(time));
  if (future !== undefined && past !== undefined)
    fail(
      `cannot determine the latest backup, because ${future.source} is dated in the future. If this host's clock is wrong, correct it. Otherwise specify that backup, or the latest of the others: ${past.source}`,
    );
}

/** Returns the digits of a timestamp or of its beginning. Without the added zeros, 2026-1-1 would select November. */
export function timeDigits(text: string): string {
  return text.replaceAll(/(?<=[-: T])\d(?!\d)/g, '0$&').replaceAll(/[-:. TZ]/g, '');
}
