/** Flattens groups, clones and templates into primitives that have all their inherited settings. */
import type { Cluster } from './cluster.ts';
import { childrenOf, type Element, idOf, Refusal } from './document.ts';
import { type Pairs, pairsOf, type RuleContext } from './rules.ts';
import { isTrue } from './values.ts';

export interface Primitive {
  readonly id: string;
  readonly element: Element;
  readonly template: Element | undefined;
  readonly agent: NonNullable<RuleContext['agent']>;
  readonly parameters: Pairs;
  readonly meta: Pairs;
  readonly group: Element | undefined;
  readonly clone: Clone | undefined;
}

export interface Clone {
  readonly element: Element;
  readonly promotable: boolean;
  /** The largest number of nodes on which the resource is started or, if it is promotable, promoted. */
  readonly limit: number;
  /** Whether the instances differ from each other, or share a node. */
  readonly unique: boolean;
}

export interface Resources {
  readonly primitives: readonly Primitive[];
  /** The primitives that the ID of a primitive, group, clone, template or tag refers to. Throws Refusal. */
  membersOf(id: string | undefined, user: Element): readonly Primitive[];
}

const MAX_PRIMITIVES = 5_000;

/** Throws Refusal. */
export function readResources(cluster: Cluster): Resources {
  const { nodes, report, section } = cluster;
  const templates = new Map(childrenOf(section('resources'), 'template').map((one) => [idOf(one), one]));
  const primitives: Primitive[] = [];
  const members = new Map<string, Primitive[]>([...templates.keys()].map((id) => [id, []]));

  function readPrimitive(element: Element, parents: readonly Element[]): Primitive {
    const reference = element.attributes['template'];
    const template = templates.get(reference ?? '');
    if (reference !== undefined && template === undefined)
      throw new Refusal(element, `the template ${reference} does not exist`);
    const { class: kind = 'ocf', provider = 'heartbeat', type = '' } = (template ?? element).attributes;
    const agent = { class: kind.toLowerCase(), provider, type };
    const contexts = nodes.map((node) => ({ ...node, agent }));
    const owners = [element, template, ...parents];
    const clone = parents.find(({ name }) => name !== 'group');
    return {
      id: idOf(element),
      element,
      template,
      agent,
      parameters: pairsOf(owners, 'instance_attributes', contexts),
      meta: pairsOf([...owners, section('rsc_defaults')], 'meta_attributes', contexts),
      group: parents.find(({ name }) => name === 'group'),
      clone:
        clone && readClone(clone, pairsOf([clone, section('rsc_defaults')], 'meta_attributes', contexts)),
    };
  }

  function visit(element: Element, parents: readonly Element[]): void {
    if (members.has(idOf(element))) throw new Refusal(element, 'this ID is used more than once');
    if (members.size > MAX_PRIMITIVES)
      throw new Refusal(element, `the CIB has more than ${MAX_PRIMITIVES} resources`);
    members.set(idOf(element), []);
    if (element.name === 'bundle')
      report.refuse(
        element,
        'Picket has no bundles. Run the container with ocf:heartbeat:podman or a systemd unit',
      );
    else if (element.name !== 'primitive')
      for (const child of childrenOf(element, 'primitive', 'group')) visit(child, [element, ...parents]);
    else {
      const primitive = report.attempt(() => readPrimitive(element, parents));
      if (primitive === undefined) return;
      primitives.push(primitive);
      for (const owner of [element, ...parents, ...(primitive.template ? [primitive.template] : [])])
        members.get(idOf(owner))?.push(primitive);
    }
  }

  for (const element of section('resources')?.children ?? [])
    if (['primitive', 'group', 'clone', 'master', 'bundle'].includes(element.name)) visit(element, []);
    else if (element.name !== 'template')
      report.refuse(element, `<${element.name}> is not a known kind of resource`);
  for (const tag of childrenOf(section('tags'), 'tag'))
    members.set(idOf(tag), [
      ...new Set(tag.children.flatMap((reference) => members.get(idOf(reference)) ?? [])),
    ]);
  return {
    primitives,
    membersOf(id, user) {
      const found = members.get(id ?? '');
      if (found === undefined)
        throw new Refusal(
          user,
          id === undefined
            ? 'it does not name a resource. Update the syntax with: cibadmin --upgrade --force'
            : `the resource ${id} does not exist`,
        );
      return found;
    },
  };
}

function readClone(element: Element, meta: Pairs): Clone {
  const promotable = element.name === 'master' || isTrue(meta.get('promotable'));
  const count = (name: string): number | undefined =>
    /^\d+$/.test(meta.get(name) ?? '') ? Number(meta.get(name)) : undefined;
  const promoted = promotable
    ? (count('promoted-max') ?? count('master-max') ?? 1)
    : Number.POSITIVE_INFINITY;
  return {
    element,
    promotable,
    limit: Math.min(promoted, count('clone-max') ?? Number.POSITIVE_INFINITY),
    unique: isTrue(meta.get('globally-unique')) || (count('clone-node-max') ?? 1) > 1,
  };
}

/** Whether the primitive is active on several nodes, so that Picket needs one instance on each. */
export function runsEverywhere({ clone }: Primitive): boolean {
  return clone !== undefined && clone.limit !== 1;
}

export function isOcf({ agent }: Primitive, ...types: readonly string[]): boolean {
  return (
    agent.class === 'ocf' &&
    /^(?:heartbeat|pacemaker|linbit)$/.test(agent.provider) &&
    types.includes(agent.type)
  );
}
