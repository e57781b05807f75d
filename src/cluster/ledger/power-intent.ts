/** Determines from the ledger whether a missing node is meant to be on, and whether it may be booting. */
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import { directive, rebootKey, standbyKey } from './directive-records.ts';
import { confirmedFailover } from './failover-id.ts';
import { lastFenceFacts } from './records.ts';
import { wasShutDownWithCluster } from './shutdown-record.ts';

/** Whether `self` may power the node on, because it was in use and no operator has turned it off through Picket. */
export function isWanted(ledger: Ledger, self: NodeId, node: NodeId): boolean {
  // If this node was stopped alone, the other nodes kept running and may have been shut down deliberately since. This
  // does not apply if it left only to reboot, which is too short for that.
  const isRebooted = directive(ledger, rebootKey(self)) !== undefined;
  if (wasStoppedAlone(ledger, self) && !isRebooted) return false;
  if (directive(ledger, standbyKey(node)) !== undefined) return false;
  if (nodeRecord(ledger, node).standing === 'never') return false;
  return !wasStoppedAlone(ledger, node) && !isKeptOff(ledger, node);
}

function wasStoppedAlone(ledger: Ledger, node: NodeId): boolean {
  return nodeRecord(ledger, node).standing === 'left' && !wasShutDownWithCluster(ledger, node);
}

/** Whether a lost or fenced node stays off because of `picket fence --off`, `picket confirm-down` or `action="off"`. */
export function isKeptOff(ledger: Ledger, node: NodeId): boolean {
  const { standing } = nodeRecord(ledger, node);
  if (standing !== 'lost' && standing !== 'fenced') return false;
  const last = lastFenceFacts(ledger, node)?.record;
  if (last === undefined || confirmedFailover(node, ledger) !== undefined) return standing === 'fenced';
  if (last.restore !== undefined) return false;
  if (last.staysOff === true || last.wish === 'off' || last.method === 'operator') return true;
  // `action="off"` preserves a failed node for inspection, which does not apply to one that was off at startup.
  return last.leftOff === true && !(last.alreadyOff === true && last.lookFirst);
}

/** Whether the member's host has booted for a reason that may have affected the other hosts too, such as a blackout. */
export function mayFollowBlackout(ledger: Ledger, { id, incarnation }: Member): boolean {
  const before = nodeRecord(ledger, id).incarnation;
  if (before === undefined || before.boot === incarnation.boot) return false;
  return directive(ledger, rebootKey(id)) === undefined;
}
