/**
 * Manages the services on the coordinator during one view. It steps their state machines, stores each step on all
 * members, sends the resulting commands (order-runner.ts), and places (placement.ts) and moves (relocation.ts)
 * services.
 *
 * A command is sent only after all members have stored its entry, and its reply is accepted only while it is the latest
 * command for that service. This state ends with the view. The next coordinator resumes from the ledger and the
 * reports.
 *
 * The ledger does not record that a migration has left DRBD Primary on two nodes. Instead, the node without the guest
 * reports that it may be running the service, because it still uses the disk. Every coordinator stops the service there
 * before anything starts or migrates, even after a crash.
 */
import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Restricts, Submit } from '#src/cluster/ledger/directive-effects.ts';
import type { Doubt } from '#src/cluster/ledger/merge-view.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { type Migratable, onlyResource } from '#src/resources/migratable.ts';
import { colocated, stopsFirst, waitingDependencies } from '#src/resources/rules/dependents.ts';
import type { ServiceEvent, StepResult } from '#src/resources/rules/service-events.ts';
import { createServiceIndex, type ServiceIndex } from '#src/resources/rules/service-index.ts';
import { isSettledWithout, mayRunOn, newEntry, pausedOn } from '#src/resources/rules/service-record.ts';
import { stepOrHold } from '#src/resources/rules/unmanaged.ts';
import { displacedBy, stuckYielder } from '#src/resources/rules/yielding.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { needsCleanup } from './clean-up.ts';
import { DUPLICATE_ATTEMPTS, pauseDuplicates } from './duplicates.ts';
import { createMemoryBudget, type MemoryBudget, type MemoryFacts } from './memory-budget.ts';
import { type MigrationRunnerDeps, withRetries } from './migration-runner.ts';
import type { MovingDeps } from './moves/mover.ts';
import { oncePerBurst } from './once-per-burst.ts';
import { pendingOrder } from './order-outcome.ts';
import { createOrderRunner } from './order-runner.ts';
import { createPlacement, type NodeFacts, type Placement, type PlacingDeps } from './placer.ts';
import { createRelocation, type Relocation } from './relocation.ts';

/** Restrictions that an operator sets with these events. */
const RESTRICTS: Readonly<Partial<Record<ServiceEvent['type'], Restricts>>> = {
  freeze: 'frozen',
  disable: 'disabled',
};

/** See operations/shutdown/coordinator.ts. */
export interface ShutdownRules {
  /** Records the stops that are due. Returns false if no shutdown is in progress. */
  advance(): boolean;
  /** Names a service that must stop before this one, if there is one. */
  stopsFirst(service: string, node: NodeId): readonly string[];
}

export interface ServiceControllerDeps
  extends NodeFacts,
    MemoryFacts,
    Pick<
      MovingDeps,
      'evacuationReason' | 'isBeingCopied' | 'missed' | 'memberSince' | 'healthySince' | 'migratable'
    >,
    Pick<PlacingDeps, 'startsBlocked'>,
    Pick<MigrationRunnerDeps, 'perform' | 'reportMigrationProgress'>,
    Pick<NodeContext, 'clock' | 'log' | 'config'> {
  readonly ledger: Ledger;
  readonly submit: Submit;
  readonly shutdown?: ShutdownRules;
  /** Whether the cluster is in maintenance, in which all services are treated as frozen. */
  readonly maintenance: () => boolean;
  /** Why the service cannot start until a new configuration has been applied to another service, if so. */
  readonly heldBack: (service: string) => string | undefined;
  /** Whether the service can be moved without Picket, as a guest can. If so, all members are probed before a start. */
  readonly canMoveExternally: (service: ServiceConfig) => boolean;
  readonly mustLend: (service: ServiceConfig) => boolean;
  /**
   * The services that members may be running without owning them, according to their reports. Each such doubt must be
   * resolved before the service may start (S3).
   */
  readonly doubts: readonly Doubt[];
  /** Called when an entry has been stored on all members or a doubt has been resolved. */
  readonly changed: () => void;
}

export interface ServiceController
  extends Pick<Placement, 'ranks' | 'unplaced' | 'nextTry' | 'isPassing' | 'keptByStandby'>,
    Pick<MemoryBudget, 'isTight'>,
    Pick<Relocation, 'companions' | 'move' | 'mustQueue' | 'moveRanks'> {
  /** Resumes every service from its ledger entry, then places the waiting services. */
  begin(): void;
  entry(service: string): ServiceEntry | undefined;
  /** Resolves with whether all members have stored the last change to the service. */
  committed(service: string): Promise<boolean>;
  /** Whether anything may be running on the node, based on the entries, open doubts, and services in `error`. */
  mayRunOn(node: NodeId): boolean;
  apply(service: string, event: ServiceEvent): StepResult;
  /** Ends the retry delays of the service and of those that move with it, on `target` or on all nodes if it is 0. */
  retry(service: string, target: NodeId): void;
  /** Releases the services of a node that is proven to be running nothing. */
  ownerGone(node: NodeId, why: string): void;
  /** Forgets a service that was removed from cluster.xml and the ledger, so that its name can be reused. */
  forget(service: string): void;
  /** Whether a member that does not own the service may run it. */
  inDoubt(service: string): boolean;
  /** Records that the member may be running a service it does not own. This blocks starts until it is resolved. */
  doubt(service: string, node: NodeId): void;
  /** Handles a member's report that it has active resources of a service that it does not own. */
  strayFound(service: string, node: NodeId, resources: string): void;
  /** Places waiting services and performs due moves and failbacks. Must be called after any change. */
  evaluate(): void;
  /** Why the service's stop or restart in place has to wait, if it does. */
  stopWaits(service: string): string | undefined;
  /** See NodeFacts.isChanging. */
  isChanging(service: string): boolean;
  /** See Relocation.waits. */
  leaveWaits(): readonly Condition[];
  readonly migratable: (service: ServiceConfig) => Migratable;
  /** See OrderRunner.dropDoubts. */
  dropDoubts(service: string): void;
  /** Returns a controller with the same entries and facts, whose effects go to the given ports. See dry-run.ts. */
  copy(ports: CopyPorts): ServiceController;
  /** The services and their assigned nodes. */
  readonly index: ServiceIndex;
  stop(): void;
}

type CopyPorts = Required<
  Pick<
    ServiceControllerDeps,
    'clock' | 'submit' | 'perform' | 'changed' | 'reportMigrationProgress' | 'shutdown' | 'standby'
  >
>;

export const REVIEW_AFTER_MS = 20;

export function createServiceController(
  deps: ServiceControllerDeps,
  entries = new Map<string, ServiceEntry>(),
): ServiceController {
  const { clock } = deps;
  const stored = new Map<string, Promise<boolean>>();
  const forgotten = new Set<string>();
  const halting = new Set<string>();
  let stopped = false;
  let timer: Cancel = () => {};
  let review: Cancel | undefined;
  /** Time of the last placement, wall-clock ms. */
  let placedAt: Millis = 0;
  let known: readonly ServiceConfig[] | undefined;
  let current: ServiceIndex | undefined;

  function index(): ServiceIndex {
    const { services } = deps.config();
    if (current === undefined || known !== services) {
      known = services;
      current = createServiceIndex(services, entryOf);
    }
    return current;
  }

  function is(id: string, predicate: (service: ServiceConfig) => boolean): boolean {
    const service = index().find(id);
    return service !== undefined && predicate(service);
  }

  function entryOf(service: ServiceConfig): ServiceEntry {
    const before = () => (forgotten.has(service.id) ? undefined : serviceEntry(deps.ledger, service.id));
    return entries.get(service.id) ?? before() ?? newEntry(service, clock.wall());
  }

  const runner = createOrderRunner({
    ...deps,
    known: (id) => index().find(id) !== undefined,
    entry: (id) => index().entry(id),
    canMoveExternally: (id) => is(id, deps.canMoveExternally),
    mustLend: (id) => is(id, deps.mustLend),
    stopsFirst(id, node) {
      const dependents = stopsFirst(index(), id, node, (other) => runner.mayRunOn(other, node));
      return dependents.length > 0 ? dependents : (deps.shutdown?.stopsFirst(id, node) ?? []);
    },
    yielders(id, node) {
      const service = index().find(id);
      if (service === undefined) return { ids: [], stuck: undefined };
      const ids = displacedBy(index(), [service], node).map((one) => one.id);
      return { ids, stuck: stuckYielder(index(), service, node) };
    },
    isLeaving: (node) => deps.leaving().has(node) || deps.toLeave().has(node),
    whyUnready(node, id) {
      const service = index().find(id);
      return service && deps.needsPrerequisites(service) ? deps.unready(node, service).move : undefined;
    },
    apply,
    evaluate: () => evaluate(true),
    settled: deps.changed,
    nodeName,
  });
  // All entries of a batch are stored together, and each notification causes a scan of every service.
  const notifyStored = oncePerBurst(() => void (stopped || deps.changed()));
  const budget = createMemoryBudget({ ...deps, index });
  const placing = createPlacement({ ...deps, index, budget, doubtAbout, apply });
  const moving = createRelocation({ ...deps, index, budget, ranks: placing.ranks, apply, nodeName });
  const perform = withRetries(deps, DUPLICATE_ATTEMPTS, () => !stopped);

  function doubtAbout(id: string): string | undefined {
    return runner.doubtAbout(id) ?? deps.heldBack(id);
  }

  function nodeName(id: NodeId): string {
    return nameOfNode(deps.config().nodes, id);
  }

  function apply(id: string, event: ServiceEvent): StepResult {
    const service = index().find(id);
    const entry = index().entry(id);
    if (service === undefined || entry === undefined) throw new Error(`no service ${id} in cluster.xml`);
    const maintenance = deps.maintenance();
    const result = stepOrHold(entry, event, { now: clock.wall(), service, nodeName, maintenance });
    const restriction = result.refusal === undefined ? RESTRICTS[event.type] : undefined;
    // The doubts are resolved: the disable command has probed all members, and the operator has verified any that gave
    // an unclear result.
    if (event.type === 'disable' && result.accepted && needsCleanup(entry)) runner.dropDoubts(id);
    if (event.type !== 'copy-paused') haltSecondCopies(id, result.entry);
    if (result.entry === entry && restriction === undefined) return result;
    entries.set(id, result.entry);
    index().set(id, result.entry);
    placing.changed(id);
    // A new number voids the stop command that a dependency's cancellation leaves behind.
    const isCanceled =
      event.type === 'stop-canceled' && entry.state === 'stopping' && entry.graceful === true;
    const number = result.orders.length > 0 || isCanceled ? runner.announce(id) : 0;
    const storing = deps.submit(new Map([[id, result.entry]]), restriction);
    stored.set(id, storing);
    if (isCanceled)
      for (const needed of waitingDependencies(index(), service))
        apply(needed, { ...event, dependent: event.dependent ?? id });
    if (event.type === 'migrated') clearAway(service, event, result.entry, storing);
    void storing.then((committed) => {
      if (!committed || stopped) return;
      notifyStored();
      for (const order of result.orders) runner.carryOut(id, order, number);
    });
    return result;
  }

  /**
   * Pauses second copies of a guest in `error`, because any event in that state may mean that it runs twice. This is
   * done immediately, before the ledger is stored and even if the guest is frozen.
   */
  function haltSecondCopies(id: string, { state, owner }: ServiceEntry): void {
    if (state !== 'error' || halting.has(id) || !is(id, deps.canMoveExternally)) return;
    halting.add(id);
    const wasPaused = (node: NodeId): boolean => {
      const entry = index().entry(id);
      return entry !== undefined && pausedOn(entry).includes(node);
    };
    const paused = (node: NodeId, kept: NodeId): void => {
      if (stopped || wasPaused(node) || index().find(id) === undefined) return;
      apply(id, { type: 'copy-paused', node, kept });
    };
    void pauseDuplicates({ ...deps, perform, wasPaused, paused }, id, owner).then(() => halting.delete(id));
  }

  /**
   * After a migration, the node without the guest still uses the guest's storage. Until it has released the storage, it
   * is treated as possibly running the service, so the service is stopped there, by the next coordinator if necessary.
   */
  function clearAway(
    service: ServiceConfig,
    { node, to }: { readonly node: NodeId; readonly to: NodeId },
    entry: ServiceEntry,
    stored: Promise<boolean>,
  ): void {
    const leavesNothing = !deps.needsPrerequisites(service) && !deps.mustLend(service);
    if (leavesNothing || entry.state === 'error' || entry.migration !== undefined) return;
    const left = entry.owner === to ? node : to;
    if (deps.members.has(left)) runner.leftOn({ service: service.id, node: left }, stored);
  }

  async function strayFound(service: string, node: NodeId, resources: string): Promise<void> {
    const entry = index().entry(service);
    if (entry === undefined || entry.frozen || deps.maintenance() || !deps.members.has(node)) return;
    if (!isSettledWithout(entry, node) || runner.mayRunOn(service, node)) return;
    if (entry.state === 'started' && is(service, deps.canMoveExternally)) {
      // A guest that was migrated without Picket is not a second copy. The recovery on its former owner adopts it.
      const there = await perform(entry.owner, service, 'probe');
      // The guest's process can be alive on the owner although its libvirt does not respond.
      const isAlive =
        there.kind === 'done' && there.active && is(service, (one) => onlyResource(one) !== undefined);
      const stray = isAlive ? await perform(node, service, 'probe') : undefined;
      const runsTwice = stray?.kind === 'done' && stray.state === 'running';
      const now = index().entry(service);
      if (stopped || now?.state !== 'started' || now.since !== entry.since) return;
      if (there.kind === 'done' && there.state !== 'running' && !runsTwice) {
        apply(service, { type: 'resource-failed', node: entry.owner, reason: there.reason || 'not running' });
        return evaluate();
      }
      // This stops the writes immediately. The order runner repeats the pause before it stops a partial copy.
      if (there.kind === 'done') void deps.perform(node, service, 'pause');
    }
    deps.log.warn(
      { service, node: nodeName(node), resources },
      'the service is active on a node that does not own it',
    );
    runner.doubt({ service, node });
  }

  /** Failback and retry delays expire without any event, so they need a timer. */
  function armTimer(): void {
    timer();
    const next = moving.next(placedAt);
    if (next !== undefined) timer = clock.after(Math.max(next - clock.wall(), 0) + 1, evaluate);
  }

  function evaluate(own = false): void {
    if (stopped) return;
    placedAt = clock.wall();
    if (deps.shutdown?.advance() !== true) moving.atOnce();
    placing.place(own);
    moving.giveWay();
    runner.release();
    // Reviewing every service after each reply would be too expensive during a hundred starts.
    if (review !== undefined) return;
    review = clock.after(REVIEW_AFTER_MS, () => {
      review = undefined;
      if (stopped) return;
      moving.whenIdle();
      armTimer();
    });
  }

  return {
    begin() {
      runner.begin();
      for (const { id } of index().services) {
        const entry = index().entry(id);
        if (entry === undefined) continue;
        haltSecondCopies(id, entry);
        const order = pendingOrder(entry);
        if (order !== undefined && deps.members.has(order.node))
          runner.carryOut(id, order, runner.announce(id));
        if (entry.held || entry.failedOn.length > 0 || entry.unsteady !== undefined)
          apply(id, { type: 'changed', why: 'the membership changed' });
      }
      evaluate();
    },
    entry: (id) => index().entry(id),
    committed: (id) => stored.get(id) ?? Promise.resolve(!stopped),
    mayRunOn(node) {
      if (runner.mayRunOn(undefined, node)) return true;
      return index().where((entry) => mayRunOn(entry).includes(node) || entry.state === 'error').length > 0;
    },
    apply,
    retry(id, target) {
      const service = index().find(id);
      for (const one of service === undefined ? [] : colocated(index(), service)) {
        const { failedOn = [], notTo = [], canceled } = index().entry(one.id) ?? {};
        if (canceled !== undefined || [...failedOn, ...notTo].some(({ worthATry }) => worthATry !== true))
          apply(one.id, { type: 'retry', target });
      }
    },
    ownerGone(node, why) {
      for (const { id } of index().on(node)) apply(id, { type: 'owner-fenced', node, why });
    },
    forget(id) {
      entries.delete(id);
      stored.delete(id);
      forgotten.add(id);
      runner.dropDoubts(id);
      current = undefined;
    },
    inDoubt: (id) => runner.doubtAbout(id) !== undefined,
    doubt: (service, node) => runner.doubt({ service, node }),
    strayFound: (service, node, resources) => void strayFound(service, node, resources),
    evaluate: () => evaluate(),
    stopWaits: runner.waits,
    isChanging: (id) => deps.isChanging(id),
    leaveWaits: moving.waits,
    ranks: placing.ranks,
    unplaced: placing.unplaced,
    nextTry: placing.nextTry,
    isPassing: placing.isPassing,
    keptByStandby: placing.keptByStandby,
    isTight: budget.isTight,
    companions: moving.companions,
    move: moving.move,
    mustQueue: moving.mustQueue,
    moveRanks: moving.moveRanks,
    migratable: deps.migratable,
    dropDoubts: runner.dropDoubts,
    copy: (ports) => createServiceController({ ...deps, ...ports, doubts: [] }, new Map(index().entries)),
    get index() {
      return index();
    },
    stop() {
      stopped = true;
      runner.stop();
      timer();
      review?.();
    },
  };
}
