/** The progress of the periodic verification of one DRBD device: the next slice, and the meaning of its result. */
import { flag, type Infer, list, number, object, optional, text } from '#src/api/types/schema.ts';
import type { Millis } from '#src/base/ports.ts';
import type { BlockRange, VerifyLog } from '#src/drbd/verify-log.ts';

/** Blocks within one slice that have differed `count` times in a row, most recently at `checked`. */
export type Suspect = Infer<typeof Suspect>;
const Suspect = object({ offset: number(), length: number(), count: number(), checked: number() });

/** Times are wall-clock ms, because a pass outlasts reboots. */
export type Progress = Infer<typeof Progress>;
export const Progress = object({
  resource: text(),
  minor: number(),
  /** When the periodic verification of the device was enabled. Absent while it is disabled. */
  added: optional(number()),
  /** Identifies the last verification or resync in the kernel log that has been evaluated. */
  ending: optional(text()),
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

export type SliceResult =
  { readonly ranges: readonly BlockRange[]; readonly ending?: string } | { readonly failure: string };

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
  { added, passed, tried, offset, suspects = [], wasRecheck, failure }: Progress,
  interval: Millis,
  now: Millis,
): Slice | undefined {
  if (added === undefined) return undefined;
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
  const { ranges, ...logged } = result;
  const next = { ...rest, ...logged, suspects: suspectsAfter(before, slice, ranges, now) };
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

/** Evaluates a resync, or an operator's verification of the whole device. Returns `before` if the log has no such news. */
export function afterLog(
  before: Progress,
  { ending, isPartial, completed, start, ranges }: VerifyLog,
  peers: number,
): Progress {
  if (ending === undefined || ending === before.ending) return before;
  // With several peers, the resync may not have included the copy that differs.
  if (ending.includes(': Resync'))
    return peers === 1 && before.suspects?.length ? { ...before, ending, suspects: [] } : before;
  if (isPartial || (ranges.length === 0 && (start === undefined || completed < peers))) return before;
  // If a recheck is possible, it is due immediately and decides.
  const least = before.added === undefined ? CONFIRMATIONS : CONFIRMATIONS - 1;
  const suspects = [...Map.groupBy(ranges, sliceOf)].flatMap(([index, found]) => {
    const slice = { offset: index * SLICE, length: SLICE, isRecheck: false };
    return suspectsAfter(before, slice, found, 0).filter((one) => overlaps(one, slice));
  });
  return {
    ...before,
    ending,
    tried: 0,
    wasRecheck: false,
    suspects: suspects.map((one) => ({ ...one, count: Math.max(least, one.count) })),
  };
}

export function resolvedBetween({ suspects = [] }: Progress, after: Progress): readonly Suspect[] {
  return suspects.filter((old) => !after.suspects?.some((one) => overlaps(one, old)));
}

/** The offset of the first confirmed difference. */
export function differsAt({ suspects }: Progress): number | undefined {
  return suspects?.find(isConfirmed)?.offset;
}

/** A pass may take one more interval, and at least a day. */
export function isOverdue({ added, passed = 0, failure }: Progress, interval: Millis, now: Millis): boolean {
  if (added === undefined) return false;
  return (
    (failure?.count ?? 0) >= MAX_FAILURES ||
    now - Math.max(added, passed) > interval + Math.max(interval, DAY)
  );
}
