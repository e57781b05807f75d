/** `picket events`: prints the events that this node has kept, one line each, or those of one failover. */

import type { ControlClient } from '#src/api/client.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { oneLine } from '#src/config/harmless.ts';
import { stamp } from '#src/views/times.ts';
import { CliError } from './run.ts';
import { print } from './terminal.ts';

export interface EventsOptions {
  readonly json?: boolean;
  readonly follow?: boolean;
  readonly after?: string;
  /** Id of a failover; true: the last one. */
  readonly failover?: string | true;
}

/** With `follow` it goes on until the process ends or the daemon goes away. */
export async function eventsCommand(client: ControlClient, options: EventsOptions): Promise<number> {
  const after = number(options.after ?? '0');
  const failover = options.failover === true ? await lastFailover(client) : options.failover;
  let base: number | undefined;
  const show = (event: ClusterEvent): void => {
    if (failover !== undefined && event.failover !== failover) return;
    if (base === undefined && options.failover === true && options.json !== true)
      print(`failover ${failover}, ${localTime(event.at)}`);
    base ??= event.at;
    print(
      options.json === true ? JSON.stringify(event) : line(event, failover === undefined ? undefined : base),
    );
  };
  if (options.follow === true) {
    await client.follow({ after }, show);
    return 0;
  }
  for (const event of await client.events(after)) show(event);
  if (options.failover !== undefined && base === undefined) {
    throw new CliError(
      `no kept event belongs to failover ${failover}; picket events --json shows the ids, picket events --failover the last one`,
    );
  }
  return 0;
}

async function lastFailover(client: ControlClient): Promise<string> {
  const events = await client.events(0);
  // A service may be started for a failover long after the next one.
  // One that an operator confirmed down before anybody had lost it was never fenced.
  const last = events.findLast(
    ({ name, failover }) => failover !== undefined && /^(node\.(lost|fenced)|fence\.started)$/.test(name),
  );
  if (last?.failover === undefined) throw new CliError(await whereToAsk(client));
  return last.failover;
}

/** The node that was lost has not seen its own failover. */
async function whereToAsk(client: ControlClient): Promise<string> {
  const { node, fences } = await client.status();
  const seenBy = fences.find(({ by }) => by !== node)?.by;
  return `${node} has seen no failover${seenBy === undefined ? '' : `; ${seenBy} has: type this there`}`;
}

/** `base`: start of the failover; the line then shows seconds since that instead of the time of day. */
function line(event: ClusterEvent, base: number | undefined): string {
  const time =
    base === undefined ? localTime(event.at) : `+${((event.at - base) / 1000).toFixed(3).padStart(8)} s`;
  return `${time}  ${event.name.padEnd(18)} ${oneLine(event.message)}`;
}

/** `2026-11-21 02:13:05.123 +01:00`: logs of other hosts may be in UTC. */
function localTime(at: number): string {
  const east = -new Date(at).getTimezoneOffset();
  const [hours, minutes] = [Math.floor(Math.abs(east) / 60), Math.abs(east) % 60];
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${stamp(at)} ${east < 0 ? '-' : '+'}${two(hours)}:${two(minutes)}`;
}

function number(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new CliError(`--after takes a number of an event, not ${text}`, 2);
  return Number(text);
}
