/**
 * Withholds echoes from a lost node that is heard but can't come back, so that its own watchdog resets it, and tells
 * the coordinator for how long this node has not echoed it. Pure, but for reading that time.
 */

import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { includesMember, sameEpoch } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Ledger, Member } from '#src/membership/types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';

/**
 * Whether the ledger here says that the node is lost and no longer echoed. That binds only members of a view with
 * quorum, as only such a view counts anybody out: two nodes that had each other counted out, and have both left their
 * views since, must hear each other again.
 */
export function isEchoWithheld(ledger: Ledger, { id, incarnation }: Member): boolean {
  const { standing, incarnation: lost } = nodeRecord(ledger, id);
  // A later boot runs nothing of what was lost, and may come in.
  if (standing !== 'lost' || lost?.boot !== incarnation.boot) return false;
  return lastFenceOf(ledger, id)?.record.unanswered === true;
}

/** Answers only the coordinator of the view that is active here: the answer counts in that view. */
export function reportEchoAge(
  { agreement, echoing }: Pick<Membership, 'agreement' | 'echoing'>,
  from: Member,
  { epoch, node }: Extract<Request, { type: 'silence' }>,
): Reply {
  const view = agreement.activeView;
  const isItsOwn = view !== undefined && sameEpoch(view.epoch, epoch) && epoch.proposer === from.id;
  if (!isItsOwn || !includesMember(view.members, from))
    return { type: 'refused', reason: 'not the coordinator of the active view', promised: 0 };
  // Only the lost boot's watchdog matters: echoes to another boot don't feed it.
  const { incarnation } = nodeRecord(agreement.ledger, node);
  return {
    type: 'silent',
    epoch,
    ms: incarnation === undefined ? 0 : echoing.silence(node, incarnation.boot),
  };
}
