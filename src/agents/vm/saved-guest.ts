/**
 * rgmanager's `snapshot`: a stop saves the guest's memory to a shared directory, and a start restores it. The image
 * matches the disk only as it was at that moment, so it must exist only between a stop and the next start. The guest
 * does not start unless the image can be moved out of the way.
 */
import { agentEnvironment } from '#src/agents/environment.ts';
import { type Files, HostError, type Millis, readTextOrEmpty } from '#src/base/ports.ts';
import { qemuLogPath } from '#src/libvirt/qemu-log.ts';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import { endBackup } from './backup.ts';
import { lostByRestore, saveFeatures } from './cpu-check.ts';
import { uncancelled } from './end-migration.ts';
import { type Guest, observedKind } from './guest.ts';
import { guestSettings } from './settings.ts';

const POLL_MS: Millis = 200;

/**
 * Returns true if the guest was restored, and undefined if it must boot because there is no usable image. A string is
 * the reason why the guest must not start.
 */
export async function restoreGuest(guest: Guest): Promise<true | undefined | string> {
  const { log, ports } = guest.operation;
  const snapshot = snapshotDirectory(guest);
  if (snapshot === undefined) return undefined;
  const image = `${snapshot}/${guest.name}`;
  const used = `${image}.used`;
  try {
    if ((await ports.files.stat(snapshot))?.kind !== 'directory')
      return `snapshot directory ${snapshot} does not exist, so any memory saved there would be lost; check that it is mounted`;
    if ((await ports.files.stat(image)) === undefined) return undefined;
    // After the rename, the image cannot be restored a second time, even if this host fails.
    await ports.files.rename(image, used);
  } catch (error) {
    if (!(error instanceof HostError)) throw error;
    return `cannot rename the saved memory ${image}, which a later start would wrongly restore: ${error.message}`;
  }
  if (await isOutdated(guest, used)) {
    log.warn(
      { image: used },
      'the guest has run here since it was saved, so the image no longer matches its disk; booting instead',
    );
    return undefined;
  }
  const lost = await lostByRestore(guest, image);
  if (lost.length > 0) {
    log.warn(
      { image: used, features: lost },
      'this host lacks CPU features of the saved guest; booting instead',
    );
    return undefined;
  }
  const answer = await guest.call(['restore', used], guest.left());
  if (answer.kind !== 'done') {
    log.warn({ reason: answer.message, image: used }, 'cannot restore the saved guest; booting instead');
    return undefined;
  }
  await ports.files.remove(used).catch(() => log.info({ image: used }, 'cannot remove a used image'));
  return true;
}

function snapshotDirectory({ driver, operation }: Guest): string | undefined {
  return 'snapshot' in driver.lacks ? undefined : guestSettings(operation.resource.attributes).snapshot;
}

/** Whether the guest has run since it was saved (manually or without `snapshot`), or the image's age is unknown. */
async function isOutdated({ name, operation }: Guest, image: string): Promise<boolean> {
  const began = await lastRunHere(operation.ports.files, name);
  if (began === undefined) return false;
  const found = await operation.ports.commands.run({
    file: 'stat',
    args: ['--format=%.3Y', image],
    env: agentEnvironment(operation),
    timeout: QUERY_MS,
    started: operation.started,
  });
  return !(found.kind === 'exited' && 1000 * Number.parseFloat(found.stdout) > began);
}

/** With `snapshot`, saves the guest, which stops it. A failed save leaves no file behind. */
export async function saveGuest(guest: Guest, limit: Millis): Promise<void> {
  const { log, ports } = guest.operation;
  const snapshot = snapshotDirectory(guest);
  if (snapshot === undefined) return;
  const image = `${snapshot}/${guest.name}`;
  await saveFeatures(guest, image);
  // A guest that was saved while frozen would still be frozen after its restore.
  if (!(await endBackup(guest, 'the guest is being saved'))) return;
  const answer = await guest.call(['save', guest.name, image], limit);
  if (answer.kind === 'done') return;
  log.warn({ reason: answer.message }, 'cannot save the guest; shutting it down instead');
  if (answer.kind === 'silent' && (await isSavedAfterAll(guest))) return;
  await ports.files
    .remove(image)
    .catch((error: unknown) => log.warn({ image, error }, 'cannot remove an old or unfinished image'));
}

/** Whether the save completed after virsh timed out. The libvirt job continues without virsh, and is canceled here. */
async function isSavedAfterAll(given: Guest): Promise<boolean> {
  const guest = await uncancelled(given);
  for (;;) {
    const kind = observedKind(await guest.observe());
    if (kind !== 'passing') return kind !== 'running';
    if (guest.left() <= 0) return true;
    await guest.call(['domjobabort', guest.name]);
    await guest.wait(POLL_MS);
  }
}

/** Wall-clock time of the last start or incoming migration, from the QEMU log. Undefined if there is none. */
async function lastRunHere(files: Pick<Files, 'read'>, name: string): Promise<Millis | undefined> {
  const text = await readTextOrEmpty(files, qemuLogPath(name));
  const starts = [...text.matchAll(/^(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d\.\d{3})\+0000: starting up/gm)];
  const [, day, time] = starts.at(-1) ?? [];
  return day === undefined ? undefined : Date.parse(`${day}T${time}Z`);
}
