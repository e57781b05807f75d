/** An operator has not chosen the default policy, so it must not remove the backups that were made before the schedule. */
import { fail } from '#src/admin/storage/node.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { firstOf } from '#src/conditions/format.ts';
import { BACKUP_DEFAULTS, KEEP_ALL } from '#src/config/grammar/backup.ts';
import type { BackupStore } from '../store.ts';
import { createVerifier } from '../verification/verifier.ts';
import { applyRetention } from './apply.ts';
import { parsePolicy } from './policy.ts';

export async function requireNothingExpired(
  store: BackupStore,
  guests: readonly string[],
  status: Pick<StatusDocument, 'at' | 'cluster' | 'clusterId'>,
): Promise<void> {
  const { keep } = BACKUP_DEFAULTS;
  const policy = parsePolicy(keep);
  if (policy === undefined || guests.length === 0) return;
  const { signal } = new AbortController();
  const ignore = (): void => {};
  const expired = await applyRetention(
    store,
    policy,
    guests.map((guest) => ({ guest })),
    {
      // The caller is a storage command, which would postpone the removal.
      status: { ...status, operations: [] },
      dryRun: true,
      warn: ignore,
      signal,
      verifier: createVerifier(store, signal, ignore),
    },
  );
  if (expired.length > 0)
    fail(
      `the default policy would remove existing backups: ${firstOf(expired, 3)}. Specify --keep ${keep} to accept that, --keep ${KEEP_ALL} to remove none, or another policy`,
    );
}
