/**
 * Sends events to programs and webhooks (`<notify>`), in order for each target. It never blocks the cluster: events that
 * cannot be sent in time are dropped, counted and reported.
 *
 * Only the coordinator sends the events that derive from the ledger, so a lost node causes a single notification. Each
 * node sends its own local events.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { Code } from '#src/conditions/catalog.ts';
import { EVENTS, type EventName } from '#src/conditions/events/catalog.ts';
import { concerns, condition, isCode } from '#src/conditions/full-catalog.ts';
import { endingText } from '#src/conditions/reported-remedies.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NotifyConfig } from '#src/config/model.ts';
import { shownUrl } from '#src/config/notify.ts';
import type { Part, PartContext } from '../part.ts';
import { type ChannelPorts, type Delivery, jsonLine, request, runProgram } from './channels/transport.ts';

export interface NotifierDeps extends Pick<PartContext, 'config' | 'emit' | 'events' | 'memo'> {
  readonly nodeName: string;
  /** The conditions in this node's status. */
  readonly conditions: () => readonly Condition[];
  readonly ports: ChannelPorts & { readonly clock: Clock };
}

export type Notifier = Required<
  Pick<Part<'notifications'>, 'methods' | 'event' | 'reloaded' | 'localWarnings' | 'stop'>
>;

/** The maximum number of queued events for one target. */
const LONGEST_QUEUE = 100;
/** The delays before a webhook is retried. A failover often begins with a network outage. */
const PAUSES_MS: readonly Millis[] = [2_000, 10_000];
/** An event can precede its ledger record, so its conditions are read only after this delay. */
const SETTLE_MS: Millis = 250;

interface Receiver {
  readonly config: NotifyConfig;
  readonly queue: ClusterEvent[];
  dropped: number;
  busy: boolean;
  problem: string | undefined;
}

export interface Notification {
  readonly cluster: string;
  /** Name of the node that sends the notification. */
  readonly sender: string;
  /** The same as `sender`. Both names have been released. */
  readonly teller: string;
  /** Number of events before this one that could not be sent. */
  readonly dropped: number;
  readonly event: ClusterEvent;
  /** The severity of the first condition, or the level of the event if there is none. */
  readonly severity: Condition['severity'];
  /** The current conditions that the event reports, as in the status. */
  readonly conditions: readonly Condition[];
}

/** The condition codes that belong to each event. Events that are named after their condition code are not listed. */
const REPORTS: Readonly<Record<string, readonly Code[]>> = {
  'drbd.frozen': ['drbd.suspended'],
  'fence.power-on-failed': ['power.failed', 'power.not-restored'],
  'hardware.fault': [
    'hardware.raid',
    'hardware.bond',
    'hardware.power',
    'hardware.fan',
    'hardware.temperature',
  ],
  'link.fault': [
    'link.no-carrier',
    'link.one-way',
    'link.mtu',
    'link.unbound',
    'link.down',
    'link.tcp-blocked',
    'link.udp-rejected',
  ],
  'node.lost': [
    'fence.no-method',
    'fence.running',
    'fence.delayed',
    'fence.spared',
    'fence.delegated',
    'fence.failed',
  ],
  'node.reboot-failed': ['reboot.failed'],
  'node.stays-out': ['fence.loop'],
  'quorum.frozen': ['quorum.lost'],
  'quorum.stop-failed': ['service.stop-failed'],
  'quorum.stopping': ['quorum.lost'],
  'resource.locked': ['guest.lock-held'],
  'service.recovering': ['service.flapping'],
  'watchdog.failed': ['watchdog.not-armed'],
  'watchdog.starving': ['watchdog.expiring'],
  'witness.silent': ['witness.unreachable'],
} satisfies Partial<Record<EventName, readonly Code[]>>;

export function createNotifier(deps: NotifierDeps): Notifier {
  const receivers = new Map<string, Receiver>();
  /** The sequence number of the last event that arrived, and the number of undelivered events of each receiver. */
  const progress = deps.memo<{
    readonly last: number;
    readonly undelivered: Readonly<Record<string, number>>;
  }>('progress');
  let last = progress.get()?.last;
  let stopped = false;
  for (const config of deps.config().notify ?? [])
    receiverOf(config).dropped = progress.get()?.undelivered[JSON.stringify(config)] ?? 0;

  function saveProgress(): void {
    if (last === undefined || receivers.size === 0) return;
    const counts = [...receivers].map(([key, { dropped, queue, busy }]) => [
      key,
      dropped + queue.length + Number(busy),
    ]);
    progress.set({ last, undelivered: Object.fromEntries(counts) });
  }

  /** Counts the events that occurred while this part was down, assuming that the coordinator has not changed since. */
  function countMissed(next: number, isCoordinator: boolean): void {
    const from = last ?? next;
    last = Math.max(from, next);
    if (next <= from + 1) return;
    const missed = deps
      .events()
      .filter(
        ({ sequence, name }) =>
          sequence > from && sequence < next && (isCoordinator || EVENTS.get(name)?.scope !== 'cluster'),
      );
    for (const receiver of receivers.values())
      receiver.dropped += missed.filter(({ name }) => matches(receiver.config.events, name)).length;
  }

  function receiverOf(config: NotifyConfig): Receiver {
    return receivers.getOrInsert(JSON.stringify(config), {
      config,
      queue: [],
      dropped: 0,
      busy: false,
      problem: undefined,
    });
  }

  function enqueue({ event, scope, isCoordinator }: Parameters<Notifier['event']>[0]): void {
    // Sending events about notifications would cause an endless loop.
    if (stopped || event.name.startsWith('notify.')) return;
    if (scope === 'cluster' && !isCoordinator) return;
    for (const config of deps.config().notify ?? []) {
      if (!matches(config.events, event.name)) continue;
      const receiver = receiverOf(config);
      if (receiver.queue.length >= LONGEST_QUEUE) receiver.dropped += 1;
      else receiver.queue.push(event);
      if (!receiver.busy) void sendQueued(receiver);
    }
  }

  async function sendQueued(receiver: Receiver): Promise<void> {
    receiver.busy = true;
    for (let event = receiver.queue.shift(); event !== undefined; event = receiver.queue.shift()) {
      const isProblem = codesOf(event).length > 0;
      const age = Math.max(0, deps.ports.clock.wall() - event.at);
      // Even a timer without a delay updates the core's observations.
      if (isProblem && !stopped) await pause(deps.ports.clock, Math.max(0, SETTLE_MS - age));
      // The queue is still sent after `stop`, because the daemon's last events arrive together with that call.
      if (!receivers.has(JSON.stringify(receiver.config))) break;
      saveProgress();
      const { dropped } = receiver;
      const problem = await send(receiver.config, {
        cluster: deps.config().name,
        sender: deps.nodeName,
        teller: deps.nodeName,
        dropped,
        event,
        ...reportedBy(event, isProblem ? deps.conditions() : []),
      });
      receiver.dropped += problem === undefined ? -dropped : 1;
      recordResult(receiver, problem);
    }
    receiver.busy = false;
    saveProgress();
  }

  function recordResult(receiver: Receiver, problem: string | undefined): void {
    const name = `notify ${shownTarget(receiver.config)}`;
    const before = receiver.problem;
    receiver.problem = problem;
    if (problem !== undefined && before === undefined)
      deps.emit({ name: 'notify.failed', message: `${name} failed: ${problem}` });
    else if (problem === undefined && before !== undefined)
      deps.emit({ name: 'notify.ok', message: `${name} works again` });
  }

  /** Sends one notification. Resolves with the error, or with undefined on success. */
  async function send(config: NotifyConfig, notification: Notification): Promise<string | undefined> {
    let problem = await sendNotification(deps.ports, config, notification);
    for (const wait of config.kind === 'url' ? PAUSES_MS : []) {
      if (problem === undefined || !problem.retry || stopped) break;
      await pause(deps.ports.clock, wait);
      problem = await sendNotification(deps.ports, config, notification);
    }
    return problem?.message;
  }

  return {
    methods: {},
    event(notice) {
      countMissed(notice.event.sequence, notice.isCoordinator);
      enqueue(notice);
      saveProgress();
    },
    reloaded() {
      const wanted = new Set((deps.config().notify ?? []).map((config) => JSON.stringify(config)));
      for (const key of receivers.keys()) if (!wanted.has(key)) receivers.delete(key);
    },
    localWarnings: () =>
      [...receivers.values()].flatMap(({ config, problem, dropped }) =>
        problem === undefined
          ? []
          : [condition('notify.failed', { target: shownTarget(config), cause: problem, dropped })],
      ),
    stop() {
      stopped = true;
    },
  };
}

function codesOf({ name }: ClusterEvent): readonly string[] {
  return REPORTS[name] ?? (isCode(name) ? [name] : []);
}

/** Selects, from the conditions in this node's status, those that belong to the event. */
function reportedBy(
  event: ClusterEvent,
  current: readonly Condition[],
): Pick<Notification, 'severity' | 'conditions'> {
  const { name, node, service, data = {} } = event;
  const agree = (a: unknown, b: unknown): boolean => a === undefined || b === undefined || a === b;
  const conditions = current.filter(
    (one) =>
      codesOf(event).includes(one.code) &&
      one.reportedBy === undefined &&
      agree(service, one.service) &&
      agree(data['link'], one.link) &&
      agree(data['resource'], one.resource) &&
      // The node is not compared if the condition names a service or resource, because a DRBD event names the peer.
      (node === undefined || (one.service ?? one.resource) !== undefined || concerns(one, node)),
  );
  return { severity: conditions[0]?.severity ?? EVENTS.get(name)?.level ?? 'info', conditions };
}

/** Whether any pattern matches the event name. `fence.*` matches by prefix, and `*` matches every name. */
function matches(patterns: readonly string[], name: string): boolean {
  return patterns.some(
    (pattern) =>
      pattern === '*' ||
      pattern === name ||
      (pattern.endsWith('.*') && name.startsWith(pattern.slice(0, -1))),
  );
}

/** Makes one attempt. */
export function sendNotification(
  ports: ChannelPorts,
  config: NotifyConfig,
  notification: Notification,
): Delivery {
  return config.kind === 'program'
    ? runProgram(ports, config, variablesOf(notification), notification)
    : request(ports, (webhooks) => webhooks.post(config.target, jsonLine(notification), config.timeout));
}

/** The variables of a notification program. They omit the `data` of the event. */
function variablesOf({
  cluster,
  sender,
  dropped,
  event,
  severity,
  conditions,
}: Notification): Readonly<Record<string, string>> {
  return {
    PICKET_CLUSTER: cluster,
    PICKET_SENDER: sender,
    PICKET_TELLER: sender,
    PICKET_EVENT: event.name,
    PICKET_NODE: event.node ?? '',
    PICKET_SERVICE: event.service ?? '',
    PICKET_FAILOVER: event.failover ?? '',
    PICKET_MESSAGE: event.message,
    PICKET_TIME: new Date(event.at).toISOString(),
    PICKET_DROPPED: String(dropped),
    PICKET_SEVERITY: severity,
    PICKET_CONDITIONS: conditions.map(describe).join(' | '),
  };
}

/** Describes a condition with its remedies. A warning includes them in its text, but a wait lists them in `ends`. */
function describe({ kind, text, ends = [] }: Condition): string {
  return kind === 'warning' || ends.length === 0 ? text : `${text}; ${endingText(ends)}`;
}

export function shownTarget({ kind, target }: NotifyConfig): string {
  return kind === 'program' ? target : shownUrl(target);
}
