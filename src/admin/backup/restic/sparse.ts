/** Writes a stream to a device or file that reads as zeros, and skips the blocks that contain only zeros. */
import type { FileHandle } from 'node:fs/promises';

const BLOCK = 64 * 1024;
const BUFFER = 64 * BLOCK;
/** Gigabytes of dirty pages would stall the other writers of the host. */
const SYNC_AFTER = 64 * BUFFER;
const ZEROS = Buffer.alloc(BLOCK);

/** The data is durable when this resolves. */
export async function writeSparse(file: FileHandle, input: AsyncIterable<Buffer>): Promise<void> {
  const buffer = Buffer.allocUnsafe(BUFFER);
  let filled = 0;
  let position = 0;
  let unsynced = 0;

  function isZero(at: number): boolean {
    const block = buffer.subarray(at, Math.min(at + BLOCK, filled));
    return block.equals(ZEROS.subarray(0, block.length));
  }

  async function flush(): Promise<void> {
    for (let start = 0; start < filled; start += BLOCK) {
      if (isZero(start)) continue;
      let end = start + BLOCK;
      while (end < filled && !isZero(end)) end += BLOCK;
      end = Math.min(end, filled);
      unsynced += end - start;
      while (start < end)
        start += (await file.write(buffer, start, end - start, position + start)).bytesWritten;
    }
    position += filled;
    filled = 0;
    if (unsynced < SYNC_AFTER) return;
    unsynced = 0;
    await file.datasync();
  }

  for await (const chunk of input)
    for (let taken = 0; taken < chunk.length;) {
      const length = chunk.copy(buffer, filled, taken);
      taken += length;
      filled += length;
      if (filled === BUFFER) await flush();
    }
  await flush();
  await file.sync();
}
