/** `GET /metrics`: what a daemon answers to Prometheus. The same text is served on unix sockets and over TCP. */
import type { ReadControl } from '#src/api/operations.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { EVENT_NAMES } from '#src/conditions/events/catalogue.ts';
import { type Metric, metric, metricsText, up } from './exposition.ts';
import { statusMetrics } from './status-metrics.ts';

type Reading = Pick<ReadControl, 'status' | 'events'>;

interface EventTally {
  readonly last: number;
  /**
   * Counts events, oldest first; those that were counted before are passed over. Those up to `earlier` come from former
   * runs of the daemon: counted again, they would look to Prometheus as if they had happened since the restart.
   */
  count(events: readonly ClusterEvent[], earlier?: number): void;
  metrics(): readonly Metric[];
}

/** One for all that read from the same place: a counter must not go back. */
const tallies = new WeakMap<Reading, EventTally>();

export async function renderMetrics(control: Reading): Promise<string> {
  const tally = tallies.get(control) ?? createEventTally();
  tallies.set(control, tally);
  const events = await control.events(tally.last);
  const status = await control.status();
  tally.count(events, status.eventsAfter);
  return metricsText([up(true), ...tally.metrics(), ...statusMetrics(status)]);
}

function createEventTally(): EventTally {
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
