/** Saves backups in a restic repository, in the layout that snapshots.ts describes. */
import { createHash } from 'node:crypto';
import { fail } from '#src/admin/storage/node.ts';
import type { Millis } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import {
  closingFiles,
  configFile,
  FORMAT,
  type Manifest,
  type StateFile,
  type StoredDisk,
  stateFile,
} from '../manifest.ts';
import { type Environment, failureText, onAbort, startProgram } from '../programs.ts';
import type { BackupStore, BackupWriter, NbdDisk, Transfer } from '../store.ts';
import { type Repository, repositoryOf } from './location.ts';
import { checkRestic, queryRestic, startRestic } from './process.ts';
import { listRepository } from './reader.ts';
import { snapshotOptions, sourceOf } from './snapshots.ts';
import { END_OF_ARCHIVE, tarHeader, tarPadding } from './tar.ts';
import { startUpload, type Upload } from './upload.ts';

/** A discarded backup must not delay a shutdown. The next backup also removes the lock. */
const UNLOCK_MS: Millis = 5_000;

export function openResticStore(name: string, environment: Environment): BackupStore {
  const repository = repositoryOf(name, environment);
  async function check(): Promise<void> {
    const { code } = await startProgram(['nbdcopy', '--version'], ['ignore', 'ignore', 'pipe']).exited;
    if (code !== 0)
      fail('nbdcopy is not installed on this node. Install the package libnbd-bin (libnbd in RHEL)');
    // This removes only the locks of dead processes, which would block `restic forget` forever.
    await queryRestic(repository, ['unlock']);
    // This takes a lock, so it fails if the repository is read-only or is being pruned.
    await queryRestic(repository, ['cat', 'config']);
  }
  return {
    location: repository.location,
    check,
    async begin(guest, cluster, clusterId) {
      await check();
      return createWriter(repository, guest, cluster, clusterId);
    },
    list: (guests) => listRepository(repository, guests),
    async remove(backups, signal) {
      await queryRestic(repository, ['unlock']);
      signal.throwIfAborted();
      const args = ['forget', '--prune', ...backups.flatMap(({ parts }) => parts)];
      const restic = startRestic(repository, args, ['ignore', 'ignore', 'pipe']);
      using _ = onAbort(signal, restic.kill);
      await checkRestic(repository, 'remove old backups from', restic).finally(() => signal.throwIfAborted());
    },
  };
}

function createWriter(
  repository: Repository,
  guest: string,
  cluster: string,
  clusterId: string | undefined,
): BackupWriter {
  const files: StateFile[] = [];
  let config: Manifest['config'];
  const disks: StoredDisk[] = [];
  /** The members that follow the disks in the archive, and that the index repeats. */
  const trailer: Uint8Array[] = [];
  const now = (): Date => new Date(createClock().wall());
  let time = now();
  let upload: Upload | undefined;
  let isCommitted = false;

  /** The snapshot gets the time of its first disk, which is close to the backup's point in time. */
  async function archive(): Promise<Upload> {
    if (upload !== undefined) return upload;
    time = now();
    upload = await startUpload(repository, snapshotOptions({ cluster, clusterId, guest, time }, 'archive'));
    return upload;
  }

  function append(name: string, data: Uint8Array): void {
    trailer.push(tarHeader({ name, size: data.length }, time), data, tarPadding(data.length));
  }

  async function finish(output: Upload): Promise<void> {
    await output.write(Buffer.concat([...trailer, END_OF_ARCHIVE]));
    await output.finish();
  }

  return {
    async addFile(role, name, data) {
      files.push(stateFile(role, name, data));
      append(name, data);
    },
    async addConfig(data) {
      config = configFile(data);
      append(config.name, data);
    },
    async addDisk(disk, transfer = {}) {
      const { target, virtualSize: size } = disk;
      const name = `${target}.raw`;
      await uploading(await archive(), transfer, async (output) => {
        await output.write(tarHeader({ name, size }, time));
        const sha256 = await uploadDisk(disk, output, transfer);
        await output.write(tarPadding(size));
        disks.push({ target, format: 'raw', virtualSize: size, name, size, sha256 });
      });
    },
    async commit(description, transfer = {}) {
      const manifest: Manifest = {
        ...description,
        format: FORMAT,
        guest,
        files,
        disks,
        ...(config && { config }),
      };
      for (const [name, data] of closingFiles(manifest)) append(name, data);
      await uploading(await archive(), transfer, finish);
      upload = await startUpload(
        repository,
        snapshotOptions({ cluster, clusterId, uuid: manifest.uuid, guest, time }, 'index'),
      );
      await uploading(upload, transfer, finish);
      isCommitted = true;
      return { source: sourceOf(repository, { cluster, guest, time }), manifest };
    },
    async discard() {
      if (isCommitted || upload === undefined) return;
      await upload.abort();
      await queryRestic(repository, ['unlock'], UNLOCK_MS).catch(() => {});
    },
  };
}

/** After a failure, the archive is malformed, so restic must not save it. */
async function uploading(
  output: Upload,
  { signal }: Transfer,
  work: (output: Upload) => Promise<void>,
): Promise<void> {
  using _ = onAbort(signal, output.abort);
  try {
    signal?.throwIfAborted();
    await work(output);
  } catch (error) {
    await output.abort();
    signal?.throwIfAborted();
    throw error;
  }
}

/** Returns the checksum. */
async function uploadDisk(disk: NbdDisk, output: Upload, { onProgress, signal }: Transfer): Promise<string> {
  signal?.throwIfAborted();
  const escaped = (path: string): string => path.split('/').map(encodeURIComponent).join('/');
  const uri = `nbd+unix:///${escaped(disk.exportName)}?socket=${escaped(disk.socket)}`;
  const nbdcopy = startProgram(['nbdcopy', '--request-size=4194304', uri, '-'], ['ignore', 'pipe', 'pipe']);
  using _ = onAbort(signal, nbdcopy.kill);
  const hash = createHash('sha256');
  let remaining = disk.virtualSize;
  try {
    for await (const chunk of nbdcopy.child.stdout ?? []) {
      remaining -= chunk.length;
      if (remaining < 0)
        fail(`cannot read the disk ${disk.target}: it is larger than ${disk.virtualSize} bytes`);
      hash.update(chunk);
      await output.write(chunk);
      onProgress?.(remaining);
    }
    const { code, stderr } = await nbdcopy.exited;
    if (code !== 0) fail(`cannot read the disk ${disk.target}: ${failureText('nbdcopy', code, stderr)}`);
    if (remaining > 0) fail(`cannot read the disk ${disk.target}: it ended ${remaining} bytes early`);
    return hash.digest('hex');
  } finally {
    await nbdcopy.kill();
  }
}
