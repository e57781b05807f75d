/** Reports damaged backups to the daemon as failed backups, whichever command has found them. */
import type { ControlClient } from '#src/api/client.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { checksum } from '#src/base/checksum.ts';
import { errorMessage } from '#src/base/ports.ts';
import { publicTarget } from '#src/config/secrets/backup-credentials.ts';
import { errorCode } from '#src/host/host-error.ts';
import { isFinished, timeOf } from '../catalog.ts';
import { DAMAGED } from '../manifest.ts';
import { createBackupReporter } from '../reporter.ts';
import { isFuture } from '../selection.ts';
import type { Backup, BackupStore, ListedBackup } from '../store.ts';

type DamageClient = Pick<ControlClient, 'status' | 'backups'>;

export interface Findings {
  /** The cause for each source whose contents are damaged. */
  readonly failures?: ReadonlyMap<string, string>;
  /** The guests that should have a backup, but have none. */
  readonly missing?: readonly string[];
}

/** Also reports the damage that the listing shows. Nothing is reported for a target that the status does not refer to. */
export async function reportDamage(
  client: DamageClient,
  store: BackupStore,
  { failures = new Map(), missing = [] }: Findings,
  warn: (text: string) => void,
): Promise<void> {
  const status = await client.status();
  const { guests = [], schedules = [] } = status.backups ?? {};
  const target = publicTarget(store.location);
  if (![...schedules, ...guests.map(({ lastGood }) => lastGood)].some((one) => one?.target === target))
    return;
  const listed = await store.list();
  const reporter = createBackupReporter(client, { target: store.location, warn });
  const problemOf = (one: ListedBackup): string | undefined => failures.get(one.source) ?? one.problem;
  for (const { guest } of guests) {
    const own = listed
      .filter((one) => one.guest === guest && isFinished(one) && mayBeOwn(one, status))
      .toSorted((a, b) => timeOf(a).localeCompare(timeOf(b)));
    const damaged = own.filter((one) => problemOf(one) !== undefined);
    const newest = own.findLast((one) => !isFuture(Date.parse(timeOf(one)), status.at));
    // The backup that was read has the cause. The later ones of its chain only refer to it.
    const cause = damaged.findLast(({ source }) => failures.has(source)) ?? damaged.at(-1);
    const ids = damaged.map((one) => checksum(`${target} ${timeOf(one)}`).slice(0, 8));
    if (cause !== undefined)
      await reporter.damage(guest, problemOf(cause), {
        ids,
        isNewest: damaged.some((one) => one === newest),
      });
    // An empty directory is probably a missing mount.
    else if (missing.includes(guest) && listed.length > 0)
      await reporter.damage(guest, `${store.location} contains no backup of ${guest}`, {
        ids,
        isNewest: true,
      });
  }
}

/** The origin is unknown if the manifest is unreadable. */
function mayBeOwn({ label }: ListedBackup, { cluster, clusterId }: StatusDocument): boolean {
  return label.cluster === undefined || (label.cluster === cluster && label.clusterId === clusterId);
}

/** Makes a restore report the damage that it encounters. `listed` is the source, if that is known before the backup is open. */
export async function reportingDamage(
  client: DamageClient,
  store: () => Promise<BackupStore>,
  opening: Promise<Backup>,
  listed?: string,
): Promise<Backup> {
  async function watch<T>(work: Promise<T>, source?: string, signal?: AbortSignal): Promise<T> {
    try {
      return await work;
    } catch (error) {
      const isDamaged = source !== undefined && errorCode(error) === DAMAGED;
      const failures = new Map(isDamaged ? [[source, errorMessage(error)]] : []);
      // A failure to report must not hide the error of the restore.
      if (!signal?.aborted)
        await store()
          .then((opened) => reportDamage(client, opened, { failures }, () => {}))
          .catch(() => {});
      throw error;
    }
  }
  const backup = await watch(opening, listed);
  return {
    ...backup,
    readFile: (file) => watch(backup.readFile(file), backup.source),
    copyDisk: (disk, path, transfer) =>
      watch(backup.copyDisk(disk, path, transfer), backup.source, transfer?.signal),
  };
}

/** Applies `reportingDamage` to the backups that the store lists. */
export function reportingStore(client: DamageClient, store: BackupStore): BackupStore {
  const watched = (one: ListedBackup): ListedBackup => ({
    ...one,
    open: () => reportingDamage(client, async () => store, one.open(), one.source),
  });
  return { ...store, list: async (guests) => (await store.list(guests)).map(watched) };
}
