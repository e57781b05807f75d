/**
 * Reads backups from a directory. Their files may come from a shared or damaged disk, so nothing in them may lead to a file
 * outside the backup. Each file is checked and read through the same descriptor.
 */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open, stat } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { errorMessage, HostError } from '#src/host/ports.ts';
import { fail } from '../../storage/node.ts';
import {
  CHECKSUM_FILE,
  MANIFEST_FILE,
  type Manifest,
  parseManifest,
  type StoredDisk,
  type StoredFile,
  sha256Of,
  smallFiles,
  USE_ANOTHER,
} from '../manifest.ts';
import { type ClusterIdentity, eligibleBackups } from '../selection.ts';
import type { Backup, ListedBackup, Transfer } from '../store.ts';
import { convert, qcow2Problem, sha256OfFile, syncPath } from './images.ts';
import { allBackupsIn, backupsIn, guestDirectory, guestsIn, INCOMPLETE, namesIn } from './layout.ts';

const LARGEST_MANIFEST = 1 << 20;
const MISMATCH = 'does not match its checksum';

/** `source` is a backup, or a guest's directory for its newest complete backup. */
export async function openDirectoryBackup(source: string, local?: ClusterIdentity): Promise<Backup> {
  if (source === '') fail('the source is empty. Specify the directory of a backup or of a guest');
  const directory = resolve(source);
  const found = await stat(directory).catch((error: unknown) => {
    if (errorCode(error) !== 'ENOENT') throw hostError(error, `read ${directory}`);
    return fail(`${directory} does not exist on this node. Check the path, and mount its file system`);
  });
  if (!found.isDirectory())
    fail(`${directory} is not a directory. Specify the directory that contains ${MANIFEST_FILE}`);
  if (await exists(join(directory, MANIFEST_FILE))) return openOne(directory);

  const complete: (Partial<ClusterIdentity> & { readonly path: string })[] = [];
  for (const path of await backupsIn(directory))
    if (await exists(join(path, MANIFEST_FILE)))
      complete.push({ ...(await readManifest(path).catch(() => undefined)), path });
  const [newest, previous] = eligibleBackups(complete, local, ({ path }) => path)
    .map(({ path }) => path)
    .toReversed();
  if (newest === undefined) return fail(await whyNoBackup(directory));
  // An older backup is never substituted, because the operator expects the newest data.
  const backup = await openOne(newest).catch((error: unknown) =>
    fail(`${errorMessage(error)}${previous === undefined ? '' : `. The previous backup is ${previous}`}`),
  );
  const last = complete.at(-1)?.path;
  return { ...backup, latestOf: '', ...(last !== newest && { skipped: last }) };
}

export async function listDirectory(
  directory: string,
  guests?: readonly string[],
): Promise<readonly ListedBackup[]> {
  if (guests === undefined && !(await exists(directory)))
    fail(`${directory} does not exist on this node. Check the path, and mount its file system`);
  const listed: ListedBackup[] = [];
  for (const guest of guests ?? (await guestsIn(directory)))
    for (const { path: source, time, isPinned } of await allBackupsIn(guestDirectory(directory, guest))) {
      // A name such as TIMESTAMP.tar belongs to the operator's own scripts.
      if (isPinned && (await namesIn(source)).length === 0) continue;
      const open = (): Promise<Backup> => openOne(source);
      const { origin, problem } = await open().then(
        ({ manifest }) => ({ origin: manifest, problem: undefined }),
        (error: unknown) => ({ origin: undefined, problem: errorMessage(error) }),
      );
      const manifest = origin ?? (await readManifest(source).catch(() => undefined));
      const size =
        manifest && [...smallFiles(manifest), ...manifest.disks].reduce((sum, file) => sum + file.size, 0);
      const label = manifest ?? { time };
      listed.push({ source, guest, parts: [source], origin, problem, label, isPinned, size, open });
    }
  return listed;
}

async function whyNoBackup(directory: string): Promise<string> {
  const names = await namesIn(directory);
  if (basename(directory).startsWith(INCOMPLETE) || names.some((name) => /^domain\.xml$|\.qcow2$/.test(name)))
    return `backup ${directory} is incomplete: it has no ${MANIFEST_FILE}, so it was interrupted or is still being written. Use another backup`;
  for (const path of names.toSorted().map((name) => join(directory, name)))
    if ((await backupsIn(path).catch(() => [])).length > 0)
      return `${directory} is not the backup of one guest. Specify the directory of a guest, such as ${path}`;
  return `${directory} contains no complete backup. Check the path, and mount its file system`;
}

function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    (error: unknown) => {
      if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return false;
      throw hostError(error, `read ${path}`);
    },
  );
}

async function openOne(source: string): Promise<Backup> {
  const manifest = await readManifest(source);
  for (const file of manifest.files) await withStored(source, file, async () => {});
  for (const disk of manifest.disks) await withDisk(source, disk, async () => {});
  return {
    source,
    manifest,
    readFile: (file) =>
      withStored(source, file, async (handle) => {
        const data = await handle.readFile();
        return sha256Of(data) === file.sha256 ? data : damaged(source, file.name, MISMATCH);
      }),
    verify: (transfer = {}, verified = new Set()) =>
      verifyFiles(source, manifest, transfer, verified).finally(() => transfer.signal?.throwIfAborted()),
    async copyDisk(disk, path, transfer = {}) {
      const target = resolve(path);
      await withDisk(source, disk, (handle) => copyDisk(source, disk, handle, target, transfer)).finally(() =>
        transfer.signal?.throwIfAborted(),
      );
    },
  };
}

async function verifyFiles(
  source: string,
  manifest: Manifest,
  transfer: Transfer,
  verified: Set<string>,
): Promise<void> {
  let later = manifest.disks.reduce((sum, { virtualSize }) => sum + virtualSize, 0);
  const others = smallFiles(manifest).map((file) => ({ ...file, virtualSize: 0 }));
  for (const file of [...manifest.disks, ...others]) {
    later -= file.virtualSize;
    const key = `${file.sha256} ${join(source, file.name)}`;
    if (verified.has(key)) continue;
    const onProgress = (left: number): void =>
      transfer.onProgress?.(later + (file.virtualSize * left) / file.size);
    const found = await withStored(source, file, (handle) =>
      sha256OfFile(handle, { ...transfer, onProgress }),
    );
    if (found !== file.sha256) damaged(source, file.name, MISMATCH);
    verified.add(key);
  }
}

async function readManifest(source: string): Promise<Manifest> {
  const read = (name: string): Promise<Buffer> =>
    withFile(source, name, async (handle, size) =>
      size > LARGEST_MANIFEST ? damaged(source, name, 'is larger than 1 MiB') : handle.readFile(),
    );
  const data = await read(MANIFEST_FILE);
  const manifest = parseManifest(data.toString(), join(source, MANIFEST_FILE));
  // The manifest has all other checksums, so losing this file does not lose the backup.
  const sums = join(source, CHECKSUM_FILE);
  if ((await exists(sums)) && !(await read(CHECKSUM_FILE)).includes(sha256Of(data)))
    fail(
      `backup ${source} is damaged: ${MANIFEST_FILE} ${MISMATCH} in ${CHECKSUM_FILE}. Use another backup. If you have edited the manifest, delete ${sums}`,
    );
  return manifest;
}

/** The checksum is computed during the copy, so that both readers can share the page cache. */
async function copyDisk(
  source: string,
  { name, format, size, sha256, virtualSize }: StoredDisk,
  handle: FileHandle,
  target: string,
  { onProgress, signal }: Transfer,
): Promise<void> {
  const stop = new AbortController();
  const either = signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]);
  const remaining = { hash: virtualSize, copy: virtualSize };
  const transfer = (part: keyof typeof remaining, scale: number): Transfer => ({
    signal: either,
    onProgress(left) {
      remaining[part] = left * scale;
      onProgress?.(Math.max(remaining.hash, remaining.copy));
    },
  });
  const verify = async (): Promise<void> => {
    if ((await sha256OfFile(handle, transfer('hash', virtualSize / size))) !== sha256)
      damaged(source, name, MISMATCH);
  };
  const copy = async (verified: Promise<void>): Promise<void> => {
    // Concurrent writes (-W) hide the round trip to the DRBD peer.
    const args = ['-n', '-W', '--target-is-zero', '-f', format, '-O', 'raw', '/proc/self/fd/3'];
    const options = { ...transfer('copy', 1), args, target, virtualSize, descriptor: handle.fd };
    const { code, reason } = await convert(options);
    if (code === 0)
      return syncPath(target).catch((error: unknown) => Promise.reject(hostError(error, `write ${target}`)));
    // Unless the target has failed, the checksum shows whether the cause is a damaged backup.
    if (!reason.includes(target) && !/error while writing|output file is smaller/.test(reason))
      await verified;
    fail(`cannot copy ${join(source, name)} to ${target}: ${reason}`);
  };
  const verified = verify();
  await Promise.all(
    [verified, copy(verified)].map((work) => work.catch((error: unknown) => stop.abort(error))),
  );
  stop.signal.throwIfAborted();
}

function withDisk<T>(source: string, disk: StoredDisk, work: (handle: FileHandle) => Promise<T>): Promise<T> {
  return withStored(source, disk, async (handle) => {
    const rawProblem =
      disk.size === disk.virtualSize ? undefined : `has ${disk.size} bytes instead of ${disk.virtualSize}`;
    const problem = disk.format === 'raw' ? rawProblem : await qcow2Problem(handle, disk.virtualSize);
    return problem === undefined ? work(handle) : damaged(source, disk.name, problem);
  });
}

function withStored<T>(
  source: string,
  file: StoredFile,
  work: (handle: FileHandle) => Promise<T>,
): Promise<T> {
  return withFile(source, file.name, async (handle, size) =>
    size === file.size
      ? work(handle)
      : damaged(source, file.name, `has ${size} bytes instead of ${file.size}`),
  );
}

async function withFile<T>(
  source: string,
  name: string,
  work: (handle: FileHandle, size: number) => Promise<T>,
): Promise<T> {
  const path = join(source, name);
  try {
    // The type is checked first, because merely opening a device can have an effect, such as starting a watchdog.
    const entry = await lstat(path);
    if (entry.isSymbolicLink()) damaged(source, name, 'is a symbolic link');
    if (!entry.isFile()) damaged(source, name, 'is not a regular file');
    await using handle = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    const opened = await handle.stat();
    if (!opened.isFile()) damaged(source, name, 'is not a regular file');
    return await work(handle, opened.size);
  } catch (error) {
    if (errorCode(error) === 'ENOENT' && !(error instanceof HostError)) damaged(source, name, 'is missing');
    throw hostError(error, `read ${path}`);
  }
}

function damaged(source: string, name: string, problem: string): never {
  fail(`backup ${source} is damaged: ${name} ${problem}. ${USE_ANOTHER}`);
}
