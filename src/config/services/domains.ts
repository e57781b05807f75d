/** `<failoverdomains>`: which nodes may run a service, and which of them are preferred. */
import { suggestion } from '#src/base/suggest.ts';
import type { XmlElement } from '#src/config/xml/element.ts';
import { FAILOVERDOMAIN, FAILOVERDOMAINNODE, FAILOVERDOMAINS } from '../grammar/services.ts';
import type { FailoverDomain, NodeConfig, ServiceConfig } from '../model.ts';
import { readAttributes } from '../reading/attributes.ts';
import { readChildren } from '../reading/children.ts';
import { readOldFlag } from '../reading/old-flags.ts';
import type { Problems } from '../reading/problems.ts';
import { readFailback } from './failback.ts';

export interface DomainEntry {
  readonly element: XmlElement;
  readonly domain: FailoverDomain;
  /** The domain's failback setting, if it has one. */
  readonly autoFailback: ServiceConfig['autoFailback'] | undefined;
}

interface NodeIds {
  readonly names: readonly string[];
  idOf(name: string): number | undefined;
}

/** Priority of a node without one in an ordered domain: the last choice. */
const LAST_PRIORITY = 100;

/**
 * Returns the domains by lowercase name, because rgmanager compares domain names case-insensitively. If `nodes` is
 * undefined, any node name is accepted, and IDs are assigned in order of first appearance.
 */
export function readDomains(
  element: XmlElement | undefined,
  nodes: readonly NodeConfig[] | undefined,
  problems: Problems,
): ReadonlyMap<string, DomainEntry> {
  const domains = new Map<string, DomainEntry>();
  if (element === undefined) return domains;
  const idOf = nodeIds(nodes);
  readAttributes(element, '<failoverdomains>', problems, FAILOVERDOMAINS).finish();
  for (const child of readChildren(element, FAILOVERDOMAINS, problems).failoverdomain) {
    const entry = readDomain(child, idOf, problems);
    if (entry === undefined) continue;
    const key = entry.domain.name.toLowerCase();
    const duplicate = domains.get(key);
    if (duplicate === undefined) domains.set(key, entry);
    else {
      const message = `failoverdomain "${entry.domain.name}": the name is already used on line ${duplicate.element.at.line}`;
      problems.error(child, message);
    }
  }
  return domains;
}

function nodeIds(nodes: readonly NodeConfig[] | undefined): NodeIds {
  const ids = new Map((nodes ?? []).map(({ name, id }) => [name.toLowerCase(), id]));
  return {
    names: (nodes ?? []).map(({ name }) => name),
    idOf(name) {
      const key = name.toLowerCase();
      if (nodes === undefined && !ids.has(key)) ids.set(key, ids.size + 1);
      return ids.get(key);
    },
  };
}

function readDomain(element: XmlElement, nodes: NodeIds, problems: Problems): DomainEntry | undefined {
  const label = `failoverdomain "${element.attributes.get('name')?.value ?? ''}"`;
  const attributes = readAttributes(element, label, problems, FAILOVERDOMAIN);
  const name = attributes.labelled();
  const ordered = readOldFlag(attributes, 'ordered', false);
  const restricted = readOldFlag(attributes, 'restricted', false);
  const nofailback = readOldFlag(attributes, 'nofailback', undefined);
  const own = readFailback(attributes);
  attributes.finish();
  const children = readChildren(element, FAILOVERDOMAIN, problems).failoverdomainnode;
  const members = readMembers(children, label, ordered, nodes, problems);
  if (children.length === 0) {
    const message = `${label} has no nodes`;
    if (restricted) problems.error(element, `${message}, so its services cannot run anywhere`);
    else problems.warning(element, message);
  }
  if (name === undefined) return undefined;
  const configured = nofailback === undefined ? undefined : nofailback ? 'off' : 'on';
  const domain = { name, ordered, restricted, nofailback: nofailback ?? false, members };
  return { element, domain, autoFailback: own ?? configured };
}

function readMembers(
  elements: readonly XmlElement[],
  label: string,
  ordered: boolean,
  nodes: NodeIds,
  problems: Problems,
): FailoverDomain['members'] {
  const members: { node: number; priority: number }[] = [];
  const named = new Set<string>();
  for (const element of elements) {
    const attributes = readAttributes(element, label, problems, FAILOVERDOMAINNODE);
    const name = attributes.required('name');
    const priority = attributes.integer('priority', 0);
    const configured = (attributes.text('priority') ?? '0') !== '0';
    attributes.finishLeaf();
    if (name === undefined) continue;
    const node = nodes.idOf(name);
    if (node === undefined) {
      attributes.error('name', `unknown node "${name}"`, suggestion(name, nodes.names));
    } else if (named.has(name.toLowerCase())) {
      attributes.error('name', `node "${name}" is listed twice`);
    } else {
      if (ordered && !configured) {
        const hint = 'set priority from "1" (most preferred) to "100"';
        problems.warning(
          element,
          `${label}: node "${name}" has no priority and is treated as the last choice`,
          hint,
        );
      }
      named.add(name.toLowerCase());
      members.push({ node, priority: ordered ? priority || LAST_PRIORITY : 0 });
    }
  }
  return members;
}
