/**
 * Writes backups to a directory. A backup gets its final name by an atomic rename once it is durable, so an interruption
 * leaves only an `incomplete-*` directory, which the guest's next backup removes.
 */
import { type FileHandle, mkdir, mkdtemp, open, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { HostError } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { errorCode, hostError } from '#src/host/host-error.ts';
import { fail } from '../../storage/node.ts';
import {
  CONFIG_FILE,
  closingFiles,
  configFile,
  FORMAT,
  INCREMENTAL_FORMAT,
  type Manifest,
  type ParentReference,
  type StateFile,
  type StoredDisk,
  stateFile,
} from '../manifest.ts';
import {
  type Amounts,
  type BackupStore,
  type BackupSummary,
  type BackupWriter,
  type NbdDisk,
  type Transfer,
  UnusableParent,
} from '../store.ts';
import { openChain, referenceTo } from './chain.ts';
import { copyChanges } from './changes.ts';
import { type Contents, withContents } from './contents.ts';
import { convert, qcow2Problem, sha256OfFile, syncPath } from './images.ts';
import { backingPath, backupName, COMPARING_FILE, guestDirectory, INCOMPLETE, namesIn } from './layout.ts';
import { tryLock } from './lock.ts';
import { findBasis } from './parent.ts';
import { listDirectory } from './reader.ts';
import { removable, remove, removeBackups } from './removal.ts';
import { keepingReserve, requirePrivate, requireReserve, requireTarget, targetFull } from './target.ts';
import { requireUnmarked } from './verification.ts';

export function openDirectoryStore(path: string, fstab = '/etc/fstab'): BackupStore {
  // An unset shell variable must not select the working directory.
  if (path === '') fail('the backup target is empty. Specify a directory or a restic repository');
  const directory = resolve(path);
  return {
    location: directory,
    check: () =>
      explaining(directory, undefined, async () => {
        await requireTarget(directory, fstab);
        await probe(directory);
      }),
    begin: (guest) =>
      explaining(directory, undefined, async () => {
        await requireTarget(directory, fstab);
        return begin(directory, guest);
      }),
    list: (guests) => listDirectory(directory, guests),
    removable,
    remove: (backups, signal, onKept) =>
      explaining(directory, signal, () => removeBackups(backups, signal, onKept)),
  };
}

/** No guest's directory begins with a dot, so this does not disturb a backup in progress. */
async function probe(directory: string): Promise<void> {
  await requireReserve(directory);
  const path = await mkdtemp(join(directory, '.picket-check-'));
  try {
    await requirePrivate(path);
    await using lock = await takeLock(path, 'a guest');
    await lock.writeFile('\n');
    await lock.sync();
  } finally {
    await rm(path, { recursive: true, force: true });
  }
}

async function begin(directory: string, guest: string): Promise<BackupWriter> {
  const parent = guestDirectory(directory, guest);
  await mkdir(parent, 0o700).catch((error: unknown) => {
    if (errorCode(error) !== 'EEXIST') throw error;
  });
  const lock = await takeLock(parent, guest);
  let partial: string | undefined;
  async function discard(): Promise<void> {
    if (partial !== undefined) await rm(partial, { recursive: true, force: true }).catch(() => {});
    await lock.close().catch(() => {});
  }
  try {
    for (const name of await namesIn(parent))
      if (name.startsWith(INCOMPLETE)) await remove(join(parent, name));
    await requireReserve(directory);
    partial = await mkdtemp(join(parent, INCOMPLETE));
    await requirePrivate(partial);
    return createWriter(directory, guest, partial, discard);
  } catch (error) {
    await discard();
    throw error;
  }
}

async function takeLock(parent: string, guest: string): Promise<FileHandle> {
  const lock = await tryLock(parent);
  if (lock !== undefined) return lock;
  throw new HostError(
    'EBUSY',
    `another backup of ${guest} is writing to ${parent}, or the file server has kept the lock of a crashed node. Try again when it has finished, or when that node has rebooted`,
  );
}

const imageName = (target: string): string => `${encodeURIComponent(target)}.qcow2`;

function createWriter(
  directory: string,
  guest: string,
  partial: string,
  discard: () => Promise<void>,
): BackupWriter {
  const comparing = join(dirname(partial), COMPARING_FILE);
  const files: StateFile[] = [];
  let basedOn: ParentReference | undefined;
  let config: Manifest['config'];
  const disks: Omit<StoredDisk, 'sha256'>[] = [];

  async function write(name: string, data: Uint8Array): Promise<void> {
    await using file = await open(join(partial, name), 'wx', 0o600);
    await file.writeFile(data);
    await file.sync();
  }

  async function addDisk(disk: NbdDisk, transfer: Transfer): Promise<void> {
    const { target, virtualSize, socket, exportName } = disk;
    const name = imageName(target);
    const path = join(partial, name);
    // qemu-img would create the file with the mode 0644.
    await write(name, new Uint8Array());
    // The driver is explicit, because the guest's data may itself look like an image.
    const server = { type: 'unix', path: socket };
    const source = { driver: 'raw', file: { driver: 'nbd', server, export: exportName } };
    const args = ['-O', 'qcow2', `json:${JSON.stringify(source)}`];
    const { code, reason } = await keepingReserve(createClock(), directory, transfer.signal, (signal) =>
      convert({ ...transfer, signal, args, target: path, virtualSize }),
    );
    if (/No space left on device|Disk quota exceeded/.test(reason) && !reason.includes('while reading'))
      throw targetFull(directory, reason);
    if (code !== 0) fail(`cannot copy ${target} of ${guest} to ${directory}: ${reason}`);
    await using file = await open(path, 'r');
    await file.sync();
    await requireReserve(directory);
    const problem = await qcow2Problem(file, virtualSize);
    if (problem !== undefined) fail(`the copy of ${target} of ${guest} ${problem}. Run the backup again`);
    disks.push({ target, format: 'qcow2', virtualSize, name, size: (await file.stat()).size });
  }

  async function addChanges(disk: NbdDisk, parent: BackupSummary, transfer: Transfer): Promise<Amounts> {
    const { target, virtualSize } = disk;
    const name = imageName(target);
    basedOn = referenceTo(parent);
    const backing = backingPath(basedOn.name, name);
    await using file = await open(join(partial, name), 'wx', 0o600);
    // The file is created in advance, because a stalled worker is killed. It already exists for the second disk.
    if (disk.bitmap === undefined)
      await writeFile(comparing, '', { flag: 'wx', mode: 0o600 }).catch(() => {});
    const amounts = await keepingReserve(createClock(), directory, transfer.signal, (signal) => {
      const copy = (earlier?: Contents) => copyChanges(disk, file, backing, { ...transfer, signal }, earlier);
      return disk.bitmap === undefined ? withContents(parent, target, signal, copy) : copy();
    });
    await file.sync();
    await requireReserve(directory);
    disks.push({ target, format: 'qcow2', virtualSize, name, size: (await file.stat()).size });
    return amounts;
  }

  /** All disks of a backup have the same parent. */
  async function removeOverlays(unfinished: NbdDisk): Promise<void> {
    for (const { target } of [...disks.splice(0), unfinished]) await rm(join(partial, imageName(target)));
    basedOn = undefined;
  }

  async function hashDisks(transfer: Transfer, mayBeParent: boolean): Promise<readonly StoredDisk[]> {
    const hashed: StoredDisk[] = [];
    for (const [index, disk] of disks.entries()) {
      const later = disks.slice(index + 1).reduce((sum, { virtualSize }) => sum + virtualSize, 0);
      const onProgress = (left: number): void =>
        transfer.onProgress?.(later + (disk.virtualSize * left) / disk.size);
      await using file = await open(join(partial, disk.name), 'r');
      const sha256 = await sha256OfFile(file, { ...transfer, onProgress });
      hashed.push({
        ...disk,
        sha256,
        ...(mayBeParent && { modified: (await file.stat()).mtime.toISOString() }),
      });
    }
    return hashed;
  }

  async function publish(manifest: Manifest): Promise<string> {
    for (const [name, data] of closingFiles(manifest)) await write(name, data);
    await syncPath(partial);
    // Neither an operator's script that deletes the parent nor a verification takes the lock.
    if (manifest.parent !== undefined)
      await openChain({ source: partial, manifest })
        .then(requireUnmarked)
        .catch(() =>
          fail(
            `an earlier backup of ${guest} was removed, changed or found damaged during this incremental backup. Run the backup again`,
          ),
        );
    const parent = dirname(partial);
    const taken = await namesIn(parent);
    let count = 1;
    while (taken.includes(backupName(manifest.time, count))) count++;
    const source = join(parent, backupName(manifest.time, count));
    await rename(partial, source);
    if (manifest.tracking !== undefined) await rm(comparing).catch(() => {});
    await syncPath(parent);
    await syncPath(directory);
    return source;
  }

  return {
    addFile: (role, name, data) =>
      explaining(directory, undefined, async () => {
        const file = stateFile(role, name, data);
        await write(name, data);
        files.push(file);
      }),
    addConfig: (data) =>
      explaining(directory, undefined, async () => {
        await write(CONFIG_FILE, data);
        config = configFile(data);
      }),
    addDisk: (disk, transfer = {}) => explaining(directory, transfer.signal, () => addDisk(disk, transfer)),
    increments: {
      findBasis: (origin, count) => findBasis(dirname(partial), origin, count),
      addChanges: (disk, parent, transfer = {}) =>
        explaining(directory, transfer.signal, () =>
          addChanges(disk, parent, transfer).catch(async (error: unknown) => {
            if (error instanceof UnusableParent) await removeOverlays(disk);
            throw error;
          }),
        ),
    },
    commit: (description, transfer = {}) =>
      explaining(directory, transfer.signal, async () => {
        const hashed = await hashDisks(transfer, description.tracking !== undefined);
        const manifest: Manifest = {
          ...description,
          format: basedOn === undefined ? FORMAT : INCREMENTAL_FORMAT,
          ...(basedOn && { parent: basedOn }),
          guest,
          files,
          disks: hashed,
          ...(config && { config }),
        };
        const source = await publish(manifest);
        await discard();
        return { source, manifest };
      }),
    discard,
  };
}

async function explaining<T>(
  directory: string,
  signal: AbortSignal | undefined,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    signal?.throwIfAborted();
    if (error instanceof HostError) throw error;
    const code = errorCode(error);
    if (code === 'ENOSPC') throw targetFull(directory, 'the file system is full');
    if (code === 'EDQUOT') throw targetFull(directory, 'the disk quota is exceeded');
    const { message } = hostError(error, `write to ${directory}`);
    return fail(`${message}. Verify that its file system is mounted, and that root can write to it`);
  }
}
