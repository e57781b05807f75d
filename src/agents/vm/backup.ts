/** Makes `picket guest backup` give way, because its libvirt job blocks a migration or a save. Other backups are not touched. */
import type { Millis } from '#src/base/ports.ts';
import type { Operation } from '#src/config/agent.ts';
import {
  type BackupRecord,
  backupPaths,
  bootTime,
  JOB_SOCKET,
  readBackupRecord,
} from '#src/libvirt/backup-record.ts';
import type { Guest } from './guest.ts';

/** The backup normally aborts its own job. If both did, the later abort could hit the migration that follows. */
const OWN_ABORT_MS: Millis = 5_000;
const LONGEST_WAIT_MS: Millis = 60_000;
const POLL_MS: Millis = 100;

function recordOf({ ports, runDirectory, resource }: Operation): Promise<BackupRecord | undefined> {
  return readBackupRecord(ports.files, backupPaths(runDirectory, resource.name));
}

/** Whether a backup may have frozen the guest's file systems during a check that has just failed. */
export async function mayBeFrozen(operation: Operation): Promise<boolean> {
  return bootTime(operation.ports.clock) < ((await recordOf(operation))?.excusedUntil ?? -Infinity);
}

/** Requests the end of the backup, and returns whether there is one. Never rejects. */
export async function cancelBackup(operation: Operation, cause: string): Promise<boolean> {
  const { ports, runDirectory, resource, log } = operation;
  if (((await recordOf(operation))?.phase ?? 'over') === 'over') return false;
  log.info({ cause }, 'canceling the backup of the guest');
  await ports.files
    .writeDurably(backupPaths(runDirectory, resource.name).cancel, new TextEncoder().encode(cause))
    .catch((error: unknown) => log.warn({ error }, 'cannot notify the backup'));
  return true;
}

/** The bitmaps survive a failed migration, but would lack any write of its target. Never rejects. */
export async function distrustBitmaps({ ports, runDirectory, resource, log }: Operation): Promise<void> {
  await ports.files
    .remove(backupPaths(runDirectory, resource.name).tracking)
    .catch((error: unknown) => log.warn({ error }, 'cannot end the chain of incremental backups'));
}

/** Cancels the backup and waits. Returns false if its job remains, or if the guest may still be frozen. */
export async function endBackup(guest: Guest, cause: string): Promise<boolean> {
  const { operation, name } = guest;
  if (!(await cancelBackup(operation, cause))) return true;
  const { clock } = operation.ports;
  const began = clock.now();
  for (; clock.now() - began < LONGEST_WAIT_MS; await guest.wait(POLL_MS)) {
    const phase = (await recordOf(operation))?.phase ?? 'over';
    if (phase === 'over') return true;
    if (guest.cancelled() || guest.left() <= 0) break;
    if (clock.now() - began < OWN_ABORT_MS || (phase === 'starting' && (await mayBeFrozen(operation))))
      continue;
    const job = await guest.call(['backup-dumpxml', name]);
    if (job.kind !== 'done' || !job.stdout.includes(JOB_SOCKET)) return true;
    await guest.call(['domjobabort', name]);
  }
  return false;
}
