/** Adds a node to cluster.xml or removes one, together with its addresses, fence devices and failover domain entries. */

import { elementLines } from '#src/admin/import/xml-text.ts';
import { attributesOf } from '#src/base/xml/attributes.ts';
import { type EditedText, editCluster, insertion, removal } from '#src/base/xml/edit.ts';
import type { ElementPlace } from '#src/base/xml/places.ts';
import type { Edit } from '#src/base/xml/version.ts';
import { voteEdits } from '#src/config/edit/node-votes.ts';
import { serviceNodeEdits } from '#src/config/edit/service-nodes.ts';
import { pairOf } from '#src/config/membership/pair.ts';
import type { ClusterConfig, NodeConfig } from '#src/config/model.ts';
import { isSameNode } from '#src/config/node-names.ts';
import { missingLimits } from '#src/preflight/drbd/copy-nodes.ts';
import type { CopyHolders } from '#src/preflight/drbd/stranded-copies.ts';
import { resourcesOf } from '#src/preflight/drbd/stranded-copies.ts';
import type { Problem } from './answers.ts';
import { clusterNode, type NodeAnswers } from './cluster-text.ts';
import { hasSelfMethod, quorumEdits, shapeOf } from './edit-quorum.ts';
import { fenceDeviceElements } from './node-fencing.ts';
import { deriveQuorum, staysPair } from './quorum-settings.ts';

/**
 * `config` is the parsed text. The services whose DRBD copies are in `holders` stay limited to those nodes. Unless
 * `isUpgraded`, a member has a release that cannot handle a node without a vote.
 */
export function addNode(
  text: string,
  config: ClusterConfig,
  node: NodeAnswers,
  holders: readonly CopyHolders[] = [],
  isUpgraded = true,
  highestNodeId = 0,
): EditedText | Problem {
  // The witness identifies a node by its ID, so a removed host could take the vote of a new node with the same ID.
  const id = Math.max(highestNodeId, ...config.nodes.map((one) => one.id)) + 1;
  const grown = {
    ...shapeOf(config),
    nodes: config.nodes.length + 1,
    ...(node.self && { hasSelfFencing: true }),
  };
  const isPair = pairOf(config.nodes).length > 0;
  const hasVote = !(isUpgraded && isPair && staysPair(grown, resourcesOf(config.services).length > 0));
  const promoted = hasVote && isPair ? withoutVote(config.nodes) : [];
  const change = { ...grown, voters: (grown.voters ?? 0) + promoted.length + Number(hasVote) };
  const nodes = [...config.nodes, { ...node, id }];
  return editCluster(text, (body, places) => {
    const element = elementLines(clusterNode(node, id, config.heartbeat.links, hasVote));
    const edits = [
      insertion(body, places, 'clusternodes', ['clusternode'], element),
      ...voteEdits(body, places, promoted, true),
      ...quorumEdits(body, places, config, change),
      ...serviceNodeEdits(body, places, missingLimits({ ...config, nodes }, holders), nodes),
    ];
    const devices = fenceDeviceElements([node]).flatMap(elementLines);
    if (devices.length > 0) edits.push(insertion(body, places, 'fencedevices', ['fencedevice'], devices));
    const found = edits.filter((edit) => edit !== undefined);
    return found.length === edits.length ? found : { problem: 'cluster.xml has no </cluster>' };
  });
}

export function withoutVote(nodes: readonly NodeConfig[]): readonly NodeConfig[] {
  return nodes.filter(({ votes }) => votes === 0);
}

/** The node that takes over the vote of a removed node of a pair. It is the one that the most services are limited to. */
function heirOf({ nodes, services }: ClusterConfig, remaining: readonly NodeConfig[]): readonly NodeConfig[] {
  if (pairOf(nodes).every((voter) => remaining.includes(voter))) return [];
  const uses = ({ name }: NodeConfig): number =>
    services.filter((service) => service.nodes?.some((one) => isSameNode(one, name))).length;
  return withoutVote(remaining)
    .toSorted((a, b) => uses(b) - uses(a))
    .slice(0, 1);
}

/** `router` becomes the ping target of a remaining pair that needs one. */
export function removeNode(
  text: string,
  config: ClusterConfig,
  name: string,
  router?: string,
): EditedText | Problem {
  const nodes = config.nodes.filter((node) => node.name.toLowerCase() !== name.toLowerCase());
  const heir = heirOf(config, nodes);
  const shape = shapeOf({
    ...config,
    nodes: nodes.map((node) => (heir.includes(node) ? { ...node, votes: 1 } : node)),
  });
  if (nodes.some(hasSelfMethod) && !deriveQuorum(shape).canSelfFence)
    return {
      problem: [
        `${name} cannot be removed, because self-fencing with two nodes requires a witness`,
        'To keep self-fencing, first run while all nodes are online: picket witness add HOST',
        'Otherwise, first delete each <method name="self"/> with: picket config edit',
      ].join('\n  '),
    };
  const limits = config.services.flatMap((service) => {
    const { id, instanceOf = id, nodes: names } = service;
    if (names === undefined) return [];
    const rest = names.filter((one) => !isSameNode(one, name));
    // The remaining copy must not be mistaken for an operator's limit, which a later rebuild would keep.
    const losesCopy = names.length === 2 && rest.length === 1 && resourcesOf([service]).length > 0;
    return [[instanceOf, losesCopy ? nodes.map((node) => node.name) : rest] as const];
  });
  const [bound] = limits.find(([, names]) => names.length === 0) ?? [];
  if (bound !== undefined)
    return {
      problem: `${bound} may run only on ${name}. First change its attribute nodes with picket config edit, or remove it`,
    };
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
      ...voteEdits(body, places, heir, true),
      ...quorumEdits(body, places, config, shape, router),
      ...serviceNodeEdits(body, places, new Map(limits), nodes),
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

export function nameOf(text: string, place: ElementPlace): string | undefined {
  return attributesOf(text, place)['name'];
}
