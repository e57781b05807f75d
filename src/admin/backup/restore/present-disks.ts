/** Determines which disks of a guest a rollback replaces. Any other disk may be the only copy of its data, and stays. */
import {
  element,
  rewritten,
  withChild,
  withoutAttributes,
  withoutChildren,
} from '#src/admin/storage/copies/definition.ts';
import { stemOf } from '#src/admin/storage/disk-names.ts';
import { diskName } from '#src/admin/storage/guest-disks.ts';
import { freeTarget, serialOf } from '#src/admin/storage/guest-drives.ts';
import { type Drive, drivesOf } from '#src/admin/storage/managed-guest.ts';
import { find, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf, isShareable } from '#src/libvirt/domain-xml.ts';

export interface PresentDisk extends Drive {
  /** The name of the disk, or its path if Picket does not know it. */
  readonly name: string;
  /** The disk of the backup that replaces it. */
  readonly saved?: Drive;
  /** Only the target or only the path suggests that `saved` is a copy of this disk. */
  readonly isUncertain?: boolean;
}

const serial = (drive: Drive): string => textAt(drive.element, 'serial');
const hasSameSerial = (a: Drive, b: Drive): boolean => serial(a) !== '' && serial(a) === serial(b);

/** Omits CDs and the cloud-init data, which follow the backup's definition. */
export function dataDisks(definition: string): readonly Drive[] {
  return drivesOf(definition).filter(
    ({ device, source }) =>
      ['disk', 'lun'].includes(device) && source !== '' && !source.endsWith('/cloud-init.iso'),
  );
}

/** A restore changes a disk's path and keeps its serial number. A new disk can reuse both a path and a target. */
export function matchDisks(
  previous: string,
  backup: XmlNode,
  targets: readonly string[],
  nameOf: (source: string) => string,
): readonly PresentDisk[] {
  const present = dataDisks(previous);
  const all = drivesOf(renderTree(backup)).filter(({ target }) => targets.includes(target));
  const isOther = (disk: Drive, saved: Drive): boolean =>
    serial(disk) !== '' && (disk.source !== saved.source || serial(disk) === serialOf(nameOf(disk.source)));
  const isOwn = (disk: Drive): boolean => !disk.readonly && !isShareable(disk.element);
  const isRestored = (disk: Drive, saved: Drive): boolean =>
    [nameOf(disk.source), nameOf(disk.source).replace(/-[rs]\d+(?=(-disk\d+)?$)/, '')].includes(
      diskName(stemOf(textAt(backup, 'name')), targets.indexOf(saved.target)),
    );
  const rules: readonly ((disk: Drive, saved: Drive) => boolean)[] = [
    (disk, saved) => hasSameSerial(disk, saved) && disk.target === saved.target,
    hasSameSerial,
    // A restored disk can have the former device number of another disk, but its name shows its position.
    (disk, saved) =>
      disk.target === saved.target && isOwn(disk) && !isOther(disk, saved) && isRestored(disk, saved),
    (disk, saved) => disk.source === saved.source && !isOther(disk, saved),
    // With two system disks, the guest could mount the wrong root file system.
    (disk, saved) =>
      disk.target === saved.target && isOwn(disk) && (saved === all[0] || !isOther(disk, saved)),
  ];
  const pairs = new Map<Drive, Drive>();
  for (const rule of rules)
    for (const saved of all.filter((one) => ![...pairs.values()].includes(one))) {
      const disk = present.find((one) => !pairs.has(one) && rule(one, saved));
      if (disk !== undefined) pairs.set(disk, saved);
    }
  return present.map((disk) => {
    const saved = pairs.get(disk);
    const isUncertain =
      saved &&
      !hasSameSerial(disk, saved) &&
      (disk.target !== saved.target ||
        (disk.source !== saved.source && (isOther(disk, saved) || !isRestored(disk, saved))));
    return {
      ...disk,
      name: nameOf(disk.source),
      ...(saved && { saved }),
      ...(isUncertain && { isUncertain }),
    };
  });
}

/** Adds these disks of `previous`. `listed` has those that the backup's definition named, for their boot order. */
export function withRetainedDisks(
  restored: XmlNode,
  previous: XmlNode | undefined,
  disks: readonly PresentDisk[],
  listed: readonly XmlNode[],
  origin: 'backup' | 'snapshot' = 'backup',
): { readonly domain: XmlNode; readonly notes: readonly string[] } {
  let domain = restored;
  function add(device: XmlNode, more: readonly XmlNode[] = []): void {
    const bare = withoutChildren(device, [
      'boot',
      'alias',
      ...(mayKeepAddress(domain, device) ? [] : ['address']),
    ]);
    const added = rewritten({ ...bare, children: [...bare.children, ...more] }, ['driver'], (driver) =>
      textAt(domain, 'iothreads') === textAt(previous, 'iothreads')
        ? driver
        : withoutAttributes(withoutChildren(driver, ['iothreads']), (name) => name === 'iothread'),
    );
    domain = rewritten(domain, ['devices'], (all) => ({ ...all, children: [...all.children, added] }));
  }
  // libvirt would add a controller of its default model, for which the guest may have no driver.
  for (const controller of find(previous, 'devices', 'controller')) {
    const { type = '', index } = controller.attributes;
    if (disks.some(({ bus }) => bus === type) && !hasController(domain, type, index)) add(controller);
  }
  const notes = disks.map((disk) => {
    const used = find(domain, 'devices', 'disk').map((one) => diskOf(one).target);
    const isMoved = used.includes(disk.target);
    const dev = isMoved
      ? freeTarget([...used, ...disks.map((one) => one.target)], disk.bus).dev
      : disk.target;
    const target = element('target', { ...find(disk.element, 'target')[0]?.attributes, dev });
    const earlier = listed.find((one) => diskOf(one).source === disk.source);
    add(withChild(disk.element, target), find(earlier, 'boot'));
    return `Disk ${disk.name} is not in the ${origin}, and stays attached as ${dev}${isMoved ? ` instead of ${disk.target}` : ''} with its present data.`;
  });
  return { domain, notes };
}

function hasController(domain: XmlNode, type: string, index = '0'): boolean {
  return find(domain, 'devices', 'controller').some(
    ({ attributes }) => attributes['type'] === type && Number(attributes['index'] ?? 0) === Number(index),
  );
}

/** The address determines the name of the disk in the guest. Without one, libvirt assigns a free address. */
function mayKeepAddress(domain: XmlNode, device: XmlNode): boolean {
  const { type, bus = '0', function: part = '0' } = find(device, 'address')[0]?.attributes ?? {};
  const hasSlot = Number(part) === 0 && (Number(bus) === 0 || hasController(domain, 'pci', bus));
  const taken = find(domain, 'devices').flatMap(({ children }) => children.map(placeOf));
  return (type === 'pci' ? hasSlot : type === 'drive') && !taken.includes(placeOf(device));
}

function placeOf(device: XmlNode): string {
  const address = find(device, 'address')[0]?.attributes ?? {};
  const kind = address['type'] === 'drive' ? find(device, 'target')[0]?.attributes['bus'] : address['type'];
  return [
    kind,
    ...['controller', 'bus', 'slot', 'target', 'unit'].map((key) => Number(address[key] ?? 0)),
  ].join();
}
