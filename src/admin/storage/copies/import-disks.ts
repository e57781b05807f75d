/** Inspects the original disks of an imported guest, and plans their copies. The originals are only read. */
import { parseJson } from '#src/base/json.ts';
import { find, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf, isShareable } from '#src/libvirt/domain-xml.ts';
import { SHARED } from '#src/libvirt/image-locks.ts';
import type { ImageInfo } from '../guest-media.ts';
import { compareImage, convertImage } from '../images/convert.ts';
import type { Inventory } from '../inventory.ts';
import { fail, fileSystemAt, type Node, namesOf, realPaths, UNLIMITED } from '../node.ts';
import { pathOf } from '../tools/libvirt.ts';
import { groupOn } from '../tools/lvm.ts';
import type { SourceDisk } from './layout.ts';

export interface OriginalDisk extends SourceDisk {
  /** The image and its backing files, with links resolved. */
  readonly chain: readonly string[];
}

/** A copy of a shared disk or of a LUN would no longer be the device that the guest expects. */
export function isCopied(disk: XmlNode): boolean {
  const { device, kind, readonly } = diskOf(disk);
  const isLocal = kind !== 'network' && kind !== 'none';
  return device === 'disk' && isLocal && !readonly && !isShareable(disk);
}

export async function inspectOriginal(inventory: Inventory, disk: XmlNode): Promise<OriginalDisk> {
  const { local, clock } = inventory;
  const { target, source: written } = diskOf(disk);
  const source = await sourceOf(local, disk);
  if (!source.startsWith('/'))
    fail(
      `disk ${target}: cannot find "${written}" on ${local.name}. Specify an absolute path, or start its storage pool`,
    );
  // A guest can write any header to a raw disk, so the format is never probed.
  const format = find(disk, 'driver')[0]?.attributes['type'] ?? 'raw';
  const text = await local.run([
    'qemu-img',
    'info',
    '--backing-chain',
    '--output=json',
    '-f',
    format,
    source,
  ]);
  const layers = [
    parseJson<ImageInfo | ImageInfo[]>(text) ??
      fail(`cannot parse the output of qemu-img info for ${source}`),
  ].flat();
  const size = layers[0]?.['virtual-size'] || fail(`disk ${target}: ${source} is empty`);
  const flatten = `Convert it to a plain image with qemu-img convert, and change disk ${target} to that image`;
  if (layers.some(({ encrypted }) => encrypted)) fail(`disk ${target}: ${source} is encrypted. ${flatten}`);
  const chain = await realPaths(
    local,
    layers.map(({ filename = source }) => filename),
  );
  for (const [index, layer] of declaredLayers(disk).entries()) {
    const [special] = ['encryption', 'slices', 'dataStore'].filter(
      (name) => find(layer, name).length + find(layer, 'source', name).length > 0,
    );
    if (special !== undefined) fail(`disk ${target}: <${special}> is not supported. ${flatten}`);
    if (index === 0) continue;
    // libvirt prefers the definition to the header of the image, and qemu-img reads only the header.
    const path = await sourceOf(local, layer);
    const [declared] = path === '' ? [] : await realPaths(local, [path]);
    if (declared !== chain[index] || find(layer, 'format')[0]?.attributes['type'] !== layers[index]?.format)
      fail(
        `disk ${target}: the definition has the backing file ${path || 'none'}, but the header of ${chain[index - 1]} has ${chain[index] ?? 'none'}, or another format. Correct the header with qemu-img rebase -u, or remove <backingStore>`,
      );
  }
  requireIdle(inventory, { target, chain });
  await requireUnshared(inventory, target, chain[0] ?? source);
  const backing = chain.length > 1 ? `, merged with ${chain.slice(1).join(', ')},` : '';
  return {
    target,
    size,
    chain,
    fill: (path) => [
      {
        text: `Copy ${source}${backing} to ${path}`,
        isLong: true,
        run: (report) => convertImage(clock, local, { source, target: path, format, size }, report),
      },
      {
        text: `Compare ${path} with ${source}`,
        isLong: true,
        run: (report) => compareImage(clock, local, { source, target: path, format, size }, report),
      },
    ],
  };
}

function declaredLayers(layer: XmlNode): readonly XmlNode[] {
  return [layer, ...find(layer, 'backingStore').flatMap(declaredLayers)];
}

async function sourceOf(node: Node, layer: XmlNode): Promise<string> {
  const [source] = find(layer, 'source');
  return source === undefined ? '' : pathOf(node, source);
}

/** QEMU's locks do not protect a raw image from readers, or any image from other nodes. */
export function requireIdle(
  { guests, local }: Inventory,
  { target, chain }: Pick<OriginalDisk, 'target' | 'chain'>,
): void {
  const writer = guests.find(({ disks }) =>
    disks.some(({ isAttached, image }) => isAttached && chain.includes(image)),
  );
  if (writer !== undefined)
    fail(
      `${writer.name} is running on ${writer.node.name} and uses the image of disk ${target}. Shut it down first`,
    );
  const open = local.volumes.find(({ isOpen, paths }) => isOpen && paths.includes(chain[0] ?? ''));
  if (open !== undefined)
    fail(
      `disk ${target}: the volume ${open.id} is open on ${local.name}. Unmount it, or stop the program that uses it`,
    );
}

/** A node that has left, or has booted since its fence, may be running a guest that Picket does not manage (S1). */
async function requireUnshared(
  { absent = [], local }: Inventory,
  target: string,
  path: string,
): Promise<void> {
  if (absent.length === 0) return;
  const volume = local.volumes.find(({ paths }) => paths.includes(path));
  const isLocal = path.startsWith('/dev/')
    ? volume !== undefined && groupOn(local, volume.group)?.isShared === false
    : !SHARED.includes((await fileSystemAt(local, path)).type);
  if (!isLocal)
    fail(
      `disk ${target}: cannot verify that ${path} is not in use on ${namesOf(absent)}. Run this command again when all nodes are online`,
    );
}

/** Returns a text that changes with every write to an original from this node, and with every write to a file. */
export async function writeMarks(node: Node, disks: readonly Pick<OriginalDisk, 'chain'>[]): Promise<string> {
  const paths = disks.flatMap(({ chain }) => chain);
  // This flushes cached writes, and refreshes the attributes on NFS. It fails on some read-only file systems.
  await node.attempt(['sync', '--data', '--', ...paths], UNLIMITED);
  const marks: string[] = [];
  for (const line of (await node.run(['stat', '--format=%t %T %i %s %y', '--', ...paths])).split('\n')) {
    const [major = '', minor = '', inode] = line.split(' ');
    const device = [major, minor].map((hex) => Number.parseInt(hex, 16)).join(':');
    const counters = (await node.text(`/sys/dev/block/${device}/stat`))?.trim().split(/\s+/);
    // These are the sectors written and discarded. A device that is activated again has a new inode, and counts from 0.
    marks.push(counters === undefined ? line : [inode, counters[6], counters[13]].join(' '));
  }
  return marks.join('\n');
}
