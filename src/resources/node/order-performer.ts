/** Executes a service command on this node: validates it, journals it and tracks the resulting state. */
import { errorMessage, type ProcessId } from '#src/base/ports.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { migrantOf } from '#src/resources/migratable.ts';
import type { ServiceState } from '#src/resources/service-entry.ts';
import { createChanger, isTouched } from './config-change.ts';
import type { NotedOperation } from './journal-format.ts';
import { INITIAL, type Local, type LocalPhase, step } from './local-machine.ts';
import type { LocalDeps, ProbeResult, TreeResult } from './local-types.ts';
import { createLocalMigration } from './migration.ts';
import type { Monitoring } from './monitoring.ts';
import type { OperationJournal } from './operation-journal.ts';
import { isProbeCommand, type Order, type OrderResult, whyUnjournaled } from './order-queue.ts';
import { terminateOrphans } from './orphans.ts';
import type { Work } from './resource-runner.ts';
import { createSubtreeRecovery, type SubtreeRecovery, type TrackedWork } from './subtree-recovery.ts';
import { cancelRetries, isDown, resetSubtrees } from './subtree-state.ts';
import { probeTree } from './tree-probe.ts';
import {
  type StopResult,
  startAll,
  startTree,
  stopStrays,
  stopTree,
  type TreeDeps,
  treeFailure,
} from './tree-runner.ts';

export interface PerformerDeps {
  readonly local: LocalDeps;
  readonly trees: TreeDeps;
  readonly journal: OperationJournal;
  readonly monitoring: Monitoring;
  readonly configured: (id: string) => ServiceConfig | undefined;
  readonly configId: () => string | undefined;
  readonly scheduleRecovery: (service: Local) => void;
}

export interface Performer {
  /** Never rejects. */
  perform(service: Local, order: Order): Promise<OrderResult>;
  /** Starts monitoring, unless the service is frozen or not running. */
  monitor(service: Local, first: 'interval' | 'now'): void;
  readonly recovery: Pick<SubtreeRecovery, 'failed' | 'adopt'>;
  /** See LocalServices.recover. */
  recover(): Promise<void>;
}

/**
 * Whether the service was last known to be running here, so that only evidence may change that. After a daemon restart,
 * the ledger is the only source. A start that was interrupted, a failure or a migration leaves no such knowledge.
 */
function isExpected(phase: LocalPhase, recorded: ServiceState | undefined): boolean {
  if (phase === 'running') return recorded === 'started' || recorded === 'starting';
  return phase === INITIAL && recorded === 'started';
}

export function createPerformer(deps: PerformerDeps): Performer {
  const { trees, journal, monitoring, configured } = deps;
  const { ports, log, registry, reported } = deps.local;
  const { runner } = trees;
  /** Operations whose processes could not be killed: leftovers of an earlier daemon, and starts hung in the kernel. */
  let orphaned: readonly NotedOperation[] = [];
  const changer = createChanger({
    registry,
    trees,
    monitoring,
    configured,
    monitor: (service) => monitor(service, 'now'),
  });
  const recovery = createSubtreeRecovery({
    trees,
    monitoring,
    work,
    leftoverOperations,
    mayRestartResources: deps.local.mayRestartResources,
    scheduleRecovery: deps.scheduleRecovery,
    serviceFailed,
    reported,
  });
  const { monitor } = recovery;
  const migration = createLocalMigration({
    runner,
    registry,
    monitoring,
    startsAs,
    probeService,
    noteConfig,
  });

  /** Reports the failure once, and stops monitoring the service. */
  function serviceFailed(service: Local, resource: string, reason: string, poweredOff?: true): void {
    if (service.phase !== 'running') return;
    void monitoring.end(service.id);
    step(service, 'resource-failed');
    service.failure = `${resource}: ${reason}`;
    // Disabling the service would shut down its other guests too.
    const isAlone = service.active !== undefined && guestsOf({ services: [service.active] }).size === 1;
    const staysOff = poweredOff && (isAlone || deps.local.awaitsShutdown(service.id));
    reported({ type: 'failed', service: service.id, resource, reason, ...(staysOff && { poweredOff }) });
  }

  /** Never rejects. After an unexpected error, the service is treated as possibly running. */
  async function perform(service: Local, order: Order): Promise<OrderResult> {
    try {
      switch (order.kind) {
        case 'start':
          return await start(service, order);
        case 'stop':
          return await stop(service, order);
        case 'probe':
          return await probeService(service, order);
        case 'locate':
          return await locate(service, order);
        case 'stop-changed':
        case 'start-changed':
          return await change(service, order);
        case 'prepare':
        case 'migrate':
          return await migrate(service, order, order.kind);
        case 'recover':
        case 'convalesce':
          return await recoverSubtrees(service, order);
      }
    } catch (error) {
      const reason = `internal error: ${errorMessage(error)}`;
      log.error({ service: service.id, order: order.kind, reason }, 'internal error in a service operation');
      // The result of these commands is not treated as a service failure, so the failure is reported here.
      if (order.kind === 'recover' || order.kind === 'convalesce') serviceFailed(service, order.kind, reason);
      service.phase = 'broken';
      journal.done(order.id, true);
      return isProbeCommand(order.kind)
        ? { state: 'may-run', reason }
        : { ok: false, reason, dropped: false };
    }
  }

  async function start(service: Local, order: Order): Promise<TreeResult> {
    const config = startsAs(service, order);
    const refusal = whyNotStart(config) ?? whyUnjournaled(order);
    if (config === undefined || refusal !== undefined) {
      journal.done(order.id, undefined);
      return { ok: false, reason: refusal ?? 'not configured', dropped: false };
    }
    if (config !== order.service) await noteConfig(service, order);
    if (service.phase === 'stopped')
      runner.untouched.foundDown(
        service.id,
        startOrder(config).map(({ id }) => id),
      );
    const { phase, active } = service;
    const isRepeated = phase === 'running';
    step(service, 'start');
    service.active = config;
    resetSubtrees(service.subtrees);
    await monitoring.end(service.id);
    const job = work(service, order);
    let result: TreeResult = isRepeated ? { ok: true } : await stopStrays(trees, startOrder(config), job);
    // Stopping stray resources can be slow, so the view may have ended by now. The first resource may only be
    // started in the view that requested the start (S3).
    if (result.ok && !isRepeated && order.outlivedView) {
      Object.assign(service, { phase, active });
      journal.done(order.id, undefined);
      return { ok: false, reason: 'the membership changed before the start', dropped: true };
    }
    if (result.ok)
      result = await startTree(trees, config, job, (root, reason) => {
        job.noteHanging();
        return recovery.leave(service, order, root, reason);
      });
    step(service, result.ok ? 'started' : 'start-failed');
    if (!result.ok) job.noteHanging();
    if (!hangs(order)) journal.done(order.id, true);
    if (result.ok) monitor(service, 'interval');
    return result;
  }

  /**
   * Returns the configuration for a start. If it changed while the start was queued, the old one is used, because
   * another service may still hold a resource that the new one adds. That resource is started later, when the change
   * is applied.
   */
  function startsAs({ id }: Local, order: Order): ServiceConfig | undefined {
    const now = configured(id);
    if (now === undefined || order.service === undefined) return undefined;
    return isTouched(order.service, now, registry) ? order.service : now;
  }

  async function migrate(service: Local, order: Order, side: 'prepare' | 'migrate'): Promise<TreeResult> {
    const [job, refusal] = [work(service, order), whyUnjournaled(order)];
    const result = refusal === undefined ? await migration[side](service, order, job) : treeFailure(refusal);
    if (side === 'migrate') step(service, 'left');
    job.noteHanging();
    if (!hangs(order)) journal.done(order.id, true);
    return result;
  }

  function hangs(order: Order): boolean {
    return orphaned.some(({ id }) => id === order.id);
  }

  async function recoverSubtrees(service: Local, order: Order): Promise<TreeResult> {
    let result: TreeResult = { ok: true };
    if (order.kind === 'recover') await recovery.recover(service, order);
    else result = await recovery.convalesce(service, order);
    if (!hangs(order)) journal.done(order.id, undefined);
    return result;
  }

  /** Records a configuration that changed while the command was queued, which the next daemon needs after a crash. */
  async function noteConfig({ id }: Local, order: Order): Promise<void> {
    const config = deps.configId();
    if (config === undefined || config === order.config) return;
    await journal.note({ id: order.id, service: id, kind: 'start', at: ports.clock.wall(), config });
  }

  async function change(service: Local, order: Order): Promise<TreeResult> {
    const left = await leftoverOperations(service.id);
    const unfit = left ?? whyUnjournaled(order);
    let result: TreeResult;
    if (order.kind === 'stop-changed') {
      result =
        left === undefined ? await changer.shrink(service, stopWork(service, order)) : treeFailure(left);
      if (!result.ok && result.leftRunning) await undoStop(service, order, result);
    } else if (unfit === undefined) {
      await noteConfig(service, order);
      const job = work(service, order);
      result = await changer.grow(service, job);
      if (!result.ok) job.noteHanging();
    } else {
      result = treeFailure(unfit);
    }
    const grew = order.kind === 'start-changed' && unfit === undefined && service.active !== undefined;
    if (!hangs(order)) journal.done(order.id, grew ? true : undefined);
    return result;
  }

  function whyNotStart(config: ServiceConfig | undefined): string | undefined {
    if (config === undefined) return 'the service is not configured on this node';
    const unknown = startOrder(config).find(({ type }) => registry.find(type) === undefined);
    return unknown && `this version of Picket has no agent for ${unknown.id}`;
  }

  async function stop(service: Local, order: Order): Promise<TreeResult> {
    if (order.journalError !== undefined) {
      log.warn(
        { service: service.id, reason: order.journalError },
        'cannot write the operation journal; stopping the service anyway',
      );
    }
    const begun = journal.begun(service.id);
    const config = service.active ?? configured(service.id);
    step(service, 'stop');
    cancelRetries(service.subtrees);
    await monitoring.end(service.id);
    const left = await leftoverOperations(service.id);
    const result = left === undefined ? await stopKnown(service, order, config, begun) : treeFailure(left);
    if (!result.ok && result.leftRunning) await undoStop(service, order, result);
    else step(service, result.ok ? 'stopped' : 'stop-failed');
    if (result.ok) service.active = undefined;
    if (result.ok) resetSubtrees(service.subtrees);
    if (!hangs(order)) journal.done(order.id, result.ok ? false : undefined);
    return result;
  }

  /** Restarts the resources that were stopped before a guest that keeps running. The monitors detect a failed start. */
  async function undoStop(service: Local, order: Order, { stopped = [] }: StopResult): Promise<void> {
    service.active ??= configured(service.id);
    const { active, subtrees } = service;
    const wanted = stopped.filter((one) => active !== undefined && !isDown(subtrees, active, one));
    if (wanted.length > 0 && deps.local.mayRestartResources(service.id)) {
      const job = work(service, order);
      if (!(await startAll(trees, wanted.toReversed(), job)).ok) job.noteHanging();
    }
    step(service, 'stop-canceled');
    monitor(service, 'interval');
  }

  function stopWork(service: Local, order: Order): Work {
    const isGraceful = (): boolean => service.forcedStops === 0 && deps.local.isGraceful(service.id);
    return { ...work(service, order), isGraceful };
  }

  async function stopKnown(
    service: Local,
    order: Order,
    config: ServiceConfig | undefined,
    begun: boolean,
  ): Promise<StopResult> {
    if (config === undefined) {
      return begun ? treeFailure('the service was started here but is no longer configured') : { ok: true };
    }
    const foreign = startOrder(config).some(({ type }) => registry.find(type) === undefined);
    // A service with an unknown resource type cannot have started here, so there is nothing to stop.
    if (foreign && !begun) return { ok: true };
    return stopTree(trees, config, stopWork(service, order));
  }

  async function probeService(service: Local, order: Order): Promise<ProbeResult> {
    const left = await leftoverOperations(service.id);
    const result =
      left === undefined ? await probeResources(service, order) : { state: 'may-run' as const, reason: left };
    if (result.state !== 'running') await monitoring.end(service.id);
    const findings = {
      stopped: 'found-stopped',
      running: 'found-running',
      'may-run': 'found-unclear',
    } as const;
    step(service, findings[result.state]);
    // Reporting `running` after a failed stop would make the coordinator repeat the stop forever.
    return result.state === 'running' && service.phase === 'stuck'
      ? { state: 'may-run', reason: 'it runs, and its last stop failed', stillRuns: true }
      : result;
  }

  async function locate(service: Local, order: Order): Promise<ProbeResult> {
    const config = service.active ?? configured(service.id);
    const migrant = config && migrantOf(config, registry);
    if (migrant === undefined || migrant.underlying.length === 0) return probeService(service, order);
    const left = await leftoverOperations(service.id);
    if (left !== undefined) return { state: 'may-run', reason: left };
    const begun = journal.begun(service.id);
    const guest = { ...config, resources: [migrant.guest] } as ServiceConfig;
    const leftFor = order.progressed?.target;
    const options = { begun, probe: true, cancel: order.cancel.signal, down: new Set<string>(), leftFor };
    const { found: _found, ...result } = await probeTree(trees, guest, options);
    const { state } = result;
    if (state !== 'running') await monitoring.end(service.id);
    // The guest's storage is still in use here after the guest has left, until a stop releases it.
    step(service, state === 'running' ? 'found-running' : 'found-unclear');
    service.active = config;
    return result;
  }

  async function probeResources(service: Local, order: Order): Promise<ProbeResult> {
    const begun = journal.begun(service.id);
    const config = service.active ?? configured(service.id);
    if (config === undefined) {
      if (!begun) return { state: 'stopped', reason: '' };
      return { state: 'may-run', reason: 'the service was started here but is no longer configured' };
    }
    const asStarted = service.active !== undefined || journal.configs().get(service.id) === deps.configId();
    const probe = service.phase !== 'running';
    const { subtrees } = service;
    const down = new Set(subtrees.parts.keys());
    const leftFor = order.progressed?.target;
    // An unmanaged service is not monitored, so the state reported here would never be corrected.
    const unseen = begun && service.phase === INITIAL && !deps.local.isUnmanaged(service.id);
    const recorded = deps.local.recordedHere(service.id);
    // A stop without quorum is recorded only in the journal.
    const expected = begun && isExpected(service.phase, recorded);
    const options = { begun, probe, unseen, expected, cancel: order.cancel.signal, down, leftFor };
    const { found, assumed, ...result } = await probeTree(trees, config, options);
    service.assumed = assumed === true;
    // A service that was removed from cluster.xml keeps `active`, which is needed to stop it.
    const isGone = result.state === 'stopped' && service.phase !== 'awaited';
    service.active = isGone && configured(service.id) !== undefined ? undefined : config;
    // Only a probe with the original configuration proves that the service is stopped, because another configuration
    // may lack some of its resources.
    if (isGone && asStarted) journal.gone(service.id);
    for (const name of found) subtrees.found.add(name);
    if (service.phase === 'stuck') return result.active ? { ...result, partlyRuns: true } : result;
    // A unit that Picket did not start may have opened its files before the storage was mounted. It is therefore
    // reported as `may-run`, so that it is stopped instead of adopted. The exception is a second copy of a service
    // that runs elsewhere, which an operator has to resolve.
    const isRecorded = recorded === 'started' || deps.local.runsElsewhere(service.id);
    const isForeign = result.state === 'running' && !begun && !isRecorded;
    return isForeign && runner.unitsOf(startOrder(config)).length > 0
      ? { state: 'may-run', reason: 'started outside Picket' }
      : result;
  }

  /** Tries again to terminate abandoned operations, and describes any that remain. */
  async function leftoverOperations(id: string): Promise<string | undefined> {
    if (!(await runner.ended(id))) return 'an operation that timed out is still running';
    const mine = orphaned.filter(({ service }) => service === id);
    if (mine.length === 0) return undefined;
    const left = await terminateOrphans({ ...ports, log }, mine);
    for (const operation of mine.filter((each) => !left.has(each.id))) ended(operation);
    orphaned = orphaned.filter((each) => each.service !== id || left.has(each.id));
    return left.size === 0 ? undefined : 'cannot kill the processes of an interrupted operation';
  }

  function ended({ id, kind }: NotedOperation): void {
    journal.done(id, kind === 'start' ? true : undefined);
  }

  function work(service: Local, order: Order): TrackedWork {
    let last: ProcessId | undefined;
    return {
      service: service.id,
      mark: order.id,
      cancel: order.cancel.signal,
      admit: order.admit,
      sleep: order.sleep,
      started: (process) => {
        last = process;
        journal.addGroup(order.id, process);
      },
      noteHanging() {
        if (last === undefined || hangs(order) || !ports.commands.groupAlive(last)) return;
        const kind = order.kind === 'stop' || order.kind === 'stop-changed' ? 'stop' : 'start';
        const noted = { id: order.id, service: service.id, kind, at: ports.clock.wall() } as const;
        orphaned = [...orphaned, { ...noted, groups: [last] }];
      },
    };
  }

  async function recover(): Promise<void> {
    const operations = await journal.load();
    const left = await terminateOrphans({ ...ports, log }, operations);
    orphaned = operations.filter(({ id }) => left.has(id));
    for (const operation of operations.filter(({ id }) => !left.has(id))) ended(operation);
  }

  return { perform, monitor, recovery, recover };
}
