/** Limits the logins of a sensor reader, because BMCs log each one. */
import { backoff } from '#src/base/backoff.ts';
import type { Clock, Millis } from '#src/base/ports.ts';

/** The first pause after a failure. Any IPMI session that the failure left open expires within this time. */
const AFTER_FAILURE: Millis = 2 * 60_000;
/** The longest pause after a failure, and the pause for a BMC that has no sensors or too few free sessions. */
export const LONG_PAUSE: Millis = 60 * 60_000;

export interface SensorPauses {
  isPaused(): boolean;
  /** By default, the pause doubles with each consecutive failure. */
  pause(duration?: Millis): void;
  succeeded(): void;
}

export function sensorPauses(clock: Clock): SensorPauses {
  let until: Millis = -Infinity;
  let failures = 0;
  return {
    isPaused: () => clock.now() < until,
    pause(duration) {
      until = clock.now() + (duration ?? backoff(AFTER_FAILURE, LONG_PAUSE, failures++));
    },
    succeeded() {
      failures = 0;
    },
  };
}
