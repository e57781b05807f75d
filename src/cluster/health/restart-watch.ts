/** Detects peer daemons that restart repeatedly. Each start is a new incarnation within the same boot. */
import type { Clock, Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Incarnation, NodeId } from '#src/membership/types.ts';

/** Starts within this time of each other form a series. The warning lasts this long after the last start. */
const SERIES_WINDOW: Millis = 10 * 60_000;
/** The number of unannounced restarts that causes a warning. */
const MIN_RESTARTS = 3;

interface Series {
  readonly boot: string;
  /** The start counter at the beginning of the series, plus the planned restarts since then. */
  readonly first: number;
  readonly last: number;
  /** Times of the first and last start in the series, in wall-clock ms. */
  readonly since: Millis;
  readonly at: Millis;
}

export function createRestartWatch(
  nodeName: (id: NodeId) => string,
  clock: Pick<Clock, 'wall'>,
): {
  /** Called when a new start of that node's daemon is detected. A planned restart is not counted. */
  started(node: NodeId, incarnation: Incarnation, planned?: boolean): void;
  warnings(): readonly Condition[];
} {
  const all = new Map<NodeId, Series>();
  return {
    started(node, { boot, count }, planned = false) {
      const at = clock.wall();
      const before = all.get(node);
      const continuesSeries = before?.boot === boot && before.last < count && at - before.at < SERIES_WINDOW;
      if (!continuesSeries) all.set(node, { boot, first: count, last: count, since: at, at });
      else if (planned) all.set(node, { ...before, first: before.first + 1, last: count });
      else all.set(node, { ...before, last: count, at });
    },
    warnings: () =>
      [...all].flatMap(([node, { first, last, since, at }]) =>
        last - first < MIN_RESTARTS || clock.wall() - at >= SERIES_WINDOW
          ? []
          : [condition('daemon.restarting', { node: nodeName(node), count: last - first, since })],
      ),
  };
}
