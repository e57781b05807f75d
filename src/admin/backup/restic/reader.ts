/** Reads backups from a restic repository. It takes no lock, so it also works if the repository is full or read-only. */
import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { fail } from '#src/admin/storage/node.ts';
import { checksum } from '#src/base/checksum.ts';
import { errorMessage, HostError } from '#src/base/ports.ts';
import {
  failDamaged,
  LARGEST_STATE_FILE,
  MANIFEST_FILE,
  parseManifest,
  type StoredDisk,
  type StoredFile,
  smallFiles,
  USE_ANOTHER,
} from '../manifest.ts';
import { type Environment, onAbort } from '../programs.ts';
import type { ClusterIdentity } from '../selection.ts';
import type { Backup, ListedBackup, Transfer } from '../store.ts';
import { type Repository, refuseSecret, repositoryOf } from './location.ts';
import { checkRestic, startRestic } from './process.ts';
import {
  archiveSizes,
  listBackups,
  type Part,
  pathOf,
  type SavedBackup,
  selectBackup,
  sourceOf,
} from './snapshots.ts';
import { writeSparse } from './sparse.ts';
import { readTar, type TarReader } from './tar.ts';

/** The output of one `restic dump`. */
interface Download extends TarReader {
  /** Throws the error of restic, if that is why the archive ended. */
  check(): Promise<void>;
  /** An idle download does not keep the command from exiting. */
  setIdle(isIdle: boolean): void;
  close(): Promise<void>;
}

/** `source` follows the prefix, and is `REPOSITORY#SELECTOR`. */
export async function openResticBackup(
  source: string,
  environment: Environment,
  local?: ClusterIdentity,
): Promise<Backup> {
  refuseSecret(source);
  const at = source.includes('#') ? source.lastIndexOf('#') : source.length;
  const repository = repositoryOf(source.slice(0, at), environment);
  const selector = source.slice(at + 1);
  const saved = selectBackup(repository, await listBackups(repository), selector, local);
  const period = selector.replaceAll(/^[^/]*|\D/g, '');
  // A complete timestamp has 14 digits.
  return {
    ...(await readBackup(repository, saved)),
    latestOf: period.length < 14 ? period : undefined,
    skipped: saved.skipped,
  };
}

export async function listRepository(
  repository: Repository,
  guests?: readonly string[],
): Promise<readonly ListedBackup[]> {
  const [{ backups, unreadable }, sizes] = await Promise.all([
    listBackups(repository),
    archiveSizes(repository),
  ]);
  const listed = backups
    .filter(({ guest }) => guests?.includes(guest) ?? true)
    .map((saved): ListedBackup => {
      const source = sourceOf(repository, saved);
      const label = { ...saved, time: saved.time.toISOString() };
      return {
        source,
        guest: saved.guest,
        parts: [saved.archive, saved.index ?? []].flat(),
        ...(saved.index === undefined
          ? {
              origin: undefined,
              problem: `${source} is incomplete: it has no index, so it was interrupted or is still being written`,
            }
          : { origin: label }),
        label,
        isPinned: saved.isPinned === true,
        size: sizes.get(saved.archive),
        open: () => readBackup(repository, saved),
      };
    });
  if (guests !== undefined || unreadable === undefined) return listed;
  const problem = `${repository.location} has an unreadable snapshot: ${unreadable}. Run restic check`;
  const unknown = { guest: '', parts: [], origin: undefined, label: {}, isPinned: false, size: undefined };
  return [...listed, { ...unknown, source: repository.location, problem, open: async () => fail(problem) }];
}

async function readBackup(repository: Repository, saved: SavedBackup): Promise<Backup> {
  const source = sourceOf(repository, saved);
  const damaged = (cause: string): never => failDamaged(source, cause);
  const contents = await readSmallFiles(
    download(repository, saved, saved.index === undefined ? 'archive' : 'index'),
  );
  const text =
    contents.get(MANIFEST_FILE) ??
    fail(`${source} is incomplete: it has no ${MANIFEST_FILE}. ${USE_ANOTHER}`);
  const manifest = parseManifest(text.toString(), `${MANIFEST_FILE} of ${source}`);
  function contentOf({ name, sha256 }: StoredFile, members = contents): Buffer {
    const data = members.get(name) ?? damaged(`${name} is missing`);
    return checksum(data) === sha256 ? data : damaged(`the checksum of ${name} does not match`);
  }
  for (const file of manifest.files) contentOf(file);
  for (const { name, format, size, virtualSize } of manifest.disks)
    if (format !== 'raw' || size !== virtualSize) damaged(`${name} is not a raw image of the disk`);
  /** restic cannot seek, so the download of one disk continues for the next. */
  let paused: { readonly archive: Download; readonly next: StoredDisk } | undefined;

  async function* verified(
    archive: Download,
    disk: StoredDisk,
    { onProgress }: Transfer,
  ): AsyncGenerator<Buffer> {
    let member = await archive.next();
    while (member !== undefined && member.name !== disk.name) member = await archive.next();
    if (member === undefined) await archive.check();
    if (member?.size !== disk.size) damaged(`${disk.name} ${member ? 'has the wrong size' : 'is missing'}`);
    const hash = createHash('sha256');
    let remaining = disk.size;
    for await (const chunk of archive.data()) {
      hash.update(chunk);
      yield chunk;
      remaining -= chunk.length;
      onProgress?.(remaining);
    }
    if (remaining > 0) await archive.check();
    if (remaining > 0) damaged(`${disk.name} is truncated`);
    if (hash.digest('hex') !== disk.sha256) damaged(`the checksum of ${disk.name} does not match`);
  }

  return {
    source,
    manifest,
    readFile: async (file) => contentOf(file),
    async verify({ onProgress, signal } = {}) {
      signal?.throwIfAborted();
      const archive = download(repository, saved, 'archive');
      using _ = onAbort(signal, archive.close);
      let remaining = manifest.disks.reduce((sum, { size }) => sum + size, 0);
      try {
        for (const disk of manifest.disks)
          for await (const { length } of verified(archive, disk, {})) {
            remaining -= length;
            onProgress?.(remaining);
          }
        for (const members of [contents, await readSmallFiles(archive)])
          for (const file of smallFiles(manifest)) contentOf(file, members);
      } finally {
        await archive.close();
        signal?.throwIfAborted();
      }
    },
    async copyDisk(disk, path, transfer = {}) {
      const { signal } = transfer;
      signal?.throwIfAborted();
      const earlier = paused;
      paused = undefined;
      earlier?.archive.setIdle(false);
      const archive =
        earlier?.next.name === disk.name ? earlier.archive : download(repository, saved, 'archive');
      using _ = onAbort(signal, archive.close);
      try {
        if (earlier?.archive !== archive) await earlier?.archive.close();
        await using file = await open(path, 'r+');
        await writeSparse(file, verified(archive, disk, transfer));
        signal?.throwIfAborted();
      } catch (error) {
        await archive.close();
        signal?.throwIfAborted();
        throw error instanceof HostError
          ? error
          : fail(`cannot write ${disk.name} to ${path}: ${errorMessage(error)}`);
      }
      const next = manifest.disks[manifest.disks.findIndex(({ name }) => name === disk.name) + 1];
      if (next === undefined || paused !== undefined) return archive.close();
      archive.setIdle(true);
      paused = { archive, next };
    },
  };
}

function download(repository: Repository, saved: SavedBackup, part: Part): Download {
  const args = ['dump', '--no-lock', saved[part] ?? '', pathOf(saved.guest, part)];
  const restic = startRestic(repository, args, ['ignore', 'pipe', 'pipe']);
  const [stdout, stderr] = [restic.child.stdout, restic.child.stderr] as [Socket, Socket];
  // Node.js discards the output of a program that has exited, unless the stream has such a listener.
  stdout.on('readable', () => {});
  const chunks = stdout[Symbol.asyncIterator]();
  return {
    ...readTar(chunks),
    async check() {
      while (!(await chunks.next()).done);
      await checkRestic(repository, 'read from', restic);
    },
    setIdle(isIdle) {
      for (const handle of [restic.child, stdout, stderr]) handle[isIdle ? 'unref' : 'ref']();
    },
    close: restic.kill,
  };
}

async function readSmallFiles(archive: Download): Promise<ReadonlyMap<string, Buffer>> {
  const contents = new Map<string, Buffer>();
  try {
    for (let member = await archive.next(); member !== undefined; member = await archive.next()) {
      if (/^[a-z\d]+\.raw$/.test(member.name) || member.size > LARGEST_STATE_FILE) continue;
      const data = await buffer(archive.data());
      if (data.length === member.size) contents.set(member.name, data);
    }
    await archive.check();
    return contents;
  } finally {
    await archive.close();
  }
}
