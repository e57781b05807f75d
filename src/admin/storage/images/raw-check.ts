/** qemu-img treats every unknown file as a raw disk, so a raw image must be recognized by its content. */
import { fail, UNLIMITED } from '../node.ts';
import { signaturesOf } from '../tools/block-devices.ts';
import { type ImageFile, requireSize } from './image-file.ts';
import { hasMagic, layoutOf } from './raw-layout.ts';
import { requireNotVmware } from './vmware.ts';

const PACKED: readonly (readonly [offset: number, magic: string, problem: string])[] = [
  [0, '\x1f\x8b\x08', 'is compressed. Unpack it first with gunzip'],
  [0, '\xfd7zXZ\0', 'is compressed. Unpack it first with unxz'],
  [0, '\x28\xb5\x2f\xfd', 'is compressed. Unpack it first with unzstd'],
  [0, 'BZh', 'is compressed. Unpack it first with bunzip2'],
  [0, 'PK\x03\x04', 'is compressed. Unpack it first with unzip'],
  [0, '7z\xbc\xaf', 'is compressed. Unpack it first with 7z x'],
  [0, 'VMA\0', 'is a Proxmox backup. Unpack it first with vma extract'],
  [257, 'ustar', 'is a tar archive. Unpack it with tar -xf, and specify the image that it contains'],
];

/** An archive can contain a disk's signatures at the expected offsets, so this check precedes the others. */
export function requireUnpacked({ path, head }: ImageFile): void {
  requireNotVmware({ path, head });
  for (const [offset, magic, problem] of PACKED)
    if (hasMagic(head, offset, magic)) fail(`${path} ${problem}`);
}

export async function requireRawImage(file: ImageFile): Promise<void> {
  const { node, path, size, head } = file;
  const layout = layoutOf(head);
  if (layout !== undefined) return requireSize(file, layout.size, layout.name);
  if (isText(head))
    fail(
      `${path} is a text file, not an image. If it describes a guest, specify the disk file that it names. If it is a web page, check the URL and download the image again`,
    );
  // libblkid detects many more kinds of content, such as LVM, ZFS and UDF.
  if ((await signaturesOf(node, path)).length > 0) return;
  const isBlank =
    (await node.attempt(['cmp', '-s', '-n', String(size), path, '/dev/zero'], UNLIMITED)).code === 0;
  // A download manager allocates the whole file before it has received any data.
  if (isBlank && !/\.(qcow2?|vdi|vhdx|iso|ova)$/i.test(path)) return;
  fail(
    `${path} is not a recognized image: no partition table, boot sector or file system was found. If you are sure that it is a raw image, specify --no-image-check`,
  );
}

function isText(head: Buffer): boolean {
  const text = head.toString(hasMagic(head, 0, '\xff\xfe') ? 'utf16le' : 'utf8', 0, 4096);
  return !/[^\P{Cc}\s]/u.test(text);
}
