/** The result of a simulation, for the CLI, JSON and the web page. Times are in ms on the same clock as the events. */
import type { Millis } from '#src/base/ports.ts';
import type { Advice } from '#src/conditions/advise.ts';

export interface Simulated {
  readonly cluster: string;
  /** Whether the simulation began from the cluster's current state, rather than by starting all nodes. */
  readonly asToday: boolean;
  /** One line for each part of the current state that could not be reproduced, and for each assumption. */
  readonly notes: readonly string[];
  readonly events: readonly { readonly at: Millis; readonly text: string }[];
  readonly story: readonly TimelineEntry[];
  /** In configuration order. */
  readonly services: readonly ServiceOutcome[];
  readonly nodes: readonly NodeOutcome[];
  readonly todo: readonly Advice[];
  readonly length: Millis;
}

export interface TimelineEntry {
  readonly at: Millis;
  /** `event` for an input event, `answer` for a command's result, or a cluster event name such as `node.fenced`. */
  readonly name: string;
  readonly node?: string;
  readonly service?: string;
  readonly text: string;
  /** How often the message was repeated later, ignoring numbers. */
  readonly again?: number;
}

export interface ServiceOutcome {
  readonly id: string;
  /** The service's node at the start and at the end, or null if it was not running. */
  readonly before: string | null;
  readonly after: string | null;
  /** rgmanager's names, as in the status. */
  readonly state: string;
  /** The total downtime, including the time with suspended I/O or without a network. */
  readonly down: Millis;
  /** The service was started, as opposed to only pausing or migrating live. */
  readonly restarted: boolean;
  /** The service ran initially and ended up down or failed. It may still run on `after`, after a failed stop or without being usable. */
  readonly lost: boolean;
  /** The service ran on two nodes simultaneously because a fence device reported a false result. */
  readonly twice: boolean;
  /** An instance of a service with instances="all" whose node went down, which is not considered a loss. */
  readonly withNode: boolean;
  /** Sentence fragments that explain why the service is down. Empty if it is running or did not run initially. */
  readonly why: readonly string[];
}

export interface NodeOutcome {
  readonly name: string;
  /** The standing as the other nodes see it, such as `member`, `fenced` or `lost`. */
  readonly standing: string;
  readonly on: boolean;
  readonly why: readonly string[];
}
