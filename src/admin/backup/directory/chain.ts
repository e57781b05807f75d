/** Finds the backups that an incremental backup depends on. They are always subdirectories of the same directory. */
import { type FileHandle, lstat, readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { errorMessage } from '#src/base/ports.ts';
import { hostError } from '#src/host/host-error.ts';
import { fail } from '../../storage/node.ts';
import type { Manifest, ParentReference, StoredDisk } from '../manifest.ts';
import type { BackupSummary } from '../store.ts';
import { damaged, readManifest, withDisk } from './files.ts';
import { INCOMPLETE } from './layout.ts';

/** A backup, followed by its parent and so on. The last one is a full backup. */
export type Chain = readonly BackupSummary[];

export interface Layer {
  readonly member: BackupSummary;
  readonly image: StoredDisk;
  readonly handle: FileHandle;
}

interface Sibling {
  readonly source: string;
  /** Undefined if it is missing or unreadable. */
  readonly manifest: Manifest | undefined;
}

/** Returns the subdirectories of a guest's directory with any name, because an operator may have renamed a backup. */
export async function siblingsIn(directory: string): Promise<readonly Sibling[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error: unknown) =>
    Promise.reject(hostError(error, `list ${directory}`)),
  );
  const found: Sibling[] = [];
  for (const entry of entries) {
    if (!entry.isDirectory() || entry.name.startsWith(INCOMPLETE)) continue;
    const source = join(directory, entry.name);
    found.push({ source, manifest: await readManifest(source).catch(() => undefined) });
  }
  return found;
}

/** Refuses any damage to the chain's images that is evident without reading them. */
export async function openChain(backup: BackupSummary): Promise<Chain> {
  for (const disk of backup.manifest.disks) await withDisk(backup, disk, async () => {});
  const chain = [backup];
  try {
    for (let child = backup; child.manifest.parent !== undefined;) {
      const parent = await parentOf(child.source, child.manifest.parent);
      // This also prevents a cycle.
      if (parent.manifest.time >= child.manifest.time)
        fail(`${parent.source} is not older than ${child.source}. Use another backup`);
      for (const disk of backup.manifest.disks) await withDisk(parent, diskIn(parent, disk), async () => {});
      chain.push(parent);
      child = parent;
    }
  } catch (error) {
    fail(
      `backup ${backup.source} is incremental, and requires the backups before it: ${errorMessage(error)}`,
    );
  }
  return chain;
}

async function parentOf(child: string, { name, id }: ParentReference): Promise<BackupSummary> {
  // The operator may have specified a symbolic link, such as `latest`.
  const directory = dirname((await lstat(child)).isSymbolicLink() ? await realpath(child) : child);
  const expected = join(directory, name);
  if ((await lstat(expected).catch(() => undefined))?.isDirectory()) {
    const manifest = await readManifest(expected);
    if (manifest.tracking?.id === id) return { source: expected, manifest };
  }
  for (const { source, manifest } of await siblingsIn(directory))
    if (manifest?.tracking?.id === id) return { source, manifest };
  return fail(`${expected} is missing or was replaced. Copy that directory back, or use another backup`);
}

/** Opens the images of one disk, in the order of the chain. */
export function withLayers<T>(
  chain: Chain,
  disk: StoredDisk,
  work: (layers: readonly Layer[]) => Promise<T>,
): Promise<T> {
  async function openBelow(layers: readonly Layer[]): Promise<T> {
    const member = chain[layers.length];
    if (member === undefined) return work(layers);
    const image = diskIn(member, disk);
    return withDisk(member, image, (handle) => openBelow([...layers, { member, image, handle }]));
  }
  return openBelow([]);
}

/** Returns the image of the same disk in a member of the chain. */
function diskIn({ source, manifest }: BackupSummary, disk: StoredDisk): StoredDisk {
  const fields = ['target', 'name', 'format', 'virtualSize'] as const;
  return (
    manifest.disks.find((other) => fields.every((field) => other[field] === disk[field])) ??
    damaged(source, disk.name, 'is not the disk that the later backups refer to')
  );
}

export function referenceTo({ source, manifest }: BackupSummary): ParentReference {
  return { name: basename(source), id: manifest.tracking?.id ?? fail(`${source} cannot be a parent`) };
}
