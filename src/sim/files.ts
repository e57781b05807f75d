/** The Files port for one run of a daemon, backed by the host's simulated disk and /proc. */
import { type Files, HostError } from '#src/base/ports.ts';
import type { Timeline } from './clock.ts';
import type { Disk } from './disk.ts';
import type { Life } from './life.ts';
import type { Processes } from './processes.ts';
import type { Dice } from './random.ts';

export interface DiskParts {
  readonly disk: Disk;
  readonly timeline: Timeline;
  readonly dice: Dice;
  readonly life: Life;
  readonly processes: Processes;
  /** See DataDisks.kernelFiles. */
  readonly blockFiles?: () => ReadonlyMap<string, string>;
}

/** The duration of an fsync on a disk with a write cache. */
const MIN_SYNC_MS = 1;
const MAX_SYNC_MS = 3;
/** The duration of an fsync on a failing disk. */
const MIN_SLOW_MS = 200;
const MAX_SLOW_MS = 4_000;

const BLOCK_FILES = /^\/(proc\/(diskstats|drbd)|sys\/class\/block)/;

/** Only the existence of a reserve is simulated. */
const RESERVE = new Uint8Array(1);

function reserveOf(path: string): string {
  return `${path}.reserve`;
}

export function createFiles({ disk, timeline, dice, life, processes, blockFiles }: DiskParts): Files {
  const kernelFiles = (path: string): ReadonlyMap<string, string> | undefined =>
    BLOCK_FILES.test(path) ? blockFiles?.() : undefined;

  function contentOf(path: string): Uint8Array | undefined {
    const text = kernelFiles(path)?.get(path);
    return disk.files.get(path)?.now ?? (text === undefined ? undefined : Buffer.from(text));
  }

  /** Runs `work` after the sync delay. If the daemon exits first, the write completes or not at random. */
  function synced(path: string, data: Uint8Array, work: () => void): Promise<void> {
    // A daemon that has exited must not start writes, even if its promises are still pending.
    if (life.over) return new Promise(() => {});
    const inMemory = path.startsWith('/run/');
    if (disk.writes === 'fail' && !inMemory)
      return life.bound(Promise.reject(new HostError('EIO', `cannot write ${path}: input/output error`)));
    if (disk.writes === 'read-only' && !inMemory)
      return life.bound(
        Promise.reject(new HostError('EROFS', `cannot write ${path}: read-only file system`)),
      );
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const write = inMemory ? undefined : disk.begin(path, data);
    let pending = true;
    const finish = (): void => {
      if (!pending) return;
      pending = false;
      write?.end();
      try {
        work();
        life.enter(resolve, 'input');
      } catch (error) {
        life.enter(() => reject(error), 'input');
      }
    };
    if (disk.writes === 'hang' && !inMemory) disk.afterHang(finish);
    else if (disk.writes === 'slow' && !inMemory)
      timeline.after(dice.between(MIN_SLOW_MS, MAX_SLOW_MS), finish);
    // A probe takes a fixed time, so that it does not shift the random numbers of a scenario.
    else if (path.endsWith('.probe')) timeline.after(MIN_SYNC_MS, finish);
    else timeline.after(dice.between(MIN_SYNC_MS, MAX_SYNC_MS), finish);
    life.onEnd(() => {
      if (!pending) return;
      // A write that will be torn must remain in progress.
      if (!(disk.tears && life.abrupt)) {
        if (dice.chance(0.5)) finish();
        write?.end();
      }
      pending = false;
    });
    return promise;
  }

  function extendNow(extend: () => void): Promise<void> {
    return life.over ? new Promise(() => {}) : life.bound(Promise.resolve().then(extend));
  }

  function checkRoom(path: string, more: number): void {
    if (disk.room !== Infinity && !path.startsWith('/run/') && disk.used() + more > disk.room)
      throw new HostError('ENOSPC', `cannot write ${path}: no space left on device`);
  }

  return {
    read: async (path) => processes.read(path) ?? contentOf(path),
    writeDurably: (path, data) =>
      synced(path, data, () => {
        // Both the old and the new file take up space until the rename.
        checkRoom(path, data.byteLength);
        disk.put(path, data);
      }),
    async reserve(sizes) {
      const missing = [...sizes.keys()].map(reserveOf).filter((path) => !disk.files.has(path));
      if (missing[0] === undefined) return;
      await synced(missing[0], RESERVE, () => {
        for (const path of missing) {
          checkRoom(path, RESERVE.byteLength);
          disk.put(path, RESERVE);
        }
      });
    },
    async writeReserved(path, data) {
      if (!disk.files.has(reserveOf(path))) return false;
      await synced(path, data, () => disk.put(path, data));
      return true;
    },
    append(path, data, { sync }) {
      const extend = (): void => {
        checkRoom(path, data.byteLength);
        disk.extend(path, data, sync);
      };
      return sync ? synced(path, data, extend) : extendNow(extend);
    },
    async rename(from, to) {
      const content = disk.files.get(from);
      if (content === undefined) throw new HostError('ENOENT', `cannot rename ${from}: no such file`);
      disk.files.delete(from);
      disk.files.set(to, content);
    },
    rotate: async () => false, // Only launched programs write logs, and a simulated host launches none.
    async remove(path) {
      disk.files.delete(path);
    },
    async list(directory) {
      if (directory === '/proc') return processes.list();
      const paths = [...disk.files.keys(), ...(kernelFiles(directory)?.keys() ?? [])];
      const inside = paths.filter((path) => path.startsWith(`${directory}/`));
      return [...new Set(inside.map((path) => path.slice(directory.length + 1).split('/')[0] ?? ''))];
    },
    makeDirectory: async () => {},
    async stat(path) {
      const content = contentOf(path);
      if (content === undefined) return undefined;
      return { size: content.byteLength, mode: 0o600, uid: 0, kind: 'file' };
    },
  };
}
