/** Builds the timeline by selecting and deduplicating the relevant events from all daemons. */
import type { Millis } from '#src/host/ports.ts';
import type { Heard } from './cluster.ts';
import { withAgentNames } from './power.ts';
import type { TimelineEntry } from './result.ts';

/** The events shown in the timeline. Transitions such as `service.starting` are represented by their results. */
const SHOWN: ReadonlySet<string> = new Set([
  ...['peer.dead', 'node.fenced', 'node.joined', 'node.left', 'node.held', 'node.reboots', 'node.stays-out'],
  ...['node.reboot-failed', 'node.standby', 'node.online', 'fence.failed', 'fence.isolated', 'fence.waiting'],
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
]);

/** Events that indicate progress. The cluster has not settled while they occur. */
const PROGRESS =
  /^(service\.(?!starting|recovering)|node\.|view\.|fence\.(succeeded|powered-on|called-off|isolated)|quorum\.)/;

export function isNews({ event }: Heard): boolean {
  return PROGRESS.test(event.name);
}

/** Reports from several nodes within this window are treated as one event. */
const ONE_EVENT_MS: Millis = 15_000;

/** `began` is the simulated time at which the timeline starts. */
export function timelineOf(heard: readonly Heard[], began: Millis): readonly TimelineEntry[] {
  const lines: (TimelineEntry & { again: number })[] = [];
  const last = new Map<string, { line: TimelineEntry & { again: number }; at: Millis }>();
  for (const { at, event } of heard) {
    const { name, node, service, message } = event;
    if (at < began || !SHOWN.has(name)) continue;
    // The reporting node and any durations are ignored when comparing events.
    const about = node ?? service ?? message;
    const key = isReportedByAll(name)
      ? `${name} ${about} ${service ?? ''}`
      : `${name} ${message.replaceAll(/\d+/g, '#')}`;
    const before = last.get(key);
    const isSame = before !== undefined && (at - before.at < ONE_EVENT_MS || !isReportedByAll(name));
    if (isSame) {
      if (at - before.at >= ONE_EVENT_MS) before.line.again += 1;
      before.at = at;
      continue;
    }
    const line = {
      at: Math.round(at - began),
      name,
      text: withAgentNames(message),
      again: 0,
      ...(node !== undefined && { node }),
      ...(service !== undefined && { service }),
    };
    lines.push(line);
    last.set(key, { line, at });
  }
  // A failed fence attempt already reports its device's failure.
  const failed = new Set(lines.flatMap(({ name, node }) => (name === 'fence.failed' ? [node] : [])));
  return lines
    .filter(({ name, node }) => name !== 'fence.device-failed' || !failed.has(node))
    .map(({ again, ...line }) => (again === 0 ? line : { ...line, again }));
}

/** Whether every member reports this event, and it can recur. */
function isReportedByAll(name: string): boolean {
  return /^(peer|node|service|link)\./.test(name);
}
