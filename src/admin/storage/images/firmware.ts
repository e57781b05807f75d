/** Derives the firmware that a disk requires from its partitions. */
import type { Node } from '../node.ts';
import { gptOf, hasBootSector, mbrEntries } from './raw-layout.ts';

export type Firmware = 'bios' | 'uefi';

/** A GPT with the usual 128 entries ends within this many bytes. */
const TABLES = 32 << 10;
/** The boot code of an MBR ends at the disk signature. */
const BOOT_CODE = 440;
const MBR_EFI_SYSTEM = 0xef;
const MBR_PROTECTIVE = 0xee;
/** Partition types, in the byte order of the disk. */
const EFI_SYSTEM = '28732ac11ff8d211ba4b00a0c93ec93b';
const BIOS_BOOT = '4861682149646f6e744e656564454649';
const FREEBSD_BOOT = '9d6bbd83417fdc11be0b001560b84f0f';
/** The attribute by which SYSLINUX finds its partition. */
const LEGACY_BOOTABLE = 4;

/** A disk that can boot in both ways gets BIOS, which keeps no state on the host. */
function firmwareOf(head: Buffer): Firmware {
  if (!hasBootSector(head)) return 'bios';
  const code = head.subarray(0, BOOT_CODE);
  const hasCode = code.some((byte) => byte !== 0);
  const mbr = mbrEntries(head);
  if (!mbr.some(({ type }) => type === MBR_PROTECTIVE))
    return !hasCode && mbr.some(({ type }) => type === MBR_EFI_SYSTEM) ? 'uefi' : 'bios';
  const entries = gptOf(head)?.entries ?? [];
  const types = entries.map((entry) => entry.toString('hex', 0, 16));
  // Windows also writes its boot code to a GPT disk, where that code finds nothing to start.
  const hasLoader =
    code.includes('GRUB') ||
    mbr.some(({ status }) => status === 0x80) ||
    types.some((type) => type === BIOS_BOOT || type === FREEBSD_BOOT) ||
    entries.some((entry) => (entry.readUInt8(48) & LEGACY_BOOTABLE) !== 0);
  return types.includes(EFI_SYSTEM) && !(hasCode && hasLoader) ? 'uefi' : 'bios';
}

async function detect(node: Node, path: string, options: readonly string[]): Promise<Firmware | undefined> {
  const { code, stdout } = await node.attempt([
    'qemu-io',
    '-r',
    ...options,
    '-c',
    `read -v 0 ${TABLES}`,
    path,
  ]);
  const rows = [...stdout.matchAll(/^[\da-f]{8}: +((?:[\da-f]{2} ){16})/gm)];
  const head = Buffer.from(rows.map(([, row = '']) => row.replaceAll(' ', '')).join(''), 'hex');
  return code === 0 && head.length === TABLES ? firmwareOf(head) : undefined;
}

/** Returns undefined if the image cannot be read, or is too small for a partition. */
export function firmwareOfImage(node: Node, path: string): Promise<Firmware | undefined> {
  return detect(node, path, []);
}

/** `paths` lead to the same raw disk. A DRBD Secondary can be read only through its backing device. */
export async function firmwareOfDisk(node: Node, paths: readonly string[]): Promise<Firmware | undefined> {
  for (const path of paths) {
    // DRBD's writes bypass the cache of the backing device.
    const firmware = await detect(node, path, ['-f', 'raw', '-t', 'none']);
    if (firmware !== undefined) return firmware;
  }
  return undefined;
}
