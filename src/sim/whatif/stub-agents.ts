/**
 * Stubs for the real resource agents. They use the real timeouts and intervals but act on simulated resources. Only DRBD
 * has a model of its own, on which its real agent runs.
 */
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import { agents } from '#src/agents/registry.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Agent, AgentRegistry, Operation } from '#src/config/agent.ts';
import { change, guestMigration, probe, stateOf } from '#src/sim/guest-agent.ts';

export interface StubAgents {
  /** Creates the agents of one daemon. */
  registry(): AgentRegistry;
  /** Reports that a service has died on a node, which agents with a watch detect immediately. */
  died(service: string, node: string): void;
}

interface Watcher {
  readonly operation: Operation;
  readonly changed: () => void;
}

/** The time until a watching agent detects a failure. */
const NOTICE_MS: Millis = 100;

export function createStubAgents(simulatesDrbd: boolean): StubAgents {
  const watchers = new Set<Watcher>();
  const made = new Map<string, Agent>();

  function watch(operation: Operation, changed: () => void): () => void {
    const watcher = { operation, changed };
    watchers.add(watcher);
    return () => watchers.delete(watcher);
  }

  function find(type: string): Agent | undefined {
    const real = agents.find(type);
    if (real === undefined) return undefined;
    return made.getOrInsertComputed(real.type, () => standIn(real, watch));
  }

  return {
    registry() {
      const drbd = simulatesDrbd ? createDrbdAgent() : undefined;
      return { types: agents.types, find: (type) => (type === drbd?.type ? drbd : find(type)) };
    },
    died(service, node) {
      for (const { operation, changed } of watchers)
        if (operation.service === service && operation.nodeName === node)
          operation.ports.clock.after(NOTICE_MS, changed);
    },
  };
}

function standIn(real: Agent, watch: NonNullable<Agent['watch']>): Agent {
  const { type, attributes, openAttributes, timing } = real;
  const migration = real.migration && guestMigration;
  return {
    type,
    attributes,
    openAttributes,
    timing,
    start: (operation) => change(named(operation), 'start'),
    stop: (operation) => change(named(operation), 'stop'),
    monitor: async (operation) => stateOf(await probe(named(operation))),
    ...(real.watch && { watch }),
    ...(real.share && { share: (operation: Operation) => change(named(operation), 'start') }),
    ...(real.lend && { lend: async () => ({ ok: true }) as const }),
    ...(migration && {
      migration: {
        prepare: (operation) => migration.prepare(named(operation)),
        migrate: (operation, target, progress) => migration.migrate(named(operation), target, progress),
        control: (operation, action) => migration.control(named(operation), action),
        timeout: real.migration?.timeout ?? migration.timeout,
      },
    }),
  };
}

/** Resources of different types may share a name. Attributes are dropped because they may contain passwords. */
function named(operation: Operation): Operation {
  const { type, name } = operation.resource;
  return { ...operation, resource: { type, name: `${type}:${name}`, attributes: {} } };
}
