/** Sends `picket drbd use-data` to the node whose copy is chosen. */

import type { CommandResult, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import { findNode } from '#src/config/node-names.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { UseData, UseDataDeps } from './use-data.ts';

interface RoutingDeps extends Pick<UseDataDeps, 'self' | 'config'> {
  readonly membership: () => Membership;
  readonly ask: ClusterRpc['ask'];
}

export async function routeUseData(
  deps: RoutingDeps,
  local: UseData,
  command: DrbdUseDataCommand,
): Promise<CommandResult> {
  const node = findNode(deps.config().nodes, command.node);
  if (node?.id === deps.self.id) return local.decide([command.resource], command);
  const member = deps.membership().agreement.activeView?.members.find(({ id }) => id === node?.id);
  if (member === undefined) {
    const why = node === undefined ? 'is not a node in cluster.xml' : 'is not a member and cannot be reached';
    return { code: 'FAIL', message: `${command.node} ${why}`, owner: null };
  }
  const answer = await deps.ask(member, 'drbd-use-data', command);
  return answer instanceof Error
    ? { code: 'AGAIN', message: `cannot reach ${command.node}: ${answer.message}`, owner: null }
    : answer;
}
