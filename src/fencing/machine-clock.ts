/** The injected clock for xstate's actors. */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';

/** xstate's `clock` option requires these names. Both use the given clock, not the timers of Node.js. */
export function machineClock(clock: Clock): {
  readonly setTimeout: (fn: () => void, delay: Millis) => Cancel;
  readonly clearTimeout: (cancel: Cancel | undefined) => void;
} {
  return {
    setTimeout: (fn, delay) => clock.after(delay, fn),
    clearTimeout: (cancel) => cancel?.(),
  };
}
