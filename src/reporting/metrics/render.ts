/** Renders the response to `GET /metrics`, which is the same on the Unix sockets and over TCP. */

import { type Metric, metric, metricsText, up } from '#src/api/metrics/exposition.ts';
import type { ReadControl } from '#src/api/operations.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { EVENT_NAMES } from '#src/conditions/events/catalog.ts';
import { statusMetrics } from './status-metrics.ts';

type Reading = Pick<ReadControl, 'status' | 'events'>;

interface EventTally {
  readonly last: number;
  /**
   * Counts events, oldest first, and skips those already counted. Events up to `earlier` come from previous runs of the
   * daemon and are not counted, because Prometheus would attribute them to the time since the restart.
   */
  count(events: readonly ClusterEvent[], earlier?: number): void;
  metrics(): readonly Metric[];
}

/** All readers of one source share the event counts, because a counter must never decrease. */
const tallies = new WeakMap<Reading, EventTally>();

export async function renderMetrics(control: Reading): Promise<string> {
  const tally = tallies.getOrInsertComputed(control, () => createEventTally());
  const events = await control.events(tally.last);
  const status = await control.status();
  tally.count(events, status.eventsAfter);
  return metricsText([up(true), ...tally.metrics(), ...statusMetrics(status)]);
}

function createEventTally(): EventTally {
  // Every series starts at 0, because Prometheus would miss the first increase of a series that first appears as 1.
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
