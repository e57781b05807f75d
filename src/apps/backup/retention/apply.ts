/** Removes old backups. A backup is removed only if this cluster has a newer good one of the same guest UUID. */
import type { StatusDocument } from '#src/api/types/status.ts';
import { firstOf } from '#src/conditions/format.ts';
import type { Millis } from '#src/host/ports.ts';
import type { BackupStore, ListedBackup } from '../store.ts';
import type { Policy } from './policy.ts';

/** The backup that this run has made. A dry run has no `source`, and a repeated removal has no `uuid` either. */
interface Saved {
  readonly guest: string;
  readonly uuid?: string;
  readonly source?: string;
}

interface Run {
  readonly status: Pick<StatusDocument, 'at' | 'cluster' | 'clusterId' | 'operations'>;
  readonly dryRun: boolean;
  readonly warn: (text: string) => void;
  readonly signal: AbortSignal;
}

const timeOf = ({ origin }: ListedBackup): Millis => Date.parse(origin?.time ?? '');

/** Returns the sources of the removed backups. */
export async function applyRetention(
  store: BackupStore,
  policy: Policy,
  saved: readonly Saved[],
  { status: { at, cluster, clusterId, operations = [] }, dryRun, warn, signal }: Run,
): Promise<readonly string[]> {
  if (clusterId === undefined) {
    warn(
      'no old backup is removed, because the cluster has no ID yet. A backup creates the ID once the cluster has quorum and all nodes are upgraded',
    );
    return [];
  }
  if (operations.some(({ kind }) => kind === 'storage')) {
    warn(
      'no old backup is removed in this run, because a storage command is in progress and may be restoring one',
    );
    return [];
  }
  const listed = (await store.list(saved.map(({ guest }) => guest))).filter(({ isPinned }) => !isPinned);
  function reportSkipped(kind: string, matches: (backup: ListedBackup) => boolean): void {
    const sources = listed.filter(matches).map(({ source }) => source);
    if (sources.length > 0)
      warn(
        `${kind} are never removed automatically: ${firstOf(sources, 3)}. To see all of them, run: picket guest list-backups`,
      );
  }
  reportSkipped('incomplete or damaged backups', ({ origin }) => origin === undefined);
  reportSkipped(
    'backups without a cluster ID',
    ({ origin }) => origin?.cluster === cluster && origin.clusterId === undefined,
  );

  const expired = saved.flatMap(({ guest, uuid, source }) => {
    const own = listed
      .filter(
        (one) => one.guest === guest && one.origin?.cluster === cluster && one.origin.clusterId === clusterId,
      )
      .sort((a, b) => timeOf(b) - timeOf(a));
    const newest = own.find((one) => (source === undefined ? timeOf(one) <= at : one.source === source));
    const series = uuid ?? newest?.origin?.uuid;
    if (newest === undefined || series === undefined) return [];
    // A backup from the future results from a wrong clock, and must not displace the others.
    const until = dryRun ? at : timeOf(newest);
    const older = own.filter((one) => one.origin?.uuid === series && timeOf(one) < until);
    const kept = policy([until, ...new Set(older.map(timeOf))]);
    return older.filter((one) => !kept.includes(timeOf(one))).reverse();
  });
  const removed = new Set((await store.removable?.(expired)) ?? expired);
  if (removed.size > 0 && !dryRun) await store.remove([...removed], signal, (kept) => removed.delete(kept));
  return expired.filter((one) => removed.has(one)).map(({ source }) => source);
}
