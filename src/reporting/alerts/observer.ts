/** Collects this node's problems in each round, from its status and from recent events. */

import type { Problem } from '#src/cluster/base/alert-report.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { Part, PartContext } from '../part.ts';
import { blackout, daemonCrash, failover, OCCURRENCE_MS, recovery } from './occurrences.ts';
import { TRANSITION_MS } from './planned-work.ts';
import { type Observed, problemsOf } from './problems.ts';
import { type Histories, settle } from './settling.ts';
import { followsBlackout, wasStoppedCleanly } from './start-up.ts';

export interface Observation {
  readonly problems: readonly Problem[];
  readonly isQuorate: boolean;
  /** The first checks of a daemon or a configuration are pending, so a problem may not have been detected yet. */
  readonly isChecking: boolean;
}

export interface Observer
  extends Required<Pick<Part<'alerts'>, 'start' | 'follow' | 'peerCrashed' | 'event'>> {
  /** Must be called once in each round. */
  observe(): Observation;
}

/** This keeps a report small however many services fail. */
const MAX_PROBLEMS = 200;

export function createObserver(deps: PartContext): Observer {
  const { clock, config, ledger, state, nodeName } = deps;
  const recent = new Map<string, { readonly one: Observed; readonly until: Millis }>();
  let histories: Histories = new Map();
  /** The ledger with which the daemon started, until its first view. */
  let stored: Ledger | undefined;
  let start: { readonly until: Millis; readonly missing: readonly NodeId[] } | undefined;
  /** When the last node joined after a planned start, in wall-clock ms. */
  let completedAt = Infinity;

  function record(one: Observed | undefined): void {
    if (one !== undefined && config().alerts !== undefined)
      recent.set(one.key, { one, until: clock.now() + OCCURRENCE_MS });
  }

  function observe(): Observation {
    const status = deps.status();
    const now = clock.now();
    for (const [key, { until }] of recent) if (until < now) recent.delete(key);
    const starting = start !== undefined && now < start.until ? start.missing.map(nodeName) : undefined;
    const isTurnedOff = (service: string): boolean => {
      const entry = serviceEntry(ledger(), service);
      return entry !== undefined && needsEnable(entry);
    };
    const mayRunOnLateNode = (service: string): boolean =>
      config().services.some(
        (one) => one.id === service && start?.missing.some((node) => mayRunOn(one, config(), node)),
      );
    const observed = [
      // A cluster that starts as planned may fence a node that is late.
      ...failover(status, starting === undefined ? -Infinity : completedAt),
      ...[...recent.values()].map(({ one }) => one),
      ...problemsOf(status, { starting, mayRunOnLateNode, isTurnedOff }),
    ];
    const result = settle(histories, observed, { hasView: status.view !== null, wall: status.at });
    histories = result.histories;
    const weight = ({ isSettled, severity }: Problem): number =>
      2 * Number(isSettled) + Number(severity === 'critical');
    return {
      problems: result.problems.toSorted((a, b) => weight(b) - weight(a)).slice(0, MAX_PROBLEMS),
      isQuorate: status.view?.quorate === true,
      isChecking: status.readiness?.state === 'checking',
    };
  }

  return {
    observe,
    start() {
      const ids = config().nodes.map(({ id }) => id);
      stored = state.initial;
      if (ids.every((id) => wasStoppedCleanly(state.initial, id)))
        start = { until: clock.now() + TRANSITION_MS, missing: ids };
    },
    follow() {
      const { view } = state;
      if (view === undefined) return;
      const missing = config().nodes.flatMap(({ id }) =>
        view.members.some((one) => one.id === id) ? [] : id,
      );
      // The start does not explain the loss of a node that has already joined.
      start = start && missing.every((id) => start?.missing.includes(id)) ? { ...start, missing } : undefined;
      if (start?.missing.length === 0) completedAt = Math.min(completedAt, clock.wall());
      if (stored !== undefined && followsBlackout(stored, view)) record(blackout());
      stored = undefined;
    },
    peerCrashed: (id) => record(daemonCrash(nodeName(id))),
    event: ({ event }) => record(recovery(event)),
  };
}
