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
  /** See DrbdWorld.kernelFiles. */
  readonly blockFiles?: () => ReadonlyMap<string, string>;
}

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

  function synced(path: string, data: Uint8Array, work: () => void): Promise<void> {
    // A daemon that has exited must not start writes, even if its promises are still pending.
    if (life.over) return new Promise(() => {});
    const refusal = disk.refusal(path);
    if (refusal !== undefined) return life.bound(Promise.reject(refusal));
    return new Promise((resolve, reject) =>
      disk.sync({ path, data, timeline, dice, life }, () => {
        try {
          work();
          life.enter(resolve, 'input');
        } catch (error) {
          life.enter(() => reject(error), 'input');
        }
      }),
    );
  }

  function extendNow(extend: () => void): Promise<void> {
    return life.over ? new Promise(() => {}) : life.bound(Promise.resolve().then(extend));
  }

  return {
    read: async (path) => processes.read(path) ?? contentOf(path),
    writeDurably: (path, data) =>
      synced(path, data, () => {
        // Both the old and the new file take up space until the rename.
        disk.checkRoom(path, data.byteLength);
        disk.put(path, data);
      }),
    async reserve(sizes) {
      const missing = [...sizes.keys()].map(reserveOf).filter((path) => !disk.files.has(path));
      if (missing[0] === undefined) return;
      await synced(missing[0], RESERVE, () => {
        for (const path of missing) {
          disk.checkRoom(path, RESERVE.byteLength);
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
        disk.checkRoom(path, data.byteLength);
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
