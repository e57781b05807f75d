/** Reads and replaces the images that a domain's writable disks refer to. */
import { find, memoized, readTree, renderTree, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf } from './domain-xml.ts';

export interface DiskImage {
  /** The device name in the guest, such as `vda`. */
  readonly target: string;
  /** The image that receives the guest's writes. */
  readonly source: string;
  /** The backing chain, nearest image first. libvirt lists it completely only for a running guest. */
  readonly backing: readonly string[];
  /** The image to which a running block copy or active commit will switch the disk. */
  readonly mirror?: string;
}

export const diskImages: (xml: string) => readonly DiskImage[] = memoized(parseImages);

function parseImages(xml: string): readonly DiskImage[] {
  return writableDisks(xml).map((node) => {
    const { target, source } = diskOf(node);
    const [mirror] = find(node, 'mirror');
    return { target, source, backing: backingOf(node), ...(mirror && { mirror: diskOf(mirror).source }) };
  });
}

/**
 * The qcow2 disks that have a `<backingStore>`, which libvirt uses in place of the backing file in the image's header.
 * `backing` is empty when the element declares that there is no backing file.
 */
export function declaredBackings(
  xml: string,
): readonly { target: string; source: string; backing: string }[] {
  return writableDisks(xml)
    .filter((node) => find(node, 'driver')[0]?.attributes['type'] === 'qcow2')
    .filter((node) => find(node, 'backingStore').length > 0)
    .map((node) => {
      const { target, source } = diskOf(node);
      return { target, source, backing: backingOf(node)[0] ?? '' };
    });
}

/** Returns `xml` with the disks named in `targets` switched to the images that they have in `reference`. */
export function withImagesOf(reference: string, xml: string, targets: readonly string[]): string {
  const wanted = new Map(writableDisks(reference).map((node) => [diskOf(node).target, node]));
  return xml.replace(/<disk\s[\s\S]*?<\/disk>/g, (text) => {
    const disk = readTree(text);
    const target = disk === undefined ? '' : diskOf(disk).target;
    const model = targets.includes(target) ? wanted.get(target) : undefined;
    return disk === undefined || model === undefined ? text : renderTree(withImage(disk, model));
  });
}

/** Returns `xml` without the disks that `removed` names, and with those of `reference` that `added` names. */
export function withDisksOf(
  reference: string,
  xml: string,
  added: readonly string[],
  removed: readonly string[],
): string {
  const disks = writableDisks(reference).filter((node) => added.includes(diskOf(node).target));
  return xml
    .replace(/<disk\s[\s\S]*?<\/disk>/g, (text) => {
      const disk = readTree(text);
      return disk !== undefined && removed.includes(diskOf(disk).target) ? '' : text;
    })
    .replace(
      /<\/devices>(?![\s\S]*<\/devices>)/,
      (end) => disks.map((disk) => renderTree(disk)).join('') + end,
    );
}

const IMAGE_ELEMENTS = ['source', 'backingStore'];

function withImage(disk: XmlNode, model: XmlNode): XmlNode {
  const [driver = { name: 'driver', attributes: {}, children: [], text: '', line: 0 }] = find(disk, 'driver');
  const format = find(model, 'driver')[0]?.attributes['type'];
  return {
    ...disk,
    attributes: { ...disk.attributes, type: model.attributes['type'] ?? 'file' },
    children: [
      { ...driver, attributes: { ...driver.attributes, ...(format !== undefined && { type: format }) } },
      ...model.children.filter(({ name }) => IMAGE_ELEMENTS.includes(name)),
      ...disk.children.filter(({ name }) => name !== 'driver' && !IMAGE_ELEMENTS.includes(name)),
    ],
  };
}

function writableDisks(xml: string): readonly XmlNode[] {
  return find(readTree(xml), 'devices', 'disk').filter((node) => {
    const { device, readonly, source } = diskOf(node);
    return (device === 'disk' || device === 'lun') && !readonly && source !== '';
  });
}

function backingOf(node: XmlNode): readonly string[] {
  const [store] = find(node, 'backingStore');
  const source = store === undefined ? '' : diskOf(store).source;
  return store === undefined || source === '' ? [] : [source, ...backingOf(store)];
}
