/**
 * Reference counting for resources that several services on a node share, such as a cluster file system. The first user
 * starts the resource and the last one stops it. Users are recorded in the run directory, which outlives the daemon.
 */
import { HostError } from '#src/base/ports.ts';
import { createKeyedQueue } from '#src/base/queue.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import type { Attributes } from './attributes.ts';
import { instanceName } from './instance.ts';
import { catchHostError } from './outcome-messages.ts';

export interface SharingRules {
  /** Resources with the same key are the same object on a node. */
  readonly key: (attributes: Attributes, name: string) => string;
  /**
   * The monitor result if no local service is recorded as a user. `look` runs the agent's monitor, for a resource that
   * may run on only one node. `not-running` is for one that may be present on every node, regardless of the service.
   */
  readonly unused: 'look' | 'not-running';
  /** Whether the resource stays active even after its last user stops. */
  readonly stays?: (operation: Operation) => boolean | Promise<boolean>;
}

/** Wraps the agent so that several services on a node can use the resource concurrently. */
export function createSharing(agent: Agent, rules: SharingRules): Agent {
  const enqueue = createKeyedQueue();

  function serialized<T>(operation: Operation, work: () => Promise<T>): Promise<T> {
    return enqueue(directoryOf(agent, rules, operation), work);
  }

  async function start(operation: Operation): Promise<OperationResult> {
    if (operation.cancel.aborted) return { ok: false, reason: 'canceled', timedOut: false };
    const directory = directoryOf(agent, rules, operation);
    await operation.ports.files.makeDirectory(directory, 0o755);
    const known = (await usersIn(operation, directory)).includes(userOf(operation));
    // The user is recorded before the start and kept after a failure, because the following stop needs it.
    const user = new TextEncoder().encode(`${operation.service}\n`);
    await operation.ports.files.writeDurably(`${directory}/${userOf(operation)}`, user);
    const result = await agent.start(operation);
    const untouched = !result.ok && result.unable !== undefined && !known;
    if (untouched) await operation.ports.files.remove(`${directory}/${userOf(operation)}`);
    return result;
  }

  async function stop(operation: Operation): Promise<OperationResult> {
    const directory = directoryOf(agent, rules, operation);
    const users = await usersIn(operation, directory);
    const others = users.some((user) => user !== userOf(operation));
    const stays = others || (await rules.stays?.(operation)) === true;
    const result = stays ? ({ ok: true } as const) : await agent.stop(operation);
    if (result.ok) await operation.ports.files.remove(`${directory}/${userOf(operation)}`);
    return result;
  }

  return {
    ...agent,
    start: (operation) => catchHostError(() => serialized(operation, () => start(operation))),
    stop: (operation) => catchHostError(() => serialized(operation, () => stop(operation))),
    monitor: async (operation, depth) => {
      try {
        const users = await usersIn(operation, directoryOf(agent, rules, operation));
        const shouldMonitor =
          users.includes(userOf(operation)) || (users.length === 0 && rules.unused === 'look');
        return shouldMonitor ? await agent.monitor(operation, depth) : { status: 'not-running', reason: '' };
      } catch (error) {
        if (error instanceof HostError) return { status: 'unknown', reason: error.message };
        throw error;
      }
    },
  };
}

function directoryOf(agent: Agent, rules: SharingRules, { resource, runDirectory }: Operation): string {
  const key = rules.key(resource.attributes, resource.name);
  return `${runDirectory}/users/${instanceName(`${agent.type}:`, key)}`;
}

function userOf({ service, resource }: Operation): string {
  return instanceName(service, resource.name);
}

/** Instance names have three parts. A temporary file left by a crash has four. */
async function usersIn({ ports }: Operation, directory: string): Promise<readonly string[]> {
  if ((await ports.files.stat(directory)) === undefined) return [];
  const names = await ports.files.list(directory);
  return names.filter((name) => name.split('.').length === 3);
}
