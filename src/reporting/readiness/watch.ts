/** Keeps the failover readiness up to date, and reports lasting changes as events. */
import type { NodeReadiness, Readiness } from '#src/api/types/readiness.ts';
import { sameItems } from '#src/base/json.ts';
import type { Millis } from '#src/base/ports.ts';
import { createTask, onGrid } from '#src/cluster/base/monitor.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import type { Member, NodeId, View } from '#src/membership/types.ts';
import { readinessSummary } from '#src/views/readiness-text.ts';
import { type Part, type PartContext, STEP_MS } from '../part.ts';
import { ownDevices } from '../status/fencing.ts';
import { afterChange } from './after-change.ts';
import { memoryWarnings } from './new-guest.ts';
import { planRebalance } from './rebalance-plan.ts';
import { createSuggestion } from './suggestion.ts';
import { createSurvey, planKey } from './survey.ts';
import { assessMembers, type Observations, type VerdictInput } from './verdict.ts';

/** The time for the first checks of a daemon, and for any other result that is expected. */
const EXPECTED_WITHIN_MS: Millis = 60_000;
/** A change that is undone sooner, as during a migration or a restart, causes no event. */
const LASTING_MS: Millis = 20_000;

export function createReadinessWatch(deps: PartContext): Part<'readiness'> {
  const { self, clock, config, state: core, peer } = deps;
  let seen: { readonly members: readonly Member[]; readonly version: number } = { members: [], version: 0 };
  let renewedAt: Millis = 0;
  let cached: { readonly key: readonly unknown[]; readonly nodes: readonly NodeReadiness[] } | undefined;
  let pendingSince: Millis | undefined;
  /** The smallest number of guests that have been waiting for a trial start since `pendingSince`. */
  let fewestUntried = Infinity;
  /** The problems as a string that is empty if there are none. A cluster that starts out ready causes no event. */
  let latest = { problems: '', since: 0 };
  const lastEvent = deps.memo<{ readonly problems: string; readonly asCoordinator: boolean }>('announced');
  const task = createTask(onGrid(clock, STEP_MS), check, 0);

  function follow(): void {
    task.wake();
    const members = core.view?.members ?? seen.members;
    const { version } = config();
    if (members === seen.members && version === seen.version) return;
    const isNew = ({ id, incarnation }: Member): boolean =>
      !seen.members.some((one) => one.id === id && sameIncarnation(one.incarnation, incarnation));
    if (version !== seen.version || members.some(isNew)) renewedAt = clock.now();
    seen = { members, version };
  }

  function unsettled(id: NodeId, leaving: readonly NodeId[]): string | undefined {
    if (leaving.includes(id)) return 'is leaving the cluster';
    if (id === self) return undefined;
    if (core.holds.some(({ node }) => node === id)) return 'is restarting its daemon';
    const { state, heartbeat } = peer(id) ?? {};
    if (state !== 'up') return 'has missed heartbeats';
    return heartbeat?.configVersion === config().version ? undefined : 'uses another version of cluster.xml';
  }

  function observe(view: View): Observations {
    const ids = view.members.map(({ id }) => id);
    const leaving = core.leavers;
    return {
      withoutWitness: ids.filter((id) =>
        id === self ? core.lacksWitness : peer(id)?.heartbeat?.lacksWitness === true,
      ),
      witnessFault: core.witness?.diskFault,
      unstored: ids.filter((id) => (id === self ? core.unstored : peer(id)?.heartbeat?.unstored)),
      full: ids.filter((id) => (id === self ? core.isDiskFull : peer(id)?.heartbeat?.diskFull)),
      unsettled: ids.flatMap((id) => {
        const state = unsettled(id, leaving);
        return state === undefined ? [] : [[id, state] as const];
      }),
      isEarly: clock.now() - renewedAt < EXPECTED_WITHIN_MS,
    };
  }

  function inputOf(view: View): VerdictInput {
    const { agents, log } = deps;
    const devices = ownDevices(core);
    const { ledger } = core;
    return { ...observe(view), config: config(), view, ledger, self, agents, devices, ports: { clock, log } };
  }

  function assess(view: View): readonly NodeReadiness[] {
    const { devices } = core;
    const local = JSON.stringify([observe(view), devices.faults, [...devices.checked]]);
    const key = [...planKey(deps), local];
    if (cached === undefined || !sameItems(key, cached.key))
      cached = { key, nodes: assessMembers(inputOf(view)) };
    return cached.nodes;
  }

  function current(): Readiness | undefined {
    const view = core.view;
    if (view === undefined || config().nodes.length < 2) return undefined;
    const isLate = pendingSince !== undefined && clock.now() - pendingSince >= EXPECTED_WITHIN_MS;
    const nodes = assess(view).map((one) =>
      isLate && isPending(one) ? { ...one, state: 'unknown' as const } : one,
    );
    return overall(nodes);
  }

  function announce(readiness: Readiness): void {
    const problems = problemsOf(readiness);
    const announced = lastEvent.get() ?? { problems: '', asCoordinator: false };
    if (problems !== latest.problems) latest = { problems, since: clock.now() };
    if (problems === announced.problems || clock.now() - latest.since < LASTING_MS) return;
    const { isCoordinator } = core;
    const services = [...new Set(readiness.nodes.flatMap(({ down }) => down))];
    const message = readinessSummary(readiness);
    if (problems !== '') deps.emit({ name: 'readiness.lost', message, data: { services } }, 'cluster');
    else {
      // A coordinator that has joined since the warning was sent does not know about it, so the sender follows it up.
      deps.emit({ name: 'readiness.restored', message }, announced.asCoordinator ? 'node' : 'cluster');
    }
    lastEvent.set({ problems, asCoordinator: isCoordinator });
  }

  function isMoving(): boolean {
    const { ledger } = core;
    return config().services.some(({ id }) =>
      ['starting', 'migrating'].includes(serviceEntry(ledger, id)?.state ?? ''),
    );
  }

  function check(): undefined {
    const readiness = current();
    const isWaiting = readiness?.nodes.some(isPending) === true;
    const untried = untriedServices(readiness);
    // The trials of many guests take more than a minute, and yield to starts and migrations, which have their own limits.
    const hasAdvanced = untried > 0 && (untried < fewestUntried || isMoving());
    pendingSince = isWaiting ? ((hasAdvanced ? undefined : pendingSince) ?? clock.now()) : undefined;
    fewestUntried = untried > 0 ? Math.min(untried, fewestUntried) : Infinity;
    if (readiness === undefined || readiness.state === 'checking') latest = { ...latest, since: clock.now() };
    else announce(readiness);
    if (isWaiting || latest.problems !== (lastEvent.get()?.problems ?? '')) task.wake();
  }

  return {
    // The heartbeats and the checks of the fence devices change without a notice, but usually with an event.
    poll: check,
    event: () => task.wake(),
    start: task.start,
    stop: task.stop,
    follow,
    reloaded: follow,
    methods: {
      current,
      suggestion: createSuggestion(deps),
      planRebalance: (view, obstacles) => planRebalance(deps, view, obstacles),
      memoryWarnings: (view, guest) =>
        memoryWarnings(createSurvey({ ...inputOf(view), ledger: core.committed }), guest),
      predict(...change) {
        const view = core.view;
        const input = view && afterChange(inputOf(view), ...change);
        return input === undefined || input.config.nodes.length < 2
          ? undefined
          : overall(assessMembers(input));
      },
    },
  };
}

const WORST_FIRST = ['not-ready', 'unknown', 'checking'] as const;

function overall(nodes: readonly NodeReadiness[]): Readiness {
  return { state: WORST_FIRST.find((state) => nodes.some((one) => one.state === state)) ?? 'ready', nodes };
}

function isPending({ causes }: NodeReadiness): boolean {
  return causes.some(({ pending, unknown }) => pending && !unknown);
}

function untriedServices(readiness: Readiness | undefined): number {
  const causes = (readiness?.nodes ?? []).flatMap((one) => one.causes);
  return causes.flatMap(({ kind, pending, services }) => (kind === 'host' && pending ? services : [])).length;
}

/** Omits services and figures, so that a problem is not reported again whenever a service moves or a resync advances. */
function problemsOf({ nodes }: Readiness): string {
  const causes = nodes.flatMap(({ state, causes }) => (state === 'checking' ? [] : causes));
  return [...new Set(causes.map(({ kind, node = '' }) => `${kind} ${node}`))].sort().join('\n');
}
