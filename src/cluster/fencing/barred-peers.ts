/**
 * Identifies peers that must not be members now because they are being fenced, are recorded as off, or are excluded.
 */

import { isAwaitingTimeout, isBeingFenced } from '#src/cluster/fencing/being-fenced.ts';
import { isFencedByTimeout } from '#src/cluster/fencing/false-fence.ts';
import type { LoopGuard } from '#src/cluster/fencing/loop-guard.ts';
import type { Refutation } from '#src/cluster/fencing/refutation.ts';
import type { Membership } from '#src/membership/membership.ts';
import { isHeard } from '#src/membership/peer-machine.ts';
import type { Member } from '#src/membership/types.ts';
import type { FenceController } from './controller.ts';

/** Returns the reason why the peer must not be a member now, or undefined if it may be one. */
export function whyBarred(
  peer: Member,
  operators: { bars(peer: Member): boolean },
  fences: FenceController | undefined,
  membership: Membership,
  loops: Pick<LoopGuard, 'bars'>,
  refutation: Pick<Refutation, 'bars'>,
  as?: 'led',
): string | undefined {
  if (operators.bars(peer)) return 'fencing it was requested';
  if (fences?.shooting(peer.id)) return 'it is being fenced right now';
  // If the peer booted while the power-off command was in flight, it is off now but its heartbeats are still recent.
  // Admitting it would only make it lost again.
  const offFor = fences?.offFor(peer.id);
  if (offFor !== undefined && (membership.peer(peer.id)?.silentFor ?? Infinity) >= offFor)
    return 'no heartbeat has been received from it since it was powered off';
  const { ledger, activeView, isCoordinator } = membership.agreement;
  if (refutation.bars(peer)) return 'this incarnation is recorded as off';
  const loop = loops.bars(peer.id);
  if (loop !== undefined) return loop;
  if (activeView === undefined) return undefined;
  const isOut = isAwaitingTimeout(ledger, peer.id) || isFencedByTimeout(ledger, peer);
  // The coordinator admits such a peer by proposing a view itself, because the other nodes would reject a proposal from
  // the peer.
  if (isCoordinator) return isOut && as === 'led' ? 'this node is admitting it' : undefined;
  if (!isOut && !isBeingFenced(ledger, peer.id)) return undefined;
  const coordinator = membership.peer(activeView.epoch.proposer)?.state;
  return isHeard(coordinator) ? 'the coordinator will either fence it or admit it' : undefined;
}
