/** Sets the attribute `votes` of nodes in the text of a cluster.xml. */
import { attributeEdit, attributesOf } from '#src/base/xml/attributes.ts';
import { editCluster } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { isSameNode } from '../node-names.ts';

/** Gives each of the nodes the default of one vote, or none. */
export function voteEdits(
  text: string,
  places: readonly ElementPlace[],
  nodes: readonly { readonly name: string }[],
  hasVote: boolean,
): readonly Edit[] {
  const isListed = (place: ElementPlace): boolean =>
    place.name === 'clusternode' &&
    nodes.some(({ name }) => isSameNode(name, attributesOf(text, place)['name'] ?? ''));
  return places
    .filter(isListed)
    .flatMap((place) => attributeEdit(text, place, 'votes', hasVote ? undefined : '0') ?? []);
}

export function moveVote(text: string, from: string, to: string): ReturnType<typeof editCluster> {
  return editCluster(text, (body, places) => [
    ...voteEdits(body, places, [{ name: from }], false),
    ...voteEdits(body, places, [{ name: to }], true),
  ]);
}
