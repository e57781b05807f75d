/** Copies the changed clusters of an exported disk to an overlay. The memory does not depend on their number. */
import type { FileHandle } from 'node:fs/promises';
import { connect } from 'node:net';
import { errorMessage } from '#src/base/ports.ts';
import { fail } from '../../storage/node.ts';
import { onAbort } from '../programs.ts';
import { type Amounts, type NbdDisk, type Transfer, UnusableParent } from '../store.ts';
import type { Contents } from './contents.ts';
import { type NbdClient, openNbd } from './nbd-client.ts';
import { CLUSTER, type Cluster, TABLE_SPAN, writeOverlay, ZEROS } from './overlay.ts';

/** QEMU processes this many requests of a client concurrently. */
const READS = 16;
const LONGEST_READ = 8 * CLUSTER;

type Range = readonly [offset: number, length: number];

/** A disk without a bitmap requires `earlier`. Every cluster that has data in either of them is then compared. */
export async function copyChanges(
  { target, socket, exportName, bitmap, virtualSize }: NbdDisk,
  file: FileHandle,
  backing: string,
  { signal, onProgress }: Transfer,
  earlier?: Contents,
): Promise<Amounts> {
  let [bytesRead, bytesChanged] = [0, 0];
  const buffers = Buffer.allocUnsafe(READS * LONGEST_READ);

  async function* changesFrom(client: NbdClient, start: number): AsyncGenerator<Cluster> {
    const stored = await earlier?.clustersFrom(start);
    const candidates = new Set(stored?.keys()).union(await reportedClusters(client, start));
    for await (const { offset, data } of readAhead(client, rangesOf(candidates, virtualSize), buffers)) {
      for (let at = 0; at < data.length; at += CLUSTER) {
        const cluster = { offset: offset + at, data: data.subarray(at, at + CLUSTER) };
        const previous = stored && ((await stored.get(cluster.offset)?.()) ?? ZEROS);
        if (previous?.subarray(0, cluster.data.length).equals(cluster.data)) continue;
        bytesChanged += cluster.data.length;
        yield cluster;
      }
      bytesRead += data.length;
      onProgress?.(virtualSize - offset - data.length);
    }
  }

  async function* clusters(): AsyncGenerator<Cluster> {
    const stream = connect(socket);
    using _ = onAbort(signal, async () => void stream.destroy());
    try {
      const client = await openNbd(stream, exportName, bitmap);
      if (client.size !== virtualSize) fail(`the disk has ${client.size} bytes instead of ${virtualSize}`);
      for (let start = 0; start < virtualSize; start += TABLE_SPAN) yield* changesFrom(client, start);
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof UnusableParent) throw error;
      fail(`cannot read the changes of ${target}: ${errorMessage(error)}. Run the backup again`);
    } finally {
      stream.destroy();
    }
  }
  await writeOverlay(file, virtualSize, backing, clusters());
  onProgress?.(0);
  return { bytesRead, bytesChanged };
}

/** Returns the offsets of the clusters in one TABLE_SPAN that overlap an extent that must be read. */
async function reportedClusters({ size, extents }: NbdClient, start: number): Promise<ReadonlySet<number>> {
  const found = new Set<number>();
  const limit = Math.min(start + TABLE_SPAN, size);
  for (let offset = start; offset < limit;)
    for (const { length, mustRead } of await extents(offset, limit - offset)) {
      const end = Math.min(offset + length, limit);
      for (let at = offset - (offset % CLUSTER); mustRead && at < end; at += CLUSTER) found.add(at);
      offset = end;
    }
  return found;
}

/** Joins adjacent clusters, in ascending order. */
function rangesOf(clusters: ReadonlySet<number>, size: number): readonly Range[] {
  const ranges: [offset: number, length: number][] = [];
  for (const offset of Float64Array.from(clusters).sort()) {
    const [last, length] = [ranges.at(-1), Math.min(CLUSTER, size - offset)];
    if (last !== undefined && last[0] + last[1] === offset && last[1] < LONGEST_READ) last[1] += length;
    else ranges.push([offset, length]);
  }
  return ranges;
}

/** Yields the ranges in order. Their buffers are reused. */
async function* readAhead(
  client: NbdClient,
  ranges: readonly Range[],
  buffers: Buffer,
): AsyncGenerator<Cluster> {
  const reads: Promise<Cluster>[] = [];
  for (const [index, [offset, length]] of ranges.entries()) {
    const start = (index % READS) * LONGEST_READ;
    const data = buffers.subarray(start, start + length);
    const read = client.read(offset, data).then(() => ({ offset, data }));
    // The failure is thrown when this read is the oldest.
    read.catch(() => {});
    if (reads.push(read) === READS) yield* reads.splice(0, 1);
  }
  yield* reads;
}
