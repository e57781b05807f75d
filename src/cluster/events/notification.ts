/** Content of a notification, for a program and for a webhook. Pure. */

import type { ClusterEvent } from '#src/api/types/status.ts';
import { harmless, oneLine } from '#src/config/harmless.ts';
import type { NotifyConfig } from '#src/config/model.ts';

export interface Notification {
  readonly cluster: string;
  /** Name of the node that sends the notification. */
  readonly teller: string;
  /** Number of events before this one that could not be sent. */
  readonly dropped: number;
  readonly event: ClusterEvent;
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
  };
  // An agent's output may hold anything; no variable can hold a NUL, and a script hands it to a terminal or a mail.
  const clean = Object.entries(variables).map(([name, value]) => [name, oneLine(value)] as const);
  return { PATH, LC_ALL: 'C', ...Object.fromEntries(clean) };
}

/** Target without the path of a URL, which is often the password to it. */
export function shownTarget({ kind, target }: NotifyConfig): string {
  return kind === 'program' ? target : `${new URL(target).origin}/...`;
}
