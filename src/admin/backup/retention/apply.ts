/** Removes old backups. A backup is removed only if newer ones of the same cluster and guest UUID have been read, and are intact. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { firstOf } from '#src/conditions/format.ts';
import type { BackupStore, ListedBackup } from '../store.ts';
import type { Verifier } from '../verification/verifier.ts';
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
  readonly verifier: Verifier;
}

/** The backups of one guest. */
interface Plan {
  /** Newest first. */
  readonly kept: readonly ListedBackup[];
  readonly expired: readonly ListedBackup[];
}

const timeOf = ({ origin }: ListedBackup): Millis => Date.parse(origin?.time ?? '');

/** Returns the sources of the removed backups. */
export async function applyRetention(
  store: BackupStore,
  policy: Policy,
  saved: readonly Saved[],
  { status: { at, cluster, clusterId, operations = [] }, dryRun, warn, signal, verifier }: Run,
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
  const list = async (): Promise<readonly ListedBackup[]> =>
    (await store.list(saved.map(({ guest }) => guest))).filter(({ isPinned }) => !isPinned);
  const listed = await list();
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

  let plans = plansFor(listed);
  // A damaged backup is not counted, so the policy then keeps an older one, which must be read in turn.
  while (!dryRun && !(await areReplaced(store, plans, verifier))) plans = plansFor(await list());
  const removed = new Set(await removable(store, plans));
  if (removed.size > 0 && !dryRun) await store.remove([...removed], signal, (kept) => removed.delete(kept));
  return plans.flatMap(({ expired }) =>
    expired.filter((one) => removed.has(one)).map(({ source }) => source),
  );

  function plansFor(backups: readonly ListedBackup[]): readonly Plan[] {
    return saved.flatMap(({ guest, uuid, source }) => {
      const own = backups
        .filter(
          (one) =>
            one.guest === guest && one.origin?.cluster === cluster && one.origin.clusterId === clusterId,
        )
        .filter((one) => !verifier.failures.has(one.source))
        .sort((a, b) => timeOf(b) - timeOf(a));
      const newest = own.find((one) => (source === undefined ? timeOf(one) <= at : one.source === source));
      const series = uuid ?? newest?.origin?.uuid;
      if (newest === undefined || series === undefined) return [];
      // A backup from the future results from a wrong clock, and must not displace the others.
      const until = dryRun ? at : timeOf(newest);
      const older = own.filter((one) => one.origin?.uuid === series && timeOf(one) < until);
      const times = policy([until, ...new Set(older.map(timeOf))]);
      const isKept = (one: ListedBackup): boolean => times.includes(timeOf(one));
      return {
        kept: [newest, ...older.filter(isKept)],
        expired: older.filter((one) => !isKept(one)).reverse(),
      };
    });
  }
}

async function removable(store: BackupStore, plans: readonly Plan[]): Promise<readonly ListedBackup[]> {
  const expired = plans.flatMap((plan) => plan.expired);
  return (await store.removable?.(expired)) ?? expired;
}

/**
 * A backup is replaced by the next one that stays, for its point in time, and by the newest, as the last good one. This
 * stops at the first failure, because the later backups may depend on the damaged one. The recorded results apply only until
 * there is a newer backup, because any damage that is found later causes one.
 */
async function areReplaced(store: BackupStore, plans: readonly Plan[], verifier: Verifier): Promise<boolean> {
  const doomed = await removable(store, plans);
  for (const { kept, expired } of plans)
    for (const one of expired.filter((each) => doomed.includes(each)))
      for (const backup of [kept[0], kept.findLast((other) => timeOf(other) > timeOf(one))])
        if (backup && !(await verifier.isIntact(backup, `removal after ${kept[0]?.source}`))) return false;
  return true;
}
