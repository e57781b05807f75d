/**
 * The state machine of one service on this node. Only a successful stop or a probe that finds nothing leads to
 * `stopped`. Every failure leads to a state in which the service may be running.
 */
import { setup, transition } from 'xstate';
import type { ServiceConfig } from '#src/config/model.ts';
import type { LocalState } from '#src/resources/service-entry.ts';
import type { OrderQueue } from './order-queue.ts';
import type { SubtreeState } from './subtree-state.ts';

export type LocalPhase =
  'unknown' | 'stopped' | 'starting' | 'running' | 'leaving' | 'awaited' | 'broken' | 'stopping' | 'stuck';

export interface LocalStep {
  readonly type:
    | 'start'
    | 'started'
    | 'start-failed'
    | 'stop'
    | 'stopped'
    | 'stop-failed'
    | 'stop-canceled'
    | 'resource-failed'
    | 'found-running'
    | 'found-stopped'
    | 'found-unclear'
    | 'release'
    | 'await'
    | 'leave'
    | 'left';
}

const orders = { start: 'starting', stop: 'stopping' } as const;
const findings = {
  'found-running': 'running',
  'found-stopped': 'stopped',
  'found-unclear': 'broken',
} as const;

const machine = setup({ types: { events: {} as LocalStep } }).createMachine({
  id: 'local-service',
  initial: 'unknown',
  states: {
    /** The service has not been probed yet, or is no longer monitored. */
    unknown: { on: { ...orders, ...findings } },
    stopped: { on: { ...orders, ...findings, await: 'awaited' } },
    starting: { on: { started: 'running', 'start-failed': 'broken' } },
    running: {
      on: { ...orders, ...findings, 'resource-failed': 'broken', release: 'unknown', leave: 'leaving' },
    },
    /** The service is migrating to another node. Only a probe can determine whether it has left. */
    leaving: { on: { left: 'unknown' } },
    /** The service may arrive from another node at any time, so a probe that finds nothing proves nothing. */
    awaited: { on: { ...orders, 'found-running': 'running', release: 'unknown' } },
    /** A start or a resource failed, and parts of the service may be running. */
    broken: { on: { ...orders, ...findings } },
    stopping: { on: { stopped: 'stopped', 'stop-failed': 'stuck', 'stop-canceled': 'running' } },
    /** A stop failed, so the service may be running (S7). A probe that finds it running does not change this state. */
    stuck: { on: { ...orders, 'found-stopped': 'stopped' } },
  },
});

export const INITIAL: LocalPhase = 'unknown';

/** Transitions are cached because evaluating the machine takes longer than most of the work in a probe. */
const known = new Map<string, LocalPhase>();

/** A step that does not apply to the phase leaves it unchanged. */
export function advance(phase: LocalPhase, type: LocalStep['type']): LocalPhase {
  return known.getOrInsertComputed(`${phase} ${type}`, () => {
    const [next] = transition(machine, machine.resolveState({ value: phase }), { type });
    return next.value as LocalPhase;
  });
}

export function reportedState(phase: LocalPhase): LocalState {
  return phase === 'stopped' || phase === 'running' ? phase : 'may-run';
}

export interface Local {
  readonly id: string;
  readonly orders: OrderQueue;
  phase: LocalPhase;
  frozen: boolean;
  /** See TreeProbe.assumed. Applies to the last probe. */
  assumed: boolean;
  /** The configuration with which the service was started or found; undefined if it is stopped. */
  active: ServiceConfig | undefined;
  /** The last failure that a monitor reported, with the name of the resource. */
  failure?: string | undefined;
  /** The number of callers that wait for a stop that is not graceful. */
  forcedStops: number;
  /** The state of the service's independent resources. */
  readonly subtrees: SubtreeState;
}

export function step(service: Local, type: LocalStep['type']): void {
  service.phase = advance(service.phase, type);
  if (service.phase !== 'broken') service.failure = undefined;
}
