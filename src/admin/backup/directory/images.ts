/** Copies, inspects and hashes the disk images of a directory backup, in constant memory. */
import { createHash } from 'node:crypto';
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { type Outcome, type ProgramOptions, runProgram } from '../programs.ts';
import type { Transfer } from '../store.ts';

const CHUNK_BYTES = 2 << 20;
export const QCOW2_MAGIC = 0x514649fb;
const EXTERNAL_DATA_FILE = 0x04;
const LARGEST_HEADER = 1 << 16;

/**
 * Yields the file in pieces, and returns its checksum. A piece is valid until the next one is requested, because one
 * buffer is read while the other is in use. The progress is in bytes of the file.
 */
export async function* hashedChunks(
  file: FileHandle,
  { onProgress, signal }: Transfer,
  chunkBytes: number = CHUNK_BYTES,
): AsyncGenerator<Buffer, string> {
  const { size } = await file.stat();
  const hash = createHash('sha256');
  let [current, next] = [Buffer.allocUnsafe(chunkBytes), Buffer.allocUnsafe(chunkBytes)];
  for (let offset = 0, length = 0; ; [current, next] = [next, current]) {
    signal?.throwIfAborted();
    const reading = file.read(next, 0, chunkBytes, offset);
    // The failure is thrown when the next piece is requested.
    reading.catch(() => {});
    hash.update(current.subarray(0, length));
    yield current.subarray(0, length);
    length = (await reading).bytesRead;
    if (length === 0) return hash.digest('hex');
    offset += length;
    onProgress?.(Math.max(0, size - offset));
  }
}

export async function sha256OfFile(file: FileHandle, transfer: Transfer): Promise<string> {
  for (const chunks = hashedChunks(file, transfer); ;) {
    const { done, value } = await chunks.next();
    if (done) return value;
  }
}

/**
 * Returns why the file is not a qcow2 image of that size that refers to no file but `backing`. qemu-img cannot be asked,
 * because some versions open an external data file even for `qemu-img info`.
 */
export async function qcow2Problem(
  file: FileHandle,
  virtualSize: number,
  backing?: string,
): Promise<string | undefined> {
  const { buffer: header } = await file.read(Buffer.alloc(80), 0, 80, 0);
  if (header.readUInt32BE(0) !== QCOW2_MAGIC) return 'is not a qcow2 image';
  if (header.readUInt32BE(4) !== 3) return 'is not a qcow2 image of version 3';
  if (backing === undefined && header.readBigUInt64BE(8) !== 0n) return 'refers to a backing file';
  if (backing !== undefined && (await backingName(file, header)) !== backing)
    return `does not have the backing file ${backing}`;
  if ((header.readUInt8(79) & EXTERNAL_DATA_FILE) !== 0) return 'refers to an external data file';
  if (header.readUInt32BE(32) !== 0) return 'is encrypted';
  const size = header.readBigUInt64BE(24);
  return size === BigInt(virtualSize) ? undefined : `holds a disk of ${size} bytes instead of ${virtualSize}`;
}

async function backingName(file: FileHandle, header: Buffer): Promise<string | undefined> {
  const [position, length] = [Number(header.readBigUInt64BE(8)), header.readUInt32BE(16)];
  if (position + length > LARGEST_HEADER) return undefined;
  return (await file.read(Buffer.alloc(length), 0, length, position)).buffer.toString();
}

export interface Copy extends Transfer, Pick<ProgramOptions, 'descriptors'> {
  /** The options of `qemu-img convert`, followed by the source. */
  readonly args: readonly string[];
  /** An absolute path that exists. */
  readonly target: string;
  readonly virtualSize: number;
}

export async function convert({ args, target, virtualSize, onProgress, ...options }: Copy): Promise<Outcome> {
  // Gigabytes of dirty pages would delay every fsync on the same disk, including those of the ledger.
  const cache = (await allowsDirectIo(target)) ? 'none' : 'writeback';
  return runProgram(['qemu-img', 'convert', '-p', '-t', cache, ...args, target], {
    ...options,
    onLine(line) {
      const percent = /\(([\d.]+)\/100%\)/.exec(line)?.[1];
      if (percent !== undefined) onProgress?.(virtualSize * (1 - Number(percent) / 100));
    },
  });
}

async function allowsDirectIo(path: string): Promise<boolean> {
  const file = await open(path, constants.O_RDONLY | constants.O_DIRECT).catch(() => undefined);
  await file?.close();
  return file !== undefined;
}

/** qemu-img ignores a failure of its final flush. */
export async function syncPath(path: string): Promise<void> {
  await using file = await open(path, 'r');
  await file.sync();
}
