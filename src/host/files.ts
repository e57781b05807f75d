/** The real Files. What `writeDurably` resolved survives a power cut; what it did not leaves the old content. */
import {
  closeSync,
  constants,
  createReadStream,
  fstatSync,
  ftruncateSync,
  openSync,
  readSync,
  type Stats,
} from 'node:fs';
import { mkdir, open, readdir, readFile, rename, stat, unlink, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { type FileStat, type Files, HostError } from '#src/host/ports.ts';

/**
 * Writes to one path happen in the order of the calls. A crash may leave `PATH.tmp` behind; the next write replaces
 * it. New files are readable by their owner only unless `mode` says otherwise.
 */
export function createFiles(): Files {
  const writing = new Map<string, Promise<void>>();
  return {
    read: (path) => ignoringAbsent(readWhole(path), `read ${path}`),
    writeDurably: (path, data, mode) => inTurn(writing, path, () => replace(path, data, mode ?? 0o600)),
    append: (path, data, options) => attempt(() => append(path, data, options.sync), `append to ${path}`),
    rename: (from, to) =>
      attempt(async () => {
        await rename(from, to);
        await syncFolder(dirname(to));
      }, `rename ${from} to ${to}`),
    rotate: (path, limit) => attempt(() => rotate(path, limit), `rotate ${path}`),
    remove: (path) => ignoringAbsent(unlink(path), `remove ${path}`),
    list: (folder) => attempt(() => readdir(folder), `list ${folder}`),
    makeFolder: (path, mode) =>
      attempt(async () => {
        await mkdir(path, { recursive: true, mode: mode ?? 0o755 });
      }, `make the folder ${path}`),
    stat: (path) => ignoringAbsent(stat(path).then(asFileStat), `look at ${path}`),
  };
}

async function attempt<T>(work: () => Promise<T>, action: string): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw hostError(error, action);
  }
}

async function ignoringAbsent<T>(work: Promise<T>, action: string): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    throw hostError(error, action);
  }
}

async function inTurn(
  running: Map<string, Promise<void>>,
  path: string,
  work: () => Promise<void>,
): Promise<void> {
  const before = running.get(path) ?? Promise.resolve();
  const mine = before.then(work, work);
  running.set(path, mine);
  try {
    await mine;
  } finally {
    if (running.get(path) === mine) running.delete(path);
  }
}

/** Tries to replace a file: a second daemon of this host with the same cluster.xml may take the temporary file away. */
const MOST_TRIES = 5;

async function replace(path: string, data: Uint8Array, mode: number, tries = 1): Promise<void> {
  const temporary = `${path}.tmp`;
  try {
    await writeNew(temporary, data, mode);
    await rename(temporary, path);
    // Without this sync the new name itself may be lost in a crash.
    await syncFolder(dirname(path));
  } catch (error) {
    if (errorCode(error) === 'ENOENT' && tries < MOST_TRIES) return replace(path, data, mode, tries + 1);
    await unlink(temporary).catch(() => {}); // give the space back; the first error is the one to tell
    throw hostError(error, `write ${path}`);
  }
}

async function writeNew(path: string, data: Uint8Array, mode: number): Promise<void> {
  const { O_WRONLY, O_CREAT, O_TRUNC, O_NOFOLLOW } = constants;
  await using file = await open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, mode);
  await file.chmod(mode); // whatever the umask says, and whatever an earlier crash left there
  await file.writeFile(data);
  await file.sync();
}

async function append(path: string, data: Uint8Array, sync: boolean): Promise<void> {
  await using file = await open(path, 'a', 0o600);
  const isNew = sync && (await file.stat()).size === 0;
  await file.writeFile(data);
  if (sync) await file.datasync();
  if (isNew) await syncFolder(dirname(path));
}

async function rotate(path: string, limit: number): Promise<boolean> {
  if (((await ignoringAbsent(stat(path), `look at ${path}`))?.size ?? 0) <= limit) return false;
  const content = takeContent(path, limit);
  if (content === undefined) return false;
  await writeFile(`${path}.1`, content, { mode: 0o640 });
  return true;
}

/** Reads to the end and empties the file right after it, so that hardly a line of a busy writer falls in between. */
function takeContent(path: string, limit: number): Uint8Array | undefined {
  const fd = openSync(path, 'r+');
  try {
    const { size } = fstatSync(fd);
    if (size <= limit) return undefined; // another call was first
    const start = Math.max(0, size - 2 * limit);
    // The buffer has room for what is written meanwhile, and ends the reading if the writer is faster.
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

async function syncFolder(path: string): Promise<void> {
  await using folder = await open(path, 'r');
  await folder.sync();
}

export function asFileStat(found: Stats): FileStat {
  const kind = found.isFile() ? 'file' : found.isDirectory() ? 'folder' : 'other';
  return { size: found.size, mode: found.mode & 0o7777, uid: found.uid, kind };
}

/** Size of the largest file that is read, in bytes. */
const LONGEST_FILE = 64 * 1024 * 1024;
/** Streams that the caller was started with, such as `picket check /dev/stdin` or `picket check <(make-config)`. */
const GIVEN_STREAM = /^\/(dev\/stdin|dev\/fd\/\d+|proc\/self\/fd\/\d+)$/;

/**
 * Reads whole files. A device, pipe or huge file named by mistake neither blocks the reader nor fills its memory. Looks at
 * a file's kind before opening it: that alone would wait for a named pipe's writer, or start a watchdog.
 */
async function readWhole(path: string): Promise<Uint8Array> {
  const found = await stat(path);
  const isStream = !found.isFile() && !found.isDirectory();
  if (isStream && !GIVEN_STREAM.test(path))
    throw new HostError('EINVAL', `cannot read ${path}: it is ${kindOf(found)}, no file`);
  if (found.size > LONGEST_FILE) throw tooLong(path);
  return isStream ? readStream(path) : readFile(path);
}

async function readStream(path: string): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let size = 0;
  // Standard input may be a socket, which has no path that can be opened.
  const stream = path === '/dev/stdin' ? process.stdin : createReadStream(path);
  for await (const chunk of stream as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > LONGEST_FILE) throw tooLong(path);
  }
  return Buffer.concat(chunks);
}

function kindOf(found: Stats): string {
  if (found.isFIFO()) return 'a named pipe';
  return found.isSocket() ? 'a socket' : 'a device';
}

function tooLong(path: string): HostError {
  return new HostError('EFBIG', `cannot read ${path}: it has more than ${LONGEST_FILE / 1024 / 1024} MiB`);
}
