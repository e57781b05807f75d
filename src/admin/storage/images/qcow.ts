/** Reads the parts of qcow and qcow2 images whose truncation qemu-img does not report. */
import { inflateRawSync } from 'node:zlib';
import type { ImageFile } from './image-file.ts';

/** Version 1 of qcow has no check, and a missing table appears as unallocated space. */
export function endOfQcowTables(start: Buffer, virtualSize: number): number {
  const head = Buffer.concat([start], Math.max(start.length, 48));
  const entries = 2 ** head.readUInt8(33);
  const first = Number(head.readBigUInt64BE(40));
  const limit = first + 8 * Math.ceil(virtualSize / entries / 2 ** head.readUInt8(32));
  let end = Math.max(48, limit);
  for (let at = first; at + 8 <= Math.min(limit, head.length); at += 8) {
    const table = Number(head.readBigUInt64BE(at));
    if (table !== 0) end = Math.max(end, table + 8 * entries);
  }
  return end;
}

/**
 * Returns the file size that the compressed cluster at this disk position requires. The data has no checksum, and zeros
 * in place of its end often decompress without an error.
 */
export async function endOfCompressedCluster(
  { node, path, head }: ImageFile,
  position: number,
): Promise<number> {
  const read = async (offset: number): Promise<Uint8Array> =>
    (await node.read(path, offset)) ?? new Uint8Array();
  const entryAt = async (offset: number): Promise<bigint> =>
    Buffer.concat([await read(offset)], 8).readBigUInt64BE();
  const version = head.readUInt32BE(4);
  const clusterBits = version === 1 ? head.readUInt8(32) : head.readUInt32BE(20);
  const hasSubclusters = version === 3 && (head.readUInt8(79) & 0x10) !== 0;
  const entrySize = hasSubclusters ? 16 : 8;
  const entries = version === 1 ? 2 ** head.readUInt8(33) : 2 ** clusterBits / entrySize;
  const cluster = Math.floor(position / 2 ** clusterBits);
  const table = await entryAt(Number(head.readBigUInt64BE(40)) + 8 * Math.floor(cluster / entries));
  const entry = await entryAt(bits(table, 0, 56) + entrySize * (cluster % entries));
  if (version === 1) return bits(entry, 0, 63 - clusterBits) + bits(entry, 63 - clusterBits, 63);
  const offset = bits(entry, 0, 70 - clusterBits);
  const sectors = bits(entry, 70 - clusterBits, 62) + 1;
  // qcow2 records the length in sectors, but not every program pads the last sector.
  return isDeflateStream((await read(offset)).subarray(0, sectors * 512))
    ? offset
    : (Math.floor(offset / 512) + sectors) * 512;
}

function bits(value: bigint, from: number, to: number): number {
  return Number(BigInt.asUintN(to, value) >> BigInt(from));
}

const LARGEST_CLUSTER = 2 << 20;

function isDeflateStream(data: Uint8Array): boolean {
  try {
    return inflateRawSync(data, { maxOutputLength: LARGEST_CLUSTER }).length > 0;
  } catch {
    return false;
  }
}
