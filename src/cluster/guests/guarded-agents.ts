/**
 * Wraps each operation of the `vm` agent, so that libvirt's hook allows this daemon's starts and the guest's state is
 * exchanged with the other nodes. The agent itself is unaware of this.
 */
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { wrapAgents } from '#src/cluster/base/wrap-agents.ts';
import type { Agent, AgentRegistry, Operation, OperationResult } from '#src/config/agent.ts';

type Run = (operation: Operation) => Promise<OperationResult>;

/** `run` is the agent's own operation. */
export interface GuestLifecycle {
  start(operation: Operation, run: Run): Promise<OperationResult>;
  stop(operation: Operation, run: Run): Promise<OperationResult>;
  migrate(operation: Operation, run: Run): Promise<OperationResult>;
  /** Admits an incoming live migration for as long as the ledger records it. */
  prepare(operation: Operation, run: Run): Promise<OperationResult>;
  /** Sets `memory` to the guest's last measured size, on which its default timeouts depend. */
  withSize(operation: Operation): Operation;
  /** Whether a guest's stop is in progress and within its timeout. Retries are ignored, because they can continue forever. */
  isStopping(): boolean;
}

/** Without `guestsDirectory` (on a simulated node) nothing is stored, so the agents are returned unchanged. */
export function guardGuests(
  { agents, guestsDirectory }: Pick<NodeDeps, 'agents' | 'guestsDirectory'>,
  lifecycle: () => GuestLifecycle,
): AgentRegistry {
  if (guestsDirectory === undefined) return agents;
  return wrapAgents(agents, (agent) => (agent === agents.find('vm') ? guard(agent, lifecycle) : agent));
}

function guard(agent: Agent, lifecycle: () => GuestLifecycle): Agent {
  const { migration } = agent;
  const sized = (operation: Operation): Operation => lifecycle().withSize(operation);
  return {
    ...agent,
    start: (operation) => lifecycle().start(operation, (given) => agent.start(sized(given))),
    stop: (operation) => lifecycle().stop(operation, (given) => agent.stop(sized(given))),
    timingOf: async (operation, op) => agent.timingOf?.(sized(operation), op) ?? agent.timing,
    ...(migration !== undefined && {
      migration: {
        ...migration,
        migrate: (operation, ...rest) =>
          lifecycle().migrate(operation, (given) => migration.migrate(given, ...rest)),
        prepare: (operation) => lifecycle().prepare(operation, (given) => migration.prepare(given)),
      },
    }),
  };
}
