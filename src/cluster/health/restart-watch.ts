/** Daemons of other nodes that end and are started again and again: each start is a new incarnation of the same boot. */

import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';

export interface RestartWatch {
  /** A new start of that node's daemon was heard. */
  started(node: NodeId, incarnation: Incarnation): void;
  warnings(): readonly Condition[];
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
          : [condition('daemon.restarting', { node: nodeName(node), count: last - first, since })],
      ),
  };
}
