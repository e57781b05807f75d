/** The coordinator's part: stores the members' updates, and ends the backups of nodes that are gone. */
import type { BackupTurn } from '#src/api/types/backups.ts';
import type { BackupUpdate } from '#src/cluster/base/backup-update.ts';
import type { ReplyOf } from '#src/cluster/base/calls.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import { type Backups, backupValues, isBackupKey, readBackups } from '#src/cluster/ledger/backup-records.ts';
import { configRecord } from '#src/cluster/ledger/config-record.ts';
import { sameJson } from '#src/host/json.ts';
import { changedKeys, nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger } from '#src/membership/types.ts';
import {
  activities,
  applyUpdates,
  dueGuests,
  type Situation,
  sameProcess,
  type Update,
  withoutRemovedGuests,
} from './rules.ts';

export interface BackupStoreDeps extends Pick<NodeContext, 'config' | 'membership' | 'nodeName'> {
  readonly mayAct: () => boolean;
  readonly situation: () => Situation;
}

/**
 * The failures of the backups whose node has left, was fenced or has rebooted. `withLost` includes lost nodes, whose
 * failures are shown but not stored yet, because no write may delay their fence.
 */
export function interruptions(
  backups: Backups,
  ledger: Ledger,
  nodeName: NodeContext['nodeName'],
  withLost: boolean,
): readonly Update<'result'>[] {
  return activities(backups).flatMap((activity) => {
    const { node, boot, since: started } = activity.run;
    const { standing, incarnation, since } = nodeRecord(ledger, node);
    const isPresent = standing === 'member' || standing === 'held';
    if ((isPresent && incarnation?.boot === boot) || (standing === 'lost' && !withLost)) return [];
    const cause = isPresent ? 'rebooted' : standing === 'left' ? 'left the cluster' : 'stopped responding';
    const error = `${nodeName(node)} ${cause} during the backup`;
    return [{ kind: 'result', ...activity, at: Math.max(since, started), error } as const];
  });
}

export function turnOf(
  backups: Backups,
  claim: Update<'claim'>,
  nodeName: NodeContext['nodeName'],
): BackupTurn {
  const guests = dueGuests(backups, claim);
  if (guests !== undefined)
    return { turn: 'granted', guests, message: `${nodeName(claim.run.node)} performs the run` };
  const { run, isRunning } = backups.schedules.get(claim.run.target) ?? {};
  const message =
    run !== undefined && isRunning && !sameProcess(run, claim.run)
      ? `a scheduled backup is already running on ${nodeName(run.node)} (process ${run.pid})`
      : 'every guest has a good backup for this period';
  return { turn: 'taken', guests: [], message };
}

/** Without updates, this only removes what is obsolete. Nothing is awaited before the write, so a claim is atomic. */
export async function storeUpdates(
  { config, membership, nodeName, mayAct, situation }: BackupStoreDeps,
  updates: readonly BackupUpdate[],
): Promise<ReplyOf<'backups'>> {
  const { agreement } = membership();
  if (!mayAct()) return result('QUORUM', 'the cluster has no quorum');
  const ledger = agreement.intendedLedger;
  const now = situation();
  const settle = (backups: Backups): Backups =>
    applyUpdates(backups, interruptions(backups, ledger, nodeName, false), now);
  const stored = readBackups(ledger);
  const before = settle(stored);
  const updated = applyUpdates(before, updates, now);
  // A new coordinator may still lack the version of cluster.xml that has added a guest.
  const isCurrent = config().version >= (configRecord(ledger)?.version ?? 0);
  const values = backupValues(isCurrent ? withoutRemovedGuests(updated, now) : updated);
  const changes = new Map(changedKeys(ledger, values).map((key) => [key, values.get(key)]));
  const isComplete = agreement.activeView?.members.length === config().nodes.length;
  for (const key of backupValues(stored).keys())
    if (!values.has(key)) changes.set(key, isComplete ? null : {});
  for (const { key, value } of isComplete ? ledger.values() : [])
    if (isBackupKey(key) && !values.has(key) && sameJson(value, {})) changes.set(key, null);
  if (!(await agreement.replicate(changes))) return result('AGAIN', 'the membership has changed; try again');
  const claim = updates.find((update) => update.kind === 'claim');
  return { ...result('SUCCESS', 'recorded'), ...(claim && { turn: turnOf(before, claim, nodeName) }) };
}
