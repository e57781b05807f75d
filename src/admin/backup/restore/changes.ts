/** Describes the changes of a rollback for its plan. */
import { withDisks, withoutAttributes, withoutChildren } from '#src/admin/storage/copies/definition.ts';
import type { Layout } from '#src/admin/storage/copies/layout.ts';
import type { Inventory } from '#src/admin/storage/inventory.ts';
import { sizeText } from '#src/admin/storage/values.ts';
import { find, renderTree, textAt, type XmlNode } from '#src/base/xml/tree.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';
import { diskOf } from '#src/libvirt/domain-xml.ts';
import type { PresentDisk } from './present-disks.ts';

export function rollbackChanges(
  { disks, guests }: Inventory,
  layout: { readonly disks: readonly Omit<Layout['disks'][number], 'tag'>[] },
  present: readonly PresentDisk[],
  previous: XmlNode | undefined,
  restored: XmlNode,
): readonly string[] {
  const guest = textAt(restored, 'name');
  if (previous === undefined)
    return [`The present definition of ${guest} is unknown, so it gets only the disks in the backup.`];
  const sized = (name: string, size = 0): string => (size > 0 ? `${name} (${sizeText(size)})` : name);
  const replacements = layout.disks.map(({ target, name, size }) => {
    const old = present.find(({ saved }) => saved?.target === target)?.name;
    return old === undefined
      ? `Disk ${target} is added as ${sized(name, size)}.`
      : `Disk ${target} changes from ${sized(old, disks.find((disk) => disk.name === old)?.size)} to ${sized(name, size)}.`;
  });
  const defined = find(previous, 'devices', 'disk').map((disk) => diskOf(disk).target);
  const temporary = guests
    .flatMap((one) => (one.name === guest ? one.disks : []))
    .filter(({ isAttached, target }) => isAttached && !defined.includes(target))
    .map(({ image }) => `Disk ${image} is detached, because it is not in the persistent definition.`);
  const changes = differences(
    comparable(
      previous,
      present.filter(({ saved }) => saved !== undefined),
    ),
    comparable(restored, layout.disks),
    [],
  );
  return [...replacements, ...temporary, ...changes.map((line) => createRedactor().redact(line))];
}

/** Every rollback changes the generation ID and the images of these disks. */
function comparable(domain: XmlNode, disks: readonly { readonly target: string }[]): XmlNode {
  const paths = new Map(disks.map(({ target }) => [target, '/dev/...']));
  return normalized(withDisks(withoutChildren(domain, ['genid']), paths));
}

function normalized(node: XmlNode): XmlNode {
  const { attributes } = withoutAttributes(node, (name) => name.startsWith('passwd'));
  return {
    ...node,
    attributes: Object.fromEntries(Object.entries(attributes).sort(([a], [b]) => (a < b ? -1 : 1))),
    children: node.children.map(normalized),
  };
}

/** Distinguishes an element from its siblings. */
function labelOf(node: XmlNode): string {
  const { name, attributes } = node;
  const details = {
    disk: [diskOf(node).target],
    interface: [find(node, 'mac')[0]?.attributes['address']],
    controller: [attributes['type'], attributes['index']],
  }[name];
  return [name, details].flat().filter(Boolean).join(' ');
}

function shown(node: XmlNode): string {
  return renderTree(node).replaceAll(/(<([^\s<>/]+)[^<>]*)><\/\2>/g, '$1/>');
}

function differences(before: XmlNode, after: XmlNode, path: readonly string[]): readonly string[] {
  const line = (text: string): string =>
    `Definition${path.length > 0 ? ` (${path.join('/')})` : ''}: ${text}`;
  const [from, to] = [before, after].map((node) => shown({ ...node, children: [] }));
  const added = [...after.children];
  function take(matches: (node: XmlNode) => boolean): XmlNode | undefined {
    const index = added.findIndex(matches);
    return index < 0 ? undefined : added.splice(index, 1)[0];
  }
  // The order of the boot devices is significant.
  const order = (node: XmlNode): string =>
    find(node, 'boot')
      .flatMap((one) => one.attributes['dev'] ?? [])
      .join(', ');
  const removed = before.children.filter((old) => !take((one) => shown(one) === shown(old)));
  const changed = removed.flatMap((old) => {
    const partner = take((one) => labelOf(one) === labelOf(old));
    if (partner === undefined) return line(`${shown(old)} is removed`);
    return differences(
      old,
      partner,
      old.children.length + partner.children.length > 0 ? [...path, labelOf(old)] : path,
    );
  });
  return [
    ...(from === to ? [] : [line(`${from} becomes ${to}`)]),
    ...(order(before) === order(after) ? [] : [line(`the boot order becomes ${order(after) || 'unset'}`)]),
    ...changed,
    ...added.map((one) => line(`${shown(one)} is added`)),
  ];
}
