/** `picket events`: prints this node's stored events, or a selection of them, one per line. */
import type { ControlClient } from '#src/api/client.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { dayAndTime, stamp } from '#src/conditions/times.ts';
import { createClock } from '#src/host/clock.ts';
import { serviceHistory } from '#src/views/history.ts';
import { findService, isInstanceOrSame, nameRemedy } from '../selection/names.ts';
import { givenTime } from '../shared/given-time.ts';
import { CliError } from '../shared/run.ts';
import { print, printError } from '../shared/terminal.ts';

export interface EventsOptions {
  readonly json?: boolean;
  readonly follow?: boolean;
  readonly after?: string;
  readonly since?: string;
  readonly until?: string;
  readonly service?: readonly string[];
  /** A failover ID, or true for the most recent failover. */
  readonly failover?: string | true;
}

/** The number of earlier events that a followed event can be folded with. */
const CONTEXT = 2_000;

/** With `follow`, this runs until the time in `until`, or until the daemon disconnects. */
export async function eventsCommand(client: ControlClient, options: EventsOptions): Promise<number> {
  const after = number(options.after ?? '0');
  const clock = createClock();
  const now = clock.wall();
  const since = options.since === undefined ? -Infinity : givenTime('--since', options.since, now);
  const until = options.until === undefined ? Infinity : givenTime('--until', options.until, now);
  if (since > until) throw new CliError('--since must be before --until', 2);
  const failover = options.failover === true ? await lastFailover(client) : options.failover;
  let base: number | undefined;
  const show = (event: ClusterEvent): void => {
    if (failover !== undefined && event.failover !== failover) return;
    if (event.at < since || event.at > until) return;
    if (base === undefined && options.failover === true && options.json !== true)
      print(`failover ${failover}, ${localTime(event.at)}`);
    base ??= event.at;
    print(
      options.json === true ? JSON.stringify(event) : line(event, failover === undefined ? undefined : base),
    );
  };
  const stored = await client.events(after);
  const status = options.service === undefined ? undefined : await client.status();
  const select = await serviceFilter(client, status, options);
  for (const event of select(stored)) show(event);
  if (status !== undefined && options.json !== true) reportGap(status, stored, since, until);
  if (options.follow === true && until > now) {
    let recent = stored;
    const ended = new AbortController();
    const cancel = until === Infinity ? undefined : clock.after(until - now, () => ended.abort());
    await client
      .follow({ after: stored.at(-1)?.sequence ?? after, signal: ended.signal }, (event) => {
        recent = [...recent.slice(-CONTEXT), event];
        for (const shown of select(recent)) if (shown.sequence === event.sequence) show(shown);
      })
      .finally(cancel);
  } else if (failover !== undefined && !stored.some((event) => event.failover === failover)) {
    throw new CliError(
      `no stored events belong to failover ${failover}. Use picket events --json to see the IDs, or picket events --failover for the most recent one`,
    );
  }
  return 0;
}

/** A history that lacks the time before the daemon's last start may end with an outdated state. */
function reportGap(
  { node, nodes, eventsAfter = 0 }: StatusDocument,
  stored: readonly ClusterEvent[],
  since: number,
  until: number,
): void {
  const from = stored.findLast(({ sequence }) => sequence <= eventsAfter)?.at;
  const to = stored.find(({ sequence }) => sequence > eventsAfter)?.at;
  if (nodes.length < 2 || from === undefined || to === undefined || to < since || from > until) return;
  const now = createClock().wall();
  printError(
    `${node} recorded no events from ${dayAndTime(from, now)} to ${dayAndTime(to, now)}, when its picketd started. For that period, run this command on another node.`,
  );
}

/** JSON keeps every event of the services, and text shows their histories. */
async function serviceFilter(
  client: ControlClient,
  status: StatusDocument | undefined,
  { service: names, json }: EventsOptions,
): Promise<(events: readonly ClusterEvent[]) => readonly ClusterEvent[]> {
  if (names === undefined || status === undefined) return (events) => events;
  const configured = status.services.map(({ id }) => id);
  // A service that was removed still has events.
  const known = [...configured, ...(await client.events(0)).flatMap(({ service }) => service ?? [])];
  const ids = new Set(
    names.flatMap((name) => {
      const found = findService(name, configured) ?? findService(name, known);
      if (found === undefined) throw new CliError(`unknown service ${name}. ${nameRemedy(status, [name])}`);
      return known.filter((id) => isInstanceOrSame(id, found));
    }),
  );
  if (json === true) return (events) => events.filter(({ service = '' }) => ids.has(service));
  return (events) =>
    [...ids].flatMap((id) => serviceHistory(events, id)).sort((a, b) => a.sequence - b.sequence);
}

async function lastFailover(client: ControlClient): Promise<string> {
  const events = await client.events(0);
  // Service events are ignored because a service may start long after the next failover has begun.
  // If an operator confirmed a node down before it was declared lost, there is only a node.fenced event.
  const last = events.findLast(
    ({ name, failover }) => failover !== undefined && /^(node\.(lost|fenced)|fence\.started)$/.test(name),
  );
  if (last?.failover === undefined) throw new CliError(await whereToAsk(client));
  return last.failover;
}

/** A node that was fenced has no record of its own failover, so the message suggests a node that has one. */
async function whereToAsk(client: ControlClient): Promise<string> {
  const { node, fences } = await client.status();
  const seenBy = fences.find(({ by }) => by !== node)?.by;
  return `${node} has no record of a failover${seenBy === undefined ? '' : `. Run this command on ${seenBy}`}`;
}

/** With `base`, the start of a failover, the line shows the elapsed seconds instead of the time of day. */
function line(event: ClusterEvent, base: number | undefined): string {
  const time =
    base === undefined ? localTime(event.at) : `+${((event.at - base) / 1000).toFixed(3).padStart(8)} s`;
  return `${time}  ${event.name.padEnd(18)} ${oneLine(event.message)}`;
}

/** `2026-11-21 02:13:05.123 +01:00`. The offset is included because other hosts may log in UTC. */
function localTime(at: number): string {
  const east = -new Date(at).getTimezoneOffset();
  const [hours, minutes] = [Math.floor(Math.abs(east) / 60), Math.abs(east) % 60];
  const two = (value: number): string => String(value).padStart(2, '0');
  return `${stamp(at)} ${east < 0 ? '-' : '+'}${two(hours)}:${two(minutes)}`;
}

function number(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new CliError(`--after requires an event number, not ${text}`, 2);
  return Number(text);
}
