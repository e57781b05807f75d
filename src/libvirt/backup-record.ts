/** The files through which picketd and `picket guest backup` coordinate on the node that runs a guest. */
import { parseJson } from '#src/base/json.ts';
import { type Clock, type Files, type Millis, readTextOrEmpty } from '#src/base/ports.ts';

/** The name of QEMU's NBD socket, which distinguishes Picket's backup job from those of other programs. */
export const JOB_SOCKET = 'picket-backup.sock';

export interface BackupRecord {
  /** While it is `starting`, the job may be about to begin, and the guest may be frozen. */
  readonly phase: 'starting' | 'copying' | 'over';
  /** Until this `bootTime`, a freeze can explain a failed check of the guest. */
  readonly excusedUntil: Millis;
  /** libvirt's ID of the running instance. */
  readonly domainId: string;
  readonly mayBeFrozen: boolean;
  readonly scratchFiles: readonly string[];
}

export interface BackupPaths {
  readonly directory: string;
  readonly record: string;
  /** picketd writes the cause to this file to cancel the backup. */
  readonly cancel: string;
  /** Describes the dirty bitmaps of incremental backups. Without this file, the next backup does not use them. */
  readonly tracking: string;
}

export function backupPaths(runDirectory: string, guest: string): BackupPaths {
  const directory = `${runDirectory}/backup-jobs`;
  const prefix = `${directory}/${encodeURIComponent(guest)}`;
  return { directory, record: `${prefix}.json`, cancel: `${prefix}.cancel`, tracking: `${prefix}.tracking` };
}

/** Never rejects. */
export async function readBackupRecord(
  files: Pick<Files, 'read'>,
  { record }: BackupPaths,
): Promise<BackupRecord | undefined> {
  return parseJson<BackupRecord>(await readTextOrEmpty(files, record));
}

/** A monotonic time that is the same in all processes of a host. */
export function bootTime(clock: Clock): Millis {
  return clock.now() + (clock.origin ?? 0);
}
