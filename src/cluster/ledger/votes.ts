/** The part of cluster.xml that determines quorum. */

import { hasSpareWitness } from '#src/config/membership/quorum.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { deviceMethods } from '#src/fencing/agents/device-list.ts';
import { judgeQuorum, type Votes } from '#src/membership/quorum.ts';
import type { NodeId } from '#src/membership/types.ts';

export function votesOf(config: ClusterConfig): Votes {
  const { nodes, quorum } = config;
  return {
    nodes: nodes.map(({ id, votes }) => ({ id, votes })),
    expectedVotes: quorum.expectedVotes,
    twoNode: quorum.twoNode,
    ...(quorum.witness && { witness: quorum.witness.votes }),
    ...(hasSpareWitness(config) && { isWitnessSpare: true }),
  };
}

/** Whether `picket fence` can power off the node. That requires a fence device, and quorum among the other members. */
export function isFenceable(config: ClusterConfig, node: NodeId, members: readonly NodeId[]): boolean {
  const hasDevice = config.nodes.some((one) => one.id === node && deviceMethods(one).length > 0);
  return hasDevice && isQuorateWithout(config, node, members);
}

export function isQuorateWithout(config: ClusterConfig, node: NodeId, members: readonly NodeId[]): boolean {
  const others = members.filter((id) => id !== node);
  return judgeQuorum(votesOf(config), others, true).quorate;
}

/** Whether an operator may have a node without a view fence its peer. Only one of two nodes has quorum on its own. */
export function mayFenceWithoutView(config: ClusterConfig): boolean {
  return config.quorum.twoNode;
}
