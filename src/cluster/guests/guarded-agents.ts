/**
 * Wraps each operation of the `vm` agent, so that libvirt's hook allows this daemon's starts and the guest's state is
 * exchanged with the other nodes. The agent itself is unaware of this.
 */
import type { Agent, AgentRegistry, Operation, OperationResult } from '#src/agents/agent.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';

type Run = (operation: Operation) => Promise<OperationResult>;

/** `run` is the agent's own operation. */
export interface GuestLifecycle {
  start(operation: Operation, run: Run): Promise<OperationResult>;
  stop(operation: Operation, run: Run): Promise<OperationResult>;
  migrate(operation: Operation, run: Run): Promise<OperationResult>;
  /** Admits an incoming live migration for as long as the ledger records it. */
  prepare(operation: Operation, run: Run): Promise<OperationResult>;
}

/** Without `guestsDirectory` (on a simulated node) nothing is stored, so the agents are returned unchanged. */
export function guardGuests(
  { agents, guestsDirectory }: Pick<NodeDeps, 'agents' | 'guestsDirectory'>,
  lifecycle: () => GuestLifecycle,
): AgentRegistry {
  if (guestsDirectory === undefined) return agents;
  const found = agents.find('vm');
  if (found === undefined) return agents;
  const guarded = guard(found, lifecycle);
  return {
    types: agents.types,
    find: (type) => {
      const agent = agents.find(type);
      return agent === found ? guarded : agent;
    },
  };
}

function guard(agent: Agent, lifecycle: () => GuestLifecycle): Agent {
  const { migration } = agent;
  return {
    ...agent,
    start: (operation) => lifecycle().start(operation, (given) => agent.start(given)),
    stop: (operation) => lifecycle().stop(operation, (given) => agent.stop(given)),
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
