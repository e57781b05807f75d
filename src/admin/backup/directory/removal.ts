/** Removes backups from a directory. A chain is removed from its end, so it is intact after any interruption. */
import { rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { errorCode } from '#src/host/host-error.ts';
import { MANIFEST_FILE } from '../manifest.ts';
import type { ListedBackup } from '../store.ts';
import { siblingsIn } from './chain.ts';
import { exists } from './files.ts';
import { syncPath } from './images.ts';
import { BACKUP_NAME, backupName, INCOMPLETE, KEEP_FILE } from './layout.ts';
import { tryLock } from './lock.ts';

/** Returns the backups that no backup outside the result depends on, with each child before its parent. */
export async function removable(backups: readonly ListedBackup[]): Promise<readonly ListedBackup[]> {
  const found: ListedBackup[] = [];
  const timeOf = ({ label }: ListedBackup): number => Date.parse(label.time ?? '');
  for (const backup of backups.toSorted((a, b) => timeOf(b) - timeOf(a)))
    if (!(await isNeeded(backup, found))) found.push(backup);
  return found;
}

export async function removeBackups(
  backups: readonly ListedBackup[],
  signal: AbortSignal,
  onKept?: (backup: ListedBackup) => void,
): Promise<void> {
  for (const backup of backups) {
    signal.throwIfAborted();
    const mayBeParent = backup.origin?.tracking !== undefined;
    // A backup in progress has chosen its parent, but has no manifest yet.
    await using lock = mayBeParent ? await tryLock(dirname(backup.source)) : undefined;
    if ((mayBeParent && lock === undefined) || (await isNeeded(backup, []))) onKept?.(backup);
    else await remove(backup.source);
  }
}

async function isNeeded(
  { source, origin }: ListedBackup,
  ignored: readonly ListedBackup[],
): Promise<boolean> {
  if (await exists(join(source, KEEP_FILE))) return true;
  if (origin?.tracking === undefined) return false;
  const siblings = await siblingsIn(dirname(source));
  const present = siblings.map(({ manifest }) => manifest?.tracking?.id);
  for (const { source: other, manifest } of siblings) {
    if (ignored.some((one) => one.source === other)) continue;
    const { parent } = manifest ?? {};
    if (manifest ? parent?.id === origin.tracking.id : await mayBeChild(other, origin.time)) return true;
    // An operator may bring a missing parent back.
    if (
      parent &&
      !present.includes(parent.id) &&
      (await mayBeChild(join(dirname(source), parent.name), origin.time))
    )
      return true;
  }
  return false;
}

/** Without a readable manifest, only the name can show that a backup is too old to depend on one from that time. */
async function mayBeChild(path: string, time: string): Promise<boolean> {
  const earliest = backupName(time, 1);
  const name = basename(path).slice(0, earliest.length);
  return BACKUP_NAME.test(name) ? name >= earliest : exists(join(path, MANIFEST_FILE));
}

/**
 * The rename ensures that a partly removed directory never has the name of a backup, even if its writer is still running
 * on another node because the file system does not share locks.
 */
export async function remove(path: string): Promise<void> {
  const doomed = join(dirname(path), `${INCOMPLETE}removed`);
  await rm(doomed, { recursive: true, force: true });
  await rename(path, doomed).catch((error: unknown) => {
    if (errorCode(error) !== 'ENOENT') throw error;
  });
  // A power failure must not bring a child back after its parent is gone.
  await syncPath(dirname(path));
  await rm(doomed, { recursive: true, force: true });
}
