/** Filters the retained events, and arranges those of one failover on its time axis. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { oneLine } from '#src/base/safe-text.ts';
import { EVENTS } from '#src/conditions/events/catalog.ts';
import { clockTime } from '#src/conditions/times.ts';
import { serviceHistory } from '../history.ts';
import type { EventFilter, EventList, EventView, FailoverDetails } from './model.ts';

const DEFAULT_LIMIT = 200;

/** `events` is sorted oldest first. */
export function filterEvents(events: readonly ClusterEvent[], filter: EventFilter, now: Millis): EventList {
  const { text = '', category = '', node = '', service = '', level = '' } = filter;
  const words = text.toLowerCase().split(/\s+/);
  const matches = listed(events, filter).filter(
    (event) =>
      (category === '' || categoryOf(event) === category) &&
      (node === '' || event.node === node) &&
      (service === '' || event.service === service) &&
      (level !== 'warning' || isWarning(event)) &&
      words.every((word) => `${event.name} ${event.message}`.toLowerCase().includes(word)),
  );
  const limit = Number(filter.limit) > 0 ? Number(filter.limit) : DEFAULT_LIMIT;
  return {
    events: matches
      .toReversed()
      .slice(0, limit)
      .map((event) => viewOf(event, clockTime(event.at, now))),
    total: matches.length,
    categories: [...new Set(events.map(categoryOf))].sort(),
  };
}

/** A start or a stop is one line. A category selects its individual steps, as does a search or level without a service. */
function listed(
  events: readonly ClusterEvent[],
  { category, service, text, level }: EventFilter,
): readonly ClusterEvent[] {
  if (category) return events;
  if (service) return serviceHistory(events, service);
  if (text || level === 'warning') return events;
  return [...Map.groupBy(events, (event) => event.service)]
    .flatMap(([id, own]) => (id === undefined ? own : serviceHistory(own, id)))
    .sort((one, other) => one.sequence - other.sequence);
}

/** `begin` is the time of the failure, if it is known. */
export function failoverDetails(
  events: readonly ClusterEvent[],
  id: string,
  begin: Millis | undefined,
): FailoverDetails {
  const own = events.filter(({ failover }) => failover === id);
  const since = ({ at }: ClusterEvent): Millis => Math.max(0, at - (begin ?? own[0]?.at ?? 0));
  const firstStarts = own.filter(
    (event) => event === own.find((one) => one.name === 'service.starting' && one.service === event.service),
  );
  const starts = firstStarts.flatMap((from) => {
    const { service = '', sequence } = from;
    // Once the fenced node has rejoined, events no longer refer to the failover.
    const to = events.find(
      (one) => one.sequence > sequence && one.name === 'service.started' && one.service === service,
    );
    return to === undefined ? [] : { service, from: since(from), to: since(to) };
  });
  return { events: own.map((event) => viewOf(event, `+${(since(event) / 1_000).toFixed(3)} s`)), starts };
}

function categoryOf({ name }: ClusterEvent): string {
  return name.replace(/\..*/, '');
}

function isWarning({ name }: ClusterEvent): boolean {
  return EVENTS.get(name)?.level === 'warning';
}

function viewOf(event: ClusterEvent, time: string): EventView {
  const { sequence, name, message } = event;
  return { sequence, time, name, message: oneLine(message), warning: isWarning(event) };
}
