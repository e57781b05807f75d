/**
 * Stops acknowledging (echoing) the heartbeats of a lost node that cannot rejoin, so that its own watchdog resets it.
 * Also reports to the coordinator how long ago this node last acknowledged one of them.
 */

import { isSpared, lastFenceFacts } from '#src/cluster/ledger/records.ts';
import { includesMember, sameEpoch } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Ledger, Member, NodeId } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';

/**
 * Whether the local ledger lists the node as lost, and requires that its heartbeats are no longer acknowledged. This
 * applies only on members of a quorate view, because only such a view can exclude a node. Two nodes that excluded each
 * other and have both left their views since must be able to reconnect.
 */
export function isEchoWithheld(ledger: Ledger, { id, incarnation }: Member): boolean {
  const { standing, incarnation: lost } = nodeRecord(ledger, id);
  // After a reboot the node runs none of its old services, so it may join.
  if (standing !== 'lost' || lost?.boot !== incarnation.boot) return false;
  return lastFenceFacts(ledger, id)?.record.unanswered === true;
}

/** Whether the ledger shows that boot as running, with no fence in progress. */
export function isRecordedAlive(ledger: Ledger, { id, incarnation }: Member): boolean {
  const { standing, incarnation: recorded } = nodeRecord(ledger, id);
  if (recorded?.boot !== incarnation.boot) return false;
  return standing === 'member' || standing === 'held' || isSpared(ledger, id);
}

/** The node's boot, if that is recorded as off. No process of this host grants it a lease. */
export function fencedBoot(ledger: Ledger, node: NodeId): string | undefined {
  const { standing, incarnation } = nodeRecord(ledger, node);
  return standing === 'fenced' ? incarnation?.boot : undefined;
}

/** Whether the keeper of that boot may renew its lease. Without quorum, this node is not fencing it. */
export function grantsLease(ledger: Ledger, keeper: Member, isQuorate: boolean): boolean {
  return isQuorate
    ? isRecordedAlive(ledger, keeper)
    : fencedBoot(ledger, keeper.id) !== keeper.incarnation.boot;
}

/** Replies only to the coordinator of the locally active view, because the reply is valid only in that view. */
export function reportEchoAge(
  { agreement, echoing }: Pick<Membership, 'agreement' | 'echoing'>,
  from: Member,
  { epoch, node }: Extract<Request, { type: 'silence' }>,
): Reply {
  const view = agreement.activeView;
  const isItsOwn = view !== undefined && sameEpoch(view.epoch, epoch) && epoch.proposer === from.id;
  if (!isItsOwn || !includesMember(view.members, from))
    return { type: 'refused', reason: 'not the coordinator of the active view', promised: 0 };
  // Only acknowledgments sent to the lost boot matter, because those sent to another boot do not feed its watchdog.
  const { incarnation } = nodeRecord(agreement.ledger, node);
  return {
    type: 'silent',
    epoch,
    ms: incarnation === undefined ? 0 : echoing.silence(node, incarnation.boot),
  };
}
