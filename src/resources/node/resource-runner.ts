/** Runs one operation of a resource through its agent, enforces the timeout and marks the processes. */
import { type Clock, type Commands, errorMessage, type Millis } from '#src/base/ports.ts';
import type {
  Agent,
  AgentTiming,
  GuestAction,
  MigrationTarget,
  MonitorResult,
  Operation,
  OperationResult,
  PrerequisiteState,
} from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { LocalDeps } from './local-types.ts';
import type { Order, Progress } from './order-queue.ts';
import { markedCommands } from './process-marks.ts';
import { effectiveTiming } from './resource-timing.ts';

/** An agent that exceeds its timeout by this much is aborted, and tracked until it finishes. */
const OVERDUE_MS = 15_000;
const OBJECTION_MS = 5_000;
const RESTORE_MS = 90_000;
const CHECK_MS = 15_000;
const NOTHING: OperationResult = { ok: true };

export interface Work extends Pick<Operation, 'service' | 'cancel' | 'started' | 'units' | 'isGraceful'> {
  /** The id of the operation in the journal. */
  readonly mark: string;
  readonly admit?: Order['admit'];
  readonly sleep?: Order['sleep'];
}

/** The purpose of a check. See Operation. */
export interface ProbeKind extends Pick<Operation, 'periodic' | 'unseen' | 'expected' | 'passive'> {
  readonly probe: boolean;
  readonly leftFor?: MigrationTarget | undefined;
}

export interface ResourceRunner {
  knows(resource: ResourceConfig): boolean;
  /** False for a type that two nodes use at the same time during a migration. */
  readonly isExclusive: (resource: ResourceConfig) => boolean;
  readonly isGuest: (resource: ResourceConfig) => boolean;
  unitsOf(resources: readonly ResourceConfig[]): readonly string[];
  /** Whether a monitor has reported "not running" for the resource since this daemon started. */
  wasSeenStopped(service: string, resource: ResourceConfig): boolean;
  timing(service: string, resource: ResourceConfig): Promise<AgentTiming>;
  run(op: 'start' | 'stop', resource: ResourceConfig, work: Work): Promise<OperationResult>;
  readonly untouched: Pick<Untouched, 'foundDown' | 'explains'>;
  /** See Agent.share. Fails for a type that cannot be active on two nodes. */
  share(resource: ResourceConfig, work: Work): Promise<OperationResult>;
  lend(service: string, resource: ResourceConfig): Promise<OperationResult>;
  restore(service: string, resource: ResourceConfig): Promise<OperationResult>;
  takeDown(service: string, resource: ResourceConfig): Promise<OperationResult>;
  checkPrerequisites(service: string, resource: ResourceConfig): Promise<PrerequisiteState>;
  /** Prepares this node as the target of a migration. Fails for a type that cannot migrate. */
  prepare(resource: ResourceConfig, work: Work, source?: MigrationTarget): Promise<OperationResult>;
  /** Migrates the resource away from this node. Fails for a type that cannot migrate. */
  migrate(resource: ResourceConfig, work: Work, progressed: Progress): Promise<OperationResult>;
  /** See Migration.control. Succeeds for a type that cannot migrate. */
  control(service: string, resource: ResourceConfig, action: GuestAction): Promise<OperationResult>;
  monitor(
    resource: ResourceConfig,
    check: ProbeKind & { readonly service: string; readonly depth: number; readonly timeout: Millis },
    cancel: AbortSignal,
  ): Promise<MonitorResult>;
  /** Whether the start of the resource may have to wait for a boot. */
  readonly mayBoot: (resource: ResourceConfig) => boolean;
  isBooting(service: string, resource: ResourceConfig, cancel: AbortSignal): Promise<boolean>;
  leasedDisk(service: string, resource: ResourceConfig): Promise<string | undefined>;
  watch(service: string, resource: ResourceConfig, changed: () => void): () => void;
  objection(service: string, resource: ResourceConfig): Promise<string | undefined>;
  /**
   * Waits up to 15 s for the service's abandoned operations. Returns false if one is still running, in which case its
   * eventual effect is unknown.
   */
  ended(service: string): Promise<boolean>;
}

/** The checks of a host and `picket test` have no cluster, and omit the callbacks. */
export type RunnerDeps = Partial<LocalDeps> &
  Pick<LocalDeps, 'registry' | 'ports' | 'log' | 'nodeName' | 'clusterName' | 'runDirectory'>;

interface Untouched {
  /** Records that a probe or a stop has proven these resources stopped. */
  foundDown(service: string, resources: readonly string[]): void;
  started(service: string, resource: string, result: OperationResult): void;
  stopped(service: string, resource: string, result: OperationResult): void;
  /** Records a monitor result, because the resource may have been started outside Picket. */
  monitored(service: string, resource: string, check: MonitorResult): void;
  /** Whether this failed stop had nothing to stop, because Picket has not started the resource since it was down. */
  explains(service: string, resource: string, result: OperationResult): boolean;
}

type Refusal = Extract<OperationResult, { readonly ok: false }>['unable'];

/** The runner's methods never reject. An exception from an agent is reported as a failure. */
export function createResourceRunner(deps: RunnerDeps): ResourceRunner {
  const { clock } = deps.ports;
  const agentOf = ({ type }: ResourceConfig): Agent | undefined => deps.registry.find(type);
  const never = new AbortController().signal;
  /** Abandoned operations that are still running, by service. */
  const abandoned = new Map<string, Promise<unknown>>();
  const untouched = createUntouched();
  const seenStopped = new Set<string>();

  function operation(
    service: string,
    resource: ResourceConfig,
    timeout: Millis,
    cancel: AbortSignal,
  ): Operation {
    return {
      resource: { type: resource.type, name: resource.name, attributes: resource.attributes },
      service,
      nodeName: deps.nodeName,
      clusterName: deps.clusterName,
      runDirectory: deps.runDirectory,
      ports: deps.ports,
      log: deps.log.child({ service, resource: resource.id }),
      timeout,
      cancel,
      ...(deps.force && { force: deps.force() }),
      isOutdated: () => deps.isOutdated?.(service) === true,
      awaitsShutdown: deps.awaitsShutdown?.(service) === true,
      forcedOff: (reason) => deps.forcedOff?.(service, reason),
      started: () => {},
      migrationEnded: deps.migrationEnded?.(service) === true,
    };
  }

  async function timing(
    service: string,
    resource: ResourceConfig,
    op?: 'start' | 'stop',
  ): Promise<AgentTiming> {
    const agent = agentOf(resource);
    if (agent === undefined) return { startTimeout: 0, stopTimeout: 0, monitors: [] };
    const request = agent.timingOf?.(operation(service, resource, OVERDUE_MS, never), op);
    return effectiveTiming(await ownTiming(agent, request), resource.actions);
  }

  async function ownTiming(agent: Agent, request: Promise<AgentTiming> | undefined): Promise<AgentTiming> {
    if (request === undefined) return agent.timing;
    return within(clock, OVERDUE_MS, request, () => agent.timing).catch(() => agent.timing);
  }

  async function perform(
    resource: ResourceConfig,
    work: Work,
    timeout: Millis,
    call: (operation: Operation) => Promise<OperationResult>,
  ): Promise<OperationResult> {
    const giveUp = new AbortController();
    const cancel = AbortSignal.any([work.cancel, giveUp.signal]);
    const plain = operation(work.service, resource, timeout, cancel);
    const commands = markedCommands(deps.ports.commands, work.mark, work.started);
    const { started, units = [], isGraceful = () => false } = work;
    const marked = { ...plain, ports: { ...plain.ports, commands }, started, units, isGraceful };
    const overdue = (): OperationResult => {
      remember(work.service, job);
      giveUp.abort('timed out');
      return failure(`the agent timed out after ${seconds(timeout)}`, true);
    };
    const job = (async () => call(marked))();
    try {
      return await within(clock, timeout + OVERDUE_MS, job, overdue);
    } catch (error) {
      return failure(errorMessage(error), true);
    }
  }

  /** Runs an operation that starts and stops nothing, so its processes are not marked. A missing operation succeeds. */
  function unmarked(
    service: string,
    resource: ResourceConfig,
    timeout: Millis,
    call: (request: Operation) => Promise<OperationResult> | undefined,
  ): Promise<OperationResult> {
    const job = call(operation(service, resource, timeout, never)) ?? Promise.resolve(NOTHING);
    const overdue = (): OperationResult =>
      failure(`preparing ${resource.id} timed out after ${seconds(timeout)}`, true);
    return within(clock, timeout, job, overdue).catch((error: unknown) => failure(errorMessage(error), true));
  }

  function remember(service: string, job: Promise<unknown>): void {
    const all = Promise.allSettled([abandoned.get(service), job]).then(() => {
      if (abandoned.get(service) === all) abandoned.delete(service);
    });
    abandoned.set(service, all);
  }

  return {
    async ended(service) {
      const pending = abandoned.get(service);
      if (pending === undefined) return true;
      return within(
        clock,
        OVERDUE_MS,
        pending.then(() => true),
        () => false,
      );
    },
    knows: (resource) => agentOf(resource) !== undefined,
    isExclusive: (resource) => agentOf(resource)?.share === undefined,
    isGuest: (resource) => agentOf(resource)?.migration !== undefined,
    unitsOf: (resources) => resources.flatMap((one) => agentOf(one)?.unitOf?.(one) ?? []),
    wasSeenStopped: (service, resource) => seenStopped.has(`${service} ${resource.id}`),
    timing,
    run: async (op, resource, work) => {
      const agent = agentOf(resource);
      if (agent === undefined) return failure(noAgent(resource), false);
      const { startTimeout, stopTimeout } = await timing(work.service, resource, op);
      const timeout = op === 'start' ? startTimeout : stopTimeout;
      const result = await perform(resource, work, timeout, (marked) => agent[op](marked));
      untouched[op === 'start' ? 'started' : 'stopped'](work.service, resource.id, result);
      if (!result.ok && result.needsReset === true) deps.needsReset?.(result.reason);
      return result;
    },
    untouched,
    share: async (resource, work) => {
      const agent = agentOf(resource);
      if (agent?.share === undefined) return failure(`${resource.id} cannot be active on two nodes`, false);
      const { startTimeout } = await timing(work.service, resource);
      return perform(resource, work, startTimeout, async (marked) => agent.share?.(marked) ?? NOTHING);
    },
    lend: async (service, resource) => {
      const { startTimeout } = await timing(service, resource);
      const agent = agentOf(resource);
      return unmarked(service, resource, startTimeout, (request) => agent?.lend?.(request));
    },
    restore: (service, resource) => {
      const prerequisites = agentOf(resource)?.prerequisites;
      return unmarked(service, resource, RESTORE_MS, (request) => prerequisites?.restore(request));
    },
    takeDown: (service, resource) => {
      const prerequisites = agentOf(resource)?.prerequisites;
      return unmarked(service, resource, RESTORE_MS, (request) => prerequisites?.takeDown(request));
    },
    checkPrerequisites: async (service, resource) => {
      const request = operation(service, resource, CHECK_MS, never);
      const job = agentOf(resource)?.prerequisites?.check(request) ?? Promise.resolve({});
      const unclear = (cause: string): PrerequisiteState => ({
        fault: { code: 'unknown', stops: 'start', cause },
      });
      const overdue = (): PrerequisiteState =>
        unclear(`checking ${resource.id} timed out after ${seconds(CHECK_MS)}`);
      return within(clock, CHECK_MS, job, overdue).catch((error: unknown) => unclear(errorMessage(error)));
    },
    prepare: async (resource, work, arrivesFrom) => {
      const migration = agentOf(resource)?.migration;
      if (migration === undefined) return failure(`${resource.id} cannot migrate`, false);
      const { startTimeout } = await timing(work.service, resource);
      return perform(resource, work, startTimeout, (marked) =>
        migration.prepare({ ...marked, ...(arrivesFrom && { arrivesFrom }) }),
      );
    },
    migrate: async (resource, work, { target, progress, switchover }) => {
      const migration = agentOf(resource)?.migration;
      if (migration === undefined) return failure(`${resource.id} cannot migrate`, false);
      const override = resource.actions.find(({ name }) => name === 'migrate');
      const timeout = override?.timeout ?? migration.timeout(resource.attributes);
      return perform(resource, work, timeout, (marked) =>
        migration.migrate({ ...marked, ...(switchover && { switchover }) }, target, progress),
      );
    },
    control: (service, resource, action) => {
      const migration = agentOf(resource)?.migration;
      return unmarked(service, resource, CHECK_MS, (request) => migration?.control(request, action));
    },
    monitor: async (resource, check, cancel) => {
      const agent = agentOf(resource);
      if (agent === undefined) return { status: 'unknown', reason: noAgent(resource), notInstalled: true };
      const { service, timeout, probe, periodic = false, unseen = false, passive = false, leftFor } = check;
      const plain = operation(service, resource, timeout, cancel);
      const request = {
        ...plain,
        ...(passive && { ports: { ...plain.ports, commands: inSeries(deps.ports.commands, resource.id) } }),
        probe,
        periodic,
        unseen,
        passive,
        expected: check.expected === true,
        ...(leftFor !== undefined && { leftFor }),
      };
      const overdue = (): MonitorResult => ({
        ...unknown(`the agent timed out after ${seconds(check.timeout)}`),
        unresponsive: true,
      });
      try {
        const job = agent.monitor(request, check.depth);
        const result = await within(clock, check.timeout + OVERDUE_MS, job, overdue);
        if (result.status === 'not-running' || result.notInstalled)
          seenStopped.add(`${service} ${resource.id}`);
        untouched.monitored(check.service, resource.id, result);
        if (result.needsReset === true && !passive) deps.needsReset?.(result.reason);
        return result;
      } catch (error) {
        return unknown(errorMessage(error));
      }
    },
    mayBoot: (resource) => agentOf(resource)?.isBooting !== undefined,
    isBooting: async (service, resource, cancel) => {
      const job = agentOf(resource)?.isBooting?.(operation(service, resource, CHECK_MS, cancel));
      return job !== undefined && within(clock, CHECK_MS, job, () => true).catch(() => false);
    },
    leasedDisk: async (service, resource) => {
      const request = operation(service, resource, CHECK_MS, never);
      return agentOf(resource)
        ?.leasedDisk?.(request)
        .catch(() => undefined);
    },
    objection: async (service, resource) => {
      const request = agentOf(resource)?.objection?.(operation(service, resource, OBJECTION_MS, never));
      return request?.catch(() => undefined);
    },
    watch: (service, resource, changed) => {
      const agent = agentOf(resource);
      return agent?.watch?.(operation(service, resource, OVERDUE_MS, never), changed) ?? (() => {});
    },
  };
}

/** Resolves with `late()` if the promise has not settled after `delay` ms. */
function within<T>(clock: Clock, delay: Millis, promise: Promise<T>, late: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    const stopTimer = clock.after(delay, () => resolve(late()));
    promise.then(resolve, reject).finally(stopTimer);
  });
}

function noAgent(resource: ResourceConfig): string {
  return `this version of Picket has no agent for resource type ${resource.type}`;
}

function failure(reason: string, timedOut: boolean): OperationResult {
  return { ok: false, reason, timedOut };
}

function unknown(reason: string): MonitorResult {
  return { status: 'unknown', reason };
}

function seconds(duration: Millis): string {
  return `${Math.round(duration / 100) / 10} s`;
}

/**
 * Tracks resources that cannot be running here, because their last start was refused before it did anything ("not
 * installed") or was never attempted. Such an agent also refuses the stop, but has nothing to stop. A resource is never
 * treated as untouched unless it was proven stopped and has not been found running since (S7).
 */
function createUntouched(): Untouched {
  /** Resources known to be stopped, by service and resource. The value is the reason if a later start was refused. */
  const down = new Map<string, Refusal>();
  const key = (service: string, resource: string): string => `${service} ${resource}`;
  return {
    foundDown(service, resources) {
      for (const resource of resources) down.set(key(service, resource), undefined);
    },
    started(service, resource, result) {
      const id = key(service, resource);
      if (result.ok || result.unable === undefined || !down.has(id)) down.delete(id);
      else down.set(id, result.unable);
    },
    stopped(service, resource, result) {
      if (result.ok) down.set(key(service, resource), undefined);
    },
    monitored(service, resource, { status }) {
      if (status !== 'not-running' && status !== 'unknown') down.delete(key(service, resource));
    },
    explains(service, resource, result) {
      const id = key(service, resource);
      if (result.ok || result.unable === undefined || !down.has(id)) return false;
      const refused = down.get(id);
      return refused === undefined || refused === result.unable;
    },
  };
}

/** Passive probes continue on hung storage, because their timeouts stop nothing. */
function inSeries(commands: Commands, resource: string): Commands {
  return {
    ...commands,
    run: (command, cancel) =>
      commands.run({ series: [resource, command.file, ...command.args].join(' '), ...command }, cancel),
  };
}
