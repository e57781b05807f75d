/** Decides whether the next backup of a guest may extend a chain, without reading the chain's images. */
import { hash } from 'node:crypto';
import { lstat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { errorMessage } from '#src/base/ports.ts';
import { fail } from '../../storage/node.ts';
import type { Description } from '../manifest.ts';
import type { BackupSummary, Basis } from '../store.ts';
import { type Chain, openChain, siblingsIn } from './chain.ts';
import { exists } from './files.ts';
import { BACKUP_NAME, COMPARING_FILE } from './layout.ts';
import { requireUnmarked } from './verification.ts';

/** Reading this much takes only seconds, so it is no reason to end the chain of a small guest. */
const NEGLIGIBLE_BYTES = 2 ** 30;

export async function findBasis(
  directory: string,
  { cluster, clusterId }: Pick<Description, 'cluster' | 'clusterId'>,
  count: number,
): Promise<Basis> {
  // Unlike the time, the sequence number is correct after a change of the clock.
  const [parent] = (await siblingsIn(directory))
    .flatMap(({ source, manifest }) =>
      manifest?.tracking && manifest.cluster === cluster && manifest.clusterId === clusterId
        ? { source, manifest, sequence: manifest.tracking.sequence }
        : [],
    )
    .sort((a, b) => b.sequence - a.sequence);
  if (parent === undefined)
    return { sequence: 0, reason: 'the target has no backup that this cluster has made with --incremental' };
  const sequence = parent.sequence + 1;
  try {
    const chain = await requireExtensible(parent);
    return isFullDue(parent.manifest.guest, sequence, chain.length - 1, count)
      ? { sequence, reason: 'the periodic full backup is due' }
      : { sequence, parent, comparisonObstacle: await comparisonObstacle(directory, chain) };
  } catch (error) {
    return { sequence, reason: errorMessage(error) };
  }
}

/**
 * A comparison can fail where a full backup succeeds, because it holds the guest's scratch space while it reads the whole
 * chain. A failure does not advance the sequence number, so the periodic full backup would never end such failures.
 */
async function comparisonObstacle(directory: string, chain: Chain): Promise<string | undefined> {
  if (await exists(join(directory, COMPARING_FILE))) return 'the previous comparison did not finish';
  const sizes = chain.map(({ manifest }) => manifest.disks.reduce((sum, { size }) => sum + size, 0));
  // A full backup writes the data once, and reads it back once. The size of a sparse disk can be far above its data.
  const limit = 2 * (sizes.at(-1) ?? 0) + NEGLIGIBLE_BYTES;
  return sizes.reduce((sum, size) => sum + size) > limit
    ? 'the chain is too large for a comparison'
    : undefined;
}

/**
 * Each guest has a fixed turn in a cycle of `count + 1` backups, so that guests that began together, or have migrated
 * together, do not all have their full backups in one night. A turn directly after a full backup is skipped.
 */
export function isFullDue(guest: string, sequence: number, increments: number, count: number): boolean {
  const turn = hash('sha256', guest, 'buffer').readUInt32BE();
  return increments >= count || (increments > 0 && (sequence + turn) % (count + 1) === 0);
}

async function requireExtensible(parent: BackupSummary): Promise<Chain> {
  const chain = await openChain(parent);
  await requireUnmarked(chain);
  for (const [index, { source, manifest }] of chain.entries()) {
    // Picket would find a renamed backup, but qemu-img would not.
    const name = basename(source);
    if (!BACKUP_NAME.test(name) || name !== (chain[index - 1]?.manifest.parent?.name ?? name))
      fail(`backup ${source} was renamed`);
    for (const disk of manifest.disks)
      if ((await lstat(join(source, disk.name))).mtime.toISOString() !== disk.modified)
        fail(`the modification time of ${join(source, disk.name)} has changed`);
  }
  return chain;
}
