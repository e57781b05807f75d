/**
 * Distinguishes hung and slow disks from busy ones by successive samples of /proc/diskstats. Unlike a test read, this adds
 * no I/O, and cannot block. A saturated disk also has long latencies, but it completes many requests or much data.
 */
import type { Millis } from '#src/base/ports.ts';

export interface DiskActivity {
  readonly requests: number;
  readonly sectors: number;
  /** The sum of the latencies of all completed requests. */
  readonly waited: Millis;
  readonly inFlight: number;
  /** How long no request has completed. */
  readonly quietFor: Millis;
  /** How long requests have been in flight without any completion. */
  readonly stuckFor: Millis;
  /** The length of the intervals with only a few late completions, since the disk was last idle or fast. */
  readonly slowFor: Millis;
}

/** The keys are kernel names, such as `sda` and `dm-3`. */
export type Activities = ReadonlyMap<string, DiskActivity>;

/** The block devices of one DRBD volume. */
export interface DiskStack {
  readonly device: string;
  /** The devices that DRBD has opened. */
  readonly backing: readonly string[];
  /** The devices at the bottom of the stack. */
  readonly disks: readonly string[];
  /** Whether DRBD reports that it is waiting for the backing devices. */
  readonly isWaiting: boolean;
}

export interface Stall {
  readonly fault: 'hung' | 'slow';
  readonly disks: readonly string[];
}

/** Durations are counted in samples, so that a stall of the daemon is not attributed to a disk. */
export const SAMPLE_MS: Millis = 5_000;
const HUNG_MS: Millis = 20_000;
/** The time from a request to a hung disk until the other nodes know about the hang. */
export const HANG_REPORT_MS: Millis = HUNG_MS + 3 * SAMPLE_MS;
const SLOW_MS: Millis = 60_000;
/** A rotating disk completes about 100 random requests per second. */
const SLOW_REQUESTS_PER_S = 20;
const SLOW_SECTORS_PER_S = 2_048;
/** The kernel counts a flush as a write, which can halve the average. */
const SLOW_LATENCY_MS: Millis = 500;
/** The first columns of reads, writes and discards. */
const KINDS = [0, 4, 11];
const IN_FLIGHT = 8;

export function sampleDisks(diskstats: string, before: Activities): Activities {
  const activities = new Map<string, DiskActivity>();
  for (const line of diskstats.split('\n')) {
    const [, , name, ...columns] = line.trim().split(/\s+/);
    if (name === undefined) continue;
    const sum = (offset: number): number =>
      KINDS.reduce((total, first) => total + Number(columns[first + offset] ?? 0), 0);
    const counters = {
      requests: sum(0),
      sectors: sum(2),
      waited: sum(3),
      inFlight: Number(columns[IN_FLIGHT]),
    };
    const now = { ...counters, quietFor: 0, stuckFor: 0, slowFor: 0 };
    const last = before.get(name);
    activities.set(name, last === undefined ? now : advance(last, now));
  }
  return activities;
}

function advance(last: DiskActivity, now: DiskActivity): DiskActivity {
  const completed = now.requests - last.requests;
  const isBusy = last.inFlight > 0 && now.inFlight > 0;
  if (completed === 0) {
    const quietFor = last.quietFor + SAMPLE_MS;
    return {
      ...now,
      quietFor,
      ...(isBusy && { stuckFor: last.stuckFor + SAMPLE_MS, slowFor: last.slowFor }),
    };
  }
  const seconds = SAMPLE_MS / 1_000;
  const isSlow =
    completed < SLOW_REQUESTS_PER_S * seconds &&
    now.sectors - last.sectors < SLOW_SECTORS_PER_S * seconds &&
    (now.waited - last.waited) / completed >= SLOW_LATENCY_MS;
  return isBusy && isSlow ? { ...now, slowFor: last.slowFor + SAMPLE_MS } : now;
}

export function isSuspect({ stuckFor, slowFor }: DiskActivity): boolean {
  return stuckFor >= HUNG_MS || slowFor >= SLOW_MS;
}

/** `all` has every volume of this host, because an idle volume is affected by a disk on which another one hangs. */
export function stallOf(
  stack: DiskStack,
  all: readonly DiskStack[],
  activities: Activities,
): Stall | undefined {
  const culprits = new Set(all.flatMap((one) => hungDisks(one, activities)));
  const hung = stack.disks.filter((disk) => culprits.has(disk));
  const isWorking =
    hungDisks(stack, activities).length === 0 &&
    !stack.backing.every((name) => isQuiet(activities.get(name)));
  if (hung.length > 0 && !isWorking) return { fault: 'hung', disks: hung };
  const slow = stack.disks.filter((disk) => (activities.get(disk)?.slowFor ?? 0) >= SLOW_MS);
  return slow.length > 0 ? { fault: 'slow', disks: slow } : undefined;
}

function isQuiet(activity: DiskActivity | undefined): boolean {
  return (activity?.quietFor ?? 0) >= HUNG_MS;
}

function hungDisks(
  { device, backing, disks, isWaiting }: DiskStack,
  activities: Activities,
): readonly string[] {
  const isStuck = (name: string): boolean => (activities.get(name)?.stuckFor ?? 0) >= HUNG_MS;
  // Kernels have leaked counts of requests in flight, so DRBD must confirm the wait.
  if (!backing.some(isStuck) || !(isWaiting || isStuck(device))) return [];
  if (disks.some(isStuck)) return disks.filter(isStuck);
  // The kernel does not count the requests in a blocked queue, so a hung disk may appear idle. So does a spare.
  return disks.every((name) => isQuiet(activities.get(name))) ? disks : [];
}

export function pathsOf(stalls: readonly Stall[]): string {
  return [...new Set(stalls.flatMap(({ disks }) => disks.map((disk) => `/dev/${disk}`)))]
    .toSorted()
    .join(', ');
}
