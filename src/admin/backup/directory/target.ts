/** Checks that a directory is fit to receive backups, and keeps a backup from filling its file system. */
import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Clock, HostError, type Millis, pause } from '#src/base/ports.ts';
import { createCommands } from '#src/host/commands.ts';
import { diskSpace } from '#src/host/free-space.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { missingMounts } from '#src/preflight/mounts.ts';
import { fail } from '../../storage/node.ts';
import { sizeText } from '../../storage/values.ts';
import { exists } from './files.ts';

/**
 * The target may also hold the ledger or sparse guest images, whether by design or because a mount is missing. The
 * reserve exceeds the threshold of the daemon's warning, and the data that a fast disk takes between two checks.
 */
const RESERVE_BYTES = 4 * 2 ** 30;
const RESERVE_PART = 0.15;
const SYSTEM_DISK_FILE = '.system-disk';
const INTERVAL_MS: Millis = 200;

/** The directory is never created, because its absence usually means that its file system is not mounted. */
export async function requireTarget(directory: string, fstab: string): Promise<void> {
  const isDirectory = await stat(directory).then(
    (found) => found.isDirectory(),
    (error: unknown) => {
      if (errorCode(error) !== 'ENOENT') throw hostError(error, `access ${directory}`);
    },
  );
  // The mounts are read last, because accessing the directory triggers an automount.
  const [missing] = (await missingMounts({ commands: createCommands() }, [directory], fstab)).values();
  if (missing !== undefined) fail(`cannot back up to ${directory}: ${missing.message}. Mount it first`);
  if (isDirectory === undefined)
    fail(`${directory} does not exist on this node. Mount its file system, or create the directory`);
  if (!isDirectory) fail(`${directory} is not a directory. Specify a directory or a restic repository`);
}

/** An empty mount point is on the root file system, and cannot contain the file with which an operator permits that. */
export async function refuseSystemDisk(directory: string): Promise<void> {
  // The trailing dot triggers an automount. `requireTarget` explains why a directory is inaccessible.
  const [found, root] = await Promise.all([stat(`${directory}/.`).catch(() => undefined), stat('/')]);
  const permit = join(directory, SYSTEM_DISK_FILE);
  if (found?.dev === root.dev && !(await exists(permit)))
    fail(
      `cannot back up to ${directory}: it is on the root file system of this node. Mount the intended file system there. To use the system disk anyway, create the file ${permit}`,
    );
}

/** FAT and SMB file systems ignore the requested mode. */
export async function requirePrivate(path: string): Promise<void> {
  if (((await stat(path)).mode & 0o077) !== 0)
    fail(
      `the file system of ${dirname(path)} ignores permissions, so other users could read the backup. Mount it with dir_mode=0700 (SMB) or umask=077 (FAT, NTFS), or use restic`,
    );
}

export function targetFull(directory: string, cause: string): HostError {
  return new HostError(
    'ENOSPC',
    `not enough space in ${directory}: ${cause}. Verify that the intended file system is mounted there. Then enlarge it, or remove old backups with a stricter --keep`,
  );
}

export async function requireReserve(directory: string): Promise<void> {
  const space = await diskSpace(directory);
  if (space === undefined) return;
  const reserve = Math.min(RESERVE_BYTES, space.size * RESERVE_PART);
  if (space.available < reserve)
    throw targetFull(directory, `a backup must leave ${sizeText(reserve)} free on ${space.mount}`);
}

/** Runs `work` with a signal that is also aborted when the free space falls below the reserve. */
export async function keepingReserve<T>(
  clock: Clock,
  directory: string,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const stop = new AbortController();
  async function watch(): Promise<void> {
    while (!stop.signal.aborted) {
      await requireReserve(directory);
      await pause(clock, INTERVAL_MS, stop.signal);
    }
  }
  watch().catch((error: unknown) => stop.abort(error));
  try {
    return await work(signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]));
  } finally {
    stop.abort();
  }
}
