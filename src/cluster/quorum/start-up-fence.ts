/** Decides whether a node without a view may use the witness's vote to fence a peer that has not joined. */
import { hasHandedOver, isWitnessedPair, mayRunIndependently } from '#src/cluster/ledger/witness-role.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

export interface StartUpFenceFacts {
  readonly config: ClusterConfig;
  readonly ledger: Ledger;
  readonly self: NodeId;
  /** The members of the last view that had the vote, according to the witness. */
  readonly holders: readonly NodeId[];
  /** This node runs no services, so it loses none by waiting without a view. */
  readonly isIdle: boolean;
  /** See QuorumWatchDeps. */
  readonly hasSuspendedIo: boolean;
  /** Whether a fence could hit working services. */
  readonly mayBeServing: (node: NodeId) => boolean;
  /** Whether the node cannot write its ledger, but its services work. */
  readonly servesWithoutLedger: (node: NodeId) => boolean;
  /** See MissingDaemons. */
  readonly keeperBoot: (node: NodeId) => string | undefined;
}

export function allowsStartUpFence({
  config,
  ledger,
  self,
  holders,
  isIdle,
  hasSuspendedIo,
  mayBeServing,
  servesWithoutLedger,
  keeperBoot,
}: StartUpFenceFacts): boolean {
  const { nodes, quorum, services } = config;
  const peers = nodes.flatMap(({ id }) => (id === self ? [] : id));
  const isPeerIndependent = peers.some((id) => mayRunIndependently(ledger, id));
  // A handover does not show that the peer lacks the witness, so the vote decides, as after any other departure.
  if (!quorum.startupFencing || (isPeerIndependent && !hasHandedOver(ledger, self))) return false;
  if (!isWitnessedPair(config) || quorum.witness?.optional !== true) return true;
  // A sole survivor keeps its services without the vote, and this node could not start them from its older copies.
  const hasRunAlone = isPeerIndependent || (holders.length > 0 && !holders.includes(self));
  // The witness has no record of a peer that has waived it, but the peer's keeper reveals a view without this node.
  const hasUnknownView = peers.some((id) => {
    const boot = keeperBoot(id);
    return boot !== undefined && boot !== nodeRecord(ledger, id).incarnation?.boot;
  });
  // A peer that cannot write forms no view, so nothing records that it has continued without this node.
  // If the ledger still shows that peer as present, the view holds it instead of fencing it.
  const isHeld = (id: NodeId): boolean => ['member', 'held'].includes(nodeRecord(ledger, id).standing);
  const isSpared = isIdle && peers.some((id) => servesWithoutLedger(id) && !isHeld(id));
  const isServingAlone = hasUnknownView || isSpared || (hasRunAlone && peers.some(mayBeServing));
  // A node that has kept a Primary has not been replaced, and the view spares its peer if possible.
  if (!isServingAlone || hasSuspendedIo) return true;
  // This node's ledger does not list the services that the peer has taken over, so they would appear to be down.
  if (peers.some((id) => keeperBoot(id) !== undefined)) return false;
  return !services.flatMap(startOrder).some(({ type }) => type === 'drbd');
}
