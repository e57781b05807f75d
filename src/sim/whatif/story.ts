/** Picks out of all events of all daemons what matters to a person, each once. Pure. */
import type { Millis } from '#src/host/ports.ts';
import type { Heard } from './cluster.ts';
import type { StoryLine } from './result.ts';

/** Events of the cluster that tell the story; `service.starting` and the like are told by what comes of them. */
const TOLD: ReadonlySet<string> = new Set([
  ...['peer.dead', 'node.fenced', 'node.joined', 'node.left', 'node.held', 'node.reboots', 'node.stays-out'],
  ...['node.reboot-failed', 'node.standby', 'node.online', 'fence.failed', 'fence.isolated', 'fence.waiting'],
  ...['fence.called-off', 'fence.powered-on', 'fence.power-on-failed', 'fence.restoring'],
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

/** Events by which the cluster moves on: as long as there are any, it has not settled. */
const MOVES =
  /^(service\.(?!starting|recovering)|node\.|view\.|fence\.(succeeded|powered-on|called-off|isolated)|quorum\.)/;

export function isNews({ event }: Heard): boolean {
  return MOVES.test(event.name);
}

/** Time within which several nodes say the same of one thing. */
const ONE_EVENT_MS: Millis = 15_000;

/** `began`: world's time of the beginning. */
export function storyOf(heard: readonly Heard[], began: Millis): readonly StoryLine[] {
  const lines: (StoryLine & { again: number })[] = [];
  const last = new Map<string, { line: StoryLine & { again: number }; at: Millis }>();
  for (const { at, event } of heard) {
    const { name, node, service, message } = event;
    if (at < began || !TOLD.has(name)) continue;
    // Who says it, and how long something took, makes no difference.
    const about = node ?? service ?? message;
    const key = isOfAll(name)
      ? `${name} ${about} ${service ?? ''}`
      : `${name} ${message.replaceAll(/\d+/g, '#')}`;
    const before = last.get(key);
    const isSame = before !== undefined && (at - before.at < ONE_EVENT_MS || !isOfAll(name));
    if (isSame) {
      if (at - before.at >= ONE_EVENT_MS) before.line.again += 1;
      before.at = at;
      continue;
    }
    const line = {
      at: Math.round(at - began),
      name,
      text: message,
      again: 0,
      ...(node !== undefined && { node }),
      ...(service !== undefined && { service }),
    };
    lines.push(line);
    last.set(key, { line, at });
  }
  // A device that fails a fence is told of there.
  const failed = new Set(lines.flatMap(({ name, node }) => (name === 'fence.failed' ? [node] : [])));
  return lines
    .filter(({ name, node }) => name !== 'fence.device-failed' || !failed.has(node))
    .map(({ again, ...line }) => (again === 0 ? line : { ...line, again }));
}

/** Every member tells of it, and it may happen again. */
function isOfAll(name: string): boolean {
  return /^(peer|node|service|link)\./.test(name);
}
