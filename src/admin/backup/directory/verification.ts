/** Compares the checksums of a chain. Damage is marked in the backup, so that it is neither extended nor counted. */
import { type FileHandle, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage } from '#src/base/ports.ts';
import { fail } from '../../storage/node.ts';
import { type StoredDisk, type StoredFile, smallFiles } from '../manifest.ts';
import type { BackupSummary, Transfer } from '../store.ts';
import type { Chain } from './chain.ts';
import { damaged, exists, MISMATCH, withStored } from './files.ts';
import { sha256OfFile } from './images.ts';
import { DAMAGED_FILE } from './layout.ts';

async function verifyFile(
  source: string,
  file: StoredFile,
  handle: FileHandle,
  transfer: Transfer,
): Promise<void> {
  if ((await sha256OfFile(handle, transfer)) !== file.sha256) damaged(source, file.name, MISMATCH);
}

/** The progress is in bytes of the file. */
export function verifyImage(
  member: BackupSummary,
  disk: StoredDisk,
  handle: FileHandle,
  transfer: Transfer,
): Promise<void> {
  return markingDamage(member, transfer.signal, verifyFile(member.source, disk, handle, transfer));
}

/** `reading` reads an image of that backup. */
export async function markingDamage<T>(
  { source }: BackupSummary,
  signal: AbortSignal | undefined,
  reading: Promise<T>,
): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    // The file system may be read-only.
    if (!signal?.aborted)
      await writeFile(join(source, DAMAGED_FILE), `${errorMessage(error)}\n`, {
        flag: 'wx',
        mode: 0o600,
      }).catch(() => {});
    throw error;
  }
}

/** A restore requires only the images of the earlier backups, so their other files are not read. */
export async function verifyChain(
  { source, manifest }: BackupSummary,
  chain: Chain,
  transfer: Transfer,
  verified: Set<string>,
): Promise<void> {
  let later = chain.flatMap((member) => member.manifest.disks).reduce((sum, { size }) => sum + size, 0);
  const scale = manifest.disks.reduce((sum, { virtualSize }) => sum + virtualSize, 0) / later;
  const onProgress = (left: number): void => transfer.onProgress?.((later + left) * scale);
  for (const member of chain) {
    for (const disk of member.manifest.disks) {
      later -= disk.size;
      const key = `${disk.sha256} ${join(member.source, disk.name)}`;
      if (verified.has(key)) continue;
      await withStored(member.source, disk, (handle) =>
        verifyImage(member, disk, handle, { ...transfer, onProgress }),
      );
      verified.add(key);
    }
    await rm(join(member.source, DAMAGED_FILE)).catch(() => {});
  }
  for (const file of smallFiles(manifest))
    await withStored(source, file, (handle) => verifyFile(source, file, handle, {}));
}

export async function requireUnmarked(chain: Chain): Promise<void> {
  for (const { source } of chain)
    if (await exists(join(source, DAMAGED_FILE)))
      fail(
        `backup ${source} has failed a verification. If you have repaired it, delete ${join(source, DAMAGED_FILE)}`,
      );
}
