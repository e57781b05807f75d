/** Reports the progress of a long step, and the time remaining. */
import { duration } from '#src/config/elapsed-time.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Report } from './plan.ts';
import { sizeText } from './values.ts';

const INTERVAL_MS: Millis = 10_000;

/** Returns a function that takes the bytes that remain of `total`. `later` is the size of the disks that follow. */
export function progressMeter(
  clock: Clock,
  report: Report,
  total: number,
  later = 0,
): (remaining: number) => void {
  let first: { readonly at: Millis; readonly remaining: number } | undefined;
  let reported = clock.now();
  return (remaining) => {
    const at = clock.now();
    if (first === undefined || remaining > first.remaining) first = { at, remaining };
    if (at - reported < INTERVAL_MS) return;
    reported = at;
    const speed = (first.remaining - remaining) / (at - first.at);
    const overall = later > 0 && speed > 0 ? ` (${duration((remaining + later) / speed)} for all disks)` : '';
    const time =
      speed > 0 ? `, ${sizeText(speed * 1_000)}/s, ${duration(remaining / speed)} remaining${overall}` : '';
    report(`${Math.max(0, Math.floor(100 * (1 - remaining / total)))} % of ${sizeText(total)}${time}`);
  };
}
