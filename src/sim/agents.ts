/** The resource agents of simulated daemons: the real DRBD agent and the `sim*` types. */
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import { createRegistry } from '#src/agents/registry.ts';
import type { Agent, AgentRegistry } from '#src/config/agent.ts';
import { guestAgent } from './guest-agent.ts';
import { MOUNT_PROGRAM } from './lock-manager.ts';
import { change, simAgent } from './services.ts';

export function simulatedAgents(): AgentRegistry {
  return createRegistry([simAgent, guestAgent, fileSystemAgent, createDrbdAgent()]);
}

const fileSystemAgent: Agent = {
  ...simAgent,
  type: 'simfs',
  summary: 'a simulated cluster file system',
  start: (operation) => change(operation, 'start', undefined, MOUNT_PROGRAM),
  stop: (operation) => change(operation, 'stop', undefined, MOUNT_PROGRAM),
  hasLockspace: () => true,
};
