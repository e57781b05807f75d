/** Copies the changed clusters of an exported disk to an overlay. The memory does not depend on their number. */
import type { FileHandle } from 'node:fs/promises';
import { connect } from 'node:net';
import { errorMessage } from '#src/base/ports.ts';
import { fail } from '../../storage/node.ts';
import { onAbort } from '../programs.ts';
import type { NbdDisk, Transfer } from '../store.ts';
import { type NbdClient, openNbd } from './nbd-client.ts';
import { CLUSTER, type Cluster, writeOverlay } from './overlay.ts';

/** QEMU processes this many requests of a client concurrently. */
const READS = 16;
const LONGEST_READ = 8 * CLUSTER;
/** The part of the disk whose bitmap is requested at a time. */
const WINDOW = 2 ** 30;

type Range = readonly [offset: number, length: number];

/** Returns the number of bytes that were read. */
export async function copyChanges(
  { target, socket, exportName, bitmap, virtualSize }: Required<NbdDisk>,
  file: FileHandle,
  backing: string,
  { signal, onProgress }: Transfer,
): Promise<number> {
  let bytesRead = 0;
  async function* clusters(): AsyncGenerator<Cluster> {
    const stream = connect(socket);
    using _ = onAbort(signal, async () => void stream.destroy());
    try {
      const client = await openNbd(stream, exportName, bitmap);
      if (client.size !== virtualSize) fail(`the disk has ${client.size} bytes instead of ${virtualSize}`);
      for await (const { offset, data } of readAhead(client, dirtyRanges(client))) {
        for (let at = 0; at < data.length; at += CLUSTER)
          yield { offset: offset + at, data: data.subarray(at, at + CLUSTER) };
        bytesRead += data.length;
        onProgress?.(virtualSize - offset - data.length);
      }
    } catch (error) {
      signal?.throwIfAborted();
      fail(`cannot read the changes of ${target}: ${errorMessage(error)}. Run the backup again`);
    } finally {
      stream.destroy();
    }
  }
  await writeOverlay(file, virtualSize, backing, clusters());
  onProgress?.(0);
  return bytesRead;
}

async function* dirtyRanges({ size, extents }: NbdClient): AsyncGenerator<Range> {
  for (let offset = 0; offset < size;)
    for (const { length, isDirty } of await extents(offset, Math.min(WINDOW, size - offset))) {
      const end = Math.min(offset + length, size);
      if (end % CLUSTER !== 0 && end !== size) fail('the bitmap does not consist of whole clusters');
      for (; isDirty && offset < end; offset += LONGEST_READ)
        yield [offset, Math.min(LONGEST_READ, end - offset)];
      offset = end;
    }
}

/** Yields the ranges in order. Their buffers are reused. */
async function* readAhead(client: NbdClient, ranges: AsyncIterable<Range>): AsyncGenerator<Cluster> {
  const buffers = Buffer.allocUnsafe(READS * LONGEST_READ);
  const reads: Promise<Cluster>[] = [];
  let count = 0;
  for await (const [offset, length] of ranges) {
    const start = (count++ % READS) * LONGEST_READ;
    const data = buffers.subarray(start, start + length);
    const read = client.read(offset, data).then(() => ({ offset, data }));
    // The failure is thrown when this read is the oldest.
    read.catch(() => {});
    if (reads.push(read) === READS) yield* reads.splice(0, 1);
  }
  yield* reads;
}
