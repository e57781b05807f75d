/** Lists the disks that a domain opens, and whether it tolerates other users of each. */
import type { Commands, Millis } from '#src/base/ports.ts';
import { find, memoized, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf, isShareable } from './domain-xml.ts';
import { findSkippedBacking } from './newer-images.ts';
import { runScript } from './shell.ts';

const HEADER = 'od -An -v -tx1 -N4096 -- "$1"';
const MAGIC_AND_VERSION = '514649fb00000003';
const DATA_FILE_BIT = 4;
const DATA_FILE_EXTENSION = 0x44415441;

export interface DiskUse {
  /** An absolute path, `volume:POOL/VOLUME`, or `PROTOCOL:NAME` for a network disk. */
  readonly source: string;
  /**
   * `exclusive` tolerates no other user. `host` tolerates only other mounts by the same kernel. `shared` is read-only,
   * or declared safe for several writers.
   */
  readonly access: 'exclusive' | 'host' | 'shared';
}

/** libvirt's own limit. */
const MAX_CHAIN = 200;

export const guestDiskUses: (xml: string) => readonly DiskUse[] = memoized((xml) =>
  find(readTree(xml), 'devices', 'disk').flatMap((disk) => chainUses(disk, accessTo(disk))),
);

/** The images that receive the guest's writes, as in `DiskUse.source`. Each host may have its own copy of a floppy. */
export function writtenSources(domain: XmlNode): readonly string[] {
  return find(domain, 'devices', 'disk')
    .filter((disk) => isWritten(disk) && disk.attributes['device'] !== 'floppy')
    .map(sourceName);
}

/** The same for one disk. Empty if it has no such image. */
export function writtenSource(xml: string, target: string): string {
  const disk = find(readTree(xml), 'devices', 'disk').find((one) => diskOf(one).target === target);
  return disk !== undefined && isWritten(disk) ? sourceName(disk) : '';
}

/** A transient disk receives its writes in a private overlay. */
function isWritten(disk: XmlNode): boolean {
  return (
    disk.attributes['device'] !== 'cdrom' &&
    ['readonly', 'transient'].every((flag) => find(disk, flag).length === 0)
  );
}

function accessTo(disk: XmlNode): DiskUse['access'] {
  return isWritten(disk) && !isShareable(disk) ? 'exclusive' : 'shared';
}

function qcow2Disks(xml: string): readonly XmlNode[] {
  return find(readTree(xml), 'devices', 'disk').filter(
    (disk) => find(disk, 'driver')[0]?.attributes['type'] === 'qcow2',
  );
}

/** The data files that only the images' headers name. An unreadable image is skipped. Never rejects. */
export async function dataFileUses(
  commands: Pick<Commands, 'run'>,
  xml: string,
  timeout: Millis,
): Promise<readonly DiskUse[]> {
  const uses = qcow2Disks(xml)
    .filter((disk) => sourceName(disk).startsWith('/') && find(disk, 'source', 'dataStore').length === 0)
    .map(async (disk) => {
      const source = await dataFileOf(commands, sourceName(disk), timeout);
      return source === undefined ? [] : [{ source, access: accessTo(disk) }];
    });
  return (await Promise.all(uses)).flat();
}

/** Adds the backing and data files that only the images' headers name, as is usual for a guest that is not running. */
export async function diskUsesAtBoot(
  commands: Pick<Commands, 'run'>,
  xml: string,
  timeout: Millis,
): Promise<readonly DiskUse[] | Error> {
  const overlays = qcow2Disks(xml).filter((disk) => find(disk, 'backingStore').length === 0);
  const uses = [...guestDiskUses(xml)];
  for (let image of overlays.map(sourceName))
    for (let depth = 0; depth < MAX_CHAIN; depth += 1) {
      const source = await findSkippedBacking(commands, image, '', timeout);
      if (source instanceof Error) return source;
      if (source === undefined) break;
      uses.push({ source, access: 'shared' });
      image = source;
    }
  return [...uses, ...(await dataFileUses(commands, xml, timeout))];
}

function chainUses(image: XmlNode, access: DiskUse['access']): readonly DiskUse[] {
  const source = sourceName(image);
  const written = [...find(image, 'mirror'), ...find(image, 'source', 'dataStore')];
  return [
    ...(source === '' ? [] : [{ source, access }]),
    ...written.flatMap((one) => chainUses(one, access)),
    ...find(image, 'backingStore').flatMap((one) => chainUses(one, 'shared')),
  ];
}

/** These protocols have several servers for one disk, so only the name identifies it. */
const MANY_SERVERS = /^(?:rbd|gluster|iscsi):/;

/** Empty for a drive without a medium, and for a device that only one host can reach, such as its own NVMe disk. */
function sourceName(image: XmlNode): string {
  const { type = 'file' } = image.attributes;
  const { kind, source } = diskOf({ ...image, attributes: { type } });
  if (kind === 'volume') return `volume:${source}`;
  if (kind !== 'network') return source;
  if (type !== 'network') return '';
  // libvirt adds the default LUN to an iSCSI target.
  if (MANY_SERVERS.test(source)) return source.replace(/^iscsi:[^/]*$/, '$&/0');
  const { name, port, socket } = find(image, 'source', 'host')[0]?.attributes ?? {};
  return `${source}@${socket ?? [name, port].filter(Boolean).join(':')}`;
}

/**
 * Finds the external data file of a qcow2 image, which older versions of libvirt omit from a domain's XML. The image
 * must be declared as qcow2, because a guest can write any header into a raw image. Never rejects.
 */
async function dataFileOf(
  commands: Pick<Commands, 'run'>,
  image: string,
  timeout: Millis,
): Promise<string | undefined> {
  const dump = await runScript(commands, { script: HEADER, args: [image], timeout });
  const hex = dump instanceof Error ? '' : dump.replaceAll(/\s/g, '');
  const header = Buffer.from(hex, 'hex');
  if (!hex.startsWith(MAGIC_AND_VERSION) || header.length < 104) return undefined;
  if ((header.readUInt8(79) & DATA_FILE_BIT) === 0) return undefined;
  for (let at = header.readUInt32BE(100); at + 8 <= header.length;) {
    const [type, length] = [header.readUInt32BE(at), header.readUInt32BE(at + 4)];
    if (type === 0 || at + 8 + length > header.length) break;
    // QEMU resolves a relative name from its working directory, which is the root directory under libvirt.
    if (type === DATA_FILE_EXTENSION)
      return header.toString('utf8', at + 8, at + 8 + length).replace(/^\/?/, '/');
    at += 8 + Math.ceil(length / 8) * 8;
  }
  return undefined;
}
