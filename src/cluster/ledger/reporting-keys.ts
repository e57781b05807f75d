/** The keys of the records that the reporting parts own. Of their values, the core reads only the cluster's ID and the DRBD differences. */
import { object, text } from '#src/api/types/schema.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import type { Ledger } from '#src/membership/types.ts';

export const GUEST_BACKUPS = 'backup:';
export const BACKUP_SCHEDULE = 'backup-schedule:';
export const DIFFERENCES = 'copy-differences:';
export const ISSUED_LINK = 'web-link:';
export const REVOKED_LINK = 'web-revoked:';

/** The random ID distinguishes this cluster's backups. Names are not unique, and keys and nodes can be replaced. */
export const CLUSTER_ID = 'cluster-id';
const ClusterId = object({ id: text() });

export function readClusterId(ledger: Ledger): string | undefined {
  const value = ledger.get(CLUSTER_ID)?.value;
  return conforms(ClusterId, value) ? value.id : undefined;
}

export function isBackupKey(key: string): boolean {
  return key.startsWith(GUEST_BACKUPS) || key.startsWith(BACKUP_SCHEDULE);
}

export function isWebKey(key: string): boolean {
  return key.startsWith(ISSUED_LINK) || key.startsWith(REVOKED_LINK);
}
