/**
 * Keeps each outage until every target has received it. The outages are read from the stored events, so none is missed
 * while this part or the daemon restarts.
 */
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { fenceRecords } from '#src/cluster/ledger/records.ts';
import { dayAndTime } from '#src/conditions/times.ts';
import type { PartContext } from '../part.ts';
import { hasReported } from './incident.ts';
import * as occurrences from './occurrences.ts';
import { idOf, OCCURRENCE_MS, type Occurrence, observed } from './occurrences.ts';
import type { Observed } from './problems.ts';
import type { AlertStore, Outage } from './store.ts';

export interface Outages {
  add(one: Occurrence, at: Millis): void;
  /** The outages that are recent or unreported. A failover up to `plannedUntil` is part of a planned start. */
  collect(status: StatusDocument, plannedUntil: Millis): readonly Observed[];
}

const MAX_OUTAGES = 200;
/** An older event occurred while the cluster had no targets. */
const OLDEST_MS: Millis = 86_400_000;

export function createOutages(
  { config, ledger, events }: Pick<PartContext, 'config' | 'ledger' | 'events'>,
  store: AlertStore,
): Outages {
  function withOutage(before: readonly Outage[], one: Occurrence, at: Millis): readonly Outage[] {
    const { key, id } = observed(one);
    const last = before.find((other) => observed(other).key === key);
    if (last !== undefined && idOf(last) === id) return before;
    const outage = { ...one, at, first: last?.first ?? at, count: (last?.count ?? 0) + 1 };
    return [...before.filter((other) => other !== last), outage].slice(-MAX_OUTAGES);
  }

  function outageOf(event: ClusterEvent, plannedUntil: Millis): Occurrence | undefined {
    const { name, node, service, failover, message, at, data } = event;
    const failedAt = name === 'resource.recovering' ? at : data?.['failedAt'];
    if (service !== undefined && typeof failedAt === 'number') {
      const found = `${service} had stopped while its node was not monitoring it; restarting it`;
      const hasCause = name.endsWith('.recovering') || data?.['reason'] !== undefined;
      return occurrences.recovery(service, failedAt, hasCause ? message : found);
    }
    if (name !== 'node.fenced' || node === undefined || failover === undefined || at <= plannedUntil)
      return undefined;
    const { drill, repeats } = fenceRecords(ledger()).find(({ id }) => id === failover)?.record ?? {};
    return drill || repeats !== undefined ? undefined : occurrences.failover(node, failover, message);
  }

  /** Adds the outages of the events that have not been read yet. */
  function read(now: Millis, plannedUntil: Millis): void {
    let { outages, sequence } = store.backlog();
    for (const event of events()) {
      const isNew = event.sequence > sequence && now - event.at < OLDEST_MS;
      const one = isNew ? outageOf(event, plannedUntil) : undefined;
      if (one !== undefined) [outages, sequence] = [withOutage(outages, one, event.at), event.sequence];
    }
    store.update({ outages, sequence });
  }

  return {
    add: (one, at) => store.update({ outages: withOutage(store.backlog().outages, one, at) }),
    collect(status, plannedUntil) {
      const { at: now } = status;
      const { alerts = [] } = config();
      read(now, plannedUntil);
      const last = occurrences.lastFailover(status);
      const isLast = (one: Occurrence): boolean => last !== undefined && idOf(one) === idOf(last);
      const isOver = ({ at }: Outage): boolean => Math.abs(now - at) > OCCURRENCE_MS;
      const isReported = (one: Outage): boolean =>
        alerts.every((target) => hasReported(store.of(target), idOf(one)));
      const outages = store
        .backlog()
        .outages.filter((one) => !isOver(one) || !isReported(one))
        .map((one) => (isLast(one) ? { ...one, ...last } : one));
      store.update({ outages });
      const isCurrent =
        last !== undefined &&
        occurrences.isFailoverCurrent(status) &&
        (status.lastFailover?.at ?? 0) > plannedUntil;
      return [
        ...(isCurrent ? [observed(last)] : []),
        ...outages
          .filter((one) => !isCurrent || !isLast(one))
          .map((one) => ({ ...observed({ ...one, text: textOf(one, now) }), isOver: isOver(one) })),
      ];
    },
  };
}

/** An alert can arrive long after the outage, so it includes the time. The line of a failover already has one. */
function textOf({ code, text, first, count }: Outage, now: Millis): string {
  if (code === 'node.fenced') return text;
  return `${text} (${count === 1 ? 'at' : `${count} times since`} ${dayAndTime(first, now)})`;
}
