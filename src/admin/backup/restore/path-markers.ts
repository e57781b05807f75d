/** A path of `picket guest restore --disk` is in no pool, so files on each node take the place of a disk's tags. */
import type { Disk } from '#src/admin/storage/designs/design.ts';
import { digestOf } from '#src/admin/storage/guest-disks.ts';
import { RESTORE_MARKER } from '#src/admin/storage/guest-media.ts';
import type { Inventory } from '#src/admin/storage/inventory.ts';
import type { Node } from '#src/admin/storage/node.ts';
import { settled } from '#src/admin/storage/plan.ts';
import { MEDIA_DIRECTORY } from '#src/libvirt/host-paths.ts';
import { RECOVERED } from './repetition.ts';

export type Tagged = Pick<Disk, 'tags' | 'setTag'>;

/** The starting tag replaces the reservation. The tag of a recovery remains, and `picket node rebuild` copies it. */
export function markerOf(path: string, tag = ''): string {
  return (tag.startsWith(RECOVERED) ? `${MEDIA_DIRECTORY}/.recovered-` : RESTORE_MARKER) + digestOf([path]);
}

export async function setMarker(
  nodes: readonly Node[],
  path: string,
  tag: string,
  isSet: boolean,
): Promise<void> {
  const file = markerOf(path, tag);
  await settled<unknown>(
    nodes.map((node) => (isSet ? node.write(file, tag, 0o600) : node.run(['rm', '-f', file]))),
  );
}

/** Returns the guest's present paths and the given ones. A restore can be finished only on a present one. */
export async function taggedPaths(
  { nodes, guests }: Inventory,
  guest: string,
  given: readonly { readonly path: string }[],
): Promise<readonly Tagged[]> {
  const present = guests
    .filter(({ name }) => name === guest)
    .flatMap(({ disks }) => disks.flatMap(({ paths }) => paths.slice(0, 1)));
  const found: Tagged[] = [];
  for (const path of new Set([...present, ...given.map((one) => one.path)])) {
    const files = [markerOf(path, RECOVERED), ...(present.includes(path) ? [markerOf(path)] : [])];
    const texts = await settled(nodes.map((node) => settled(files.map((file) => node.text(file)))));
    found.push({
      tags: texts.map((own) => own.filter((text) => text !== undefined)),
      setTag: (tag, isSet) => setMarker(nodes, path, tag, isSet),
    });
  }
  return found;
}
