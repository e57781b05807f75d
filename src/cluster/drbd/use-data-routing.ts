/** Sends `picket drbd use-data` to the node whose copy is chosen. */

import type { CommandResult, DrbdUseDataCommand } from '#src/api/types/commands.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import { USE_DATA_QUESTION } from '#src/cluster/base/member-questions.ts';
import { findNode } from '#src/config/node-names.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { UseData, UseDataDeps } from './use-data.ts';

interface RoutingDeps extends Pick<UseDataDeps, 'self' | 'config'> {
  readonly membership: () => Membership;
  readonly ask: ClusterRpc['ask'];
}

const TIMEOUT_MS: Millis = 120_000;

export async function routeUseData(
  deps: RoutingDeps,
  local: UseData,
  command: DrbdUseDataCommand,
): Promise<CommandResult> {
  const node = findNode(deps.config().nodes, command.node);
  if (node?.id === deps.self.id) return local.decide(command);
  const member = deps.membership().agreement.activeView?.members.find(({ id }) => id === node?.id);
  if (member === undefined) {
    const why = node === undefined ? 'is not a node in cluster.xml' : 'is not a member and cannot be reached';
    return { code: 'FAIL', message: `${command.node} ${why}`, owner: null };
  }
  const answer = await deps.ask(member, USE_DATA_QUESTION, command, TIMEOUT_MS);
  return answer instanceof Error
    ? { code: 'AGAIN', message: `cannot reach ${command.node}: ${answer.message}`, owner: null }
    : (answer as CommandResult);
}
