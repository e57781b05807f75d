/** The result of a drill, as the event and the command report it. */
import type { Millis } from '#src/base/ports.ts';

interface Outcome {
  readonly failed: string | null;
  readonly method?: string;
  readonly offMs?: Millis;
  readonly bootMs?: Millis;
  readonly resetMs?: Millis;
}

export const REPAIR_WATCHDOG =
  'enable the watchdog in the firmware settings, or use another watchdog driver (docs/maintenance.md)';

export function drillText(node: string, outcome: Outcome, isWatchdog = false): string {
  const { failed, method, offMs = 0, bootMs = 0, resetMs = 0 } = outcome;
  if (failed !== null) return `${node} failed the ${isWatchdog ? 'watchdog ' : ''}drill: ${failed}`;
  if (isWatchdog)
    return `${node} passed the watchdog drill: the hardware reset it ${(resetMs / 1000).toFixed(1)} s after the last feeding`;
  const [off, boot] = [(offMs / 1000).toFixed(1), Math.round(bootMs / 1000)];
  return `${node} passed the drill: fence method ${method} powered it off in ${off} s, and it rejoined ${boot} s later`;
}
