/** What comes of a simulation, as data: for the command line, JSON and pages. Times in ms since the beginning of the first event's clock. */
import type { Advice } from '#src/conditions/advise.ts';
import type { Millis } from '#src/host/ports.ts';

export interface Simulated {
  readonly cluster: string;
  /** It began as the cluster is today; else as it is after a start of all nodes. */
  readonly asToday: boolean;
  /** What could not be brought to where it is today, each in one line. */
  readonly notes: readonly string[];
  readonly events: readonly { readonly at: Millis; readonly text: string }[];
  readonly story: readonly StoryLine[];
  /** In the order of the file. */
  readonly services: readonly ServiceOutcome[];
  readonly nodes: readonly NodeOutcome[];
  readonly todo: readonly Advice[];
  readonly length: Millis;
}

export interface StoryLine {
  readonly at: Millis;
  /** `event`: what was asked for. `answer`: to an operator's command. Else the name of the cluster's event: `node.fenced`. */
  readonly name: string;
  readonly node?: string;
  readonly service?: string;
  readonly text: string;
  /** How often it was said again later, with the same words but for times. */
  readonly again?: number;
}

export interface ServiceOutcome {
  readonly id: string;
  /** Node on which it ran at first and runs in the end; null where it did not, or does not. */
  readonly before: string | null;
  readonly after: string | null;
  /** rgmanager's names, as in the status. */
  readonly state: string;
  /** Sum of the times in which it was down. */
  readonly down: Millis;
  /** It ran at first, and in the end is down, or was given up as its stop failed: then `after` is where it may still run. */
  readonly lost: boolean;
  /** It ran on two nodes at once: a fence device told an untruth. */
  readonly twice: boolean;
  /** An instance of a service with instances="all" whose node was down: that is no loss. */
  readonly withNode: boolean;
  /** Why it is down, in parts of a sentence; empty while it runs, or where it did not run at first. */
  readonly why: readonly string[];
}

export interface NodeOutcome {
  readonly name: string;
  /** `member`, `fenced`, `lost` ..., as the others see it. */
  readonly standing: string;
  readonly on: boolean;
  readonly why: readonly string[];
}
