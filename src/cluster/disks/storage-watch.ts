/**
 * Reads from the storage of every guest that may run on this node, and tracks the storage that hangs or fails. The
 * faults become part of the node's health record (health/watch.ts).
 */
import { sameJson } from '#src/base/json.ts';
import type { Clock, Commands, Millis, ProcessId } from '#src/base/ports.ts';
import { createLoop, type Loop } from '#src/cluster/base/monitor.ts';
import type { StorageFault } from '#src/cluster/ledger/health-records.ts';
import { spaceLevel } from '#src/conditions/low-space.ts';
import { type ReadResult, readStorage } from '#src/preflight/disks/storage-read.ts';
import type { Storage } from '../../preflight/disks/storage-targets.ts';

export interface StorageWatchDeps {
  readonly clock: Clock;
  readonly commands: Pick<Commands, 'run' | 'alive'>;
  /** The storage that may be read now. Never rejects. */
  readonly targets: () => Promise<readonly Storage[]>;
  /** Whether storage may be suspended until a node has been fenced. Never rejects. */
  readonly isFencing: () => Promise<boolean>;
  readonly changed: () => void;
  /** Called when the reads of a guest's storage begin or cease to give no result. */
  readonly inconclusive: (guest: string, storage: string | undefined) => void;
}

export interface StorageWatch extends Loop {
  /** Sorted by name. */
  faults(): readonly StorageFault[];
  /** The network file systems with images that are full or nearly full. */
  lowOnSpace(): readonly { readonly path: string; readonly isFull: boolean }[];
  /** Runs `work` while nothing is open that the service provides, so that an unmount or a demotion is not refused. */
  without<T>(service: string, work: () => Promise<T>): Promise<T>;
}

const INTERVAL_MS: Millis = 15_000;
/** Limits the processes of a round. Further storage is read in the following rounds. */
const MAX_READS = 15;
/** The first timeout is short, because the results of a round arrive together. */
const FIRST_TIMEOUT_MS: Millis = 3_000;
const TIMEOUT_MS: Millis = 10_000;
/** A fault is reported once it has lasted this long. */
const CONFIRM_MS: Millis = 12_000;
/** A stop is followed by further stops or by a start, which the ledger does not always show. */
const QUIET_MS: Millis = 60_000;
const MAX_INCONCLUSIVE = 3;
/** Sparse images grow faster than a log, so a pool needs a larger reserve than the state directory. */
const LOW_BYTES = 4 * 1024 ** 3;

interface Trouble {
  readonly at: Millis;
  /** Wall-clock ms. */
  readonly since: Millis;
  readonly isConfirmed: boolean;
  readonly hangs: boolean;
  /** The error messages by path. */
  readonly errors: ReadonlyMap<string, string>;
}

interface History {
  readAt: Millis;
  /** The last path whose read has completed. */
  last?: string | undefined;
  pending?: ReadResult['pending'];
  trouble?: Trouble | undefined;
  space?: ReturnType<typeof spaceLevel>;
  /** The number of consecutive reads without a result. */
  inconclusive: number;
}

interface Batch {
  readonly storage: readonly Storage[];
  readonly cancel: AbortController;
  readonly results: Promise<readonly ReadResult[]>;
}

export function createStorageWatch(deps: StorageWatchDeps): StorageWatch {
  const { clock, commands } = deps;
  const histories = new Map<string, History>();
  const batches = new Set<Batch>();
  const stops = new Set<{ readonly service: string; until: Millis }>();
  let targets: readonly Storage[] = [];
  let faults: readonly StorageFault[] = [];
  let unknown: ReadonlyMap<string, string> = new Map();
  const loop = createLoop(clock, round);

  function historyOf({ key }: Storage): History {
    return histories.getOrInsertComputed(key, () => ({ readAt: -Infinity, inconclusive: 0 }));
  }

  const isAlive = (process: ProcessId | undefined): boolean =>
    process !== undefined && commands.alive(process);

  /** Omits the disks whose providers are stopping. Other guests' disks keep a shared file system under observation. */
  function withoutStopping(all: readonly Storage[]): readonly Storage[] {
    const stopping = new Set([...stops].map(({ service }) => service));
    return all
      .map((one) => ({
        ...one,
        disks: one.disks.filter(({ providers }) => !providers.some((id) => stopping.has(id))),
      }))
      .filter(({ disks }) => disks.length > 0);
  }

  /**
   * Storage that works is represented by one of its disks in turn. After a fault, all its disks are read. A network mount
   * is then queried first, because a single file may hang, for example while a failed host holds an NFS delegation.
   */
  function pathsOf(storage: Storage): readonly string[] {
    const { last = '', pending, trouble } = historyOf(storage);
    const all = [...new Set(storage.disks.map(({ path }) => path))];
    const isRetried = pending !== undefined && trouble?.errors.has(pending.path) !== true;
    const first = isRetried ? Math.max(0, all.indexOf(pending.path)) : all.indexOf(pending?.path ?? last) + 1;
    const rotated = [...all.slice(first), ...all.slice(0, first)];
    if (trouble === undefined) return rotated.slice(0, 1);
    return storage.isBlock ? rotated : [storage.name, ...rotated];
  }

  async function read(wanted: readonly Storage[], timeout: Millis): Promise<void> {
    const storage = withoutStopping(wanted).filter((one) => !isAlive(historyOf(one).pending?.process));
    if (storage.length === 0 || loop.stopped.aborted) return;
    const began = clock.now();
    const cancel = new AbortController();
    const requests = storage.map((one) => ({
      name: one.name,
      paths: pathsOf(one),
      withSpace: !one.isBlock && one.disks.some(({ isWritten }) => isWritten),
    }));
    const batch = { storage, cancel, results: readStorage(commands, requests, timeout, cancel.signal) };
    batches.add(batch);
    const results = await batch.results;
    for (const [index, one] of storage.entries()) historyOf(one).pending = results[index]?.pending;
    if (!cancel.signal.aborted) await evaluate(storage, results, began);
    batches.delete(batch);
    if (timeout !== FIRST_TIMEOUT_MS) return;
    await read(
      storage.filter((one) => historyOf(one).trouble?.hangs),
      TIMEOUT_MS,
    );
  }

  async function evaluate(
    storage: readonly Storage[],
    results: readonly ReadResult[],
    began: Millis,
  ): Promise<void> {
    const mayBeSuspended = results.some(({ pending }) => pending !== undefined);
    const isFencing = mayBeSuspended && (await deps.isFencing());
    for (const [index, one] of storage.entries()) {
      const result = results[index];
      if (result !== undefined) record(one, result, began, isFencing);
    }
    publish();
  }

  function record(storage: Storage, result: ReadResult, began: Millis, isSuspended: boolean): void {
    const history = historyOf(storage);
    const { completed, pending } = result;
    const { trouble } = history;
    history.readAt = began;
    if (result.space) history.space = spaceLevel(result.space, history.space !== undefined, LOW_BYTES);
    history.inconclusive = completed.size === 0 && pending === undefined ? history.inconclusive + 1 : 0;
    if (history.inconclusive > 0) return;
    history.last = [...completed.keys()].at(-1) ?? history.last;
    // A slow storage may complete only some of the reads in time. The next attempt begins with the pending one.
    const hangs = completed.size === 0;
    const earlier = pending === undefined ? [] : (trouble?.errors ?? []);
    const errors = new Map([...new Map([...earlier, ...completed])].filter(([, error]) => error !== ''));
    if (pending !== undefined && completed.size === 1 && completed.has(storage.name))
      errors.set(pending.path, 'no response');
    const isFine = hangs ? isSuspended && trouble?.isConfirmed !== true : errors.size === 0;
    const { at, since } = trouble ?? { at: began, since: clock.wall() - (clock.now() - began) };
    const isConfirmed = trouble !== undefined && clock.now() - at >= CONFIRM_MS;
    history.trouble = isFine ? undefined : { at, since: Math.round(since), isConfirmed, hangs, errors };
  }

  function publish(): void {
    if (loop.stopped.aborted) return;
    const unread = targets.filter((one) => historyOf(one).inconclusive >= MAX_INCONCLUSIVE);
    const before = unknown;
    unknown = new Map(unread.flatMap(({ name, disks }) => disks.map(({ guest }) => [guest, name])));
    for (const guest of new Set([...before.keys(), ...unknown.keys()]))
      if (before.get(guest) !== unknown.get(guest)) deps.inconclusive(guest, unknown.get(guest));
    const found = targets
      .flatMap((one) => faultOf(one, historyOf(one).trouble) ?? [])
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    if (sameJson(found, faults)) return;
    faults = found;
    deps.changed();
  }

  async function round(): Promise<Millis> {
    targets = await deps.targets();
    for (const stop of stops) if (clock.now() >= stop.until) stops.delete(stop);
    for (const [key, history] of histories) {
      if (targets.some((one) => one.key === key)) continue;
      history.trouble = undefined;
      if (!isAlive(history.pending?.process)) histories.delete(key);
    }
    const busy = new Set([...batches].flatMap(({ storage }) => storage.map(({ key }) => key)));
    const idle = withoutStopping(targets)
      .filter(({ key }) => !busy.has(key))
      .toSorted((a, b) => historyOf(a).readAt - historyOf(b).readAt || 0);
    const {
      stuck = [],
      troubled = [],
      working = [],
    } = Object.groupBy(idle, (one) => {
      const { pending, trouble } = historyOf(one);
      if (isAlive(pending?.process)) return 'stuck';
      return trouble === undefined ? 'working' : 'troubled';
    });
    void read(working.slice(0, MAX_READS), FIRST_TIMEOUT_MS);
    void read(troubled.slice(0, MAX_READS), TIMEOUT_MS);
    // A process that cannot be killed is still waiting for the storage, so it replaces a further read.
    const results = stuck.map((one) => ({ completed: new Map(), pending: historyOf(one).pending }));
    await evaluate(stuck, results, clock.now());
    return INTERVAL_MS;
  }

  return {
    ...loop,
    stop() {
      loop.stop();
      for (const { cancel } of batches) cancel.abort();
    },
    faults: () => faults,
    lowOnSpace: () =>
      targets.flatMap(({ key, name }) => {
        const space = histories.get(key)?.space;
        return space === undefined ? [] : { path: name, isFull: space === 'full' };
      }),
    async without(service, work) {
      const stop = { service, until: Infinity };
      stops.add(stop);
      const open = [...batches].filter(({ storage }) =>
        storage.some(({ disks }) => disks.some(({ providers }) => providers.includes(service))),
      );
      for (const { cancel } of open) cancel.abort();
      await Promise.all(open.map(({ results }) => results));
      try {
        return await work();
      } finally {
        stop.until = clock.now() + QUIET_MS;
      }
    },
  };
}

function faultOf({ name, disks }: Storage, trouble: Trouble | undefined): StorageFault | undefined {
  if (trouble?.isConfirmed !== true) return undefined;
  const { hangs, errors, since } = trouble;
  const affected = disks.filter(({ path }) => hangs || errors.has(path));
  const [path] = affected.map((disk) => disk.path).toSorted();
  if (path === undefined) return undefined;
  const servicesOf = (all: typeof disks): string[] =>
    [...new Set(all.map(({ service }) => service))].toSorted();
  return {
    name,
    why: hangs ? `${name} does not respond` : `cannot read ${path}: ${errors.get(path)}`,
    since,
    services: servicesOf(affected),
    writers: servicesOf(affected.filter(({ isWritten }) => isWritten)),
    hangs,
  };
}
