/** A snapshot is lost if its guest stops, starts or migrates before the copy is complete. The record of the guest's backups lists the copy. */

import { SNAPSHOT_TARGET } from '#src/api/types/backups.ts';
import { list, object, text } from '#src/api/types/schema.ts';
import { BackupRun } from '#src/cluster/base/backup-update.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { GUEST_BACKUPS } from './reporting-keys.ts';

const Runs = object({ service: text(), running: list(BackupRun) });

/** The first of the selected guests whose snapshot is being copied. */
export function guestBeingCopied(
  ledger: Ledger,
  isSelected: (service: string, node: NodeId) => boolean,
): string | undefined {
  for (const [key, { value }] of ledger) {
    if (!key.startsWith(GUEST_BACKUPS) || !conforms(Runs, value)) continue;
    const run = value.running.find(({ target }) => target === SNAPSHOT_TARGET);
    if (run === undefined || !isSelected(value.service, run.node)) continue;
    // The reporter removes the run of a lost node, but it may be down.
    const { standing, incarnation } = nodeRecord(ledger, run.node);
    if (['member', 'held'].includes(standing) && incarnation?.boot === run.boot)
      return key.slice(GUEST_BACKUPS.length);
  }
  return undefined;
}
