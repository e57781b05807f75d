/** Builds the timeline by selecting and deduplicating the relevant events from all daemons. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Heard } from './cluster.ts';
import { withAgentNames } from './power.ts';
import type { TimelineEntry } from './result.ts';

/** The events shown in the timeline. Transitions such as `service.starting` are represented by their results. */
const SHOWN: ReadonlySet<string> = new Set([
  ...['peer.dead', 'node.fenced', 'node.joined', 'node.left', 'node.held', 'node.reboots', 'node.stays-out'],
  ...[
    'node.reboot-failed',
    'node.standby',
    'node.online',
    'fence.failed',
    'fence.isolated',
    'fence.spared',
    'fence.waiting',
  ],
  ...['fence.called-off', 'fence.powered-on', 'fence.power-on-failed', 'fence.restoring', 'drbd.claimed'],
  ...['service.started', 'service.stopped', 'service.disabled', 'service.failed', 'service.error'],
  ...['service.unknown', 'service.partial', 'service.whole', 'resource.failed', 'resource.start-failed'],
  ...['resource.stop-failed', 'quorum.lost', 'quorum.regained', 'quorum.frozen', 'quorum.stopping'],
  ...[
    'quorum.stop-failed',
    'link.down',
    'link.up',
    'ping.failed',
    'ping.back',
    'witness.silent',
    'witness.back',
  ],
  ...['health.failed', 'health.back', 'watchdog.starving', 'fence.device-failed', 'fence.device-ok'],
  ...['service.migrating', 'network.down', 'network.up', 'guest.reattached', 'drbd.outdated'],
]);

/** Events that indicate progress. The cluster has not settled while they occur. */
const PROGRESS =
  /^(service\.(?!starting|recovering)|node\.|view\.|fence\.(succeeded|powered-on|called-off|isolated)|quorum\.)/;

export function isNews({ event }: Heard): boolean {
  return PROGRESS.test(event.name);
}

/** Reports from several nodes within this window are treated as one event. */
const ONE_EVENT_MS: Millis = 15_000;

/** Events that can recur, and that each member or each DRBD device reports separately. */
const REPORTED_BY_ALL = /^(peer|node|service|link|ping|witness)\.|^drbd\.outdated$/;
/** Observations whose message does not name the node that has made them. */
const OBSERVATION = /^(ping\.|witness\.|fence\.device-)/;

interface Line {
  readonly first: Heard;
  readonly reporters: Set<string>;
  lastAt: Millis;
  again: number;
}

/** `began` is the simulated time at which the timeline starts. */
export function timelineOf(heard: readonly Heard[], began: Millis): readonly TimelineEntry[] {
  const lines: Line[] = [];
  const latest = new Map<string, Line>();
  for (const one of heard) {
    const { at, by, event } = one;
    if (at < began || !SHOWN.has(event.name)) continue;
    const key = keyOf(event);
    const line = latest.get(key);
    const isLater = line !== undefined && at - line.lastAt >= ONE_EVENT_MS;
    if (line === undefined || (isLater && REPORTED_BY_ALL.test(event.name))) {
      const added = { first: one, reporters: new Set([by]), lastAt: at, again: 0 };
      lines.push(added);
      latest.set(key, added);
      continue;
    }
    line.reporters.add(by);
    line.lastAt = at;
    if (isLater) line.again += 1;
  }
  const entries = lines.map((line) => entryOf(line, began));
  // A failed fence attempt already reports its device's failure.
  const failed = new Set(entries.flatMap(({ name, node }) => (name === 'fence.failed' ? [node] : [])));
  return entries.filter(({ name, node }) => name !== 'fence.device-failed' || !failed.has(node));
}

/** The reporting node and any durations are ignored when comparing events. */
function keyOf({ name, node, service, message }: ClusterEvent): string {
  const about = REPORTED_BY_ALL.test(name) ? (node ?? service ?? message) : message.replaceAll(/\d+/g, '#');
  return [name, node, service, about].join(' ');
}

function entryOf({ first: { at, by, event }, reporters, again }: Line, began: Millis): TimelineEntry {
  const { name, node, service, message } = event;
  const observer = OBSERVATION.test(name) && reporters.size === 1 ? `${by}: ` : '';
  return {
    at: Math.round(at - began),
    name,
    text: observer + withAgentNames(message),
    ...(node !== undefined && { node }),
    ...(service !== undefined && { service }),
    ...(again > 0 && { again }),
  };
}
