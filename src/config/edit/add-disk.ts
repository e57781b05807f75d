/** Adds the storage of another disk to a guest's service in the text of a cluster.xml, so that nothing restarts. */
import { attributesOf, escaped } from '#src/base/xml/attributes.ts';
import { type EditedText, editCluster, insertionBefore } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';

export interface DiskStorage {
  /** The resources that activate the disk. */
  readonly elements: readonly string[];
  /** A service that the guest must also depend on. */
  readonly depend?: string | undefined;
}

export function addDisk(
  text: string,
  guest: string,
  { elements, depend }: DiskStorage,
): EditedText | { readonly problem: string } {
  return editCluster(text, (body, places) => {
    const { vm, service } = guestPlaces(body, places, guest) ?? {};
    if (vm === undefined || service === undefined) return { problem: `it has no <vm> element for ${guest}` };
    return [
      ...(depend === undefined ? [] : [dependency(body, service, depend)]),
      // A preceding sibling starts before the guest, however deeply the guest is nested.
      ...(elements.length === 0 ? [] : [insertionBefore(body, vm, elements)]),
    ];
  });
}

/** Finds the element of a guest, and that of its service. They are the same for a standalone `<vm>`. */
export function guestPlaces(
  text: string,
  places: readonly ElementPlace[],
  guest: string,
): { readonly vm: ElementPlace; readonly service: ElementPlace } | undefined {
  const vm = places.find((place) => {
    if (place.name !== 'vm' || place.path[2] === 'resources') return false;
    const { name, ref } = attributesOf(text, place);
    return (ref ?? name) === guest;
  });
  const service = places.findLast(({ path, start }) => path.length === 3 && start <= (vm?.start ?? -1));
  return vm && service && { vm, service };
}

function dependency(text: string, { start, inside }: ElementPlace, id: string): Edit {
  const tag = text.slice(start, inside);
  const attributes = [...tag.matchAll(/([^\s=]+)\s*=\s*(?:"[^"]*"|'[^']*')/g)];
  const existing = attributes.find(([, name]) => name === 'depend');
  return existing === undefined
    ? { at: start + tag.search(/\s*\/?>$/), remove: 0, insert: ` depend="${escaped(id)}"` }
    : { at: start + existing.index + existing[0].length - 1, remove: 0, insert: ` ${escaped(id)}` };
}
