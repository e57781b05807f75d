/** Reads the definition of a guest that is copied, and points it to the new disks. */

import { checksum } from '#src/base/checksum.ts';
import { plainText } from '#src/base/text-file.ts';
import { find, parseTree, textAt, type XmlNode, XmlSyntaxError } from '#src/base/xml/tree.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import { sizeOfFile } from '../guest-media.ts';
import { requireNotVmware } from '../images/vmware.ts';
import { fail, type Node } from '../node.ts';

const LARGEST = 2 ** 20;
const DEEPEST = 256;
const EXPORT = 'To export a definition, run: virsh dumpxml --inactive NAME';
/** These elements describe the old image. */
const IMAGE_ELEMENTS = ['driver', 'source', 'backingStore', 'mirror', 'auth', 'encryption', 'privateData'];

export async function readDefinition(node: Node, path: string): Promise<XmlNode> {
  if ((await sizeOfFile(node, path)) === 0) fail(`${path} is empty. ${EXPORT}`);
  const head = Buffer.from((await node.read(path, 0)) ?? []);
  requireNotVmware({ path, head });
  return parseDefinition(head, path);
}

export function isKvm({ attributes: { type } }: XmlNode): boolean {
  return type === 'kvm' || type === 'qemu';
}

export function parseDefinition(data: Uint8Array, origin: string): XmlNode {
  const domain = parseAnyDefinition(data, origin);
  const { type = '' } = domain.attributes;
  return isKvm(domain)
    ? domain
    : fail(`${origin} has the domain type "${type}", but this command supports only KVM guests`);
}

/** The result has a name, a type for each disk, and a UUID in libvirt's format if it has any. */
export function parseAnyDefinition(data: Uint8Array, origin: string): XmlNode {
  const invalid = (cause: string): never =>
    fail(`${origin} is not a libvirt definition: ${cause}. ${EXPORT}`);
  if (data.length > LARGEST) invalid('it is too large');
  let root: XmlNode | undefined;
  try {
    const text = plainText(data);
    root = parseTree(text, (_, { length }) => length < DEEPEST || invalid('it is nested too deeply'));
  } catch (error) {
    if (!(error instanceof XmlSyntaxError)) throw error;
    invalid(`line ${error.line}: ${error.message.replace(/^\d+:\d+: |\.$/g, '')}`);
  }
  if (root?.name !== 'domain') return invalid('its root element is not <domain>');
  if (find(root, 'name').length !== 1 || !/^(?!\.\.?$)[^/\p{Cc}]+$/u.test(textAt(root, 'name')))
    invalid('it has no valid <name>');
  const targets = find(root, 'devices', 'disk').map((disk) => diskOf(disk).target);
  if (targets.includes('') || new Set(targets).size < targets.length)
    invalid('each <disk> requires its own <target dev="...">');
  const domain = rewritten(root, ['devices', 'disk'], (disk) => ({
    ...disk,
    attributes: { ...disk.attributes, type: disk.attributes['type'] ?? 'file' },
  }));
  if (find(root, 'uuid').length === 0) return domain;
  const digits = textAt(root, 'uuid').toLowerCase().replaceAll(/[\s-]/g, '');
  if (!/^[\da-f]{32}$/.test(digits)) invalid('its <uuid> is invalid');
  return withChild(domain, element('uuid', {}, withHyphens(digits)));
}

/** A repeated command must arrive at the same UUID, because the path of the TPM state contains it. */
export function derivedUuid(values: readonly unknown[]): string {
  const digits = checksum(JSON.stringify(values));
  return withHyphens(`${digits.slice(0, 12)}4${digits.slice(13, 16)}8${digits.slice(17, 32)}`);
}

function withHyphens(digits: string): string {
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

export function element(name: string, attributes: XmlNode['attributes'] = {}, text = ''): XmlNode {
  return { name, attributes, children: [], text, line: 0 };
}

/** Replaces each element at that path below `node`, or removes it if `change` returns undefined. */
export function rewritten(
  node: XmlNode,
  [name, ...rest]: readonly string[],
  change: (found: XmlNode) => XmlNode | undefined,
): XmlNode {
  const children = node.children.flatMap((child) => {
    if (child.name !== name) return child;
    return rest.length > 0 ? rewritten(child, rest, change) : (change(child) ?? []);
  });
  return { ...node, children };
}

/** Replaces the children that have the name of `child`, or appends it. */
export function withChild(node: XmlNode, child: XmlNode): XmlNode {
  return find(node, child.name).length > 0
    ? rewritten(node, [child.name], () => child)
    : { ...node, children: [...node.children, child] };
}

export function withoutChildren(node: XmlNode, names: readonly string[]): XmlNode {
  return { ...node, children: node.children.filter(({ name }) => !names.includes(name)) };
}

export function withoutAttributes(node: XmlNode, isRemoved: (name: string) => boolean): XmlNode {
  const kept = Object.entries(node.attributes).filter(([name]) => !isRemoved(name));
  return { ...node, attributes: Object.fromEntries(kept) };
}

export function withoutDisks(domain: XmlNode, targets: readonly string[]): XmlNode {
  return rewritten(domain, ['devices', 'disk'], (disk) =>
    targets.includes(diskOf(disk).target) ? undefined : disk,
  );
}

export function emptyDrive(disk: XmlNode): XmlNode {
  return { ...withoutChildren(disk, IMAGE_ELEMENTS), attributes: { ...disk.attributes, type: 'file' } };
}

/**
 * Disables discard for the disks that move onto DRBD from other storage. virt-install enables it by default, but DRBD
 * passes a discard to both backing disks, which may then return different data. `hasSharedDrbd` means that a volume group
 * may be on DRBD.
 */
export function withoutDiscard(
  domain: XmlNode,
  paths: ReadonlyMap<string, string>,
  hasSharedDrbd: boolean,
  report: (message: string) => void,
): XmlNode {
  const replicatedPool = (path = ''): string | undefined => {
    if (/^\/dev\/drbd[\d/]/.test(path)) return 'drbd';
    return hasSharedDrbd ? /^\/dev\/([^/]+)\//.exec(path)?.[1] : undefined;
  };
  return rewritten(domain, ['devices', 'disk'], (disk) => {
    const { target, source } = diskOf(disk);
    const pool = replicatedPool(paths.get(target));
    if (pool === undefined || pool === replicatedPool(source)) return disk;
    return rewritten(disk, ['driver'], (driver) => {
      if (driver.attributes['discard'] === 'unmap')
        report(`Discard is disabled for ${target}, because it can make DRBD's copies differ`);
      return withoutAttributes(driver, (name) => name.startsWith('discard'));
    });
  });
}

/** `paths` has the new disk of each target. With a host cache, a migration or failover would lose writes. */
export function withDisks(domain: XmlNode, paths: ReadonlyMap<string, string>): XmlNode {
  return rewritten(domain, ['devices', 'disk'], (disk) => {
    const path = paths.get(diskOf(disk).target);
    if (path === undefined) return disk;
    const [type, attribute] = path.startsWith('/dev/') ? ['block', 'dev'] : ['file', 'file'];
    const [driver = element('driver')] = find(disk, 'driver');
    const attributes = isKvm(domain)
      ? { io: 'native', ...driver.attributes, name: 'qemu', type: 'raw', cache: 'none' }
      : { name: type === 'block' ? 'phy' : 'qemu', type: 'raw' };
    return {
      ...disk,
      // A LUN or a shared disk becomes an ordinary disk.
      attributes: {
        ...withoutAttributes(disk, (name) => name === 'sgio' || name === 'rawio').attributes,
        type,
        device: 'disk',
      },
      children: [
        // Only qcow2 has a metadata cache.
        withoutChildren({ ...driver, attributes }, ['metadata_cache']),
        element('source', { [attribute]: path }),
        ...withoutChildren(disk, [...IMAGE_ELEMENTS, 'shareable']).children,
      ],
    };
  });
}
