/** Content of a notification, for a program and for a webhook. Pure. */

import type { ClusterEvent } from '#src/api/types/status.ts';
import { alternatives } from '#src/conditions/advise.ts';
import { type Code, concerns, isCode } from '#src/conditions/catalog.ts';
import { EVENTS, type EventName } from '#src/conditions/events/catalogue.ts';
import type { Condition } from '#src/conditions/types.ts';
import { harmless, oneLine } from '#src/config/harmless.ts';
import type { NotifyConfig } from '#src/config/model.ts';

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

export function codesOf({ name }: ClusterEvent): readonly string[] {
  return REPORTS[name] ?? (isCode(name) ? [name] : []);
}

/** Selects the conditions that the event reports from those of this node's status. */
export function reportedBy(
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

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Whether a pattern fits the event: `fence.*` fits all names that begin so, `*` fits all. */
export function matches(patterns: readonly string[], name: string): boolean {
  return patterns.some(
    (pattern) =>
      pattern === '*' ||
      pattern === name ||
      (pattern.endsWith('.*') && name.startsWith(pattern.slice(0, -1))),
  );
}

/** Notification as JSON, one line. */
export function bodyOf(notification: Notification): string {
  return harmless(`${JSON.stringify(notification)}\n`);
}

/** Variables for shell scripts, without the extra data of some events. Nothing else is in the environment. */
export function environmentOf({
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
export function shownTarget({ kind, target }: NotifyConfig): string {
  return kind === 'program' ? target : `${new URL(target).origin}/...`;
}
