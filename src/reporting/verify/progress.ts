/** The progress of the periodic verification of one DRBD device: the next slice, and the meaning of its result. */

import { flag, type Infer, list, number, object, optional, text } from '#src/api/types/schema.ts';
import type { Millis } from '#src/host/ports.ts';
import type { BlockRange } from '#src/preflight/drbd/verify-log.ts';

/** Blocks within one slice that have differed `count` times in a row, most recently at `checked`. */
export type Suspect = Infer<typeof Suspect>;
const Suspect = object({ offset: number(), length: number(), count: number(), checked: number() });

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
  suspects: optional(list(Suspect)),
  /** Rechecks alternate with the slices of the pass, so that neither can starve the other. */
  wasRecheck: optional(flag()),
  failure: optional(object({ cause: text(), count: number() })),
});

export interface Slice extends BlockRange {
  readonly isRecheck: boolean;
}

export type SliceResult = { readonly ranges: readonly BlockRange[] } | { readonly failure: string };

const SLICE = 2 ** 30;
const RETRY_MS: Millis = 10 * 60_000;
const DAY: Millis = 86_400_000;
/** A guest that modifies a buffer during a write causes a difference, until it writes that buffer again. */
const CONFIRMATIONS = 3;
const MAX_FAILURES = 6;
const MAX_RANGES = 200;
/** Beyond this number, each slice gets a single range, which keeps the file small. */
const MAX_SUSPECTS = 1_000;

const endOf = ({ offset, length }: BlockRange): number => offset + length;
const overlaps = (a: BlockRange, b: BlockRange): boolean => a.offset < endOf(b) && b.offset < endOf(a);
const sliceOf = ({ offset }: BlockRange): number => Math.floor(offset / SLICE);
export const isConfirmed = ({ count }: Suspect): boolean => count >= CONFIRMATIONS;

function spanOf(ranges: readonly BlockRange[]): BlockRange {
  const offset = Math.min(...ranges.map((one) => one.offset));
  return { offset, length: Math.max(...ranges.map(endOf)) - offset };
}

/** Merges the last ranges, so that at most `limit` remain. */
export function limited(ranges: readonly BlockRange[], limit: number): readonly BlockRange[] {
  return ranges.length > limit ? [...ranges.slice(0, limit - 1), spanOf(ranges.slice(limit - 1))] : ranges;
}

/** Undefined if nothing is due. */
export function nextSlice(
  { passed, tried, offset, suspects = [], wasRecheck, failure }: Progress,
  interval: Millis,
  now: Millis,
): Slice | undefined {
  // A time in the future is treated like one in the past, so that a wrong clock cannot suspend the verification.
  const age = (time: Millis): Millis => Math.abs(now - time);
  const retry = Math.min(RETRY_MS, interval);
  if (failure !== undefined && age(tried) < retry) return undefined;
  const isPassDue = offset > 0 || passed === undefined || age(passed) >= interval;
  const [oldest] = suspects.toSorted((a, b) => age(b.checked) - age(a.checked));
  if (oldest !== undefined && age(oldest.checked) >= retry && !(isPassDue && wasRecheck))
    return { ...spanOf(suspects.filter((one) => sliceOf(one) === sliceOf(oldest))), isRecheck: true };
  return isPassDue ? { offset, length: SLICE, isRecheck: false } : undefined;
}

export function afterSlice(
  before: Progress,
  slice: Slice,
  result: SliceResult,
  size: number,
  now: Millis,
): Progress {
  const { failure, ...rest } = { ...before, tried: now, wasRecheck: slice.isRecheck };
  if ('failure' in result)
    return { ...rest, failure: { cause: result.failure, count: (failure?.count ?? 0) + 1 } };
  const next = { ...rest, suspects: suspectsAfter(before, slice, result.ranges, now) };
  if (slice.isRecheck) return next;
  return endOf(slice) < size ? { ...next, offset: endOf(slice) } : { ...next, offset: 0, passed: now };
}

function suspectsAfter(
  { suspects = [] }: Progress,
  slice: Slice,
  ranges: readonly BlockRange[],
  now: Millis,
): readonly Suspect[] {
  const others = suspects.filter((one) => !overlaps(one, slice));
  // The kernel continues slightly beyond the slice.
  const inside = ranges
    .filter((one) => overlaps(one, slice))
    .map(({ offset, length }) => ({ offset, length: Math.min(length, endOf(slice) - offset) }));
  const found = limited(inside, others.length < MAX_SUSPECTS ? MAX_RANGES : 1).map((range) => {
    const counts = suspects.filter((old) => overlaps(old, range)).map(({ count }) => count);
    // The pass may arrive immediately after a recheck, so it confirms nothing.
    return {
      ...range,
      count: Math.max(1, ...counts.map((count) => count + Number(slice.isRecheck))),
      checked: now,
    };
  });
  return [...others, ...found].toSorted((a, b) => a.offset - b.offset);
}

/** The suspects that the comparison of the slice has found to be equal. */
export function resolvedBy(
  { suspects = [] }: Progress,
  slice: Slice,
  result: SliceResult,
): readonly Suspect[] {
  if ('failure' in result) return [];
  return suspects.filter((old) => overlaps(old, slice) && !result.ranges.some((one) => overlaps(one, old)));
}

/** The offset of the first confirmed difference. */
export function differsAt({ suspects }: Progress): number | undefined {
  return suspects?.find(isConfirmed)?.offset;
}

/** A pass may take one more interval, and at least a day. */
export function isOverdue(
  { added, passed = added, failure }: Progress,
  interval: Millis,
  now: Millis,
): boolean {
  return (failure?.count ?? 0) >= MAX_FAILURES || now - passed > interval + Math.max(interval, DAY);
}
