/** Reads a text file that a user has named, such as a password, an SSH key or cloud-init data. */
import { HostError } from './ports.ts';
import { decodeText } from './xml/decode.ts';

/** Returns the next bytes from that offset, none at the end, or undefined if the file does not exist. */
export type ReadAt = (offset: number) => Promise<Uint8Array | undefined>;

const LIMIT_MIB = 16;

function refuse(message: string): never {
  throw new HostError('EINVAL', message);
}

/** Reading stops at the limit, because the path may be a disk image or an endless device. */
export async function readLimited(path: string, readAt: ReadAt): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for (let size = 0; size <= LIMIT_MIB << 20;) {
    const chunk = (await readAt(size)) ?? refuse(`${path} does not exist`);
    if (chunk.length === 0) return Buffer.concat(chunks);
    chunks.push(chunk);
    size += chunk.length;
  }
  return refuse(`${path} is larger than ${LIMIT_MIB} MiB. Check the path`);
}

/** Accepts UTF-8 and UTF-16, and removes a byte order mark. Invalid bytes become U+FFFD. */
export function plainText(data: Uint8Array): string {
  return decodeText(data).replace(/^\uFEFF/, '');
}

export async function readTextFile(path: string, readAt: ReadAt): Promise<string> {
  return plainText(await readLimited(path, readAt));
}
