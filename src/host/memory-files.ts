/**
 * Files in the run folder, without the threads that wait for disks. That folder is memory, where a call takes microseconds;
 * but a write is nine trips to a thread, which has no priority and on a busy host is long in coming. Every start waits for one.
 * So does each look at a GFS2 for what the kernel tells of it, and one that takes too long stops all guests.
 */
import {
  closeSync,
  constants,
  fchmodSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  type Stats,
  statfsSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { asFileStat } from '#src/host/files.ts';
import type { FileStat, Files } from '#src/host/ports.ts';

/** statfs(2). */
const TMPFS_MAGIC = 0x01021994;
/** Longest file that is handled at once, in bytes: heartbeats wait meanwhile. */
const SHORT = 1024 * 1024;
/** What the kernel tells out of its memory, without a lock that storage could hold. */
const KERNEL = /^\/(sys\/fs\/gfs2(\/[^/]+\/(id|withdraw))?|proc\/uptime)$/;
/** Result of a call that is left to the ordinary files. */
const UNUSUAL = Symbol('unusual');

/**
 * Whatever is unusual goes to `files`, which have the words for it: errors, links, long files, and everything where
 * `folder` is on a disk.
 */
export function memoryFiles(files: Files, folder: string): Files {
  /** Asked of the folder, not before somebody has made it. */
  let isMemory: boolean | undefined;
  /** Writes that were left to `files` and are not over: a later one must not overtake them. */
  let writing = 0;

  function isInMemory(path: string): boolean {
    if (!path.startsWith(`${folder}/`)) return KERNEL.test(path);
    isMemory ??= statfsSync(folder).type === TMPFS_MAGIC;
    return isMemory;
  }

  async function atOnce<T>(
    path: string,
    work: () => T | typeof UNUSUAL,
    otherwise: () => Promise<T>,
  ): Promise<T> {
    try {
      const result = isInMemory(path) ? work() : UNUSUAL;
      // A thousand looks that each begin the next one must let heartbeats leave in between.
      if (result !== UNUSUAL) return await nextTurn(result);
    } catch {
      // The ordinary call meets the error again.
    }
    return otherwise();
  }

  function writeInTurn(path: string, data: Uint8Array, mode: number): Promise<void> {
    if (!path.startsWith(`${folder}/`)) return files.writeDurably(path, data, mode);
    writing += 1;
    return files.writeDurably(path, data, mode).finally(() => {
      writing -= 1;
    });
  }

  return {
    ...files,
    read: (path) =>
      atOnce(
        path,
        () => read(path),
        () => files.read(path),
      ),
    stat: (path) =>
      atOnce(
        path,
        () => stat(path),
        () => files.stat(path),
      ),
    list: (path) =>
      atOnce(
        path,
        () => readdirSync(path),
        () => files.list(path),
      ),
    makeFolder: (path, mode) =>
      atOnce(
        path,
        () => (look(path)?.isDirectory() ? undefined : UNUSUAL),
        () => files.makeFolder(path, mode),
      ),
    remove: (path) =>
      atOnce(
        path,
        () => (writing > 0 ? UNUSUAL : look(path) && unlinkSync(path)),
        () => files.remove(path),
      ),
    rotate: (path, limit) =>
      atOnce(
        path,
        () => (isWithin(look(path), limit) ? false : UNUSUAL),
        () => files.rotate(path, limit),
      ),
    writeDurably: (path, data, mode = 0o600) =>
      atOnce(
        path,
        () => (writing > 0 || data.length > SHORT ? UNUSUAL : replace(path, data, mode)),
        () => writeInTurn(path, data, mode),
      ),
  };
}

function look(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

function isWithin(found: Stats | undefined, bytes: number): boolean {
  return found?.isFile() === true && found.size <= bytes;
}

function read(path: string): Uint8Array | undefined | typeof UNUSUAL {
  const found = look(path);
  if (found === undefined) return undefined;
  return isWithin(found, SHORT) ? readFileSync(path) : UNUSUAL;
}

function stat(path: string): FileStat | undefined | typeof UNUSUAL {
  const found = look(path);
  return found?.isSymbolicLink() ? UNUSUAL : found && asFileStat(found);
}

/** As whole as on a disk, wherever the daemon is killed; an fsync does nothing in memory. */
function replace(path: string, data: Uint8Array, mode: number): void {
  const temporary = `${path}.tmp`;
  const fd = openSync(temporary, constants.O_WRONLY | constants.O_CREAT | constants.O_EXCL, mode);
  try {
    fchmodSync(fd, mode);
    writeFileSync(fd, data);
  } finally {
    closeSync(fd);
  }
  renameSync(temporary, path);
}
