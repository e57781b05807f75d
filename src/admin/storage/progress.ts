/** Reports the progress of a long step, and the time remaining. */
import { duration } from '#src/base/elapsed-time.ts';
import type { Clock, Millis } from '#src/base/ports.ts';
import type { Report } from './plan.ts';
import { MIB, sizeText } from './values.ts';

const INTERVAL_MS: Millis = 10_000;
const FIRST_CHUNK = 1024 * MIB;
/** A chunk that takes less time is followed by a larger one. */
const QUICK_MS: Millis = 2_000;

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

/** Divides the work of a program that reports no progress into chunks. The range is in bytes. */
export async function inChunks(
  clock: Clock,
  report: Report,
  { start, end }: { readonly start: number; readonly end: number },
  work: (offset: number, length: number) => Promise<unknown>,
): Promise<void> {
  const meter = progressMeter(clock, report, end - start);
  let chunk = FIRST_CHUNK;
  for (let offset = start; offset < end;) {
    meter(end - offset);
    const [began, length] = [clock.now(), Math.min(chunk, end - offset)];
    await work(offset, length);
    offset += length;
    if (clock.now() - began < QUICK_MS) chunk *= 4;
  }
}
