/**
 * The coordinator's per-service queue of operator commands. A command waits for earlier ones to finish, and a command
 * identical to the last one shares its result. Stop and disable do not wait: they interrupt the running command and
 * cancel the queued ones.
 */
import type { CommandResult, ServiceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Condition } from '#src/conditions/types.ts';
import { serviceId } from '#src/config/services/no-service.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface CommandQueueDeps extends Pick<NodeContext, 'clock' | 'nodeName'> {
  /** Executes a command. `overruled` supplies the result if it is superseded before the service accepts it. */
  readonly run: (command: ServiceCommand, overruled: Overruled) => Promise<CommandResult>;
  readonly entry: (service: string) => ServiceEntry | undefined;
}

/** Returns the result of a command that must not start because a later stop or disable superseded it. */
export type Overruled = () => CommandResult | undefined;

export interface CommandQueue {
  run(command: ServiceCommand): Promise<CommandResult>;
  /** Cancels the service's `migrate` commands that it has not accepted yet. Returns false if there is no `migrate`. */
  cancelMigrations(service: string, by: string): boolean;
  /** The unfinished commands, oldest first. */
  waits(): readonly Condition[];
  /** Stops starting commands because the view has ended. */
  stop(): void;
}

interface Item {
  readonly command: ServiceCommand;
  /** Wall-clock ms. */
  readonly since: Millis;
  readonly promise: Promise<CommandResult>;
  readonly end: (result: CommandResult) => void;
  state: 'waiting' | 'begun' | 'superseded';
  overruled: CommandResult | undefined;
}

const INTERRUPTS: ReadonlySet<ServiceVerb> = new Set<ServiceVerb>(['stop', 'disable']);

export const VIEW_CHANGED = result(
  'AGAIN',
  'the view changed during the command; any recorded change still takes effect; see picket status',
);

export function createCommandQueue(deps: CommandQueueDeps): CommandQueue {
  const queues = new Map<string, Item[]>();
  let stopped = false;

  async function begin(item: Item): Promise<void> {
    if (item.state !== 'waiting') return;
    item.state = 'begun';
    const { command, end } = item;
    end(stopped ? VIEW_CHANGED : await deps.run(command, () => item.overruled));
  }

  /** Cancels the commands that precede a stop or disable, so that none takes effect after the operator's last one. */
  function supersede(queue: readonly Item[], by: string): void {
    for (const item of queue) {
      const message = `${commandText(item.command)} was canceled by a later command: ${by}`;
      // A command that has been dequeued may still be waiting for a transition of the service.
      item.overruled ??= result('FAIL', message);
      if (item.state !== 'waiting') continue;
      item.state = 'superseded';
      item.end(item.overruled);
    }
  }

  function leave(id: string, item: Item): void {
    const queue = (queues.get(id) ?? []).filter((other) => other !== item);
    if (queue.length === 0) queues.delete(id);
    else queues.set(id, queue);
  }

  return {
    run(command) {
      const id = serviceId(command.service);
      const queue = queues.get(id) ?? [];
      const last = queue.at(-1);
      if (last !== undefined && isSame(last.command, command)) return last.promise;
      const { promise, resolve } = Promise.withResolvers<CommandResult>();
      const item: Item = {
        command,
        since: deps.clock.wall(),
        promise,
        end: (outcome) => {
          leave(id, item);
          resolve(outcome);
        },
        state: 'waiting',
        overruled: undefined,
      };
      queues.set(id, [...queue, item]);
      const interrupts = INTERRUPTS.has(command.verb);
      if (interrupts) supersede(queue, commandText(command));
      if (interrupts || queue.length === 0) void begin(item);
      else void Promise.all(queue.map((before) => before.promise)).then(() => begin(item));
      return promise;
    },
    cancelMigrations(id, by) {
      const items = (queues.get(id) ?? []).filter(({ command }) => command.verb === 'migrate');
      supersede(items, by);
      return items.length > 0;
    },
    waits() {
      const all = [...queues].flatMap(([id, queue]) => queue.map((item) => describe(id, item, queue, deps)));
      return all.toSorted((a, b) => (a.since ?? 0) - (b.since ?? 0));
    },
    stop() {
      stopped = true;
    },
  };
}

export function forwardedWait(command: ServiceCommand, since: Millis): Condition {
  return condition('command.forwarded', { command: commandText(command), since });
}

/** Formats a command as `relocate service:web to node2 (root)`. */
function commandText({ verb, service, node, who }: ServiceCommand): string {
  const where = node === undefined ? '' : ` to ${node}`;
  const by = who === undefined || who === '' ? '' : ` (${who})`;
  return `${verb} ${serviceId(service)}${where}${by}`;
}

function isSame(a: ServiceCommand, b: ServiceCommand): boolean {
  return a.verb === b.verb && a.node === b.node && a.prefer === b.prefer && a.force === b.force;
}

function describe(
  id: string,
  { command, since, state: turn }: Item,
  queue: readonly Item[],
  { entry, nodeName }: CommandQueueDeps,
): Condition {
  const now = entry(id);
  const where = now === undefined || now.owner === 0 ? '' : ` on ${nodeName(now.owner)}`;
  const state = now === undefined ? '' : `: ${id} is ${now.state}${where}`;
  const facts = { command: commandText(command), state, since };
  if (turn === 'begun') return condition('command.running', { ...facts, end: endOf(id, command.verb) });
  const [first] = queue;
  return condition('command.queued', { ...facts, after: first && commandText(first.command) });
}

function endOf(id: string, verb: ServiceVerb): Advice {
  switch (verb) {
    case 'enable':
    case 'restart':
    case 'relocate':
      return advise`${id} is running, or no node can run it; ${picket('disable', id)} interrupts the command`;
    case 'migrate':
      return advise`${id} runs only on the target node, or stays on the source node; ${picket('stop', id)} interrupts the command`;
    case 'disable':
    case 'stop':
      return advise`${id} has stopped, or fails to stop`;
    default:
      return advise`the current operation on ${id} finishes`;
  }
}
