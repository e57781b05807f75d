/** restic does not store a block again that the repository already has, even if that copy is damaged. */
import { fail } from '#src/admin/storage/node.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { RESTIC_PREFIX } from '../restic/location.ts';
import { REPAIR } from '../restic/process.ts';
import type { BackupStore } from '../store.ts';
import type { Verifier } from './verifier.ts';

const PURPOSE = 'replacement';

/**
 * Runs `save`, and verifies its result if it follows a failure. Each further attempt would be damaged too, so a schedule
 * then waits for its next period, or for a manual backup after the repair.
 */
export async function saveVerified<T extends { readonly source?: string }>(
  store: BackupStore,
  verifier: Verifier,
  status: Pick<StatusDocument, 'backups'> | undefined,
  guest: string,
  save: () => Promise<T>,
): Promise<T> {
  if (!store.location.startsWith(RESTIC_PREFIX) || !mayHaveFailed(status, guest)) return save();
  const damaged = `restic has reused damaged data for the newest backup. ${REPAIR}. Then run: picket guest backup ${guest}`;
  const previous = (await store.list([guest])).at(-1);
  if (previous !== undefined && (await verifier.hasFailed(previous, PURPOSE))) fail(damaged);
  const saved = await save();
  const backup = (await store.list([guest])).find(({ source }) => source === saved.source);
  if (backup !== undefined && !(await verifier.isIntact(backup, PURPOSE))) fail(damaged);
  return saved;
}

/** A backup to another target clears the guest's last failure, but not that of the schedule. */
function mayHaveFailed(status: Pick<StatusDocument, 'backups'> | undefined, guest: string): boolean {
  const { guests = [], schedules = [] } = status?.backups ?? {};
  return (
    status === undefined ||
    guests.some((one) => one.guest === guest && one.lastFailure !== null) ||
    schedules.some(({ failed }) => failed.includes(guest))
  );
}
