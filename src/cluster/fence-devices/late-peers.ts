/** Marks the calls to a fence device that are made while its node is late, which must not delay the node's fence. */

import type { NodeContext } from '#src/cluster/base/context.ts';
import type { AgentPorts } from '#src/fencing/drivers/driver.ts';
import { OVERDUE } from '#src/membership/peer-machine.ts';

export function markingLatePeers<Ports extends AgentPorts>(
  { config, membership }: Pick<NodeContext, 'config' | 'membership'>,
  ports: Ports,
): Ports {
  function isLate(name: string): boolean {
    const { nodes, heartbeat } = config();
    const node = nodes.find((one) => one.name === name);
    const member = membership().agreement.activeView?.members.find(({ id }) => id === node?.id);
    return (
      member !== undefined && (membership().peer(member.id)?.silentFor ?? 0) >= OVERDUE * heartbeat.keepalive
    );
  }
  return { ...ports, isLate };
}
