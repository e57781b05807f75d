/** Collects this node's problems in each round, from its status and from recent events. */
import type { Millis } from '#src/base/ports.ts';
import type { Problem } from '#src/cluster/base/alert-report.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { wasShutDownWithCluster } from '#src/cluster/ledger/shutdown-record.ts';
import { missingDetails } from '#src/conditions/incomplete.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import { TRANSITION_MS } from '#src/views/planned-work.ts';
import type { Part, PartContext } from '../part.ts';
import { observed as asProblem, blackout, daemonCrash, OCCURRENCE_MS } from './occurrences.ts';
import { createOutages } from './outages.ts';
import { type Observed, problemsOf } from './problems.ts';
import { FORGET_MS, type Histories, type History, settle } from './settling.ts';
import type { AlertStore } from './store.ts';

export interface Observation {
  readonly problems: readonly Problem[];
  readonly isQuorate: boolean;
  /** The first checks of a daemon or a configuration are pending, so a problem may not have been detected yet. */
  readonly isChecking: boolean;
  /** This node has only the core's summary. */
  readonly isIncomplete: boolean;
}

export interface Observer extends Required<Pick<Part<'alerts'>, 'follow' | 'peerCrashed'>> {
  /** Must be called once in each round. */
  observe(): Observation;
}

/** The start of the cluster after a clean stop of all nodes. */
interface PlannedStart {
  readonly missing: readonly NodeId[];
  /** When the last node joined, in wall-clock ms. */
  readonly completedAt?: Millis;
}

/** This keeps a report small however many services fail. */
const MAX_PROBLEMS = 200;

export function createObserver(deps: PartContext, store: AlertStore, isLoaded: () => boolean): Observer {
  const { clock, config, ledger, state, nodeName, memo } = deps;
  /** Unlike `clock.now()`, this continues in the next process. */
  const uptime = (): Millis => clock.wall() - state.startedAt;
  const occurrences = memo<readonly { readonly one: Observed; readonly until: Millis }[]>('occurrences');
  const outages = createOutages(deps, store);
  /** The time is omitted once all problems have settled, because further rounds then change nothing. */
  const lastRound = memo<{ readonly at?: Millis; readonly histories: readonly [string, History][] }>('round');
  const hadView = memo<true>('hadView');
  const planned = memo<PlannedStart | false>('planned');
  const recent = () => (occurrences.get() ?? []).filter(({ until }) => until >= uptime());
  const ids = (): readonly NodeId[] => config().nodes.map(({ id }) => id);

  const last = lastRound.get();
  let histories: Histories = new Map(
    last && uptime() - (last.at ?? uptime()) < FORGET_MS ? last.histories : [],
  );

  function plannedStart(): PlannedStart | undefined {
    if (uptime() >= TRANSITION_MS) return undefined;
    const start =
      planned.get() ?? (ids().every((id) => wasStoppedCleanly(state.initial, id)) && { missing: ids() });
    return start || undefined;
  }

  /** An outage can be recorded only once the earlier ones are loaded. */
  function checkFirstView(view: View): void {
    const hasTargets = config().alerts !== undefined;
    if (hadView.get() || (hasTargets && !isLoaded())) return;
    hadView.set(true);
    const boot = hasTargets ? blackoutBefore(state.initial, view, ids()) : undefined;
    if (boot !== undefined) outages.add(blackout(boot), clock.wall());
  }

  function record(one: Observed): void {
    if (config().alerts === undefined) return;
    const others = recent().filter((other) => other.one.key !== one.key);
    occurrences.set([...others, { one, until: uptime() + OCCURRENCE_MS }].slice(0, MAX_PROBLEMS));
  }

  function observe(): Observation {
    const status = deps.recentStatus();
    const isIncomplete = missingDetails(status) !== undefined;
    // Without the waits, a failed start cannot be distinguished from a queued one.
    const start = isIncomplete ? undefined : plannedStart();
    const starting = start?.missing.map(nodeName);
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
      ...outages.collect(status, start === undefined ? -Infinity : (start.completedAt ?? Infinity)),
      ...recent().map(({ one }) => one),
      ...problemsOf(status, { starting, mayRunOnLateNode, isTurnedOff }),
    ];
    const result = settle(histories, observed, { hasView: status.view !== null, wall: status.at });
    const idsOf = (all: Histories): string => [...all.values()].map(({ id }) => id).join();
    const isSteady =
      result.problems.filter(({ isSettled }) => isSettled).length === result.histories.size &&
      idsOf(histories) === idsOf(result.histories);
    if (!isSteady || lastRound.get()?.at !== undefined)
      lastRound.set({ ...(!isSteady && { at: uptime() }), histories: [...result.histories] });
    histories = result.histories;
    const weight = ({ isSettled, severity }: Problem): number =>
      2 * Number(isSettled) + Number(severity === 'critical');
    return {
      problems: result.problems.toSorted((a, b) => weight(b) - weight(a)).slice(0, MAX_PROBLEMS),
      isQuorate: status.view?.quorate === true,
      isChecking: status.readiness?.state === 'checking',
      isIncomplete,
    };
  }

  return {
    observe,
    follow() {
      const { view } = state;
      if (view === undefined) return;
      checkFirstView(view);
      const missing = ids().filter((id) => !view.members.some((one) => one.id === id));
      const start = plannedStart();
      // The start does not explain the loss of a node that has already joined.
      if (start === undefined || missing.some((id) => !start.missing.includes(id))) planned.set(false);
      else if (missing.length < start.missing.length)
        planned.set({ missing, ...(missing.length === 0 && { completedAt: clock.wall() }) });
    },
    peerCrashed: (id) => record(asProblem(daemonCrash(nodeName(id)))),
  };
}

/**
 * Determines how the whole cluster has started: as planned after a clean stop, or after a power loss or a crash.
 * `stored` is the ledger with which the daemon started.
 */
function wasStoppedCleanly(stored: Ledger, node: NodeId): boolean {
  const { standing } = nodeRecord(stored, node);
  return standing === 'left' || standing === 'never' || wasShutDownWithCluster(stored, node);
}

/**
 * If the members of the daemon's first view that had not left the cluster have all booted since, returns a boot ID that
 * identifies this blackout on all nodes.
 */
function blackoutBefore(stored: Ledger, { members }: View, nodes: readonly NodeId[]): string | undefined {
  const running = members.filter(({ id }) => !wasStoppedCleanly(stored, id));
  const isMember = (id: NodeId): boolean => nodeRecord(stored, id).standing === 'member';
  const isBlackout =
    running.some(({ id }) => isMember(id)) &&
    running.every(({ id, incarnation }) => nodeRecord(stored, id).incarnation?.boot !== incarnation.boot);
  return isBlackout
    ? (nodeRecord(stored, Math.min(...nodes.filter(isMember))).incarnation?.boot ?? '')
    : undefined;
}
