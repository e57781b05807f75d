/** Finds backups in a target by their guest and cluster. */
import { resolve } from 'node:path';
import { fail } from '../storage/node.ts';
import { allBackupsIn, guestDirectory, namesIn } from './directory/layout.ts';
import { DEFINITION_FILE, MANIFEST_FILE } from './manifest.ts';
import { openBackup, openStore } from './open.ts';
import { RESTIC_PREFIX } from './restic/location.ts';
import { type ClusterIdentity, eligibleBackups, timeDigits } from './selection.ts';
import type { Backup, ListedBackup } from './store.ts';

export interface ClusterBackups extends ClusterIdentity {
  /** Oldest first. */
  readonly backups: readonly ListedBackup[];
}

const SHORT_SOURCE = /^[^/.][^/]*(?:\/\d[\d:.TZ -]*)?$/;
const TIMESTAMP_DIGITS = 14;

export const timeOf = ({ label }: ListedBackup): string => label.time ?? '';

/** A backup without an ID is assigned to every cluster of its name, and one without a readable manifest to all clusters. */
export function byCluster(listed: readonly ListedBackup[]): readonly ClusterBackups[] {
  const sorted = listed.toSorted((a, b) => timeOf(a).localeCompare(timeOf(b)));
  const known = sorted.flatMap(({ label: { cluster, clusterId } }) =>
    cluster === undefined ? [] : { cluster, clusterId },
  );
  const all = [...new Map(known.map((one) => [one.clusterId ?? one.cluster, one])).values()];
  return all
    .filter(
      (one) =>
        one.clusterId !== undefined || !all.some((other) => other !== one && other.cluster === one.cluster),
    )
    .map(({ cluster, clusterId }) => ({
      cluster,
      clusterId,
      backups: sorted.filter(({ label }) =>
        label.clusterId === undefined
          ? (label.cluster ?? cluster) === cluster
          : label.clusterId === clusterId,
      ),
    }));
}

/** A restic backup without an index is not damaged, but its command has failed or is still running. */
export function isFinished({ source, origin }: ListedBackup): boolean {
  return origin !== undefined || !source.startsWith(RESTIC_PREFIX);
}

/** An older backup never replaces a damaged one. */
export function newestOfEach(backups: readonly ListedBackup[]): readonly ListedBackup[] {
  return [...Map.groupBy(backups, ({ guest }) => guest).values()].flatMap(
    (own) => own.findLast(isFinished) ?? own.slice(-1),
  );
}

/** Whether SOURCE is `GUEST[/TIME]`. A relative path that leads to backups takes precedence. */
export async function isShortSource(source: string): Promise<boolean> {
  if (source.startsWith(RESTIC_PREFIX) || !SHORT_SOURCE.test(source)) return false;
  const isBackup = (await namesIn(source)).some((name) => name === MANIFEST_FILE || name === DEFINITION_FILE);
  return !isBackup && (await allBackupsIn(source)).length === 0;
}

/** Returns the target that contains a SOURCE, if the backup is in its original place. */
export async function targetOf(source: string, target: () => string): Promise<string> {
  if (await isShortSource(source)) return target();
  if (source.startsWith(RESTIC_PREFIX)) return source.replace(/#[^#]*$/, '');
  const path = resolve(source);
  return resolve(path, (await allBackupsIn(path)).length > 0 ? '..' : '../..');
}

/** Like `openBackup`, but also accepts `GUEST[/TIME]` for a backup in `target`. */
export async function openSource(
  source: string,
  target: () => string,
  local?: ClusterIdentity,
): Promise<Backup> {
  if (!(await isShortSource(source))) return openBackup(source, local);
  const place = target();
  if (place.startsWith(RESTIC_PREFIX))
    return openBackup(`${place}#${source.replace(/(:\d\d)\.\d+Z$/, '$1')}`, local);
  const store = openStore(place);
  const [guest = '', time] = source.split('/');
  const directory = guestDirectory(store.location, guest);
  if ((await namesIn(directory)).length === 0)
    fail(`${store.location} contains no backup of ${guest}. Check the name with: picket guest list-backups`);
  if (time === undefined) return openBackup(directory, local);
  const period = timeDigits(time);
  const named = (await store.list([guest])).map((backup) => ({ ...backup.label, backup }));
  const { backup } =
    eligibleBackups(named, local, (one) => one.backup.source).findLast((one) =>
      timeDigits(timeOf(one.backup)).startsWith(period),
    ) ??
    fail(
      `${store.location} contains no backup of ${guest} from ${time} (UTC). Specify a SOURCE from: picket guest list-backups`,
    );
  return { ...(await backup.open()), latestOf: period.length < TIMESTAMP_DIGITS ? period : undefined };
}
