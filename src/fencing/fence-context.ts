/** The context of the fence machine, and the functions that interpret the results of its actors. */
import { backoff } from '#src/base/backoff.ts';
import { errorMessage, type Millis } from '#src/base/ports.ts';
import type { FenceMethod } from '#src/config/model.ts';
import type { AttemptFailure, Postponed, PowerCheck, PowerOffResult, Proof } from '#src/fencing/attempt.ts';
import type { FenceProgress, FenceRequest, HelpAnswer, Helped } from '#src/fencing/fence-types.ts';
import type { MethodPlan, UnusableMethod } from '#src/fencing/plan.ts';

/** `device` is empty if the failure does not concern a single device. */
export type Failure = Pick<AttemptFailure, 'device' | 'reason' | 'unreachable' | 'notPassword'>;

export interface FenceContext {
  readonly request: FenceRequest;
  readonly methods: readonly FenceMethod[];
  /** New methods, which apply once the current attempt has failed. */
  readonly replacement: readonly FenceMethod[] | undefined;
  readonly round: number;
  /** The number of failed rounds since the methods last changed. */
  readonly fruitless: number;
  /** The index of the current method in `methods`. */
  readonly index: number;
  readonly attempts: number;
  /** How often the current attempt has been postponed. */
  readonly postponements: number;
  readonly plan: MethodPlan | undefined;
  readonly powerOffResult: PowerOffResult | undefined;
  readonly proof: Proof | undefined;
  /** Another member that has confirmed the target off. */
  readonly helped: Helped | undefined;
  readonly failure: Failure | undefined;
  /** The shortest time after which a device that rejected the login in this round may be tried again. */
  readonly retryIn: Millis;
  /** Set once the target has been given time to rejoin. If it has not rejoined, it is fenced despite its heartbeats. */
  readonly tolerated: boolean;
  /** Whether the target was powered on or did not need to be. */
  readonly poweredOn: boolean;
}

/** Any result of the machine's actors. */
type Answer =
  PowerCheck | MethodPlan | UnusableMethod | PowerOffResult | Postponed | Proof | AttemptFailure | HelpAnswer;

const FIRST_PAUSE: Millis = 1_000;
const LONGEST_PAUSE: Millis = 60_000;

export function initialContext(request: FenceRequest): FenceContext {
  return {
    request,
    methods: request.methods,
    replacement: undefined,
    round: 1,
    fruitless: 0,
    index: 0,
    attempts: 0,
    postponements: 0,
    plan: undefined,
    powerOffResult: undefined,
    proof: undefined,
    helped: undefined,
    failure: undefined,
    retryIn: Infinity,
    tolerated: false,
    poweredOn: false,
  };
}

/** Returns the delay after a number of failed rounds, which starts at 1 s and doubles up to 60 s. */
export function backOff(fruitless: number): Millis {
  return backoff(FIRST_PAUSE, LONGEST_PAUSE, Math.max(0, fruitless - 1));
}

/** The delay before the next round. It is shortened so that a corrected password takes effect as early as possible. */
export function nextRoundIn({ fruitless, retryIn }: FenceContext): Millis {
  return Math.min(backOff(fruitless), Math.max(FIRST_PAUSE, Math.ceil(retryIn)));
}

export function retryInOf(answer: Answer | undefined): Millis {
  return (answer !== undefined && 'retryIn' in answer ? answer.retryIn : undefined) ?? Infinity;
}

export function currentMethod(context: FenceContext): FenceMethod {
  return context.methods[context.index] ?? { name: '', devices: [] };
}

/** xstate's done and error events are not part of the machine's event type. */
export function outputOf(event: unknown): Answer | undefined {
  return (event as { readonly output?: Answer }).output;
}

export function errorOf(event: unknown): unknown {
  return (event as { readonly error?: unknown }).error;
}

/** Whether a result is a success that leads to the next step. Undefined means that the actor threw an error. */
export function leadsOn(answer: Answer | undefined): boolean {
  switch (answer?.kind) {
    case 'found':
    case 'plan':
    case 'sent':
    case 'proven':
    case 'helped':
      return true;
    case 'nothing':
    case 'unusable':
    case 'failed':
    case 'postponed':
    case undefined:
      return false;
  }
}

/** Returns the part of a result that the context stores. */
export function kept(
  answer: Answer | undefined,
): Partial<Pick<FenceContext, 'plan' | 'powerOffResult' | 'proof' | 'helped'>> {
  switch (answer?.kind) {
    case 'found':
      return { plan: answer.plan, proof: answer.proof };
    case 'plan':
      return { plan: answer };
    case 'sent':
      return { powerOffResult: answer };
    case 'proven':
      return { proof: answer };
    case 'helped':
      return { helped: answer };
    case 'nothing':
    case 'unusable':
    case 'failed':
    case 'postponed':
    case undefined:
      return {};
  }
}

export function failureOf(answer: Answer | undefined, error: unknown): Failure {
  if (answer?.kind === 'unusable' || answer?.kind === 'failed') {
    const { device, reason, unreachable, notPassword }: Failure = answer;
    return { device, reason, ...(unreachable && { unreachable }), ...(notPassword && { notPassword }) };
  }
  return { device: '', reason: `internal error: ${errorMessage(error)}` };
}

/** Whether a power-on is needed. */
export function restores(context: FenceContext): boolean {
  if (context.helped !== undefined) return context.helped.confirmation.powerOn;
  const { action, resumed, restoresIfOff } = context.request;
  const wanted =
    context.proof?.alreadyOff !== true || action === 'reboot' || resumed === true || restoresIfOff === true;
  return wanted && (context.plan?.on.length ?? 0) > 0;
}

/** Builds the `confirmed` report. Throws without a proof, because an unconfirmed target must never be reported off. */
export function confirmation(context: FenceContext): FenceProgress {
  const { proof, plan, powerOffResult, helped } = context;
  if (helped !== undefined) return { type: 'confirmed', helper: helped, ...helped.confirmation };
  if (proof === undefined || plan === undefined) throw new Error('confirmed without a proof');
  const { kind: _, agentMs, ...details } = proof;
  return {
    type: 'confirmed',
    method: plan.method,
    ...details,
    powerOn: restores(context),
    agentMs: agentMs + (powerOffResult?.agentMs ?? 0),
    shotMs: powerOffResult?.shotMs ?? 0,
  };
}

/** Returns the plan of the current method. The machine never calls this without one. */
export function planned(context: FenceContext): MethodPlan {
  if (context.plan === undefined) throw new Error('a method must be planned before it is executed');
  return context.plan;
}
