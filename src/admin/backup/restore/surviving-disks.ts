/** The disks that a guest had before it left the cluster, for example on a NAS that outlived its hosts. They are newer than any backup. */
import type { Layout } from '#src/admin/storage/copies/layout.ts';
import { type Disk, isIncomplete, RESERVED, tagsWith } from '#src/admin/storage/designs/design.ts';
import { isNamedAfter } from '#src/admin/storage/disk-names.ts';
import { attachmentsOf, type Inventory, requireDisk, usersOf } from '#src/admin/storage/inventory.ts';
import { fail } from '#src/admin/storage/node.ts';
import { find, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { listed } from '#src/conditions/format.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import type { Manifest } from '../manifest.ts';

export interface Survivor {
  readonly target: string;
  /** A disk in a pool, or else a path. */
  readonly name: string;
  readonly isInPool: boolean;
  readonly description: string;
}

/** The kernel assigns these names, so they refer to other disks on another host. */
const UNSTABLE_PATH = /^\/dev\/(drbd\d|dm-|md\d|nvme|[sv]d[a-z])/;

/** `domain` is the saved definition. A snapshot or a rollback after the backup has created disks that it does not name. */
export async function survivingDisks(
  inventory: Inventory,
  { guest, disks }: Manifest,
  domain: XmlNode,
): Promise<readonly Survivor[]> {
  const { local } = inventory;
  const unused = inventory.disks.filter((disk) => isAbandoned(inventory, disk));
  const inUse = inventory.guests.flatMap((one) => one.disks.flatMap(({ paths }) => paths));
  const found: Survivor[] = [];
  for (const [index, { target }] of disks.entries()) {
    const element = find(domain, 'devices', 'disk').find((one) => diskOf(one).target === target);
    const source = element === undefined ? '' : diskOf(element).source;
    const isStable = source.startsWith('/') && !UNSTABLE_PATH.test(source);
    const isSaved = (disk: Disk): boolean => isStable && disk.pathsOn(local).includes(source);
    const own = unused.filter(
      (disk) =>
        isSaved(disk) || disk.name === textAt(element, 'serial') || isNamedAfter(guest, disk.name, index),
    );
    for (const disk of own) {
      const description = await describe(inventory, disk.name, disk.path, isSaved(disk));
      found.push({ target, name: disk.name, isInPool: true, description });
    }
    if (!isStable || inUse.includes(source) || inventory.disks.some(isSaved)) continue;
    if ((await local.attempt(['test', '-e', source])).code !== 0) continue;
    found.push({
      target,
      name: source,
      isInPool: false,
      description: await describe(inventory, source, source, true),
    });
  }
  return found;
}

/** A disk that is still reserved has only the data of a backup, because its guest was never added to cluster.xml. */
function isAbandoned(inventory: Inventory, disk: Disk): boolean {
  const { guests, services } = usersOf(inventory, disk);
  const isCopy = tagsWith(disk, RESERVED).length > 0;
  return guests.length + services.length === 0 && !isIncomplete(disk) && !isCopy;
}

async function describe({ local }: Inventory, name: string, path: string, isSaved: boolean): Promise<string> {
  const { code, stdout } = path.startsWith('/dev/')
    ? { code: 1, stdout: '' }
    : await local.attempt(['date', '--utc', `--reference=${path}`, '+%FT%TZ']);
  const facts = [
    ...(isSaved ? ['in use at the backup'] : []),
    ...(code === 0 ? [`last written ${stdout.trim()}`] : []),
  ];
  return facts.length === 0 ? name : `${name} (${facts.join(', ')})`;
}

/** Returns the names that start the guest on its surviving disks, if every disk of the backup has exactly one candidate. */
export function onlyChoice(
  { disks }: Manifest,
  survivors: readonly Survivor[],
): readonly string[] | undefined {
  const isClear =
    survivors.length === disks.length &&
    disks.every(({ target }, index) => survivors[index]?.target === target);
  return isClear && survivors.every(({ isInPool }) => isInPool)
    ? survivors.map(({ name }) => name)
    : undefined;
}

/** Replaces the new disks of a recovery with existing ones, which `names` lists in the order of the backup's disks. */
export function withExistingDisks(
  inventory: Inventory,
  layout: Layout,
  { guest }: Manifest,
  names: readonly string[],
): Layout {
  if (names.length !== layout.disks.length)
    fail(
      `the backup of ${guest} has the disks ${listed(layout.disks.map(({ target }) => target))}. Specify --use-disk once for each, in that order`,
    );
  const disks = names.map((name) => requireDisk(inventory, name));
  return {
    ...layout,
    disks: layout.disks.map(({ target }, index) => ({
      target,
      name: names[index] ?? '',
      size: undefined,
      tag: '',
    })),
    finished: inventory.guests.filter(
      (one) => one.name === guest && disks.every((disk) => attachmentsOf(one, disk).length > 0),
    ),
  };
}
