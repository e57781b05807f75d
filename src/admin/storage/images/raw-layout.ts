/** Reads the size that a raw disk or CD image declares in its partition table or superblock. */

export interface Layout {
  readonly name: string;
  /** The smallest size of a complete image. */
  readonly size: number;
}

const SECTOR = 512;
/** All superblocks lie within this many bytes. */
const SUPERBLOCKS = 128 << 10;

export function hasMagic(head: Buffer, offset: number, magic: string): boolean {
  return head.toString('latin1', offset, offset + magic.length) === magic;
}

const uint64 = (head: Buffer, offset: number): number => Number(head.readBigUInt64LE(offset));

/** `end` is the offset at which the table ends. `entries` are those in use that lie within `head`. */
export function gptOf(
  head: Buffer,
): { readonly sector: number; readonly end: number; readonly entries: readonly Buffer[] } | undefined {
  const sector = [SECTOR, 4096].find((offset) => hasMagic(head, offset, 'EFI PART'));
  if (sector === undefined) return undefined;
  const start = uint64(head, sector + 72) * sector;
  const entrySize = Math.max(128, head.readUInt32LE(sector + 84));
  const end = start + head.readUInt32LE(sector + 80) * entrySize;
  const entries: Buffer[] = [];
  for (let at = start; at + entrySize <= Math.min(end, head.length); at += entrySize)
    if (uint64(head, at) !== 0) entries.push(head.subarray(at, at + entrySize));
  return { sector, end, entries };
}

/** Image builders often omit the backup table and the free space at the end, so only the partitions are required. */
function gptSize(head: Buffer): number | undefined {
  const gpt = gptOf(head);
  return gpt?.entries.reduce(
    (size, entry) => Math.max(size, (uint64(entry, 40) + 1) * gpt.sector),
    Math.max(2 * gpt.sector, gpt.end),
  );
}

export function mbrEntries(
  head: Buffer,
): readonly { readonly status: number; readonly type: number; readonly end: number }[] {
  return [446, 462, 478, 494].map((at) => ({
    status: head.readUInt8(at),
    type: head.readUInt8(at + 4),
    end: (head.readUInt32LE(at + 8) + head.readUInt32LE(at + 12)) * SECTOR,
  }));
}

function mbrSize(head: Buffer): number | undefined {
  const entries = mbrEntries(head);
  // A boot sector without a partition table may contain code at these offsets.
  if (!hasBootSector(head) || entries.some(({ status }) => status !== 0 && status !== 0x80)) return undefined;
  const used = entries.filter(({ type }) => type !== 0);
  if (used.length === 0) return undefined;
  return (used.some(({ type }) => type === 0xee) && gptSize(head)) || Math.max(...used.map(({ end }) => end));
}

function extSize(head: Buffer): number {
  const is64Bit = (head.readUInt32LE(1120) & 0x80) !== 0;
  const blocks = head.readUInt32LE(1028) + (is64Bit ? head.readUInt32LE(1360) * 2 ** 32 : 0);
  return blocks * 1024 * 2 ** head.readUInt32LE(1048);
}

const fatSize = (head: Buffer): number =>
  (head.readUInt16LE(19) || head.readUInt32LE(32)) * head.readUInt16LE(11);

type FileSystem = readonly [name: string, offset: number, magic: string, size: (head: Buffer) => number];

const FILE_SYSTEMS: readonly FileSystem[] = [
  ['XFS', 0, 'XFSB', (head) => Number(head.readBigUInt64BE(8)) * head.readUInt32BE(4)],
  ['NTFS', 3, 'NTFS    ', (head) => uint64(head, 40) * head.readUInt16LE(11)],
  ['FAT', 54, 'FAT1', fatSize],
  ['FAT', 82, 'FAT32', fatSize],
  ['ISO 9660', 32_768, '\x01CD001', (head) => head.readUInt32LE(32_848) * head.readUInt16LE(32_896)],
  ['Btrfs', 65_600, '_BHRfS_M', (head) => uint64(head, 65_745)],
  ['ext', 1080, '\x53\xef', extSize],
];

export function hasBootSector(head: Buffer): boolean {
  return hasMagic(head, 510, '\x55\xaa');
}

/** `start` is the beginning of the image. A partition table takes precedence, because old superblocks can survive partitioning. */
export function layoutOf(start: Buffer): Layout | undefined {
  const head = Buffer.concat([start], Math.max(start.length, SUPERBLOCKS));
  const partitions = mbrSize(head);
  const [type, , , sizeOf] = FILE_SYSTEMS.find(([, offset, magic]) => hasMagic(head, offset, magic)) ?? [];
  const size = sizeOf?.(head) ?? 0;
  // The partitions of a hybrid CD image may cover only its boot loader.
  if (partitions !== undefined && !(type === 'ISO 9660' && size > partitions))
    return { name: 'partition table', size: partitions };
  if (type !== undefined) return { name: `${type} file system`, size };
  return hasBootSector(head) ? { name: 'boot sector', size: SECTOR } : undefined;
}
