/**
 * The real Files. A completed `writeDurably` survives a power failure, and an incomplete one leaves the old content.
 */
import {
  closeSync,
  constants,
  createReadStream,
  fstatSync,
  ftruncateSync,
  openSync,
  readFile,
  readSync,
  type Stats,
  watch,
} from 'node:fs';
import {
  link,
  lstat,
  mkdir,
  open,
  readdir,
  readlink,
  realpath,
  rename,
  stat,
  unlink,
  writeFile,
} from 'node:fs/promises';
import { basename, dirname, resolve } from 'node:path';
import { promisify } from 'node:util';
import { type FileStat, type Files, HostError } from '#src/base/ports.ts';
import { createKeyedQueue } from '#src/base/queue.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';

/**
 * Writes to one path happen in call order. A crash may leave `PATH.tmp` behind, and the next write replaces it. New
 * files are readable only by their owner, unless `mode` is specified.
 */
export function createFiles(): Files {
  const inTurn = createKeyedQueue();
  return {
    read: (path) => ignoringAbsent(readWhole(path), `read ${path}`),
    writeDurably: (path, data, mode) => inTurn(path, () => replace(path, data, mode ?? 0o600)),
    async reserve(sizes) {
      for (const [path, size] of sizes)
        for (const reserve of reservesOf(path)) {
          if (((await ignoringAbsent(stat(reserve), `stat ${reserve}`))?.size ?? 0) >= size) continue;
          await inTurn(path, () => replace(reserve, new Uint8Array(size), 0o600));
        }
    },
    writeReserved: (path, data) =>
      inTurn(path, () => attempt(() => writeReserved(path, data), `write ${path}`)),
    append: (path, data, options) => attempt(() => append(path, data, options.sync), `append to ${path}`),
    rename: (from, to) =>
      attempt(async () => {
        await rename(from, to);
        await syncDirectory(dirname(to));
      }, `rename ${from} to ${to}`),
    rotate: (path, limit) => attempt(() => rotate(path, limit), `rotate ${path}`),
    remove: (path) => ignoringAbsent(unlink(path), `remove ${path}`),
    list: (directory) => attempt(() => readdir(directory), `list ${directory}`),
    makeDirectory: (path, mode) =>
      attempt(async () => {
        await mkdir(path, { recursive: true, mode: mode ?? 0o755 });
      }, `create the directory ${path}`),
    stat: (path) => ignoringAbsent(stat(path).then(asFileStat), `stat ${path}`),
    device: (path) => findDevice(path).catch(() => undefined),
    watch(directory, changed, ended) {
      try {
        const watcher = watch(directory, { persistent: false });
        const end = (): void => {
          watcher.close();
          ended();
        };
        watcher.on('error', end);
        watcher.on('change', (_type, name) => (name === basename(directory) ? end() : changed(String(name))));
        return () => watcher.close();
      } catch {
        queueMicrotask(ended);
        return () => {};
      }
    },
  };
}

const MAX_LINKS = 8;

/** Follows one link at a time, and rejects at anything that is neither a link nor a block device. */
async function findDevice(path: string): ReturnType<NonNullable<Files['device']>> {
  for (let links = 0, next = path; links < MAX_LINKS && resolve(next).startsWith('/dev/'); links += 1) {
    const found = await lstat(next);
    if (found.isBlockDevice()) return { resolved: await realpath(next), number: found.rdev };
    const target = await readlink(next);
    next = target.startsWith('/') ? target : `${dirname(next)}/${target}`;
  }
  return undefined;
}

async function attempt<T>(work: () => Promise<T>, action: string): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw hostError(error, action);
  }
}

export async function ignoringAbsent<T>(work: Promise<T>, action: string): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw hostError(error, action);
  }
}

/** A replacement is retried, because a second daemon on this host may rename the same temporary file (cluster.xml). */
const MAX_ATTEMPTS = 5;

async function replace(path: string, data: Uint8Array, mode: number, tries = 1): Promise<void> {
  const temporary = `${path}.tmp`;
  try {
    await writeNew(temporary, data, mode);
    await rename(temporary, path);
    // Without this sync the new name itself may be lost in a crash.
    await syncDirectory(dirname(path));
  } catch (error) {
    if (errorCode(error) === 'ENOENT' && tries < MAX_ATTEMPTS) return replace(path, data, mode, tries + 1);
    await unlink(temporary).catch(() => {}); // Free the space, but report the original error.
    throw hostError(error, `write ${path}`);
  }
}

async function writeNew(path: string, data: Uint8Array, mode: number): Promise<void> {
  const { O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW } = constants;
  await using file = await open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, mode);
  await file.chmod(mode); // Override the umask, and the mode of any file left by a crash.
  await file.writeFile(data);
  await file.sync();
}

function reservesOf(path: string): readonly string[] {
  return [`${path}.reserve.1`, `${path}.reserve.2`];
}

/**
 * Overwrites the reserve that is not in use, and then makes `path` a hard link to it. The reserve keeps its own name, so
 * its blocks stay allocated when `path` is replaced again.
 */
async function writeReserved(path: string, data: Uint8Array): Promise<boolean> {
  const temporary = `${path}.link`;
  await ignoringAbsent(unlink(temporary), `remove ${temporary}`);
  // If a process was killed after its rename, the disk may still record the other reserve as the one in use.
  await syncDirectory(dirname(path));
  for (const reserve of reservesOf(path)) {
    if ((await ignoringAbsent(stat(reserve), `stat ${reserve}`))?.nlink !== 1) continue;
    await overwrite(reserve, data);
    await link(reserve, temporary);
    await rename(temporary, path);
    await syncDirectory(dirname(path));
    return true;
  }
  return false;
}

async function overwrite(path: string, data: Uint8Array): Promise<void> {
  await using file = await open(path, constants.O_WRONLY | constants.O_NOFOLLOW);
  await file.writeFile(data);
  await file.truncate(data.length);
  await file.sync();
}

async function append(path: string, data: Uint8Array, sync: boolean): Promise<void> {
  await using file = await open(path, 'a', 0o600);
  const isNew = sync && (await file.stat()).size === 0;
  await file.writeFile(data);
  if (sync) await file.datasync();
  if (isNew) await syncDirectory(dirname(path));
}

async function rotate(path: string, limit: number): Promise<boolean> {
  if (((await ignoringAbsent(stat(path), `stat ${path}`))?.size ?? 0) <= limit) return false;
  const content = takeContent(path, limit);
  if (content === undefined) return false;
  await writeFile(`${path}.1`, content, { mode: 0o640 });
  return true;
}

/** Reads the file and truncates it immediately, so that as few lines as possible from a busy writer are lost. */
function takeContent(path: string, limit: number): Uint8Array | undefined {
  const fd = openSync(path, 'r+');
  try {
    const { size } = fstatSync(fd);
    if (size <= limit) return undefined; // Another call already rotated the file.
    const start = Math.max(0, size - 2 * limit);
    // The buffer has room for concurrent writes, and its size ends the loop if the writer is faster than the reader.
    const content = Buffer.alloc(3 * limit);
    let length = 0;
    for (let count = -1; count !== 0; length += count)
      count = readSync(fd, content, length, content.length - length, start + length);
    ftruncateSync(fd, 0);
    return content.subarray(start === 0 ? 0 : content.indexOf('\n') + 1, length);
  } finally {
    closeSync(fd);
  }
}

async function syncDirectory(path: string): Promise<void> {
  await using directory = await open(path, 'r');
  await directory.sync();
}

export function asFileStat(found: Stats): FileStat {
  const kind = found.isFile() ? 'file' : found.isDirectory() ? 'directory' : 'other';
  return { size: found.size, mode: found.mode & 0o7777, uid: found.uid, kind, changed: found.ctimeMs };
}

/** The maximum file size that is read, in bytes. */
const LONGEST_FILE = 64 * 1024 * 1024;
/** Inherited streams, as in `picket check /dev/stdin` or `picket check <(make-config)`. */
const GIVEN_STREAM = /^\/(dev\/stdin|dev\/fd\/\d+|proc\/self\/fd\/\d+)$/;

/**
 * Reads a whole file without blocking or exhausting memory if the path is a device, a pipe or a huge file. The file
 * type is checked first, because merely opening a named pipe would block, and opening a watchdog would start it.
 */
async function readWhole(path: string): Promise<Uint8Array> {
  const found = await stat(path);
  const isStream = !found.isFile() && !found.isDirectory();
  if (isStream && !GIVEN_STREAM.test(path))
    throw new HostError('EINVAL', `cannot read ${path}: it is ${kindOf(found)}, not a regular file`);
  if (found.size > LONGEST_FILE) throw tooLong(path);
  // For a file in /proc, the function of node:fs/promises takes twice the CPU time.
  return isStream ? readStream(path) : promisify(readFile)(path);
}

async function readStream(path: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of chunksOf(path)) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > LONGEST_FILE) throw tooLong(path);
  }
  return Buffer.concat(chunks);
}

/** Standard input may be a socket, which has no path that can be opened. */
export function chunksOf(path: string): AsyncIterable<Buffer> {
  return path === '/dev/stdin' ? process.stdin : createReadStream(path);
}

function kindOf(found: Stats): string {
  if (found.isFIFO()) return 'a named pipe';
  return found.isSocket() ? 'a socket' : 'a device';
}

function tooLong(path: string): HostError {
  return new HostError('EFBIG', `cannot read ${path}: it is larger than ${LONGEST_FILE / 1024 / 1024} MiB`);
}
