/** Encodes IPMI requests and decodes responses in their LAN format (IPMI 2.0, 13.8). */

export interface Request {
  readonly netFn: number;
  /** The logical unit in the BMC; 0 by default. */
  readonly lun?: number;
  readonly command: number;
  readonly data: readonly number[];
}

export interface Response {
  /** Completion code; 0 is success. */
  readonly code: number;
  readonly data: Buffer;
}

const BMC = 0x20;
/** The software id of a remote console. */
const CONSOLE = 0x81;
/** Header, completion code and checksum. */
const SHORTEST_RESPONSE = 8;
/** Request numbers have six bits. */
export const REQUEST_NUMBERS = 64;

export function encodeRequest({ netFn, lun = 0, command, data }: Request, number: number): Buffer {
  const head = [BMC, (netFn << 2) | lun];
  const body = [CONSOLE, number << 2, command, ...data];
  return Buffer.from([...head, checksum(head), ...body, checksum(body)]);
}

/** Returns undefined unless the message is intact and responds to exactly this request. */
export function decodeResponse(message: Buffer, request: Request, number: number): Response | undefined {
  if (message.length < SHORTEST_RESPONSE) return undefined;
  if (checksum(message.subarray(0, 3)) !== 0 || checksum(message.subarray(3)) !== 0) return undefined;
  const matches =
    message.readUInt8(1) >> 2 === request.netFn + 1 &&
    message.readUInt8(4) >> 2 === number &&
    message.readUInt8(5) === request.command;
  return matches ? { code: message.readUInt8(6), data: message.subarray(7, -1) } : undefined;
}

function checksum(bytes: Iterable<number>): number {
  return -[...bytes].reduce((sum, byte) => sum + byte, 0) & 0xff;
}

/** Encodes four bytes in little-endian order, which IPMI uses for all numbers. */
export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(value >>> 0);
  return bytes;
}

/** Pads the bytes with zeros. */
export function padded(bytes: Uint8Array, length: number): Buffer {
  return Buffer.concat([bytes], length);
}

/** Formats a code in the notation of the specification. */
export function hex(code: number): string {
  return `0x${code.toString(16).padStart(2, '0')}`;
}
