/** The real Clock: the kernel's monotonic clock for decisions, and the wall clock for display. */
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';

/** The maximum delay of one timer. A longer delay overflows 32 bits and fires immediately. */
const LONGEST_TIMER_MS = 2 ** 31 - 1;

/** A clock that keeps the process running while a timer is armed. Time spent in suspend does not count. */
export function createClock(): Clock {
  return {
    now: () => performance.now(),
    origin: Number(process.hrtime.bigint()) / 1e6 - performance.now(),
    wall: () => Date.now(),
    after,
  };
}

function after(delay: Millis, fn: () => void): Cancel {
  const due = performance.now() + Math.max(0, delay);
  let timer: NodeJS.Timeout;
  const arm = (): void => {
    const left = due - performance.now();
    timer = setTimeout(wake, Math.min(Math.ceil(Math.max(0, left)), LONGEST_TIMER_MS));
  };
  const wake = (): void => {
    // A timer may fire up to a millisecond early, and long delays are split across several timers.
    if (performance.now() < due) arm();
    else fn();
  };
  arm();
  return () => clearTimeout(timer);
}
