/**
 * Limits what a definition from a backup can reach on the hosts. Its paths may belong to the original guest or, on
 * another cluster, to anything else.
 */
import { emptyDrive, rewritten, withoutChildren } from '#src/admin/storage/copies/definition.ts';
import { filesAt, type Node, namesOf } from '#src/admin/storage/node.ts';
import { find, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { diskOf, isShareable } from '#src/libvirt/domain-xml.ts';
import { withoutSharedDevices } from './identity.ts';
import type { Inherited } from './inherited.ts';

const PATH_ATTRIBUTES = ['path', 'file', 'dir', 'socket', 'protocol'];
/** libvirt does not interpret the texts in these elements. */
const FREE_TEXT = /^(metadata|title|description|resource|os\/cmdline|sysinfo\/(?!entry$).*)$/;
/** These values give the guest nothing of the host, or are replaced with the guest's own paths. */
const HARMLESS: readonly (readonly [RegExp, RegExp])[] = [
  [/^devices\/emulator$/, /^\/usr\/(s?bin|libexec)\/(kvm|qemu-kvm|qemu-system-\w+)$/],
  [/^os\/(loader|nvram@template)$/, /^\/usr\/share\//],
  [/^(os\/nvram|os\/nvram\/source@file|devices\/tpm\/backend\/source@path)$/, /^/],
  [/^devices\/rng\/backend$/, /^\/dev\/(u?random|hwrng)$/],
  [/^devices\/(serial|console|channel)(@tty|\/source@path)$/, /^\/dev\/pts\/\d+$/],
  [/^devices\/disk\/source@file$/, /\.iso$/i],
];

/** Lists the host's paths and devices in a definition that has been through `withoutForeignDrives`, apart from the disks. */
export function hostAccessOf(domain: XmlNode): readonly string[] {
  return [...new Set(domain.children.flatMap((child) => accessOf(child, child.name)))];
}

function accessOf(node: XmlNode, place: string): readonly string[] {
  const { name, attributes, text, children } = node;
  if (FREE_TEXT.test(place)) return [];
  const values = [
    ...(text.startsWith('/') ? [[place, text] as const] : []),
    ...Object.entries(attributes)
      .filter(([key, value]) => value.startsWith('/') || PATH_ATTRIBUTES.includes(key))
      .map(([key, value]) => [`${place}@${key}`, value] as const),
  ];
  const isWritableLoader =
    name === 'loader' && attributes['type'] === 'pflash' && attributes['readonly'] !== 'yes';
  const isHarmless = ([where, value]: readonly [string, string]): boolean =>
    !(isWritableLoader || value.includes('/../')) &&
    HARMLESS.some(([at, is]) => at.test(where) && is.test(value));
  // Other namespaces pass options directly to QEMU.
  const isOpaque =
    name.includes(':') ||
    'xmlns' in attributes ||
    ['hostdev', 'shmem'].includes(name) ||
    ['hostdev', 'external'].includes(attributes['type'] ?? '');
  return [
    ...(isOpaque ? [`<${place}> ${leavesOf(node).join(' ')}`.trim()] : []),
    ...values.filter((one) => !isHarmless(one)).map(([where, value]) => `<${where.split('@')[0]}> ${value}`),
    ...(isOpaque ? [] : children.flatMap((child) => accessOf(child, `${place}/${child.name}`))),
  ];
}

function leavesOf({ attributes, text, children }: XmlNode): readonly string[] {
  return [...Object.values(attributes), text, ...children.flatMap(leavesOf)].filter((value) => value !== '');
}

/** libvirt names these sockets after the guest, and generates the path again. */
export function withoutGeneratedPaths(domain: XmlNode): XmlNode {
  return rewritten(domain, ['devices', 'channel'], (channel) =>
    /^\/(var\/lib|(var\/)?run)\/libvirt\/qemu\/channel\//.test(
      find(channel, 'source')[0]?.attributes['path'] ?? '',
    )
      ? withoutChildren(channel, ['source'])
      : channel,
  );
}

/** Returns the sources of the disks that the guest shares with others. */
export function sharedSources(domain: XmlNode | undefined): readonly string[] {
  return find(domain, 'devices', 'disk')
    .filter(isShareable)
    .map((disk) => diskOf(disk).source);
}

/**
 * Removes each drive that is not in the backup, unless it is a read-only file that all nodes have, or a shareable disk
 * whose source is in `shared`. A clone also loses the other devices that it would share with its original.
 */
export async function withoutForeignDrives(
  nodes: readonly Node[],
  domain: XmlNode,
  restored: readonly string[],
  isClone: boolean,
  shared: readonly string[],
  inherited?: Inherited,
  origin: 'backup' | 'snapshot' = 'backup',
): Promise<{ readonly domain: XmlNode; readonly warnings: readonly string[] }> {
  const warnings: string[] = [];
  const replacements = new Map<XmlNode, XmlNode | undefined>();
  for (const drive of find(domain, 'devices', 'disk')) {
    const { target, kind, source, device, readonly } = diskOf(drive);
    if (restored.includes(target) || kind === 'none') continue;
    if (isShareable(drive) && shared.includes(source)) continue;
    const isReadOnlyFile = kind === 'file' && (readonly || device === 'cdrom');
    const isSeed = source.endsWith('/cloud-init.iso');
    const lacking: Node[] = [];
    for (const node of isReadOnlyFile && source.startsWith('/') ? nodes : [])
      if ((await filesAt(node, source))[0]?.path !== source) lacking.push(node);
    if (isReadOnlyFile && source.startsWith('/') && lacking.length === 0 && !(isClone && isSeed)) continue;
    const isRemovable = device === 'cdrom' || device === 'floppy';
    replacements.set(drive, isRemovable ? emptyDrive(drive) : undefined);
    const cause = lacking.length > 0 ? `does not exist on ${namesOf(lacking)}` : `is not in the ${origin}`;
    const name = textAt(domain, 'name');
    if (isSeed)
      warnings.push(
        `The cloud-init data in ${source} is not attached. The guest keeps the configuration on its disks.`,
      );
    else if (isRemovable)
      warnings.push(
        `Drive ${target} is left empty, because ${source} ${cause}. To insert a CD afterward, run: picket guest cdrom ${name} FILE --drive ${target}`,
      );
    else if (isShareable(drive) && !isClone)
      warnings.push(
        `The shared disk ${target} is omitted, because ${source} ${cause}. If that is still the same disk, specify --allow-host-access to attach it.`,
      );
    else
      warnings.push(
        `Disk ${target} is omitted, because ${source} ${cause}. To attach it afterward, run: picket guest edit ${name}`,
      );
  }
  const change = (drive: XmlNode): XmlNode | undefined =>
    replacements.has(drive) ? replacements.get(drive) : drive;
  const result = rewritten(domain, ['devices', 'disk'], change);
  return {
    domain: isClone ? withoutSharedDevices(result, (text) => warnings.push(text), inherited) : result,
    warnings,
  };
}
