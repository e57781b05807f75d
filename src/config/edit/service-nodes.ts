/** Sets the attribute `nodes` of services in the text of a cluster.xml. */
import { attributeEdit, attributesOf } from '#src/base/xml/attributes.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';

/** The names of the nodes, by the ID of the service. */
export type ServiceNodes = ReadonlyMap<string, readonly string[]>;

/** `all` are the nodes of the resulting cluster. A list that excludes none of them is removed, so a pair has no such attribute. */
export function serviceNodeEdits(
  text: string,
  places: readonly ElementPlace[],
  wanted: ServiceNodes,
  all: readonly { readonly name: string }[],
): readonly Edit[] {
  return places
    .filter(({ path, name }) => path.length === 3 && path[1] === 'rm' && ['service', 'vm'].includes(name))
    .flatMap((place) => {
      const names = wanted.get(`${place.name}:${attributesOf(text, place)['name']}`);
      if (names === undefined || names.length === 0) return [];
      const isNeeded = all.some(({ name }) => !names.includes(name));
      return attributeEdit(text, place, 'nodes', isNeeded ? names.join(' ') : undefined) ?? [];
    });
}
