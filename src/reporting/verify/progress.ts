/** The progress of the periodic verification of one DRBD device: the next slice, and the meaning of its result. */

import { type Infer, list, number, object, optional, text } from '#src/api/types/schema.ts';
import type { Millis } from '#src/host/ports.ts';
import type { BlockRange } from '#src/preflight/drbd/verify-log.ts';

/** Times are wall-clock ms, because a pass outlasts reboots. */
export type Progress = Infer<typeof Progress>;
export const Progress = object({
  resource: text(),
  minor: number(),
  /** When the device was first seen. */
  added: number(),
  /** When the last complete pass ended. */
  passed: optional(number()),
  tried: number(),
  /** The current pass has compared the bytes before this offset. */
  offset: number(),
  /** The blocks that have differed `count` times in a row. The pass continues once they are equal. */
  suspect: optional(
    object({ ranges: list(object({ offset: number(), length: number() })), count: number() }),
  ),
  failure: optional(object({ cause: text(), count: number() })),
});

export type SliceResult = { readonly ranges: readonly BlockRange[] } | { readonly failure: string };

const SLICE = 2 ** 30;
const RETRY_MS: Millis = 10 * 60_000;
const DAY: Millis = 86_400_000;
/** A guest that modifies a buffer during a write causes a difference, until it writes that buffer again. */
const CONFIRMATIONS = 3;
const MAX_FAILURES = 6;
const MAX_RANGES = 200;

const endOf = ({ offset, length }: BlockRange): number => offset + length;

function spanOf(ranges: readonly BlockRange[]): BlockRange {
  const offset = Math.min(...ranges.map((one) => one.offset));
  return { offset, length: Math.max(...ranges.map(endOf)) - offset };
}

/** A time in the future is treated like one in the past, so that a wrong clock cannot suspend the verification. */
export function isDue(
  { passed, tried, offset, suspect, failure }: Progress,
  interval: Millis,
  now: Millis,
): boolean {
  if (suspect !== undefined || failure !== undefined)
    return Math.abs(now - tried) >= Math.min(RETRY_MS, interval);
  return offset > 0 || passed === undefined || Math.abs(now - passed) >= interval;
}

export function nextSlice({ offset, suspect }: Progress, size: number): BlockRange {
  const slice = suspect === undefined ? { offset, length: SLICE } : spanOf(suspect.ranges);
  // The device may have been replaced by a smaller one.
  return slice.offset < size ? slice : { offset: 0, length: SLICE };
}

export function afterSlice(before: Progress, result: SliceResult, size: number, now: Millis): Progress {
  const { suspect, failure, ...rest } = { ...before, tried: now };
  if ('failure' in result)
    return { ...before, tried: now, failure: { cause: result.failure, count: (failure?.count ?? 0) + 1 } };
  const offset = suspect === undefined ? endOf(nextSlice(before, size)) : before.offset;
  const ranges = result.ranges.filter(
    (one) => suspect?.ranges.some((old) => old.offset < endOf(one) && one.offset < endOf(old)) ?? true,
  );
  if (ranges.length > MAX_RANGES) ranges.push(spanOf(ranges.splice(MAX_RANGES - 1)));
  if (ranges.length > 0) return { ...rest, offset, suspect: { ranges, count: (suspect?.count ?? 0) + 1 } };
  return offset < size ? { ...rest, offset } : { ...rest, offset: 0, passed: now };
}

/** The offset of a confirmed difference. */
export function differsAt({ suspect }: Progress): number | undefined {
  return suspect !== undefined && suspect.count >= CONFIRMATIONS ? spanOf(suspect.ranges).offset : undefined;
}

/** A pass may take one more interval, and at least a day. */
export function isOverdue(
  { added, passed = added, failure }: Progress,
  interval: Millis,
  now: Millis,
): boolean {
  return (failure?.count ?? 0) >= MAX_FAILURES || now - passed > interval + Math.max(interval, DAY);
}
