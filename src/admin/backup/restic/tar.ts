/**
 * Writes and reads the subset of GNU tar that a backup needs: regular files of any size, without directories.
 * `tar-stream` 3.3.0 is not simpler, because it can write PAX headers, which Picket 0.3.0 cannot read, and using
 * it only for reading would add 13 packages and a stream adapter to save about 20 lines.
 */
import { buffer } from 'node:stream/consumers';
import { fail } from '#src/admin/storage/node.ts';

const BLOCK = 512;
const LONGEST_NAME = 100;
const SIZE_AT = 124;
const CHECKSUM_AT = 148;

export const END_OF_ARCHIVE: Uint8Array = Buffer.alloc(2 * BLOCK);

export interface Member {
  readonly name: string;
  readonly size: number;
}

export interface TarReader {
  /** Skips the rest of the current member. Returns undefined at the end of the archive, or where it is damaged. */
  next(): Promise<Member | undefined>;
  /** The data of the current member. It ends early if the archive is truncated. */
  data(): AsyncIterable<Buffer>;
}

export function tarHeader({ name, size }: Member, time: Date): Buffer {
  if (Buffer.byteLength(name) > LONGEST_NAME)
    fail(`the file name ${name} is longer than ${LONGEST_NAME} bytes`);
  const header = Buffer.alloc(BLOCK);
  const octal = (value: number, at: number, digits: number): number =>
    header.write(value.toString(8).padStart(digits, '0'), at);
  header.write(name);
  octal(0o600, 100, 7);
  octal(0, 108, 7);
  octal(0, 116, 7);
  // The octal field ends at 8 GiB. GNU tar marks a binary number with the highest bit.
  if (size < 8 ** 11) octal(size, SIZE_AT, 11);
  else {
    header[SIZE_AT] = 0x80;
    header.writeBigUInt64BE(BigInt(size), SIZE_AT + 4);
  }
  octal(Math.floor(time.getTime() / 1_000), 136, 11);
  header.write('0', 156);
  header.write('ustar  ', 257);
  octal(checksumOf(header), CHECKSUM_AT, 7);
  return header;
}

export function tarPadding(size: number): Buffer {
  return Buffer.alloc((BLOCK - (size % BLOCK)) % BLOCK);
}

/** The checksum's own field is treated as spaces. */
function checksumOf(header: Buffer): number {
  return header.reduce((sum, byte, at) => sum + (at >= CHECKSUM_AT && at < CHECKSUM_AT + 8 ? 0x20 : byte), 0);
}

function parseHeader(header: Buffer): Member | undefined {
  const text = (at: number, length: number): string =>
    header.toString('utf8', at, at + length).replace(/\0.*/s, '');
  if (header.length < BLOCK || Number.parseInt(text(CHECKSUM_AT, 8), 8) !== checksumOf(header))
    return undefined;
  const size =
    header[SIZE_AT] === 0x80
      ? Number(header.readBigUInt64BE(SIZE_AT + 4))
      : Number.parseInt(text(SIZE_AT, 12), 8);
  return Number.isSafeInteger(size) && size >= 0 ? { name: text(0, LONGEST_NAME), size } : undefined;
}

export function readTar(chunks: AsyncIterator<Buffer>): TarReader {
  let unread: Buffer = Buffer.alloc(0);
  let position = 0;
  let endOfData = 0;

  async function* readUpTo(end: number): AsyncGenerator<Buffer> {
    while (position < end) {
      if (unread.length === 0) {
        const chunk = await chunks.next();
        if (chunk.done) return;
        unread = chunk.value;
      }
      const part = unread.subarray(0, Math.min(unread.length, end - position));
      unread = unread.subarray(part.length);
      position += part.length;
      yield part;
    }
  }

  return {
    async next() {
      const start = Math.ceil(endOfData / BLOCK) * BLOCK;
      for await (const _ of readUpTo(start));
      const member = parseHeader(await buffer(readUpTo(start + BLOCK)));
      endOfData = position + (member?.size ?? 0);
      return member;
    },
    data: () => readUpTo(endOfData),
  };
}
