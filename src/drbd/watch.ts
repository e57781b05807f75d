/**
 * Watches all DRBD resources on this host with one `drbdsetup events2` process. Queries are served from a cache until
 * an event arrives, so monitoring idle devices starts no processes.
 */
import { backoff } from '#src/base/backoff.ts';
import type {
  Cancel,
  Clock,
  Commands,
  Drbd,
  DrbdProblem,
  DrbdResource,
  Log,
  Millis,
} from '#src/base/ports.ts';
import { type ResyncPace, resyncDone } from './condition.ts';

export interface DrbdWatch {
  /** Returns the current state, undefined if the resource is not up, or the reason why the query failed. */
  query(name: string): Promise<DrbdResource | DrbdProblem | undefined>;
  /** Discards the cached state of the resource. */
  invalidate(name: string): void;
  /** Discards all cached state, and notifies the listeners. */
  refresh(): void;
  /** Progress of the resource's resync; undefined without one. */
  pace(name: string): ResyncPace | undefined;
  /** How often the local copy has become Outdated or Consistent. A stalled daemon sees only the events of such a state. */
  timesStale(name: string): number;
  /** `changed` is called after each change of the resource, and when some may have been missed. */
  listen(name: string, changed: () => void): Cancel;
}

export interface DrbdWatchPorts {
  readonly clock: Clock;
  readonly commands: Pick<Commands, 'run' | 'follow'>;
}

/** DRBD reports a single change in several lines. */
const DEBOUNCE_MS: Millis = 20;
/** Resync progress produces no events. */
const RESYNC_AGE_MS: Millis = 5_000;
const FIRST_PAUSE_MS: Millis = 500;
const LONGEST_PAUSE_MS: Millis = 30_000;
/** The retry delay is reset once the process has run for this long. */
const STEADY_MS: Millis = 10_000;

interface Query {
  readonly at: Millis;
  readonly answer: ReturnType<Drbd['query']>;
  open: boolean;
}

interface Progress {
  readonly began: Millis;
  readonly from: number;
  readonly done: number;
  /** Time of the last progress. */
  readonly moved: Millis;
}

export function createDrbdWatch(
  { clock, commands }: DrbdWatchPorts,
  drbd: Pick<Drbd, 'query'>,
  env: Readonly<Record<string, string>>,
  log: Log,
): DrbdWatch {
  const listeners = new Set<{ readonly name: string; readonly changed: () => void }>();
  const progress = new Map<string, Progress>();
  const timesStale = new Map<string, number>();
  let last: Query | undefined;
  /** Resources that have changed since the last query began. The cached result is still valid for the rest. */
  const changed = new Set<string>();
  /** Whether events are arriving, so that the cached result is valid until the next one. */
  let following = false;
  let restarts = 0;
  let warned = false;
  /** Changes that have not yet been reported to the listeners. */
  const pending = new Set<string | undefined>();

  /** `name` is the resource that changed, or undefined if any resource may have. */
  function notifyAll(name?: string): void {
    invalidate(name);
    const isFirst = pending.size === 0;
    pending.add(name);
    if (!isFirst) return;
    clock.after(DEBOUNCE_MS, () => {
      for (const one of pending) invalidate(one);
      const due = [...listeners].filter((one) => pending.has(undefined) || pending.has(one.name));
      pending.clear();
      for (const listener of due) listener.changed();
    });
  }

  function invalidate(name: string | undefined): void {
    if (name === undefined) last = undefined;
    else changed.add(name);
  }

  function follow(): void {
    const began = clock.now();
    commands.follow(
      { file: 'drbdsetup', args: ['events2'], env },
      (line) => {
        following = true;
        const name = / name:(\S+)/.exec(line)?.[1];
        if (name !== undefined && / disk:(Outdated|Consistent)\b/.test(line))
          timesStale.set(name, (timesStale.get(name) ?? 0) + 1);
        notifyAll(name);
      },
      (how) => {
        following = false;
        notifyAll();
        if (clock.now() - began >= STEADY_MS) restarts = 0;
        if (!warned) log.warn({ how }, 'DRBD event stream ended; polling the resources instead');
        warned = true;
        clock.after(backoff(FIRST_PAUSE_MS, LONGEST_PAUSE_MS, restarts++), follow);
      },
    );
  }

  /** Whether the cached result is valid. Concurrent callers share a query that is in progress. */
  function isCurrent({ at, open }: Query): boolean {
    if (open) return true;
    return following && (progress.size === 0 || clock.now() - at < RESYNC_AGE_MS);
  }

  async function queryAll(name: string): ReturnType<Drbd['query']> {
    if (last !== undefined && isCurrent(last) && !changed.has(name)) return last.answer;
    changed.clear();
    const query: Query = { at: clock.now(), answer: drbd.query(), open: true };
    last = query;
    const answer = await query.answer;
    query.open = false;
    if ('problem' in answer) {
      if (last === query) last = undefined;
    } else note(answer);
    return answer;
  }

  function note(resources: readonly DrbdResource[]): void {
    const now = clock.now();
    const resyncing = new Set<string>();
    for (const resource of resources) {
      const done = resyncDone(resource);
      if (done === undefined) continue;
      resyncing.add(resource.name);
      const before = progress.get(resource.name);
      if (before === undefined || done < before.done)
        progress.set(resource.name, { began: now, from: done, done, moved: now });
      else if (done > before.done) progress.set(resource.name, { ...before, done, moved: now });
    }
    for (const name of progress.keys()) if (!resyncing.has(name)) progress.delete(name);
  }

  follow();
  return {
    async query(name) {
      const all = await queryAll(name);
      return 'problem' in all ? all : all.find((resource) => resource.name === name);
    },
    invalidate,
    refresh: () => notifyAll(),
    timesStale: (name) => timesStale.get(name) ?? 0,
    pace(name) {
      const found = progress.get(name);
      if (found === undefined) return undefined;
      const { began, from, done, moved } = found;
      const speed = (done - from) / (moved - began);
      return {
        minutes: done > from ? (100 - done) / speed / 60_000 : undefined,
        standsStill: Math.floor((clock.now() - moved) / 1_000),
      };
    },
    listen(name, changed) {
      const listener = { name, changed };
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
  };
}
