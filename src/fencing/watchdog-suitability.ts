/** Decides whether a watchdog is suitable for `<method name="self">`. The daemon and the setup commands share this check. */
import type { Watchdog } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';

/** The identity that the driver reports. */
const SOFTDOG = 'Software Watchdog';

export interface WatchdogFlaw {
  readonly condition: Condition;
  /** Whether an operator may accept the risk. Otherwise the other nodes never rely on this watchdog. */
  readonly mayOverride: boolean;
}

export function watchdogFlaw(
  device: Pick<Watchdog, 'identity' | 'isBmc' | 'stopsOnCrash'>,
): WatchdogFlaw | undefined {
  // A BMC loses its timer when it restarts, and a host that hangs does not start the timer again.
  if (device.isBmc) return { condition: condition('watchdog.depends-on-bmc', {}), mayOverride: false };
  if (device.stopsOnCrash === true)
    return { condition: condition('watchdog.stops-on-crash', {}), mayOverride: false };
  if (device.identity === SOFTDOG) return { condition: condition('watchdog.softdog', {}), mayOverride: true };
  return undefined;
}
