/** `<clusternodes>`: the cluster's nodes, their addresses and their fence methods. */

import { attributePlace, type XmlElement } from '#src/config/xml/element.ts';
import { type ListedAddress, reportUnknownNodes } from '../addresses/lists.ts';
import { checkUniqueAddresses, type NodeDraft, readAddresses, resolveAddresses } from '../addresses/nodes.ts';
import { type FenceContext, readFence, readUnfence } from '../fencing/fence-methods.ts';
import { reportMissingUnfence } from '../fencing/storage-agents.ts';
import { CLUSTERNODE, CLUSTERNODES } from '../grammar/nodes.ts';
import type { HeartbeatConfig, NodeConfig } from '../model.ts';
import { type Attributes, readAttributes } from '../reading/attributes.ts';
import { readChildren } from '../reading/children.ts';
import type { Problems } from '../reading/problems.ts';

type Draft = NodeDraft & Omit<NodeConfig, 'addresses'>;

/** The largest number of nodes that has been tested. */
const TESTED_NODES = 32;

/** If the file defines no links, `links` contains `default`, and also `altname` if the nodes have a second ring. */
export function readNodes(
  element: XmlElement | undefined,
  cluster: XmlElement,
  network: { readonly heartbeat: HeartbeatConfig; readonly listed: readonly ListedAddress[] },
  fence: FenceContext,
): { readonly nodes: readonly NodeConfig[]; readonly links: readonly string[] } {
  const { problems } = fence;
  const { heartbeat, listed } = network;
  if (element === undefined) {
    problems.structural(
      cluster,
      '<clusternodes> is missing',
      'list the nodes in it as <clusternode name="..." nodeid="1">',
    );
    return { nodes: [], links: heartbeat.links };
  }
  readAttributes(element, '<clusternodes>', problems, CLUSTERNODES).finish();
  const drafts: Draft[] = [];
  const { clusternode } = readChildren(element, CLUSTERNODES, problems);
  const freeIds = idsNotIn(clusternode);
  for (const child of clusternode) {
    const label = `node "${child.attributes.get('name')?.value ?? ''}"`;
    const attributes = readAttributes(child, label, problems, CLUSTERNODE);
    attributes.name();
    const id = readId(attributes, freeIds);
    const votes = attributes.integer('votes', 1);
    const ignoreHardware = attributes
      .text('ignore_hardware')
      ?.split(',')
      .map((name) => name.trim());
    const children = readChildren(child, CLUSTERNODE, problems);
    const draft = readAddresses(child, attributes, children, network, problems);
    attributes.finish();
    const methods = readFence(child, draft.name, children.fence, fence);
    const unfence = readUnfence(draft.name, children.unfence, fence);
    reportMissingUnfence(child, { fence: methods, unfence }, problems);
    // Keep a node that has errors, so that references to it cause no further errors.
    drafts.push({
      ...draft,
      id: id ?? 0,
      votes,
      fence: methods,
      ...(unfence.length > 0 && { unfence }),
      ...(ignoreHardware && { ignoreHardware }),
    });
  }
  if (clusternode.length === 0) problems.structural(element, '<clusternodes> contains no nodes');
  if (clusternode.length > TESTED_NODES) {
    problems.warning(
      element,
      `${clusternode.length} nodes: clusters with more than ${TESTED_NODES} are untested`,
    );
  }
  checkUnique(drafts, problems);
  const names = drafts.map(({ name }) => name);
  reportUnknownNodes(listed, names, problems);
  const { links, addresses } = resolveAddresses(drafts, heartbeat, problems);
  checkUniqueAddresses(drafts, addresses, problems);
  const nodes = drafts.map(({ id, name, votes, fence: methods, unfence, ignoreHardware }, index) => {
    const given = { ...(unfence && { unfence }), ...(ignoreHardware && { ignoreHardware }) };
    return { id, name, votes, addresses: addresses[index] ?? [], fence: methods, ...given };
  });
  return { nodes: nodes.toSorted((a, b) => a.id - b.id), links };
}

/** Reads nodeid. If it is missing, the hint suggests a different free ID for each node. */
function readId(attributes: Attributes, free: Iterator<number>): number | undefined {
  if (attributes.text('nodeid') !== undefined) return attributes.integer('nodeid', undefined);
  attributes.required('nodeid', `add nodeid="${free.next().value}"`);
  return undefined;
}

/** Yields the free IDs in ascending order. */
function* idsNotIn(nodes: readonly XmlElement[]): Generator<number, number> {
  const taken = new Set(nodes.map(({ attributes }) => Number(attributes.get('nodeid')?.value)));
  for (let id = 1; ; id += 1) if (!taken.has(id)) yield id;
}

function checkUnique(drafts: readonly Draft[], problems: Problems): void {
  const ids = new Map<number, NodeDraft>();
  const names = new Map<string, NodeDraft>();
  for (const draft of drafts) {
    const { id, name, element } = draft;
    const sameId = ids.get(id);
    const sameName = names.get(name.toLowerCase());
    if (sameId === undefined) ids.set(id, draft);
    else if (id !== 0) {
      const message = `node "${name}": nodeid ${id} is already used by node "${sameId.name}" on line ${sameId.element.at.line}`;
      problems.error(attributePlace(element, 'nodeid'), message, 'each node needs a unique nodeid');
    }
    if (sameName === undefined) names.set(name.toLowerCase(), draft);
    else if (name !== '') {
      const message = `node "${name}": the name is already used on line ${sameName.element.at.line}`;
      problems.error(attributePlace(element, 'name'), message);
    }
  }
}
