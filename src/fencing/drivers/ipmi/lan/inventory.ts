/**
 * Reads a BMC's product, GUID and account privilege (IPMI 2.0, 20.1, 22.14, 22.20, 22.27), and the serial numbers (Platform
 * Management FRU Information Storage Definition 1.0).
 */
import { APP, LEVELS } from './commands.ts';
import type { Request, Response } from './message.ts';

export type Ask = (request: Request) => Promise<Response | undefined>;

const STORAGE = 0x0a;
const READ_FRU_DATA = 0x11;
/** Offsets and lengths are in multiples of this many bytes. The header is one unit long. */
const UNIT = 8;
/** The number of bytes that every BMC can return in one response. */
const PIECE = 16;
/** A serial number ends within the first five fields, each of at most 63 bytes. */
const LONGEST_AREA = 336;
const END_OF_FIELDS = 0xc1;
const [SIX_BIT, TEXT] = [2, 3];

/** For the chassis, product and board areas: the header index, the offset of the fields and the serial's index. */
const AREAS = [
  { named: 2, fields: 3, serial: 1 },
  { named: 4, fields: 3, serial: 4 },
  { named: 3, fields: 6, serial: 2 },
] as const;

/** Returns the readable serial numbers, or none if the BMC has no inventory. */
async function readSerials(ask: Ask): Promise<readonly (string | undefined)[]> {
  const header = await read(ask, 0, UNIT);
  if (header[0] !== 1) return [];
  const serials: (string | undefined)[] = [];
  for (const { named, fields, serial } of AREAS) {
    const start = (header[named] ?? 0) * UNIT;
    if (start === 0) continue;
    const [, units = 0] = await read(ask, start, 2);
    const area = await read(ask, start, Math.min(units * UNIT, LONGEST_AREA));
    serials.push(fieldOf(area.subarray(fields), serial));
  }
  return serials;
}

/** Returns the bytes that the BMC delivers before its first error. */
async function read(ask: Ask, start: number, length: number): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  while (bytes.length < length) {
    const at = start + bytes.length;
    const data = [0, at & 0xff, at >> 8, Math.min(PIECE, length - bytes.length)];
    const response = await ask({ netFn: STORAGE, command: READ_FRU_DATA, data });
    if (response?.code !== 0 || response.data.length < 2) break;
    bytes = Buffer.concat([bytes, response.data.subarray(1)]);
  }
  return bytes;
}

/** Returns the text of a field, or undefined if it is not text. A type and length byte precedes each field. */
export function fieldOf(fields: Buffer, index: number): string | undefined {
  const [head = END_OF_FIELDS] = fields;
  const end = 1 + (head & 0x3f);
  if (head === END_OF_FIELDS || end > fields.length) return undefined;
  if (index > 0) return fieldOf(fields.subarray(end), index - 1);
  const bytes = fields.subarray(1, end);
  if (head >> 6 === SIX_BIT) return unpacked(bytes);
  // Only printable characters are kept, because the value is shown on terminals.
  return head >> 6 === TEXT ? /^[ -~]*/.exec(bytes.toString('latin1'))?.[0] : undefined;
}

/** Decodes 6-bit packed ASCII, which starts at the space character and stores the lowest bits first. */
function unpacked(bytes: Buffer): string {
  const codes = Array.from({ length: Math.floor((bytes.length * 8) / 6) }, (_, index) => {
    const [low = 0, high = 0] = bytes.subarray((index * 6) >> 3);
    return 0x20 + (((low | (high << 8)) >> ((index * 6) & 7)) & 0x3f);
  });
  return String.fromCharCode(...codes);
}

export interface About {
  readonly guid: string | undefined;
  readonly serials: readonly (string | undefined)[];
  /** The privilege of the session, and the highest privilege that its user may have. */
  readonly granted: string | undefined;
  readonly limit: string | undefined;
}

const GET_SYSTEM_GUID = 0x37;
const GET_SESSION_INFO = 0x3d;
const GET_USER_ACCESS = 0x44;
const THIS_SESSION = 0;

export async function askAbout(ask: Ask): Promise<About> {
  const data = async (command: number, ...given: readonly number[]): Promise<Buffer> => {
    const response = await ask({ netFn: APP, command, data: given });
    return response?.code === 0 ? response.data : Buffer.alloc(0);
  };
  const [, , , user, level, channel] = await data(GET_SESSION_INFO, THIS_SESSION);
  const isKnown = user !== undefined && channel !== undefined;
  const [, , , access] = isKnown ? await data(GET_USER_ACCESS, channel & 0x0f, user & 0x3f) : [];
  const guid = (await data(GET_SYSTEM_GUID)).toString('hex');
  return { guid, serials: await readSerials(ask), granted: privilege(level), limit: privilege(access) };
}

export const GET_DEVICE_ID: Request = { netFn: APP, command: 0x01, data: [] };

/** Formats the response to Get Device ID. The manufacturer is an IANA enterprise number. */
export function productOf(data: Buffer): string | undefined {
  if (data.length < 11) return undefined;
  // The minor revision is in BCD. Several vendors put the rest of their version into the auxiliary bytes.
  const firmware = `${data.readUInt8(2) & 0x7f}.${data.toString('hex', 3, 4)}`;
  const auxiliary = data.length < 15 ? '' : `, auxiliary revision ${data.toString('hex', 11, 15)}`;
  const product = data.readUInt16LE(9).toString(16).padStart(4, '0');
  return `manufacturer ${data.readUIntLE(6, 3) & 0xfffff}, product 0x${product}, firmware ${firmware}${auxiliary}`;
}

/** Returns undefined without a response. `total` is infinite if the BMC does not report a limit. */
export async function readSessionSlots(ask: Ask): Promise<{ total: number; active: number } | undefined> {
  const response = await ask({ netFn: APP, command: GET_SESSION_INFO, data: [THIS_SESSION] });
  if (response === undefined) return undefined;
  const [, total = 0, active = 0] = response.code === 0 ? response.data : [];
  return { total: total & 0x3f || Infinity, active: active & 0x3f };
}

function privilege(byte: number | undefined): string | undefined {
  if (byte === undefined || (byte & 0x0f) === 0) return undefined;
  return LEVELS[byte & 0x0f] ?? 'NO ACCESS';
}
