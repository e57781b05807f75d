/** Runs one operation of one resource by its agent, with its deadline, which it can't overrun, and its mark. */
import type {
  Agent,
  AgentTiming,
  GuestAction,
  MigrationTarget,
  MonitorResult,
  Operation,
  OperationResult,
  Unready,
} from '#src/agents/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { type Clock, errorMessage, type Millis, type ProcessId } from '#src/host/ports.ts';
import type { LocalDeps } from './local-types.ts';
import type { Progress } from './order-queue.ts';
import { markedCommands } from './process-marks.ts';
import { effectiveTiming } from './resource-timing.ts';

/** An agent that has not ended this long after its deadline is given up: told to end, and remembered until it does. */
const OVERDUE_MS = 15_000;
const OBJECTION_MS = 5_000;
const RESTORE_MS = 90_000;
const LOOK_MS = 15_000;
const NOTHING: OperationResult = { ok: true };

export interface Work {
  readonly service: string;
  /** Name of the operation in the journal. */
  readonly mark: string;
  readonly cancel: AbortSignal;
  readonly started: (process: ProcessId) => void;
  /** See Operation.units. */
  readonly units?: readonly string[];
}

/** What a look is for; see Operation. */
export interface LookKind {
  readonly probe: boolean;
  readonly unseen?: boolean;
  readonly passive?: boolean;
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
  /** See Agent.share. Fails for a type that can't be on two nodes. */
  share(resource: ResourceConfig, work: Work): Promise<OperationResult>;
  lend(service: string, resource: ResourceConfig): Promise<OperationResult>;
  restore(service: string, resource: ResourceConfig): Promise<OperationResult>;
  takeDown(service: string, resource: ResourceConfig): Promise<OperationResult>;
  lookAtGroundwork(service: string, resource: ResourceConfig): Promise<Unready>;
  /** Prepares this node as the target of a migration. Fails for a type that can't migrate. */
  prepare(resource: ResourceConfig, work: Work): Promise<OperationResult>;
  /** Migrates the resource away from this node. Fails for a type that can't migrate. */
  migrate(resource: ResourceConfig, work: Work, progressed: Progress): Promise<OperationResult>;
  /** See Migration.control. Succeeds for a type that cannot migrate. */
  control(service: string, resource: ResourceConfig, action: GuestAction): Promise<OperationResult>;
  monitor(
    resource: ResourceConfig,
    look: LookKind & { readonly service: string; readonly depth: number; readonly timeout: Millis },
    cancel: AbortSignal,
  ): Promise<MonitorResult>;
  watch(service: string, resource: ResourceConfig, changed: () => void): () => void;
  objection(service: string, resource: ResourceConfig): Promise<string | undefined>;
  /**
   * Waits for the operations on that service that were given up, 15 s at most. False when one still goes on: then
   * nobody can tell what it will have done in the end.
   */
  ended(service: string): Promise<boolean>;
}

export interface RunnerDeps
  extends Pick<
    LocalDeps,
    | 'registry'
    | 'ports'
    | 'log'
    | 'nodeName'
    | 'clusterName'
    | 'runFolder'
    | 'needsReset'
    | 'coordinatorResumes'
  > {
  readonly unnoted?: (service: string) => boolean;
}

interface Untouched {
  /** Nothing of these runs: a look or a stop has proven it. */
  foundDown(service: string, resources: readonly string[]): void;
  started(service: string, resource: string, result: OperationResult): void;
  stopped(service: string, resource: string, result: OperationResult): void;
  /** Takes note of a look: somebody may have started the resource without Picket. */
  looked(service: string, resource: string, look: MonitorResult): void;
  /** Whether a stop with this result had nothing to stop, as far as Picket itself has started anything. */
  explains(service: string, resource: string, result: OperationResult): boolean;
}

type Refusal = Extract<OperationResult, { readonly ok: false }>['unable'];

/** None of its functions rejects: an agent that throws has failed. */
export function createResourceRunner(deps: RunnerDeps): ResourceRunner {
  const { clock } = deps.ports;
  const never = new AbortController().signal;
  /** Operations that were given up and still go on, by service. */
  const unended = new Map<string, Promise<unknown>>();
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
      runFolder: deps.runFolder,
      ports: deps.ports,
      log: deps.log.child({ service, resource: resource.id }),
      timeout,
      cancel,
      started: () => {},
      unnoted: deps.unnoted?.(service) === true,
      coordinatorResumes: deps.coordinatorResumes?.() ?? true,
    };
  }

  async function timing(service: string, resource: ResourceConfig): Promise<AgentTiming> {
    const agent = deps.registry.find(resource.type);
    if (agent === undefined) return { startTimeout: 0, stopTimeout: 0, monitors: [] };
    return effectiveTiming(await ownTiming(agent, service, resource), resource.actions);
  }

  async function ownTiming(agent: Agent, service: string, resource: ResourceConfig): Promise<AgentTiming> {
    const asked = agent.timingOf?.(operation(service, resource, OVERDUE_MS, never));
    if (asked === undefined) return agent.timing;
    return within(clock, OVERDUE_MS, asked, () => agent.timing).catch(() => agent.timing);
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
    const { started, units = [] } = work;
    const marked = { ...plain, ports: { ...plain.ports, commands }, started, units };
    const overdue = (): OperationResult => {
      remember(work.service, job);
      giveUp.abort('it takes too long');
      return failure(`the agent did not come to an end within ${seconds(timeout)}`, true);
    };
    const job = (async () => call(marked))();
    try {
      return await within(clock, timeout + OVERDUE_MS, job, overdue);
    } catch (error) {
      return failure(errorMessage(error), true);
    }
  }

  /** What starts and stops nothing needs no mark by which a later daemon would end it. Success when there is nothing to do. */
  function unmarked(
    service: string,
    resource: ResourceConfig,
    timeout: Millis,
    call: (asked: Operation) => Promise<OperationResult> | undefined,
  ): Promise<OperationResult> {
    const job = call(operation(service, resource, timeout, never)) ?? Promise.resolve(NOTHING);
    const overdue = (): OperationResult =>
      failure(`${resource.id} was not made ready within ${seconds(timeout)}`, true);
    return within(clock, timeout, job, overdue).catch((error: unknown) => failure(errorMessage(error), true));
  }

  function remember(service: string, job: Promise<unknown>): void {
    const all = Promise.allSettled([unended.get(service), job]).then(() => {
      if (unended.get(service) === all) unended.delete(service);
    });
    unended.set(service, all);
  }

  return {
    async ended(service) {
      const going = unended.get(service);
      if (going === undefined) return true;
      return within(
        clock,
        OVERDUE_MS,
        going.then(() => true),
        () => false,
      );
    },
    knows: (resource) => deps.registry.find(resource.type) !== undefined,
    isExclusive: ({ type }) => deps.registry.find(type)?.share === undefined,
    isGuest: ({ type }) => deps.registry.find(type)?.migration !== undefined,
    unitsOf: (resources) => resources.flatMap((one) => deps.registry.find(one.type)?.unitOf?.(one) ?? []),
    wasSeenStopped: (service, resource) => seenStopped.has(`${service} ${resource.id}`),
    timing,
    run: async (op, resource, work) => {
      const agent = deps.registry.find(resource.type);
      if (agent === undefined) return failure(noAgent(resource), false);
      const { startTimeout, stopTimeout } = await timing(work.service, resource);
      const timeout = op === 'start' ? startTimeout : stopTimeout;
      const result = await perform(resource, work, timeout, (marked) => agent[op](marked));
      untouched[op === 'start' ? 'started' : 'stopped'](work.service, resource.id, result);
      if (!result.ok && result.needsReset === true) deps.needsReset?.(result.reason);
      return result;
    },
    untouched,
    share: async (resource, work) => {
      const agent = deps.registry.find(resource.type);
      if (agent?.share === undefined) return failure(`${resource.id} can't be on two nodes`, false);
      const { startTimeout } = await timing(work.service, resource);
      return perform(resource, work, startTimeout, async (marked) => agent.share?.(marked) ?? NOTHING);
    },
    lend: async (service, resource) => {
      const { startTimeout } = await timing(service, resource);
      const agent = deps.registry.find(resource.type);
      return unmarked(service, resource, startTimeout, (asked) => agent?.lend?.(asked));
    },
    restore: (service, resource) => {
      const groundwork = deps.registry.find(resource.type)?.groundwork;
      return unmarked(service, resource, RESTORE_MS, (asked) => groundwork?.restore(asked));
    },
    takeDown: (service, resource) => {
      const groundwork = deps.registry.find(resource.type)?.groundwork;
      return unmarked(service, resource, RESTORE_MS, (asked) => groundwork?.takeDown(asked));
    },
    lookAtGroundwork: async (service, resource) => {
      const asked = operation(service, resource, LOOK_MS, never);
      const job = deps.registry.find(resource.type)?.groundwork?.look(asked) ?? Promise.resolve({});
      const unclear = (why: string): Unready => ({ start: why, move: why });
      const overdue = (): Unready =>
        unclear(`${resource.id} did not tell its state within ${seconds(LOOK_MS)}`);
      return within(clock, LOOK_MS, job, overdue).catch((error: unknown) => unclear(errorMessage(error)));
    },
    prepare: async (resource, work) => {
      const migration = deps.registry.find(resource.type)?.migration;
      if (migration === undefined) return failure(`${resource.id} can't migrate`, false);
      const { startTimeout } = await timing(work.service, resource);
      return perform(resource, work, startTimeout, (marked) => migration.prepare(marked));
    },
    migrate: async (resource, work, { target, progress }) => {
      const migration = deps.registry.find(resource.type)?.migration;
      if (migration === undefined) return failure(`${resource.id} can't migrate`, false);
      const override = resource.actions.find(({ name }) => name === 'migrate');
      const timeout = override?.timeout ?? migration.timeout(resource.attributes);
      return perform(resource, work, timeout, (marked) => migration.migrate(marked, target, progress));
    },
    control: (service, resource, action) => {
      const migration = deps.registry.find(resource.type)?.migration;
      return unmarked(service, resource, LOOK_MS, (asked) => migration?.control(asked, action));
    },
    monitor: async (resource, look, cancel) => {
      const agent = deps.registry.find(resource.type);
      if (agent === undefined) return { status: 'unknown', reason: noAgent(resource), notInstalled: true };
      const { service, timeout, probe, unseen = false, passive = false, leftFor } = look;
      const plain = operation(service, resource, timeout, cancel);
      const asked = { ...plain, probe, unseen, passive, ...(leftFor !== undefined && { leftFor }) };
      const overdue = (): MonitorResult =>
        unknown(`the agent did not come to an end within ${seconds(look.timeout)}`);
      try {
        const job = agent.monitor(asked, look.depth);
        const result = await within(clock, look.timeout + OVERDUE_MS, job, overdue);
        if (result.status === 'not-running' || result.notInstalled)
          seenStopped.add(`${service} ${resource.id}`);
        untouched.looked(look.service, resource.id, result);
        if (result.needsReset === true && !passive) deps.needsReset?.(result.reason);
        return result;
      } catch (error) {
        return unknown(errorMessage(error));
      }
    },
    objection: async (service, resource) => {
      const asked = deps.registry
        .find(resource.type)
        ?.objection?.(operation(service, resource, OBJECTION_MS, never));
      return asked?.catch(() => undefined);
    },
    watch: (service, resource, changed) => {
      const agent = deps.registry.find(resource.type);
      return agent?.watch?.(operation(service, resource, OVERDUE_MS, never), changed) ?? (() => {});
    },
  };
}

/** `late()` when the promise has not settled after `delay` ms. */
function within<T>(clock: Clock, delay: Millis, promise: Promise<T>, late: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    const stopTimer = clock.after(delay, () => resolve(late()));
    promise.then(resolve, reject).finally(stopTimer);
  });
}

function noAgent(resource: ResourceConfig): string {
  return `this version of Picket has no agent for the type ${resource.type}`;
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
 * Remembers which resources can't run here because their last start was refused before it did anything ("not
 * installed"), or was never tried. An agent that refuses everything refuses the stop as well: then that stop has nothing
 * to stop. What was not proven down before, or was seen to run since, is never called untouched (S7).
 */
function createUntouched(): Untouched {
  /** Resources known to be down, by service and resource, with the refusal of the start since then, if any. */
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
    looked(service, resource, { status }) {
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
