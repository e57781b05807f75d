/**
 * Operators' commands on one service take turns, at its coordinator: a command waits until those before it are done,
 * and one that is the same as the last joins it. A stop or a disable does not wait but interrupts the command in
 * progress; commands that wait for their turn then are not begun any more.
 */

import type { CommandResult, ServiceCommand, ServiceVerb } from '#src/api/types/commands.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Condition } from '#src/conditions/types.ts';
import { serviceId } from '#src/config/no-service.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface CommandQueueDeps {
  /** Carries out a command. `overruled`: the answer if a later one came before the service took it; see Overruled. */
  readonly run: (command: ServiceCommand, overruled: Overruled) => Promise<CommandResult>;
  readonly entry: (service: string) => ServiceEntry | undefined;
  readonly nodeName: (id: number) => string;
  readonly clock: Clock;
}

/** The result of a command that must not be begun any more, since a stop or a disable has come after it. */
export type Overruled = () => CommandResult | undefined;

export interface CommandQueue {
  run(command: ServiceCommand): Promise<CommandResult>;
  /** The commands that are not done yet, oldest first. */
  waits(): readonly Condition[];
  /** Begins nothing more, as the view has ended. */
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

export const VIEW_CHANGED = 'the view changed meanwhile; what was recorded goes on: see picket status';

export function createCommandQueue(deps: CommandQueueDeps): CommandQueue {
  const lines = new Map<string, Item[]>();
  let stopped = false;

  async function begin(item: Item): Promise<void> {
    if (item.state !== 'waiting') return;
    item.state = 'begun';
    const { command, end } = item;
    end(
      stopped
        ? { code: 'AGAIN', message: VIEW_CHANGED, owner: null }
        : await deps.run(command, () => item.overruled),
    );
  }

  /** Ends the commands before a stop or disable: none of them must be done after the operator's last one. */
  function supersede(line: readonly Item[], by: ServiceCommand): void {
    for (const item of line) {
      const message = `${commandText(item.command)} was not begun: ${commandText(by)} came after it`;
      // A command whose turn has come may still wait for a transition of the service.
      item.overruled ??= { code: 'FAIL', message, owner: null };
      if (item.state !== 'waiting') continue;
      item.state = 'superseded';
      item.end(item.overruled);
    }
  }

  function leave(id: string, item: Item): void {
    const line = (lines.get(id) ?? []).filter((other) => other !== item);
    if (line.length === 0) lines.delete(id);
    else lines.set(id, line);
  }

  return {
    run(command) {
      const id = serviceId(command.service);
      const line = lines.get(id) ?? [];
      const last = line.at(-1);
      if (last !== undefined && isSame(last.command, command)) return last.promise;
      const { promise, resolve } = Promise.withResolvers<CommandResult>();
      const item: Item = {
        command,
        since: deps.clock.wall(),
        promise,
        end: (result) => {
          leave(id, item);
          resolve(result);
        },
        state: 'waiting',
        overruled: undefined,
      };
      lines.set(id, [...line, item]);
      const interrupts = INTERRUPTS.has(command.verb);
      if (interrupts) supersede(line, command);
      if (interrupts || line.length === 0) void begin(item);
      else void Promise.all(line.map((before) => before.promise)).then(() => begin(item));
      return promise;
    },
    waits() {
      const all = [...lines].flatMap(([id, line]) => line.map((item) => describe(id, item, line, deps)));
      return all.toSorted((a, b) => (a.since ?? 0) - (b.since ?? 0));
    },
    stop() {
      stopped = true;
    },
  };
}

/** `relocate service:web to node2 (root)`. */
export function commandText({ verb, service, node, who }: ServiceCommand): string {
  const where = node === undefined ? '' : ` to ${node}`;
  const by = who === undefined || who === '' ? '' : ` (${who})`;
  return `${verb} ${serviceId(service)}${where}${by}`;
}

function isSame(a: ServiceCommand, b: ServiceCommand): boolean {
  return a.verb === b.verb && a.node === b.node && a.prefer === b.prefer;
}

function describe(
  id: string,
  { command, since, state: turn }: Item,
  line: readonly Item[],
  { entry, nodeName }: CommandQueueDeps,
): Condition {
  const now = entry(id);
  const where = now === undefined || now.owner === 0 ? '' : ` on ${nodeName(now.owner)}`;
  const state = now === undefined ? '' : `: ${id} is ${now.state}${where}`;
  const facts = { command: commandText(command), state, since };
  if (turn === 'begun') return condition('command.running', { ...facts, end: endOf(id, command.verb) });
  const [first] = line;
  return condition('command.queued', { ...facts, after: first && commandText(first.command) });
}

function endOf(id: string, verb: ServiceVerb): Advice {
  switch (verb) {
    case 'enable':
    case 'restart':
    case 'relocate':
      return advise`${id} runs, or no node can take it; ${picket('disable', id)} interrupts it`;
    case 'migrate':
      return advise`${id} runs on the other node alone, or goes on where it is; ${picket('stop', id)} interrupts it`;
    case 'disable':
    case 'stop':
      return advise`${id} is stopped, or its stop fails`;
    default:
      return advise`what is in progress with ${id} ends`;
  }
}
