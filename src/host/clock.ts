/** The real Clock: the kernel's monotonic clock for decisions, and the wall clock for display. */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';

/** The maximum delay of one timer. A longer delay overflows 32 bits and fires immediately. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;
const STEP_MS: Millis = 500;

/**
 * A clock that keeps the process running while a timer is armed. Time spent in suspend does not count. Periods that are
 * multiples of `longStep` are shortened by STEP_MS each until they end together.
 */
export function createClock(longStep = STEP_MS): Clock {
  return {
    now: () => performance.now(),
    origin: Number(process.hrtime.bigint()) / 1e6 - performance.now(),
    wall: () => Date.now(),
    after,
    sharedStep: 10 * STEP_MS,
    aligned: createAlignedTimers(longStep),
  };
}

/** Periods that are multiples of STEP_MS end at multiples of STEP_MS, where they share one timer. */
function createAlignedTimers(longStep: Millis): Clock['after'] {
  const steps = new Map<Millis, { readonly calls: Set<() => void>; readonly cancel: Cancel }>();

  function run(due: Millis): void {
    for (const call of steps.get(due)?.calls ?? []) call();
    steps.delete(due);
  }

  return (period, fn) => {
    if (period < STEP_MS || period % STEP_MS !== 0) return after(period, fn);
    const now = performance.now();
    const end = now - (now % STEP_MS) + period;
    const due = period % longStep === 0 && end % longStep !== 0 ? end - STEP_MS : end;
    const step = steps.get(due) ?? { calls: new Set(), cancel: after(due - now, () => run(due)) };
    const call = (): void => fn();
    steps.set(due, step);
    step.calls.add(call);
    return () => {
      if (!step.calls.delete(call) || step.calls.size > 0) return;
      step.cancel();
      steps.delete(due);
    };
  };
}

function after(delay: Millis, fn: () => void): Cancel {
  const due = performance.now() + Math.max(0, delay);
  let timer: NodeJS.Timeout;
  const arm = (): void => {
    const left = Math.max(0, due - performance.now());
    // Node.js rounds the start of a timer down. The additional millisecond saves a second wakeup.
    timer = setTimeout(wake, Math.min(Math.ceil(left) + 1, LONGEST_TIMER_MS));
  };
  const wake = (): void => {
    // Long delays are split across several timers.
    if (performance.now() < due) arm();
    else fn();
  };
  arm();
  return () => clearTimeout(timer);
}
