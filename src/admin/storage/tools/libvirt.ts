/** Lists the guests of a node, with the files and devices that they use. */

import { find, readTree, type XmlNode } from '#src/base/xml/tree.ts';
import { guestsOf } from '#src/config/guests.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { guestNames } from '#src/libvirt/stand-in-name.ts';
import { type Node, realPaths } from '../node.ts';
import { nodesWhere } from '../plan.ts';

export interface Guest {
  readonly name: string;
  readonly node: Node;
  readonly isRunning: boolean;
  /** The persistent definition. */
  readonly xml: string;
  readonly disks: readonly GuestDisk[];
}

interface GuestDisk {
  readonly target: string;
  readonly format: string;
  /** Whether the running guest has this disk. */
  readonly isAttached: boolean;
  /** The resolved path that the guest writes to. */
  readonly image: string;
  /** The paths of the image and its backing files, as written and with links resolved. */
  readonly paths: readonly string[];
}

/** libvirt has five workers when it is idle, and picketd's requests must not wait. */
const CONCURRENT = 4;

/** Without options, only the running guests are listed. */
export async function listGuests(node: Node, ...options: readonly string[]): Promise<readonly string[]> {
  return guestNames((await node.runIfInstalled(['virsh', 'list', '--name', ...options])) ?? '');
}

export function runningOn(nodes: readonly Node[], name: string): Promise<readonly Node[]> {
  return nodesWhere(nodes, async (node) => (await listGuests(node)).includes(name));
}

export async function readGuests(node: Node, config: ClusterConfig): Promise<readonly Guest[]> {
  const names = await listGuests(node, '--all');
  const running = names.length === 0 ? [] : await listGuests(node);
  const guests: Guest[] = [];
  async function read(name: string): Promise<Guest> {
    const isRunning = running.includes(name);
    const xml = await node.run(['virsh', 'dumpxml', '--inactive', '--domain', name]);
    const live = isRunning
      ? await disksOf(node, await node.run(['virsh', 'dumpxml', '--domain', name]), true)
      : [];
    return { name, node, isRunning, xml, disks: [...live, ...(await disksOf(node, xml, false))] };
  }
  for (let index = 0; index < names.length; index += CONCURRENT)
    guests.push(...(await Promise.all(names.slice(index, index + CONCURRENT).map(read))));
  // libvirt does not list a stopped guest that is defined by a file.
  for (const [name, { resource }] of guestsOf(config)) {
    const { xmlfile, path } = resource.attributes;
    const files =
      xmlfile === undefined
        ? (path?.split(':').map((directory) => `${directory}/${name}.xml`) ?? [])
        : [xmlfile];
    for (const file of files) {
      const xml = await node.text(file);
      if (xml !== undefined)
        guests.push({ name, node, isRunning: false, xml, disks: await disksOf(node, xml, false) });
    }
  }
  return guests;
}

async function disksOf(node: Node, xml: string, isAttached: boolean): Promise<readonly GuestDisk[]> {
  const disks: GuestDisk[] = [];
  for (const disk of find(readTree(xml), 'devices', 'disk')) {
    const written = (await Promise.all(sourcesOf(disk).map((source) => pathOf(node, source)))).filter(
      (path) => path !== '',
    );
    if (written.length === 0) continue;
    const format = find(disk, 'driver')[0]?.attributes['type'] ?? 'raw';
    if (format === 'qcow2' && !isAttached) written.push(...(await backingFiles(node, written[0] ?? '')));
    const resolved = await realPaths(node, written);
    disks.push({
      target: find(disk, 'target')[0]?.attributes['dev'] ?? '',
      format,
      isAttached,
      image: resolved[0] ?? '',
      paths: [...written, ...resolved],
    });
  }
  return disks;
}

/** libvirt lists the backing chain only while the guest runs. */
async function backingFiles(node: Node, image: string): Promise<readonly string[]> {
  const { stdout } = await node.attempt([
    'qemu-img',
    'info',
    '-U',
    '--backing-chain',
    '--output=json',
    '--',
    image,
  ]);
  return [...stdout.matchAll(/"full-backing-filename": *("(?:[^"\\]|\\.)*")/g)].map(([, name = '']) =>
    String(JSON.parse(name)),
  );
}

function sourcesOf(element: XmlNode): readonly XmlNode[] {
  return [...find(element, 'source'), ...element.children.flatMap(sourcesOf)];
}

export async function pathOf(
  node: Node,
  { attributes: { file, dev, pool, volume } }: XmlNode,
): Promise<string> {
  if (pool === undefined || volume === undefined) return file ?? dev ?? '';
  return volumePath(node, pool, volume);
}

/** Returns an empty string if libvirt does not know the volume. */
export async function volumePath(node: Node, pool: string, volume: string): Promise<string> {
  return (await node.attempt(['virsh', 'vol-path', '--pool', pool, '--vol', volume])).stdout.trim();
}
