/** How an operator resets a node, and what a manual reset does to the other nodes. */
import { type Advice, advise } from '#src/conditions/advise.ts';
import { run } from '#src/conditions/step.ts';
import type { ClusterConfig, QuorumConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { NodeId } from '#src/membership/types.ts';
import { isFenceable, isQuorateWithout } from './votes.ts';

const WITHOUT_QUORUM: Readonly<Record<QuorumConfig['noQuorumPolicy'], string>> = {
  stop: 'stop their services',
  freeze: 'keep their services running, but start none',
  'self-fence': 'are reset by their watchdogs',
};

export function quorumLoss({ quorum }: ClusterConfig, node: string): string {
  return `Until ${node} rejoins, the other nodes have no quorum and ${WITHOUT_QUORUM[quorum.noQuorumPolicy]} (no_quorum_policy)`;
}

/** Suggests `picket fence` on another member, or a manual reset if that command would be refused. */
export function resetAdvice(
  config: ClusterConfig,
  node: NodeId,
  members: readonly NodeId[],
  ...options: readonly string[]
): Advice {
  const name = nameOfNode(config.nodes, node);
  const other = config.nodes.find(({ id }) => id !== node && members.includes(id))?.name;
  if (other !== undefined && isFenceable(config, node, members))
    return advise`run on ${other}: ${run(other, 'picket', 'fence', name, ...options)}`;
  const loss = isQuorateWithout(config, node, members) ? '' : `. ${quorumLoss(config, name)}`;
  return advise`reset ${name} manually with its BMC or power button${loss}`;
}
