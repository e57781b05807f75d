/** Provides the fence machine with actors, which call the agents, and actions, which report progress. */
import { type Actor, createActor, fromPromise, type PromiseActorLogic } from 'xstate';
import type { Cancel, Clock } from '#src/base/ports.ts';
import { type Millis, pause } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import { checkPower, IN_FLIGHT, type PowerCheck, powerOff, rejected, verify } from '#src/fencing/attempt.ts';
import { createComebackWatch } from '#src/fencing/comeback.ts';
import { type FenceContext, planned } from '#src/fencing/fence-context.ts';
import { fenceMachine } from '#src/fencing/fence-machine.ts';
import type { FenceProgress, FenceRequest, HelpAnswer } from '#src/fencing/fence-types.ts';
import { type MethodPlan, planMethod, type UnusableMethod } from '#src/fencing/plan.ts';
import { powerOn } from '#src/fencing/power-on.ts';
import { type AttemptPorts, signOfLife } from '#src/fencing/readings.ts';

export interface Equipment {
  readonly request: FenceRequest;
  readonly attempt: AttemptPorts;
  readonly catalog: AgentCatalog;
  /** Tracks a promise until it settles. */
  readonly track: <T>(work: Promise<T>) => Promise<T>;
}

const PRECHECK_INTERVAL: Millis = 2_000;
const BOOT_PRECHECK_INTERVAL: Millis = 10_000;
/** The interval between checks of a postponed attempt. Heartbeats from the target move the turns. */
const TURN_INTERVAL: Millis = 500;
/**
 * After this many postponements, an attempt starts in a turn but is not stopped at its end. Otherwise a device whose
 * login or status reading takes longer than the margin would never receive its command.
 */
const MAX_POSTPONEMENTS = 2;

interface Job extends Equipment {
  readonly plan: (method: FenceMethod) => Promise<MethodPlan | UnusableMethod>;
  readonly watching: ReturnType<typeof createComebackWatch>;
}

/** Jobs by actor system. All jobs share one machine, because creating and warming up another would delay the fence. */
const jobs = new WeakMap<object, Job>();

/** Creates the actor of a fence job without starting it. */
export function equippedActor(equipment: Equipment): Actor<typeof fenceMachine> {
  const { request, attempt, catalog } = equipment;
  const plan: Job['plan'] = (method) => planWith(catalog, request, method);
  const watching = createComebackWatch(attempt, plan, request.resumed === true);
  const actor = createActor(machine, { input: request, clock: machineClock(attempt.clock) });
  jobs.set(actor.system, { ...equipment, plan, watching });
  return actor;
}

function jobOf({ system }: { readonly system: object }): Job {
  const job = jobs.get(system);
  if (job === undefined) throw new Error('this actor is not a fence job');
  return job;
}

function actorOf<Output, Input>(
  work: (job: Job, input: Input, cancel: AbortSignal) => Promise<Output>,
): PromiseActorLogic<Output, Input> {
  return fromPromise((call) => work(jobOf(call), call.input, call.signal));
}

function reporting<Params>(
  progressOf: (params: Params, now: Millis) => FenceProgress | undefined,
): (action: { readonly system: object }, params: Params) => void {
  return (action, params) => {
    const { clock, report } = jobOf(action).attempt;
    const progress = progressOf(params, clock.wall());
    if (progress !== undefined) report(progress);
  };
}

const machine = fenceMachine.provide({
  actors: {
    watch: actorOf(({ watching }, { comeback }, cancel) => watching.returned(comeback, cancel)),
    settle: actorOf(({ watching, track }, { methods }, cancel) => track(watching.settle(methods, cancel))),
    letIn: actorOf(({ watching }, { comeback }, cancel) => watching.letIn(comeback, cancel)),
    checkPower: actorOf(({ attempt, plan, track }, request, cancel) =>
      track(precheckDuringDelay(request, attempt, () => Promise.all(request.methods.map(plan)), cancel)),
    ),
    shortcut: actorOf(({ track }, request, cancel) =>
      track(request.shortcut?.(cancel) ?? Promise.resolve(undefined)),
    ),
    permit: actorOf(({ track }, request, cancel) =>
      track(request.permit?.(cancel) ?? Promise.resolve(undefined)),
    ),
    announce: actorOf((_, request) => request.announce?.() ?? Promise.resolve(true)),
    help: actorOf((job, context, cancel) => job.watching.trackPowerOff(askForHelp(job, context, cancel))),
    plan: actorOf(({ plan, track }, method) => track(plan(method))),
    powerOff: actorOf(({ attempt, request, watching, track }, context, cancel) => {
      const isInTurn = (): boolean => context.postponements >= MAX_POSTPONEMENTS || untilTurn(request) === 0;
      return track(watching.trackPowerOff(powerOff(attempt, planned(context), cancel, isInTurn)));
    }),
    awaitTurn: actorOf(async ({ attempt, request }, { tolerated }, cancel) => {
      const isOver = (): boolean => cancel.aborted || (!tolerated && request.comeback?.returned() === true);
      for (let ms = untilTurn(request); ms > 0 && !isOver(); ms = untilTurn(request))
        await pause(attempt.clock, Math.min(Math.ceil(ms), TURN_INTERVAL), cancel);
    }),
    verify: actorOf(({ attempt, track }, context, cancel) =>
      track(verify(attempt, planned(context), context.powerOffResult?.readOff === true, cancel)),
    ),
    powerOn: actorOf((job, context, cancel) => job.track(restorePower(job, context, cancel))),
  },
  actions: {
    report: reporting((progress) => progress),
    reportWait: reporting(({ delay, delayWhy: why }, now) =>
      delay > 0 ? { type: 'waiting', until: now + delay, why } : undefined,
    ),
    reportPostponed: reporting((request, now) => ({ type: 'postponed', until: now + untilTurn(request) })),
    reportSkipped: reporting((why) => ({ type: 'delay-skipped', why })),
    reportHeldBack: reporting((why) => ({ type: 'held-back', why })),
    reportFailure: reporting(({ context, wait }, now) =>
      attemptFailed(context, wait === null ? null : now + wait),
    ),
    reportLettingIn: reporting(({ request, reading }, now) => ({
      type: 'letting-in',
      until: now + (request.comeback?.timeout ?? 0),
      reading,
    })),
    reportUnhelped: reporting(({ context, wait }, now) => ({
      type: 'unhelped',
      reason: context.failure?.reason ?? '',
      retryAt: now + wait,
    })),
  },
});

function untilTurn(request: FenceRequest): Millis {
  return request.untilTurn?.() ?? 0;
}

/** Repeats the precheck during the delay, because the target may lose power later, or its device may respond later. */
async function precheckDuringDelay(
  { precheck, foundOn }: FenceRequest,
  attempt: AttemptPorts,
  plan: () => Promise<readonly (MethodPlan | UnusableMethod)[]>,
  cancel: AbortSignal,
): Promise<PowerCheck> {
  const refused = new Set<string>();
  for (;;) {
    const found = await checkPower(attempt, await plan(), cancel, refused);
    if (found.kind === 'nothing' && found.device !== undefined) foundOn?.();
    if (found.kind === 'found' || precheck === 'first' || cancel.aborted) return found;
    await pause(
      attempt.clock,
      precheck === 'during-boot' ? BOOT_PRECHECK_INTERVAL : PRECHECK_INTERVAL,
      cancel,
    );
  }
}

/**
 * Asks the other members to fence the target. If one succeeds, this node also checks the target for signs of life,
 * because that member may be unable to reach the target.
 */
async function askForHelp(
  { attempt, plan }: Job,
  { request, methods }: FenceContext,
  cancel: AbortSignal,
): Promise<HelpAnswer> {
  const noHelper = { kind: 'failed', device: '', reason: 'no other member is available' } as const;
  // Another member may not have noticed the device's outage, and would then accept an "off" that is not yet reliable.
  const settling = methods
    .flatMap(({ devices }) => devices)
    .find((device) => attempt.trust(device) === 'settling');
  if (settling !== undefined)
    return {
      kind: 'failed',
      device: settling.name,
      reason:
        'the device has failed recently, so no other member is asked to fence until its reading is stable',
    };
  const answer = (await request.help?.fence(cancel)) ?? noHelper;
  if (answer.kind === 'failed') return answer;
  const method = methods.find(({ name }) => name === answer.confirmation.method);
  const planned = method === undefined ? undefined : await plan(method);
  if (planned?.kind !== 'plan') return answer;
  if ((await signOfLife(attempt, planned.off, cancel)) === undefined) return answer;
  await pause(attempt.clock, IN_FLIGHT, cancel);
  const sign = await signOfLife(attempt, planned.off, cancel);
  return sign === undefined || cancel.aborted ? answer : rejected(attempt, planned, sign);
}

/** The node that confirmed the fence also powers the target on. */
async function restorePower(
  { attempt, request }: Job,
  context: FenceContext,
  cancel: AbortSignal,
): Promise<boolean> {
  const result =
    context.helped === undefined
      ? await powerOn(attempt, planned(context), cancel, request.powerOnLimits)
      : await request.help?.powerOn(context.helped);
  if (result?.kind === 'on') attempt.report({ type: 'powered-on', verified: result.verified });
  if (result?.kind === 'failed') attempt.report({ type: 'power-on-failed', reason: result.reason });
  return result?.kind === 'on';
}

export async function planWith(
  catalog: AgentCatalog,
  { action, doubted }: Pick<FenceRequest, 'action' | 'doubted'>,
  method: FenceMethod,
): Promise<MethodPlan | UnusableMethod> {
  const agents = [...new Set(method.devices.map(({ agent }) => agent))];
  const known = await Promise.all(
    agents.map(async (agent) => [agent, await catalog.metadata(agent)] as const),
  );
  const abilities = new Map(known);
  return planMethod(method, action, (agent) => abilities.get(agent), doubted);
}

function attemptFailed(context: FenceContext, retryAt: Millis | null): FenceProgress {
  const { name } = context.request.target;
  const noMethod = `no fence method is configured for ${name}; verify that it is powered off, then run picket confirm-down ${name}`;
  return {
    type: 'attempt-failed',
    method: context.methods[context.index]?.name ?? '',
    device: context.failure?.device ?? '',
    reason: context.methods.length === 0 ? noMethod : (context.failure?.reason ?? ''),
    unreachable: context.failure?.unreachable === true,
    ...(context.failure?.notPassword && { notPassword: true }),
    round: context.round,
    retryAt,
  };
}

/**
 * The injected clock for xstate's actors. xstate's `clock` option requires these names. Both use the given clock, not
 * the timers of Node.js.
 */
export function machineClock(clock: Clock): {
  readonly setTimeout: (fn: () => void, delay: Millis) => Cancel;
  readonly clearTimeout: (cancel: Cancel | undefined) => void;
} {
  return {
    setTimeout: (fn, delay) => clock.after(delay, fn),
    clearTimeout: (cancel) => cancel?.(),
  };
}
