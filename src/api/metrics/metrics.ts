/** `GET /metrics`: what a daemon answers to Prometheus. The same text is served on unix sockets and over TCP. */
import type { ReadControl } from '#src/api/operations.ts';
import { createEventTally, type EventTally } from './event-tally.ts';
import { metricsText, up } from './exposition.ts';
import { statusMetrics } from './status-metrics.ts';

type Reading = Pick<ReadControl, 'status' | 'events'>;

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
