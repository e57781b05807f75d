/** The coordinator's part: stores the members' updates, and removes the records of removed guests and ended schedules. */
import { sameJson } from '#src/base/json.ts';
import type { BackupUpdate } from '#src/cluster/base/backup-update.ts';
import type { ReplyOf } from '#src/cluster/base/calls.ts';
import { result } from '#src/cluster/base/result.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { CLUSTER_ID, isBackupKey, readClusterId } from '#src/cluster/ledger/reporting-keys.ts';
import { heldGuests } from '#src/config/edit/held-guests.ts';
import { changedKeys } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import type { PartContext } from '../part.ts';
import { type Backups, backupValues, readBackups } from './records.ts';
import {
  applyUpdates,
  dueGuests,
  isRetry,
  isSkewed,
  rivalOf,
  type Services,
  withoutEndedSchedules,
  withoutRemovedGuests,
} from './rules.ts';

/** `read` adds the failures of interrupted backups. Nothing is awaited before the write, so a claim is atomic. */
export async function storeUpdate(
  { config, state, intendedLedger, write, nodeName, ports, clock }: PartContext,
  read: (ledger: Ledger) => Backups,
  services: Services,
  update: BackupUpdate | undefined,
): Promise<ReplyOf<'backup'>> {
  if (!state.mayAct) return result('QUORUM', 'the cluster has no quorum');
  const ledger = intendedLedger();
  const before = read(ledger);
  if (update?.kind === 'claim' && isSkewed(before.schedules.get(update.run.target), update.run, clock.wall()))
    return result(
      'SUCCESS',
      `the clock of ${nodeName(update.run.node)} differs from the coordinator's, so another node leads the run`,
    );
  const updated = applyUpdates(before, update ? [update] : [], services);
  // A new coordinator may still lack the version of cluster.xml that has added a guest.
  const isCurrent = config().version >= (configRecord(ledger)?.version ?? 0);
  const held = heldGuests(state.configText).map(({ name }) => name);
  const values = backupValues(
    isCurrent
      ? withoutRemovedGuests(withoutEndedSchedules(updated, config(), update), services, held)
      : updated,
  );
  const changes = new Map(changedKeys(ledger, values).map((key) => [key, values.get(key)]));
  const isComplete = state.view?.members.length === config().nodes.length;
  for (const key of backupValues(readBackups(ledger)).keys())
    if (!values.has(key)) changes.set(key, isComplete ? null : {});
  for (const { key, value } of isComplete ? ledger.values() : [])
    if (isBackupKey(key) && !values.has(key) && sameJson(value, {})) changes.set(key, null);
  if (update !== undefined && readClusterId(ledger) === undefined)
    changes.set(CLUSTER_ID, { id: Buffer.from(ports.random.bytes(8)).toString('hex') });
  if (update === undefined && changes.size === 0) return result('SUCCESS', 'recorded');
  if (!(await write(changes))) return result('AGAIN', 'the membership has changed; try again');
  if (update?.kind !== 'claim') return result('SUCCESS', 'recorded');
  const schedule = before.schedules.get(update.run.target);
  const due = dueGuests(schedule, update);
  if (due !== undefined)
    return {
      ...result('SUCCESS', `${nodeName(update.run.node)} performs the run`),
      due,
      isRetry: isRetry(schedule, update.period),
    };
  const rival = rivalOf(schedule, update.run);
  return result(
    'SUCCESS',
    rival === undefined
      ? 'every guest has a good backup for this period'
      : `a scheduled backup is already running on ${nodeName(rival.node)} (process ${rival.pid})`,
  );
}
