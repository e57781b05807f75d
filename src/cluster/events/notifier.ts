/**
 * Sends events to programs and webhooks (`<notify>`), each in its order, and never holds up the cluster: what can't be
 * sent in time is dropped, counted and reported.
 *
 * Events that all members know from the ledger are sent by the coordinator alone, so that a lost node is one
 * notification; events that only one node sees, by that node.
 */

import type { ClusterEvent } from '#src/api/types/status.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventLog } from '#src/cluster/base/event-log.ts';
import { alternatives } from '#src/conditions/advise.ts';
import { type Code, concerns, condition, isCode } from '#src/conditions/catalog.ts';
import { EVENTS, type EventName, type EventScope } from '#src/conditions/events/catalogue.ts';
import type { Condition } from '#src/conditions/types.ts';
import { harmless, oneLine } from '#src/config/harmless.ts';
import type { NotifyConfig } from '#src/config/model.ts';
import { type Clock, type Commands, type Millis, pause, type Webhooks } from '#src/host/ports.ts';

export interface NotifierDeps extends Pick<NodeContext, 'config' | 'emit'> {
  readonly nodeName: string;
  readonly isCoordinator: () => boolean;
  /** The conditions in this node's status. */
  readonly conditions: () => readonly Condition[];
  readonly events: Pick<EventLog, 'onEvent'>;
  readonly ports: {
    readonly clock: Clock;
    readonly commands: Commands;
    /** Sender of webhooks; absent where there is no network but the cluster's. */
    readonly webhooks?: Webhooks;
  };
}

export interface Notifier {
  /** Call this when cluster.xml has been reloaded. */
  reloaded(): void;
  /** Standing warnings: receivers that can't be reached. */
  warnings(): readonly Condition[];
  stop(): void;
}

/** Events that wait for one receiver. */
const LONGEST_QUEUE = 100;
/** Pauses before a webhook is tried again: a failover often begins with a network that is down. */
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
  readonly teller: string;
  /** Number of events before this one that could not be sent. */
  readonly dropped: number;
  readonly event: ClusterEvent;
  /** The severity of the first condition, or the level of the event if there is none. */
  readonly severity: Condition['severity'];
  /** The current conditions that the event reports, as in the status. */
  readonly conditions: readonly Condition[];
}

/** The codes that an event reports, unless its name is the code. */
const REPORTS: Readonly<Record<string, readonly Code[]>> = {
  'drbd.frozen': ['drbd.suspended'],
  'fence.power-on-failed': ['power.failed'],
  'link.fault': ['link.no-carrier', 'link.one-way', 'link.mtu', 'link.unbound', 'link.down'],
  'node.lost': ['fence.no-method', 'fence.running', 'fence.delayed', 'fence.delegated', 'fence.failed'],
  'node.reboot-failed': ['reboot.failed'],
  'node.stays-out': ['fence.loop'],
  'quorum.frozen': ['quorum.lost'],
  'quorum.stop-failed': ['service.stop-failed'],
  'quorum.stopping': ['quorum.lost'],
  'service.recovering': ['service.flapping'],
  'watchdog.failed': ['watchdog.not-armed'],
  'watchdog.starving': ['watchdog.expiring'],
  'witness.silent': ['witness.unreachable'],
} satisfies Partial<Record<EventName, readonly Code[]>>;

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

export function createNotifier(deps: NotifierDeps): Notifier {
  const receivers = new Map<string, Receiver>();
  let stopped = false;

  function receiverOf(config: NotifyConfig): Receiver {
    const key = JSON.stringify(config);
    const known = receivers.get(key);
    if (known !== undefined) return known;
    const receiver: Receiver = { config, queue: [], dropped: 0, busy: false, problem: undefined };
    receivers.set(key, receiver);
    return receiver;
  }

  function heard(event: ClusterEvent, scope: EventScope): void {
    // Events about notifications are not sent: that would never end.
    if (stopped || event.name.startsWith('notify.')) return;
    if (scope === 'cluster' && !deps.isCoordinator()) return;
    for (const config of deps.config().notify ?? []) {
      if (!matches(config.events, event.name)) continue;
      const receiver = receiverOf(config);
      if (receiver.queue.length >= LONGEST_QUEUE) receiver.dropped += 1;
      else receiver.queue.push(event);
      if (!receiver.busy) void tellAll(receiver);
    }
  }

  async function tellAll(receiver: Receiver): Promise<void> {
    receiver.busy = true;
    for (let event = receiver.queue.shift(); event !== undefined; event = receiver.queue.shift()) {
      const isProblem = codesOf(event).length > 0;
      const age = Math.max(0, deps.ports.clock.wall() - event.at);
      if (isProblem && age < SETTLE_MS) await pause(deps.ports.clock, SETTLE_MS - age);
      if (stopped || !receivers.has(JSON.stringify(receiver.config))) break;
      const { dropped } = receiver;
      receiver.dropped = 0;
      const problem = await tell(receiver.config, {
        cluster: deps.config().name,
        teller: deps.nodeName,
        dropped,
        event,
        ...reportedBy(event, isProblem ? deps.conditions() : []),
      });
      if (problem !== undefined) receiver.dropped += dropped + 1;
      judge(receiver, problem);
    }
    receiver.busy = false;
  }

  function judge(receiver: Receiver, problem: string | undefined): void {
    const name = `notify ${shownTarget(receiver.config)}`;
    const before = receiver.problem;
    receiver.problem = problem;
    if (problem !== undefined && before === undefined)
      deps.emit({ name: 'notify.failed', message: `${name} failed: ${problem}` });
    else if (problem === undefined && before !== undefined)
      deps.emit({ name: 'notify.ok', message: `${name} works again` });
  }

  /** Sends one notification; resolves with the problem, undefined on success. */
  async function tell(config: NotifyConfig, notification: Notification): Promise<string | undefined> {
    if (config.kind === 'program') return run(config, notification);
    let problem = await post(config, notification);
    for (const wait of PAUSES_MS) {
      if (problem === undefined || !problem.again || stopped) break;
      await pause(deps.ports.clock, wait);
      problem = await post(config, notification);
    }
    return problem?.words;
  }

  async function run(
    { target, timeout }: NotifyConfig,
    notification: Notification,
  ): Promise<string | undefined> {
    const outcome = await deps.ports.commands.run({
      file: target,
      args: [],
      env: environmentOf(notification),
      input: bodyOf(notification),
      timeout,
    });
    switch (outcome.kind) {
      case 'exited':
        return outcome.code === 0 ? undefined : `it exited with ${outcome.code}`;
      case 'signalled':
        return `it was killed by ${outcome.signal}`;
      case 'timed-out':
        return `it did not end within ${timeout / 1000} s, and was killed`;
      case 'cancelled':
        return 'it was cancelled';
      case 'not-started':
        return outcome.reason;
    }
  }

  async function post(
    { target, timeout }: NotifyConfig,
    notification: Notification,
  ): Promise<{ readonly words: string; readonly again: boolean } | undefined> {
    const { webhooks } = deps.ports;
    if (webhooks === undefined) return { words: 'there is no way to it here', again: false };
    const outcome = await webhooks.post(target, bodyOf(notification), timeout);
    if (outcome.kind === 'failed') return { words: outcome.reason, again: true };
    const { status } = outcome;
    if (status >= 200 && status < 300) return undefined;
    return { words: `it answered with HTTP status ${status}`, again: status >= 500 || status === 429 };
  }

  const silence = deps.events.onEvent(heard);

  return {
    reloaded() {
      const wanted = new Set((deps.config().notify ?? []).map((config) => JSON.stringify(config)));
      for (const key of receivers.keys()) if (!wanted.has(key)) receivers.delete(key);
    },
    warnings: () =>
      [...receivers.values()].flatMap(({ config, problem, dropped }) =>
        problem === undefined
          ? []
          : [condition('notify.failed', { target: shownTarget(config), cause: problem, dropped })],
      ),
    stop() {
      stopped = true;
      silence();
    },
  };
}

// Content of a notification, for a program and for a webhook.

function codesOf({ name }: ClusterEvent): readonly string[] {
  return REPORTS[name] ?? (isCode(name) ? [name] : []);
}

/** Selects the conditions that the event reports from those of this node's status. */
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
      // A service or resource identifies the condition. The node of a DRBD event is the peer.
      (node === undefined || (one.service ?? one.resource) !== undefined || concerns(one, node)),
  );
  return { severity: conditions[0]?.severity ?? EVENTS.get(name)?.level ?? 'info', conditions };
}

/** Whether a pattern fits the event: `fence.*` fits all names that begin so, `*` fits all. */
function matches(patterns: readonly string[], name: string): boolean {
  return patterns.some(
    (pattern) =>
      pattern === '*' ||
      pattern === name ||
      (pattern.endsWith('.*') && name.startsWith(pattern.slice(0, -1))),
  );
}

/** Notification as JSON, one line. */
function bodyOf(notification: Notification): string {
  return harmless(`${JSON.stringify(notification)}\n`);
}

/** Variables for shell scripts, without the extra data of some events. Nothing else is in the environment. */
function environmentOf({
  cluster,
  teller,
  dropped,
  event,
  severity,
  conditions,
}: Notification): Readonly<Record<string, string>> {
  const variables = {
    PICKET_CLUSTER: cluster,
    PICKET_TELLER: teller,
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
  // An agent's output may hold anything; no variable can hold a NUL, and a script hands it to a terminal or a mail.
  const clean = Object.entries(variables).map(([name, value]) => [name, oneLine(value)] as const);
  return { PATH, LC_ALL: 'C', ...Object.fromEntries(clean) };
}

/** The text of a warning includes its remedies, and those of a wait are in its endings. */
function describe({ text, ends = [] }: Condition): string {
  return ends.length === 0 ? text : `${text}; ends when: ${alternatives(ends).text}`;
}

/** Target without the path of a URL, which is often the password to it. */
function shownTarget({ kind, target }: NotifyConfig): string {
  return kind === 'program' ? target : `${new URL(target).origin}/...`;
}
