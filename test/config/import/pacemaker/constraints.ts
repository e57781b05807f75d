/** Checks a converted cluster against the mandatory constraints of its CIB. It shares only the XML parser with the importer. */
import type { Remark } from '#src/admin/import/findings.ts';
import { type Element, idOf, parseCib } from '#src/admin/import/pacemaker/document.ts';
import type { ClusterConfig, ResourceConfig, ServiceConfig } from '#src/config/model.ts';
import { startOrder } from '#src/config/resources/order.ts';

type Kind = 'before' | 'with' | 'apart';
type Place = { service: ServiceConfig; position: number };

const descendants = (element: Element): Element[] => [element, ...element.children.flatMap(descendants)];
const named = (element: Element, name: string) => descendants(element).filter((one) => one.name === name);
export const valueIn = (element: Element, set: string, name: string) =>
  element.children
    .filter((child) => child.name === set)
    .flatMap(({ children }) => children)
    .find(({ attributes }) => attributes['name'] === name)?.attributes['value'];
const isOff = (value?: string) => /^(?:false|no|off|0)$/i.test(value ?? '');
const product = <T>(as: T[], bs: T[]) => as.flatMap((a) => bs.map((b): [T, T] => [a, b]));
const inSequence = (all: string[]) => all.flatMap((one, index) => product(all.slice(0, index), [one]));

/** Returns `[kind, a, b, id]`, where a starts `before` b, or runs `with` or `apart` from b. */
function mandatory(root: Element) {
  const byId = new Map(
    descendants(root)
      .filter(({ name }) => !/_ref$/.test(name))
      .map((one) => [one.attributes['id'], one]),
  );
  const primitivesOf = (id = ''): Element[] => {
    const element = byId.get(id) as Element;
    if (element.name === 'template')
      return named(root, 'primitive').filter(({ attributes }) => attributes['template'] === id);
    if (element.name === 'tag')
      return element.children.flatMap(({ attributes }) => primitivesOf(attributes['id']));
    return named(element, 'primitive');
  };
  const found: [Kind, Element, Element, string][] = [];
  const add = (kind: Kind, source: Element, ids: (string | undefined)[][]) => {
    for (const [a, b] of ids)
      for (const pair of product(primitivesOf(a), primitivesOf(b))) found.push([kind, ...pair, idOf(source)]);
  };
  const idsOf = ({ children }: Element) =>
    children.filter(({ name }) => /^(?:primitive|resource_ref)$/.test(name)).map(idOf);
  const ofSets = ({ children: sets }: Element) =>
    sets.flatMap((set, index) => [
      ...(isOff(set.attributes['sequential']) ? [] : inSequence(idsOf(set))),
      ...(index === 0 ? [] : product(idsOf(sets[index - 1] as Element), idsOf(set))),
    ]);
  for (const group of named(root, 'group')) {
    if (!isOff(valueIn(group, 'meta_attributes', 'ordered'))) add('before', group, inSequence(idsOf(group)));
    if (!isOff(valueIn(group, 'meta_attributes', 'collocated'))) add('with', group, inSequence(idsOf(group)));
  }
  for (const order of named(root, 'rsc_order')) {
    const { first, then, score, kind = score === '0' ? 'Optional' : 'Mandatory' } = order.attributes;
    const isStop = /stop|demote/.test(
      order.attributes['first-action'] ?? order.children[0]?.attributes['action'] ?? '',
    );
    const ids = first === undefined ? ofSets(order) : [[first, then]];
    if (kind === 'Mandatory') add('before', order, isStop ? ids.map((pair) => pair.toReversed()) : ids);
  }
  for (const colocation of named(root, 'rsc_colocation')) {
    const { rsc, 'with-rsc': target, score = '' } = colocation.attributes;
    const value = Number(score.replace(/inf(?:inity)?/i, '1000000'));
    if (Math.abs(value) >= 1_000_000)
      add(value > 0 ? 'with' : 'apart', colocation, rsc === undefined ? ofSets(colocation) : [[target, rsc]]);
  }
  return found;
}

export function locate(services: readonly ServiceConfig[], primitive: Element) {
  const parameter = (name: string) => valueIn(primitive, 'instance_attributes', name);
  const isIt = ({ type, name, attributes }: ResourceConfig) =>
    name === primitive.attributes['id'] ||
    (type === 'ip' && attributes['address']?.split('/')[0] === parameter('ip')) ||
    (type === 'vm' &&
      (name === parameter('name') ||
        (attributes['xmlfile'] ?? '') === (parameter('config') ?? parameter('xmfile'))));
  for (const service of services) {
    const position = startOrder(service).findIndex(isIt);
    if (position >= 0) return { service, position };
  }
  return undefined;
}

/** Returns the constraints that do not hold, and the resources that are missing without a note. */
export function brokenConstraints(text: string, { services }: ClusterConfig, notes: readonly Remark[]) {
  const root = parseCib(text);
  const key = (service: ServiceConfig) => service.instanceOf ?? service.id;
  const reaches = (
    from: ServiceConfig,
    to: ServiceConfig,
    next: (one: ServiceConfig) => ServiceConfig[],
    seen = new Set(),
  ): boolean =>
    key(from) === key(to) ||
    (!seen.has(from) && seen.add(from) && next(from).some((one) => reaches(one, to, next, seen)));
  const dependencies = ({ depend }: ServiceConfig) =>
    services.filter((one) => depend.includes(key(one)) || depend.includes(one.id));
  const isHard = (from: ServiceConfig, to: ServiceConfig) =>
    from.dependMode === 'hard' && dependencies(from).includes(to);
  // Two services that depend on the same clone may still run on different nodes.
  const neighbors = (service: ServiceConfig) =>
    services.filter(
      (one) =>
        isHard(service, one) ||
        (service.instanceOf === undefined && isHard(one, service)) ||
        (service.keepTogether !== undefined && one.keepTogether === service.keepTogether),
    );
  const holds = {
    before: (a: Place, b: Place) =>
      key(a.service) === key(b.service)
        ? a.position <= b.position
        : reaches(b.service, a.service, dependencies),
    with: (a: Place, b: Place) =>
      reaches(b.service, a.service, neighbors) || reaches(a.service, b.service, neighbors),
    apart: (a: Place, b: Place) =>
      a.service !== b.service &&
      (b.service.yieldsTo?.includes(a.service.id) ||
        a.service.keepApart?.split(' ').some((group) => b.service.keepApart?.split(' ').includes(group))),
  };
  const lost = named(root, 'primitive').filter(
    (one) =>
      one.attributes['class'] !== 'stonith' &&
      locate(services, one) === undefined &&
      !notes.some(
        ({ message }) =>
          message.startsWith(`${one.attributes['id']}: `) &&
          /not needed|not converted|<health>/.test(message),
      ),
  );
  const broken = mandatory(root).filter(([kind, first, second]) => {
    const [a, b] = [first, second].map((one) => locate(services, one));
    return a !== undefined && b !== undefined && !holds[kind](a, b);
  });
  return [
    ...lost.map(({ attributes }) => `${attributes['id']} is missing`),
    ...broken.map(([kind, a, b, id]) => `${id}: ${a.attributes['id']} ${kind} ${b.attributes['id']}`),
  ];
}
