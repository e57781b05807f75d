/** Daemons of other nodes that end and are started again and again: each start is a new incarnation of the same boot. */

import type { Warning } from '#src/api/types/status.ts';
import { advise } from '#src/conditions/advise.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';

export interface RestartWatch {
  /** A new start of that node's daemon was heard. */
  started(node: NodeId, incarnation: Incarnation): void;
  warnings(): readonly Warning[];
}

/** Starts that follow each other within this time belong together; so long the last one is told. */
const TOGETHER: Millis = 10 * 60_000;
/** Fewer may be somebody's work, such as an update. */
const OFTEN = 3;

interface Series {
  readonly boot: string;
  readonly first: number;
  readonly last: number;
  /** Wall-clock ms of the first and the last start after another. */
  readonly since: Millis;
  readonly at: Millis;
}

export function createRestartWatch(
  nodeName: (id: NodeId) => string,
  clock: Pick<Clock, 'wall'>,
): RestartWatch {
  const all = new Map<NodeId, Series>();
  return {
    started(node, { boot, count }) {
      const at = clock.wall();
      const before = all.get(node);
      const goesOn = before?.boot === boot && before.last < count && at - before.at < TOGETHER;
      if (!goesOn) all.set(node, { boot, first: count, last: count, since: at, at });
      else all.set(node, { ...before, last: count, at });
    },
    warnings: () =>
      [...all].flatMap(([node, { first, last, since, at }]) =>
        last - first < OFTEN || clock.wall() - at >= TOGETHER
          ? []
          : [{ ...restartsText(nodeName(node), last - first), since, node: nodeName(node) }],
      ),
  };
}

/** The same words wherever it is noticed: on that node itself, or on another one. */
export function restartsText(node: string, times: number): Pick<Warning, 'text' | 'steps' | 'subject'> {
  // Not only its own unit: whoever kills it writes elsewhere.
  const log = { command: ['journalctl', '-n', '200'], on: node };
  const said = advise`picketd of ${node} does not stay up: it has ended ${times} times and was started again. Why, on ${node}: ${log}`;
  return { ...said, subject: `restarts of ${node}` };
}
