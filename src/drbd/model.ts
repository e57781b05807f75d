/**
 * Implements DrbdModel. One `drbdsetup events2` process reports which resources have changed, and `drbdsetup status` reads
 * all of them. Only one reading runs at a time, so no result is older than the one before it.
 */
import { backoff } from '#src/base/backoff.ts';
import { sameJson } from '#src/base/json.ts';
import {
  type Cancel,
  type Drbd,
  type DrbdModel,
  type DrbdResource,
  type DrbdState,
  type DrbdStatus,
  type Host,
  type Log,
  type Millis,
  pause,
  waitAtMost,
} from '#src/base/ports.ts';
import { USUAL_PATH } from '#src/base/usual-path.ts';
import { isWaiting, resyncDone } from './condition.ts';
import { readClosing } from './proc.ts';

/** DRBD reports a single change in several lines. */
const DEBOUNCE_MS: Millis = 20;
/**
 * Each reading in a burst of changes also causes ledger writes. The next one therefore waits for a multiple of its duration,
 * which is noticeable only on a saturated host.
 */
const REST_FACTOR = 4;
const LONGEST_REST_MS: Millis = 500;
/** Resync progress produces no events. */
const RESYNC_AGE_MS: Millis = 5_000;
const RECENT_MS: Millis = 1_000;
/** A complete reading reveals lost events. The reporter normally requests one every minute. */
const SLOW_READING_MS: Millis = 70_000;
const BLOCKED_MS: Millis = 300;
const FIRST_PAUSE_MS: Millis = 500;
const LONGEST_PAUSE_MS: Millis = 30_000;
/** The retry delay is reset once the process has run for this long. */
const STEADY_MS: Millis = 10_000;
/** No resource can have this name. */
const ALL = '*';

interface Reading {
  /** The age counts from the beginning, because a slow response may already be stale. */
  readonly began: Millis;
  /** The number of changes before the reading began. */
  readonly changes: number;
  readonly status: Promise<DrbdStatus>;
}

interface Progress {
  readonly began: Millis;
  readonly from: number;
  readonly done: number;
  /** Time of the last progress. */
  readonly moved: Millis;
  readonly waits: boolean;
}

export function createDrbdModel(
  { clock, commands, files }: Pick<Host, 'clock' | 'commands' | 'files'>,
  { query, ...tools }: Drbd,
  log: Log,
): DrbdModel {
  const listeners = new Set<{ readonly name: string; readonly changed: () => void }>();
  /** The changes that have not yet been reported to the listeners. */
  const pending = new Set<string>();
  /** The number of the last change of each resource. */
  const lastChange = new Map<string, number>();
  const progress = new Map<string, Progress>();
  const timesStale = new Map<string, number>();
  let changes = 0;
  let known: (Reading & { readonly resources: readonly DrbdResource[] }) | undefined;
  let running: Reading | undefined;
  let next: Promise<DrbdStatus> | undefined;
  let last = { ended: -Infinity, took: 0, status: [] as DrbdStatus };
  /** Whether events are arriving, so that a reading is valid until the next one. */
  let isFollowing = false;
  let stopFollowing: Cancel = () => {};
  let restarts = 0;
  let hasWarned = false;

  const invalidate = (name: string): void => void lastChange.set(name, ++changes);
  const countStale = (name: string): void => void timesStale.set(name, (timesStale.get(name) ?? 0) + 1);

  function covers(reading: Reading, name: string, maxAge = Infinity): boolean {
    const change = Math.max(lastChange.get(name) ?? 0, lastChange.get(ALL) ?? 0);
    return reading.changes >= change && clock.now() - reading.began < maxAge;
  }

  function restLeft(): Millis {
    return Math.min(REST_FACTOR * last.took, LONGEST_REST_MS) - (running ? 0 : clock.now() - last.ended);
  }

  function notify(name: string): void {
    const isFirst = pending.size === 0;
    pending.add(name);
    if (!isFirst) return;
    clock.after(Math.max(DEBOUNCE_MS, restLeft()), () => {
      const due = [...listeners].filter((one) => pending.has(ALL) || pending.has(one.name));
      pending.clear();
      for (const listener of due) listener.changed();
    });
  }

  function changed(name: string): void {
    invalidate(name);
    notify(name);
  }

  function follow(): void {
    const began = clock.now();
    stopFollowing = commands.follow(
      { file: 'drbdsetup', args: ['events2'], env: { PATH: USUAL_PATH, LC_ALL: 'C' } },
      (line) => {
        isFollowing = true;
        const name = / name:(\S+)/.exec(line)?.[1];
        if (name !== undefined && / disk:(Outdated|Consistent)\b/.test(line)) countStale(name);
        changed(name ?? ALL);
      },
      (how) => {
        isFollowing = false;
        changed(ALL);
        if (clock.now() - began >= STEADY_MS) restarts = 0;
        if (!hasWarned) log.warn({ how }, 'DRBD event stream ended; polling the resources instead');
        hasWarned = true;
        stopFollowing = clock.after(backoff(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, restarts++), follow);
      },
    );
  }

  function begin(): Promise<DrbdStatus> {
    const reading: Reading = {
      began: clock.now(),
      changes,
      status: query().then((status) => {
        running = undefined;
        if (!('problem' in status)) accept(reading, status);
        // A single timeout on an idle host does not make every copy unusable.
        else if (known?.changes !== changes || 'problem' in last.status) known = undefined;
        last = { ended: clock.now(), took: clock.now() - reading.began, status };
        return status;
      }),
    };
    running = reading;
    return reading.status;
  }

  function accept(reading: Reading, resources: readonly DrbdResource[]): void {
    const before = known;
    known = { ...reading, resources };
    if (before === undefined && 'problem' in last.status) notify(ALL);
    // These changes had no event. The observers poll a resource that is being resynced.
    for (const { name } of listeners) {
      if (before === undefined || !covers(before, name) || progress.has(name)) continue;
      if (!sameJson(find(before.resources, name), find(resources, name))) notify(name);
    }
    const now = clock.now();
    const earlier = new Map(progress);
    const current = new Map(resources.map((one) => [one.name, resyncDone(one)]));
    const hasQueueMoved = earlier.entries().some(([name, { done }]) => current.get(name) !== done);
    progress.clear();
    for (const resource of resources) {
      const [done, old] = [current.get(resource.name), earlier.get(resource.name)];
      if (done === undefined) continue;
      const waits = isWaiting(resource);
      const start = old === undefined || done < old.done || waits ? { began: now, from: done } : old;
      const moved = done === old?.done && !(waits && hasQueueMoved) ? old.moved : now;
      progress.set(resource.name, { ...start, done, moved, waits });
    }
  }

  function fresh(): Promise<DrbdStatus> {
    if (running === undefined) return next ?? begin();
    next ??= running.status.then((status) => {
      next = undefined;
      // A blocked process cannot be killed, and another one would double the wait.
      return 'silent' in status ? status : begin();
    });
    return next;
  }

  async function read(name: string, maxAge: Millis): Promise<DrbdState> {
    if (known !== undefined && covers(known, name, maxAge)) return find(known.resources, name);
    return find(
      await (running !== undefined && covers(running, name, maxAge) ? running.status : fresh()),
      name,
    );
  }

  return {
    ...tools,
    current(name) {
      if (!isFollowing) return read(name, 0);
      const isDue = known !== undefined && clock.now() - known.began >= SLOW_READING_MS;
      if (isDue && running === undefined) void fresh();
      return read(name, progress.size > 0 ? RESYNC_AGE_MS : Infinity);
    },
    async recent(name) {
      const isCovered = [known, running].some((one) => one && covers(one, name, RECENT_MS));
      if (!isCovered && restLeft() > 0) await pause(clock, restLeft());
      return read(name, RECENT_MS);
    },
    fresh: (name) => read(name, 0),
    freshStatus: fresh,
    async freshOrClosing(names) {
      const complete = fresh();
      const quick = await waitAtMost(clock, BLOCKED_MS, complete);
      if (quick !== undefined && !('silent' in quick)) return quick;
      const partial = readClosing(files, tools.minors, names).then((found) => found ?? complete);
      return Promise.race([complete.then((status) => ('silent' in status ? partial : status)), partial]);
    },
    isBlocked: () => 'silent' in last.status,
    invalidate,
    refresh: () => changed(ALL),
    timesStale: (name) => (timesStale.get(name) ?? 0) + (timesStale.get(ALL) ?? 0),
    pace(name) {
      const found = progress.get(name);
      if (found === undefined) return undefined;
      const { began, from, done, moved, waits } = found;
      const speed = (done - from) / (moved - began);
      return {
        minutes: done > from ? (100 - done) / speed / 60_000 : undefined,
        standsStill: Math.floor((clock.now() - moved) / 1_000),
        waits,
      };
    },
    listen(name, changed) {
      const listener = { name, changed };
      if (listeners.add(listener).size === 1) follow();
      return () => {
        if (!listeners.delete(listener) || listeners.size > 0) return;
        stopFollowing();
        isFollowing = false;
        // Any copy can now become stale unnoticed.
        countStale(ALL);
      };
    },
  };
}

function find(status: DrbdStatus, name: string): DrbdState {
  return 'problem' in status ? status : status.find((resource) => resource.name === name);
}
