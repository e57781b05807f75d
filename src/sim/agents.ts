/** Agents of the daemons in a simulated world: DRBD's own one, and those of the types that begin with `sim`. */
import type { Agent, AgentRegistry } from '#src/agents/agent.ts';
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import { createRegistry } from '#src/agents/registry.ts';
import { guestAgent } from './guest-agent.ts';
import { MOUNT_PROGRAM } from './lock-manager.ts';
import { change, simAgent } from './services.ts';

export function simulatedAgents(): AgentRegistry {
  return createRegistry([simAgent, guestAgent, fileSystemAgent, createDrbdAgent()]);
}

const fileSystemAgent: Agent = {
  ...simAgent,
  type: 'simfs',
  summary: 'a cluster file system of a simulated world',
  start: (operation) => change(operation, 'start', undefined, MOUNT_PROGRAM),
  stop: (operation) => change(operation, 'stop', undefined, MOUNT_PROGRAM),
  hasLockspace: () => true,
};
