/**
 * Reads the clusters of a disk in a chain, for a comparison. Each image is read once and sequentially, which also yields
 * its checksum. With qemu-nbd, the checksums would require a second pass over the target.
 */
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage } from '#src/base/ports.ts';
import { hostError } from '#src/host/host-error.ts';
import { fail } from '../../storage/node.ts';
import { type BackupSummary, UnusableParent } from '../store.ts';
import { type Layer, openChain, withLayers } from './chain.ts';
import { damaged, MISMATCH } from './files.ts';
import { hashedChunks, QCOW2_MAGIC } from './images.ts';
import { CLUSTER, CLUSTER_BITS, READS_AS_ZEROS, TABLE_SPAN } from './overlay.ts';
import { markingDamage } from './verification.ts';

/** Each image of the chain has two such buffers. */
const CHUNK_BYTES = 16 * CLUSTER;
const POSITION_MASK = 0x00ff_ffff_ffff_fe00n;
/** Picket does not compress images, but an operator may have. The other bits of such an entry have another meaning. */
const COMPRESSED = 1n << 62n;

/** The result is valid until the next call. It may be incomplete, and then differs from every cluster. */
type ReadCluster = () => Promise<Buffer>;

/** Only one call may be in progress at a time. */
export interface Contents {
  /**
   * Returns the clusters with data in the TABLE_SPAN from `start`, by their offset in the disk. The others are zeros.
   * The clusters must be read in ascending order.
   */
  clustersFrom(start: number): Promise<ReadonlyMap<number, ReadCluster>>;
}

interface Image {
  /** Replaces the clusters that this image overrides. */
  overlay(start: number, clusters: Map<number, ReadCluster>): Promise<void>;
  verify(): Promise<unknown>;
}

/** Resolves only if all images match their checksums. Any fault of the chain is thrown as UnusableParent. */
export async function withContents<T>(
  parent: BackupSummary,
  target: string,
  signal: AbortSignal,
  work: (contents: Contents) => Promise<T>,
): Promise<T> {
  function unusable(error: unknown): never {
    signal.throwIfAborted();
    throw new UnusableParent(errorMessage(error));
  }
  async function compare(layers: readonly Layer[]): Promise<T> {
    const images: Image[] = [];
    for (const layer of layers) images.push(await openImage(layer, signal, unusable).catch(unusable));
    const result = await work({
      async clustersFrom(start) {
        const clusters = new Map<number, ReadCluster>();
        for (const image of images.toReversed()) await image.overlay(start, clusters);
        return clusters;
      },
    });
    for (const image of images) await image.verify();
    return result;
  }
  const disk =
    parent.manifest.disks.find((one) => one.target === target) ??
    unusable(`${parent.source} lacks ${target}`);
  // The errors of `work` bypass `withLayers`, which would report them as errors of an image.
  const [outcome] = await openChain(parent)
    .then((chain) => withLayers(chain, disk, (layers) => Promise.allSettled([compare(layers)] as const)))
    .catch(unusable);
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

async function openImage(
  layer: Layer,
  signal: AbortSignal,
  unusable: (error: unknown) => never,
): Promise<Image> {
  const { member, image, handle } = layer;
  const path = join(member.source, image.name);
  const l1Position = (await l1PositionOf(handle)) ?? fail(`${path} has a format that Picket cannot compare`);
  const reading = <T>(work: Promise<T>): Promise<T> =>
    markingDamage(member, signal, work).catch((error: unknown) => unusable(hostError(error, `read ${path}`)));

  async function table(position: number, length: number): Promise<Buffer> {
    if (position + length > image.size) damaged(member.source, image.name, 'has a table beyond its end');
    const data = Buffer.alloc(length);
    for (let done = 0; done < length;)
      done +=
        (await handle.read(data, done, length - done, position + done)).bytesRead ||
        damaged(member.source, image.name, 'was truncated');
    return data;
  }

  async function* verifiedChunks(): AsyncGenerator<Buffer, void> {
    if ((yield* hashedChunks(handle, { signal }, CHUNK_BYTES)) !== image.sha256)
      damaged(member.source, image.name, MISMATCH);
  }

  const chunks = verifiedChunks();
  let chunk: Buffer = Buffer.alloc(0);
  let chunkStart = 0;
  /** qemu-img and `writeOverlay` both store the clusters in the order of the disk, so this never has to go back. */
  async function readForward(position: number): Promise<Buffer> {
    while (position >= chunkStart + chunk.length) {
      const next = await reading(chunks.next());
      if (next.done) return Buffer.alloc(0);
      [chunkStart, chunk] = [chunkStart + chunk.length, next.value];
    }
    const at = position - chunkStart;
    return at < 0 ? Buffer.alloc(0) : chunk.subarray(at, at + CLUSTER);
  }

  const l1 = await reading(table(l1Position, 8 * Math.ceil(image.virtualSize / TABLE_SPAN)));
  return {
    async overlay(start, clusters) {
      const l2Position = Number(l1.readBigUInt64BE((8 * start) / TABLE_SPAN) & POSITION_MASK);
      if (l2Position === 0) return;
      const l2 = await reading(table(l2Position, CLUSTER));
      for (
        let at = 0, offset = start;
        at < CLUSTER && offset < image.virtualSize;
        at += 8, offset += CLUSTER
      ) {
        const entry = l2.readBigUInt64BE(at);
        const position = Number(entry & POSITION_MASK);
        if ((entry & COMPRESSED) !== 0n) clusters.set(offset, async () => Buffer.alloc(0));
        else if ((entry & READS_AS_ZEROS) !== 0n) clusters.delete(offset);
        else if (position !== 0) clusters.set(offset, () => readForward(position));
      }
    },
    verify: () => readForward(Infinity),
  };
}

/** Returns undefined unless the image has the cluster size of Picket's images, and no incompatible feature. */
async function l1PositionOf(handle: FileHandle): Promise<number | undefined> {
  const { buffer: header } = await handle.read(Buffer.alloc(80), 0, 80, 0);
  const isPlain =
    header.readUInt32BE(0) === QCOW2_MAGIC &&
    header.readUInt32BE(20) === CLUSTER_BITS &&
    header.readBigUInt64BE(72) === 0n;
  return isPlain ? Number(header.readBigUInt64BE(40)) : undefined;
}
