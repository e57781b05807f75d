/**
 * Decides which incoming resyncs run, and in which order the others wait. A resync cannot always fill the link, because DRBD
 * throttles it for a busy guest. The queue therefore counts only the resyncs that are waiting for data.
 * Rates are in KiB per ms, which is about MiB/s.
 */
import type { Millis } from '#src/base/ports.ts';
import { busyResyncRate } from '#src/drbd/resync-rate.ts';
import { NONE, type Volume } from './volumes.ts';

export interface Queue {
  readonly at: Millis;
  readonly volumes: readonly Volume[];
  /** The number of resyncs that run, besides those that are stuck, urgent, or about to finish. */
  readonly width: number;
  /** The minors whose guests wrote enough to throttle a resync. */
  readonly busy: ReadonlySet<number>;
  /** The wanted `resync-after` of each waiting minor, from the front of the queue. */
  readonly waits: ReadonlyMap<number, number>;
}

export const ROUND_MS: Millis = 3_000;
/** The other resyncs fill the link while the successor of a finished one accelerates. */
const LEAST_WIDTH = 3;
/** DRBD suspends a resync for 100 ms after each 32 KiB of other I/O. */
const BUSY_RATE = 0.1;
/** An urgent resync shares the link with the others, so it may not reach even its throttled rate. */
const MARGIN = 1.5;

const isRunning = (volume: Volume | undefined): boolean => volume?.state === 'SyncTarget';
const isPaused = (volume: Volume | undefined): boolean => volume?.state === 'PausedSyncT';
const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);

/** Only the target queues a resync, so the two directions of the link have separate queues. */
export function isIncoming(volume: Volume): boolean {
  return !volume.isHeld && (isRunning(volume) || isPaused(volume));
}

export function nextQueue(before: Queue | undefined, volumes: readonly Volume[], at: Millis): Queue {
  if (before === undefined) return { at, volumes, width: LEAST_WIDTH, busy: new Set(), waits: new Map() };
  const elapsed = at - before.at;
  const earlier = new Map(before.volumes.filter(isIncoming).map((one) => [one.minor, one]));
  const copied = ({ minor, remaining }: Volume): number =>
    Math.max(0, (earlier.get(minor)?.remaining ?? 0) - remaining);
  const rate = sum(volumes.map(copied)) / elapsed;
  const throttled = volumes.filter((one) => isRunning(one) && one.pending === 0);
  // Throttled resyncs also wait for data once they fill the link together, so the queue narrows only gradually.
  const width = Math.max(before.width - 1, LEAST_WIDTH + throttled.length);

  const isBusy = (one: Volume, old = earlier.get(one.minor)): boolean =>
    isPaused(one) &&
    isPaused(old) &&
    one.received - Number(old?.received) - copied(one) > BUSY_RATE * elapsed;
  const busy = before.busy.union(new Set(volumes.flatMap((one) => (isBusy(one) ? one.minor : []))));
  const isStuck = (one: Volume): boolean =>
    isRunning(one) && isRunning(earlier.get(one.minor)) && copied(one) === 0;
  const moving = volumes.filter((one) => isIncoming(one) && !isStuck(one));
  const timeLeft = sum(moving.map(({ remaining }) => remaining)) / rate;
  // A throttled resync must begin early enough to end with the others.
  const isUrgent = ({ minor, remaining }: Volume): boolean =>
    busy.has(minor) && MARGIN * (remaining / busyResyncRate(rate) + ROUND_MS) > timeLeft;
  const order = smallestFirst(
    moving.filter((one) => !isUrgent(one)),
    [...before.waits.keys()],
  );
  const running = rate > 0 ? countWithin(order, rate * ROUND_MS) + width : Infinity;
  const waits = order.flatMap(({ minor }, index) =>
    index < running ? [] : [[minor, order[index - 1]?.minor ?? NONE] as const],
  );
  return { at, volumes, width, busy, waits: new Map(waits) };
}

/** Resyncs of a similar size keep their places, because each change costs a command. */
function smallestFirst(volumes: readonly Volume[], places: readonly number[]): readonly Volume[] {
  const magnitude = ({ remaining }: Volume): number => Math.floor(Math.log2(remaining + 1));
  const place = ({ minor }: Volume): number => places.indexOf(minor);
  return volumes.toSorted(
    (a, b) => magnitude(a) - magnitude(b) || place(a) - place(b) || a.remaining - b.remaining,
  );
}

/** The number of leading resyncs that this many KiB complete. */
function countWithin(order: readonly Volume[], kib: number): number {
  let total = 0;
  return order.filter(({ remaining }) => {
    total += remaining;
    return total <= kib;
  }).length;
}

/**
 * The settings to change, in an order that never forms a cycle. A copy that is complete keeps its setting until that pauses
 * a resync. With DRBD 8.4, a change could otherwise delay its promotion, or wait for a dead peer and block all other commands.
 */
export function changesFor({ volumes, waits }: Queue): readonly Volume[] {
  const released = volumes.filter(
    (one) =>
      one.after !== NONE && !waits.has(one.minor) && (isRunning(one) || one.state.startsWith('PausedSync')),
  );
  const linked = [...waits].flatMap(([minor, after]) =>
    volumes.filter((one) => one.minor === minor && one.after !== after).map((one) => ({ ...one, after })),
  );
  return [...released.map((one) => ({ ...one, after: NONE })), ...linked];
}
