/**
 * Writes a qcow2 overlay sequentially, without opening its backing file. The file consists of the header, the data with
 * an L2 table after each 512 MiB of the disk, the L1 table, and the refcounts (docs/interop/qcow2.rst in QEMU).
 */
import type { FileHandle } from 'node:fs/promises';
import { QCOW2_MAGIC } from './images.ts';

export const CLUSTER_BITS = 16;
export const CLUSTER: number = 1 << CLUSTER_BITS;
const TABLE_ENTRIES = CLUSTER / 8;
/** The part of the disk that one L2 table describes. */
export const TABLE_SPAN: number = TABLE_ENTRIES * CLUSTER;
const REFCOUNT_ORDER = 4;
const REFCOUNTS_PER_BLOCK = CLUSTER / 2;
const USED_ONCE = 1n << 63n;
/** Unlike an unallocated cluster, such a cluster hides the data of the backing file. */
export const READS_AS_ZEROS = 1n;
const HEADER_BYTES = 104;
const BACKING_FORMAT_EXTENSION = 0xe2792aca;
const BACKING_NAME_OFFSET = 128;
export const ZEROS: Buffer = Buffer.alloc(CLUSTER);
const BATCH_CLUSTERS = 64;
/** Gigabytes of dirty pages would delay every fsync on the same disk, including those of the ledger. */
const SYNC_CLUSTERS = 8 * BATCH_CLUSTERS;

export interface Cluster {
  /** The position in the disk. */
  readonly offset: number;
  /** Only the last cluster of the disk may be short. */
  readonly data: Buffer;
}

/** The file must be empty, and the clusters must be in ascending order. The caller syncs the file. */
export async function writeOverlay(
  file: FileHandle,
  virtualSize: number,
  backing: string,
  clusters: AsyncIterable<Cluster>,
): Promise<void> {
  const batch = Buffer.alloc(BATCH_CLUSTERS * CLUSTER);
  // The first cluster is reserved for the header.
  let count = 1;

  /** Pads the data to whole clusters, and returns its position in the file. */
  async function append(data: Buffer): Promise<bigint> {
    const position = BigInt(count * CLUSTER);
    for (let at = 0; at < data.length; at += CLUSTER) {
      const start = (count++ % BATCH_CLUSTERS) * CLUSTER;
      batch.fill(0, start + data.copy(batch, start, at, at + CLUSTER), start + CLUSTER);
      if (count % BATCH_CLUSTERS === 0) await writeAt(file, batch, (count - BATCH_CLUSTERS) * CLUSTER);
      if (count % SYNC_CLUSTERS === 0) await file.datasync();
    }
    return position;
  }

  const l1 = Buffer.alloc(8 * Math.ceil(virtualSize / TABLE_SPAN));
  const l2 = Buffer.alloc(CLUSTER);
  let table: number | undefined;
  async function closeTable(): Promise<void> {
    if (table !== undefined) l1.writeBigUInt64BE((await append(l2)) | USED_ONCE, 8 * table);
    l2.fill(0);
  }
  for await (const { offset, data } of clusters) {
    const next = Math.floor(offset / TABLE_SPAN);
    if (next !== table) await closeTable();
    table = next;
    const entry = data.equals(ZEROS) ? READS_AS_ZEROS : (await append(data)) | USED_ONCE;
    l2.writeBigUInt64BE(entry, 8 * ((offset / CLUSTER) % TABLE_ENTRIES));
  }
  await closeTable();
  const l1Position = await append(l1);
  const refcounts = await appendRefcounts(append, count);
  const unwritten = count % BATCH_CLUSTERS;
  await writeAt(file, batch.subarray(0, unwritten * CLUSTER), (count - unwritten) * CLUSTER);
  await writeAt(
    file,
    headerOf(virtualSize, backing, { position: l1Position, entries: l1.length / 8 }, refcounts),
    0,
  );
}

interface Table {
  readonly position: bigint;
  readonly entries: number;
}

/** Every cluster of the file is used exactly once, including those of the refcounts themselves. */
async function appendRefcounts(append: (data: Buffer) => Promise<bigint>, used: number): Promise<Table> {
  let blocks = 1;
  const total = (): number => used + blocks + Math.ceil(blocks / TABLE_ENTRIES);
  while (blocks * REFCOUNTS_PER_BLOCK < total()) blocks++;
  const ones = Buffer.alloc(CLUSTER, Uint8Array.of(0, 1));
  const table = Buffer.alloc(8 * blocks);
  for (let block = 0; block < blocks; block++)
    table.writeBigUInt64BE(
      await append(ones.subarray(0, 2 * (total() - block * REFCOUNTS_PER_BLOCK))),
      8 * block,
    );
  return { position: await append(table), entries: blocks };
}

function headerOf(virtualSize: number, backing: string, l1: Table, refcounts: Table): Buffer {
  const header = Buffer.alloc(CLUSTER);
  header.writeUInt32BE(QCOW2_MAGIC, 0);
  header.writeUInt32BE(3, 4);
  header.writeBigUInt64BE(BigInt(BACKING_NAME_OFFSET), 8);
  header.writeUInt32BE(header.write(backing, BACKING_NAME_OFFSET), 16);
  header.writeUInt32BE(CLUSTER_BITS, 20);
  header.writeBigUInt64BE(BigInt(virtualSize), 24);
  header.writeUInt32BE(l1.entries, 36);
  header.writeBigUInt64BE(l1.position, 40);
  header.writeBigUInt64BE(refcounts.position, 48);
  header.writeUInt32BE(Math.ceil(refcounts.entries / TABLE_ENTRIES), 56);
  header.writeUInt32BE(REFCOUNT_ORDER, 96);
  header.writeUInt32BE(HEADER_BYTES, 100);
  header.writeUInt32BE(BACKING_FORMAT_EXTENSION, HEADER_BYTES);
  header.writeUInt32BE(header.write('qcow2', HEADER_BYTES + 8), HEADER_BYTES + 4);
  return header;
}

/** A write to an almost full file system is partial, and only the next one fails. */
async function writeAt(file: FileHandle, data: Buffer, position: number): Promise<void> {
  for (let done = 0; done < data.length;)
    done += (await file.write(data, done, data.length - done, position + done)).bytesWritten;
}
