/**
 * Opens the files of a backup. They may come from a shared or damaged disk, so nothing in them may lead to a file outside
 * the guest's backups. Each file is checked and read through the same descriptor.
 */
import { constants } from 'node:fs';
import { type FileHandle, lstat, open } from 'node:fs/promises';
import { join } from 'node:path';
import { checksum } from '#src/base/checksum.ts';
import { HostError } from '#src/base/ports.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { fail } from '../../storage/node.ts';
import {
  CHECKSUM_FILE,
  failDamaged,
  MANIFEST_FILE,
  type Manifest,
  parseManifest,
  type StoredDisk,
  type StoredFile,
} from '../manifest.ts';
import type { BackupSummary } from '../store.ts';
import { qcow2Problem } from './images.ts';
import { backingPath } from './layout.ts';

const LARGEST_MANIFEST = 1 << 20;
export const MISMATCH = 'does not match its checksum';

export function exists(path: string): Promise<boolean> {
  return lstat(path).then(
    () => true,
    (error: unknown) => {
      if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return false;
      throw hostError(error, `read ${path}`);
    },
  );
}

export async function readManifest(source: string): Promise<Manifest> {
  const read = (name: string): Promise<Buffer> =>
    withFile(source, name, async (handle, size) =>
      size > LARGEST_MANIFEST ? damaged(source, name, 'is larger than 1 MiB') : handle.readFile(),
    );
  const data = await read(MANIFEST_FILE);
  const manifest = parseManifest(data.toString(), join(source, MANIFEST_FILE));
  // The manifest has all other checksums, so losing this file does not lose the backup.
  const sums = join(source, CHECKSUM_FILE);
  if ((await exists(sums)) && !(await read(CHECKSUM_FILE)).includes(checksum(data)))
    fail(
      `backup ${source} is damaged: ${MANIFEST_FILE} ${MISMATCH} in ${CHECKSUM_FILE}. Use another backup. If you have edited the manifest, delete ${sums}`,
    );
  return manifest;
}

export function withDisk<T>(
  { source, manifest: { parent } }: BackupSummary,
  disk: StoredDisk,
  work: (handle: FileHandle) => Promise<T>,
): Promise<T> {
  return withStored(source, disk, async (handle) => {
    const rawProblem =
      disk.size === disk.virtualSize ? undefined : `has ${disk.size} bytes instead of ${disk.virtualSize}`;
    const backing = parent && backingPath(parent.name, disk.name);
    const problem =
      disk.format === 'raw' ? rawProblem : await qcow2Problem(handle, disk.virtualSize, backing);
    return problem === undefined ? work(handle) : damaged(source, disk.name, problem);
  });
}

export function withStored<T>(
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

export function damaged(source: string, name: string, problem: string): never {
  failDamaged(`backup ${source}`, `${name} ${problem}`);
}
