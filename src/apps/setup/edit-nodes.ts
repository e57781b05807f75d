/** Adds a node to cluster.xml or removes one, together with its addresses, fence devices and failover domain entries. */

import { elementLines } from '#src/config/import/xml-text.ts';
import { isSameNode } from '#src/config/node-names.ts';
import { type Edit, type EditedText, editCluster, insertion, removal } from '#src/config/xml/edit.ts';
import type { ElementPlace } from '#src/config/xml/places.ts';
import type { Problem } from './answers.ts';
import { clusterNode, type NodeAnswers } from './cluster-text.ts';
import { fenceDeviceElements } from './node-fencing.ts';

/** `links` lists the cluster's link names in the order of the node's addresses. */
export function addNode(
  text: string,
  node: NodeAnswers,
  id: number,
  links: readonly string[],
): EditedText | Problem {
  return editCluster(text, (body, places) => {
    const element = elementLines(clusterNode(node, id, links));
    const edits = [insertion(body, places, 'clusternodes', ['clusternode'], element)];
    const devices = fenceDeviceElements([node]).flatMap(elementLines);
    if (devices.length > 0) edits.push(insertion(body, places, 'fencedevices', ['fencedevice'], devices));
    const found = edits.filter((edit) => edit !== undefined);
    return found.length === edits.length ? found : { problem: 'cluster.xml has no </cluster>' };
  });
}

export function removeNode(text: string, name: string): EditedText | Problem {
  return editCluster(text, (body, places) => {
    const named = (place: ElementPlace, wanted: string): boolean =>
      nameOf(body, place)?.toLowerCase() === wanted.toLowerCase();
    const node = places.find((place) => place.name === 'clusternode' && named(place, name));
    if (node === undefined) return { problem: `cluster.xml has no node ${name}` };
    const devices = places.filter((place) => place.name === 'device');
    const isInside = ({ start }: ElementPlace): boolean => start > node.start && start < node.after;
    const isOwn = (device: ElementPlace): boolean => {
      const users = devices.filter((user) => nameOf(body, user) === nameOf(body, device));
      return users.length > 0 && users.every(isInside);
    };
    const others = places.filter(
      (place) =>
        (place.name === 'fencedevice' && isOwn(place)) ||
        (place.name === 'failoverdomainnode' && named(place, name)),
    );
    const lists = places.filter((place) => place.name === 'heartbeat' || place.name === 'link');
    return [
      ...[node, ...others].map((place) => removal(body, place)),
      ...lists.flatMap((place) => addressRemoval(body, place, name) ?? []),
    ];
  });
}

/** Removes the node from the element's `addresses="NODE=IP ..."`, and preserves the layout of the other entries. */
function addressRemoval(text: string, { start, inside }: ElementPlace, node: string): Edit | undefined {
  const match = /(\saddresses\s*=\s*["']\s*)([^"']*)/.exec(text.slice(start, inside));
  if (match === null) return undefined;
  const [, opening = '', value = ''] = match;
  const list = value.trimEnd();
  const entries = list.match(/[\s,]*[^\s,]+/g) ?? [];
  const trimmed = (entry: string): string => entry.replace(/^[\s,]+/, '');
  const kept = entries.filter((entry) => !isSameNode(trimmed(entry).split('=')[0] ?? '', node));
  if (kept.length === entries.length) return undefined;
  return { at: start + match.index + opening.length, remove: list.length, insert: trimmed(kept.join('')) };
}

export function nameOf(text: string, { start, inside }: ElementPlace): string | undefined {
  const [, , name] = /\sname\s*=\s*(["'])(.*?)\1/s.exec(text.slice(start, inside)) ?? [];
  return name;
}
