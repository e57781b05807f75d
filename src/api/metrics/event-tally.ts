/** How often each event of this node has happened. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { EVENT_NAMES } from '#src/conditions/events/catalogue.ts';
import { type Metric, metric } from './exposition.ts';

export interface EventTally {
  /** Sequence of the last event that was counted. */
  readonly last: number;
  /**
   * Counts events, oldest first; those that were counted before are passed over. Those up to `earlier` come from former
   * runs of the daemon: counted again, they would look to Prometheus as if they had happened since the restart.
   */
  count(events: readonly ClusterEvent[], earlier?: number): void;
  metrics(): readonly Metric[];
}

export function createEventTally(): EventTally {
  // All names from the beginning: Prometheus does not see the first increase of a series that begins with it.
  const counts = new Map(EVENT_NAMES.map((name) => [name, 0]));
  let last = 0;

  return {
    get last() {
      return last;
    },
    count(events, earlier = 0) {
      for (const { name, sequence } of events) {
        if (sequence <= last) continue;
        last = sequence;
        if (last > earlier) counts.set(name, (counts.get(name) ?? 0) + 1);
      }
    },
    metrics: () => [
      metric(
        'events_total',
        [...counts].map(([event, value]) => ({ labels: { event }, value })),
      ),
    ],
  };
}
