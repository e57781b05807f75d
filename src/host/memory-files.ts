/**
 * Accesses the runtime directory synchronously, bypassing the thread pool. That directory is in memory, where a call
 * takes microseconds. An asynchronous write takes nine round trips to a low-priority thread, which is slow on a busy
 * host, and every service start waits for such a write. The kernel's GFS2 state is also read synchronously, because a
 * GFS2 monitor that times out causes all guests to be stopped.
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
import type { FileStat, Files } from '#src/base/ports.ts';
import { asFileStat } from '#src/host/files.ts';

/** statfs(2). */
const TMPFS_MAGIC = 0x01021994;
/** The largest file that is handled synchronously, in bytes, because heartbeats are delayed during the call. */
const SHORT = 1024 * 1024;
/** Kernel files that are served from memory, without any lock that hung storage could hold. */
const KERNEL = /^\/(sys\/fs\/gfs2(\/[^/]+\/(id|withdraw))?|proc\/(uptime|\d+\/schedstat|xen\/capabilities))$/;
/** The same applies to what identifies a block device. Each start of a guest reads these for all its disks. */
const BLOCK_DEVICE =
  /^\/(run\/udev\/data\/b[\d:]+|sys\/dev\/block\/[\d:]+(\/slaves|.*\/(dev|size|ro|partition|wwid|dm\/(uuid|name)|loop\/\w+))?)$/;
/** The result of a call that must fall back to regular file access. */
const UNUSUAL = Symbol('unusual');

/**
 * Unusual cases fall back to `files`, which produces the proper error messages: errors, links, large files, and all
 * calls if the directory is on a disk.
 */
export function memoryFiles(files: Files, directory: string): Files {
  /** Determined lazily, because the directory may not exist yet. */
  let isMemory: boolean | undefined;
  /** The number of writes pending in `files`. A later write must not overtake them. */
  let writing = 0;

  function isInMemory(path: string): boolean {
    if (!path.startsWith(`${directory}/`)) return KERNEL.test(path) || BLOCK_DEVICE.test(path);
    isMemory ??= statfsSync(directory).type === TMPFS_MAGIC;
    return isMemory;
  }

  async function trySync<T>(
    path: string,
    work: () => T | typeof UNUSUAL,
    otherwise: () => Promise<T>,
  ): Promise<T> {
    try {
      const result = isInMemory(path) ? work() : UNUSUAL;
      // Yield to the event loop, so that a long chain of calls cannot starve heartbeats.
      if (result !== UNUSUAL) return await nextTurn(result);
    } catch {
      // The regular call encounters the same error and reports it.
    }
    return otherwise();
  }

  function writeInTurn(path: string, data: Uint8Array, mode: number): Promise<void> {
    if (!path.startsWith(`${directory}/`)) return files.writeDurably(path, data, mode);
    writing += 1;
    return files.writeDurably(path, data, mode).finally(() => {
      writing -= 1;
    });
  }

  return {
    ...files,
    read: (path) =>
      trySync(
        path,
        () => read(path),
        () => files.read(path),
      ),
    stat: (path) =>
      trySync(
        path,
        () => stat(path),
        () => files.stat(path),
      ),
    list: (path) =>
      trySync(
        path,
        () => readdirSync(path),
        () => files.list(path),
      ),
    makeDirectory: (path, mode) =>
      trySync(
        path,
        () => (lstat(path)?.isDirectory() ? undefined : UNUSUAL),
        () => files.makeDirectory(path, mode),
      ),
    remove: (path) =>
      trySync(
        path,
        () => (writing > 0 ? UNUSUAL : lstat(path) && unlinkSync(path)),
        () => files.remove(path),
      ),
    rotate: (path, limit) =>
      trySync(
        path,
        () => (isWithin(lstat(path), limit) ? false : UNUSUAL),
        () => files.rotate(path, limit),
      ),
    append: (path, data, options) =>
      trySync(
        path,
        () =>
          isWithin(lstat(path), SHORT - data.length) ? writeFileSync(path, data, { flag: 'a' }) : UNUSUAL,
        () => files.append(path, data, options),
      ),
    writeDurably: (path, data, mode = 0o600) =>
      trySync(
        path,
        () => (writing > 0 || data.length > SHORT ? UNUSUAL : replace(path, data, mode)),
        () => writeInTurn(path, data, mode),
      ),
  };
}

function lstat(path: string): Stats | undefined {
  return lstatSync(path, { throwIfNoEntry: false });
}

function isWithin(found: Stats | undefined, bytes: number): boolean {
  return found?.isFile() === true && found.size <= bytes;
}

function read(path: string): Uint8Array | undefined | typeof UNUSUAL {
  const found = lstat(path);
  if (found === undefined) return undefined;
  return isWithin(found, SHORT) ? readFileSync(path) : UNUSUAL;
}

function stat(path: string): FileStat | undefined | typeof UNUSUAL {
  const found = lstat(path);
  return found?.isSymbolicLink() ? UNUSUAL : found && asFileStat(found);
}

/** Atomic like a write to disk, even if the daemon is killed. fsync is omitted because it has no effect in memory. */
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
