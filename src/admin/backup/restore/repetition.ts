/** The repetition of a restore. A newer backup may contain the very state that the operator is discarding. */
import type { Layout } from '#src/admin/storage/copies/layout.ts';
import type { Disk } from '#src/admin/storage/designs/design.ts';
import { digestOf } from '#src/admin/storage/guest-disks.ts';
import { fail } from '#src/admin/storage/node.ts';
import type { Plan } from '#src/admin/storage/plan.ts';
import { finishingArguments, REVERT } from '#src/conditions/backups.ts';
import { listed } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import { publicTarget } from '#src/config/secrets/backup-credentials.ts';
import { errorCode } from '#src/host/host-error.ts';
import { targetOf } from '../catalog.ts';
import { backupName } from '../directory/layout.ts';
import { DAMAGED } from '../manifest.ts';
import { RESTIC_PREFIX } from '../restic/location.ts';
import type { Backup } from '../store.ts';

/** A scheduled backup may run before a recovery script is repeated. */
const REPEAT_DAYS = 7;
export const RECOVERED = 'picket_recovered_';

export function restoreCommand(args: readonly string[]): string {
  return commandLine(picket('guest', ...finishingArguments(args)));
}

/** The advice names the exact backup, because the same arguments could later select a newer one. */
export function restoreRemedy(
  backup: Backup,
  options: readonly string[],
  given: Readonly<Record<'written' | 'untouched', () => readonly string[]>> | undefined,
): NonNullable<Plan['remedy']> {
  return async (error) => {
    if (errorCode(error) === DAMAGED) {
      const from = await targetOf(publicSource(backup), () => '').catch(() => '');
      const list = picket('guest', 'list-backups', backup.manifest.guest, ...(from ? ['--from', from] : []));
      return `To choose another backup, run: ${commandLine(list)}`;
    }
    const [written, untouched] = [given?.written() ?? [], given?.untouched() ?? []];
    const command = (...more: readonly string[]): string =>
      restoreCommand([backup.source, ...options, ...more]);
    if (written.length === 0) return `Correct the cause, and run: ${command()}`;
    const note = `This run has written to ${listed(written)}`;
    return untouched.length === 0
      ? `${note}, so the repetition requires --overwrite.\nCorrect the cause, and run: ${command('--overwrite')}`
      : `${note}. Delete each such file and zero each such device, because --overwrite would also erase ${listed(untouched)}.\nThen correct the cause, and run: ${command()}`;
  };
}

/** The label of the backup's new disks. The exact SOURCE of a backup ends with it. */
export function labelOf({ manifest }: Backup): string {
  return backupName(manifest.time, 1);
}

/** For cluster.xml and the status. It refers to the environment if the name of the repository may contain credentials. */
export function publicSource({ source }: Backup): string {
  if (!source.startsWith(RESTIC_PREFIX)) return source;
  const repository = source.slice(0, source.lastIndexOf('#'));
  return publicTarget(repository) === repository ? source : RESTIC_PREFIX + source.slice(repository.length);
}

/** `held` is the backup of an interrupted rollback that has taken the guest out of cluster.xml. */
export function requireSameBackup(
  guest: string,
  backup: Backup,
  options: readonly string[],
  { interrupted }: Layout,
  held: string | undefined,
): void {
  if (held === REVERT)
    fail(
      `a revert of ${guest} was interrupted. Finish it first with picket guest revert ${guest}, with or without --undo`,
    );
  if (backup.latestOf === undefined) return;
  const others = interrupted.filter(({ label }) => label !== labelOf(backup));
  const sources = others.map(({ label }) => backup.source.replace(/[^/]*$/, label));
  const earlier = held === undefined || held === publicSource(backup) ? [...new Set(sources)] : [held];
  if (earlier.length === 0) return;
  const unused = others.filter(({ isReserved }) => isReserved).map(({ name }) => name);
  fail(
    [
      `a restore of ${guest} from another backup was interrupted, so the exact backup must be specified.`,
      ...earlier.map((source) => `To continue that restore, run: ${restoreCommand([source, ...options])}`),
      `To restore the newest backup instead, run: ${restoreCommand([backup.source, ...options])}`,
      ...(unused.length === 0 ? [] : [`The interrupted restore has created ${listed(unused)}.`]),
    ].join('\n'),
  );
}

/**
 * The disks of a recovery keep this tag of its selection, because its command line is also that of a rollback. The tag
 * omits the location, because the same backups can be reached through a link, another mount point or another host name.
 */
export function recoveryTag(backup: Backup): string {
  return `${tagPrefix(backup)}${dayOf(backup)}`;
}

function tagPrefix({ manifest, latestOf }: Backup): string {
  return `${RECOVERED}${digestOf([manifest.uuid, latestOf ?? manifest.time])}_`;
}

function dayOf({ manifest }: Backup): number {
  return Math.floor(Date.parse(manifest.time) / 86_400_000);
}

/**
 * The same selection is a repetition unless it now finds a much newer backup, and any other one is a deliberate choice. The
 * exception is one that selects an exactly named backup again, because that is how an interrupted recovery is continued.
 */
export function isRepeatedRecovery(backup: Backup, disk: Pick<Disk, 'tags'> | undefined): boolean {
  const prefixes = [backup, { ...backup, latestOf: undefined }].map(tagPrefix);
  const isRepeated = (tag: string): boolean =>
    prefixes.some(
      (prefix) => tag.startsWith(prefix) && dayOf(backup) - Number(tag.slice(prefix.length)) <= REPEAT_DAYS,
    );
  return disk?.tags.flat().some(isRepeated) === true;
}

export function leftoverNotes({ interrupted, disks }: Layout): readonly string[] {
  const unused = interrupted
    .filter(({ name, isReserved }) => isReserved && !disks.some((disk) => disk.name === name))
    .map(({ name }) => name);
  return unused.length === 0
    ? []
    : [
        `An interrupted restore has left unused disks: ${listed(unused)}. To delete one, run: picket disk remove DISK`,
      ];
}
