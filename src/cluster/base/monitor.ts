/** The life cycle of a node's background monitors. wiring/monitors.ts lists them. */
import { afterPeriod, type Cancel, type Clock, type Millis } from '#src/base/ports.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import type { Heartbeat } from '#src/wire/types.ts';

export interface Monitor {
  /** Called after the first probes of the services, when the node is ready to join. */
  start?(): void;
  /** Called when another version of cluster.xml has become active. */
  reloaded?(): void;
  /** Called when the ledger has changed or a view has become active. */
  follow?(): void;
  peerChanged?(change: PeerChange): void;
  /** Called with each accepted heartbeat, so it must be cheap. */
  heard?(heartbeat: Heartbeat): void;
  viewEnded?(): void;
  warnings?(): readonly Condition[];
  waits?(): readonly Condition[];
  stop?(): void;
}

/** Passes each call on to all the monitors, in the order of the list. */
export function combined(monitors: readonly Monitor[]): Required<Monitor> {
  const call = (step: 'start' | 'reloaded' | 'follow' | 'viewEnded' | 'stop') => (): void => {
    for (const monitor of monitors) monitor[step]?.();
  };
  return {
    start: call('start'),
    reloaded: call('reloaded'),
    follow: call('follow'),
    peerChanged(change) {
      for (const monitor of monitors) monitor.peerChanged?.(change);
    },
    heard(heartbeat) {
      for (const monitor of monitors) monitor.heard?.(heartbeat);
    },
    viewEnded: call('viewEnded'),
    warnings: () => monitors.flatMap((monitor) => monitor.warnings?.() ?? []),
    waits: () => monitors.flatMap((monitor) => monitor.waits?.() ?? []),
    stop: call('stop'),
  };
}

export interface Loop {
  /** Has no effect on a loop that is running or has been stopped. */
  start(): void;
  stop(): void;
  /** Lets a round that is in progress discard its result. */
  readonly stopped: AbortSignal;
}

/** Neither method has an effect before `start`, and neither runs a round synchronously. */
export interface Task extends Loop {
  /** Makes a round begin within that time, or after the round that is in progress. */
  wake(within?: Millis): void;
  /** Ends a sleep, but never shortens the delay that a round has returned. */
  resume(): void;
}

/** The delay before the next round. Undefined lets the task sleep, without a timer, until an event wakes it. */
export type NextRound = Millis | undefined;

/** Repeats `round`, which returns the delay before the next one. Without `firstDelay`, `start` runs the first round. */
export function createLoop(clock: Clock, round: () => Millis | Promise<Millis>, firstDelay?: Millis): Task {
  return createTask(clock, round, firstDelay);
}

/** Like `createLoop`, for work that exists only after an event or until a deadline. Rounds never overlap. */
export function createTask(
  clock: Clock,
  round: () => NextRound | Promise<NextRound>,
  firstDelay?: Millis,
): Task {
  const stopping = new AbortController();
  let state: 'new' | 'running' | 'waiting' = 'new';
  let dueAt: Millis = Infinity;
  let isResumed = false;
  let timer: Cancel = () => {};

  function run(): void {
    [state, dueAt, isResumed] = ['running', Infinity, false];
    const next = round();
    if (typeof next === 'object') void next.then(finish);
    else finish(next);
  }

  function finish(next: NextRound): void {
    const requested = Math.max(0, dueAt - clock.now());
    [state, dueAt] = ['waiting', Infinity];
    wake(Math.min(requested, next ?? (isResumed ? 0 : Infinity)));
  }

  function wake(within: Millis = 0): void {
    if (state === 'new' || stopping.signal.aborted || clock.now() + within >= dueAt) return;
    dueAt = clock.now() + within;
    if (state === 'running') return;
    timer();
    timer = afterPeriod(clock, within, run);
  }

  return {
    start() {
      if (state !== 'new' || stopping.signal.aborted) return;
      if (firstDelay === undefined) run();
      else finish(firstDelay);
    },
    wake,
    resume() {
      if (state === 'running') isResumed = true;
      else if (dueAt === Infinity) wake();
    },
    stop() {
      stopping.abort();
      timer();
    },
    stopped: stopping.signal,
  };
}

/** Makes the rounds of a task begin at multiples of `step`, which gathers its events and lets tasks share their wakeups. */
export function onGrid(clock: Clock, step: Millis): Clock {
  // A deadline on the grid has slipped a little by the time that it is a delay.
  const end = (period: Millis): Millis => Math.ceil((clock.now() + Math.max(period - 50, 1)) / step) * step;
  return { ...clock, aligned: (period, work) => clock.after(end(period) - clock.now(), work) };
}
