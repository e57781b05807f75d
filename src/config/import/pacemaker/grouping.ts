/** Combines the primitives that must run on the same node into services, and sorts each service's resources. */
import { listed } from '#src/conditions/format.ts';
import type { Leaf } from '../resource-tree.ts';
import type { Cluster } from './cluster.ts';
import { idOf } from './document.ts';
import { connect, reachable, sortAfter } from './graph.ts';
import { migratesLive } from './guests.ts';
import type { Location } from './locations.ts';
import type { Operation } from './operations.ts';
import type { Relation } from './relations.ts';
import { type Primitive, runsEverywhere } from './resources.ts';
import { isTrue } from './values.ts';

export interface Member extends Location {
  readonly primitive: Primitive;
  /** Undefined if Picket does not need the primitive. It still passes on the constraints that lead through it. */
  readonly leaf: Leaf | undefined;
  readonly operations: readonly Operation[];
}

export interface Service {
  /** In start order. */
  readonly members: readonly Member[];
  /** The member after which the service is named. */
  readonly main: Primitive;
  readonly everywhere: boolean;
  /** Pacemaker keeps these resources stopped. */
  readonly stopped: boolean;
  readonly allowed: readonly string[];
}

export function isEmpty({ members }: Service): boolean {
  return members.every(({ leaf }) => leaf === undefined);
}

export function formServices(
  cluster: Cluster,
  members: ReadonlyMap<Primitive, Member>,
  relations: readonly Relation[],
): readonly Service[] {
  const stopped = findStopped(cluster, members, relations);
  const typeOf = (primitive: Primitive): string | undefined => members.get(primitive)?.leaf?.type;
  // A service can migrate live only if it contains nothing but the guest and its disks.
  const blocksMigration = (guest: Primitive, other: Primitive): boolean =>
    typeOf(guest) === 'vm' && migratesLive(guest) && !['drbd', 'clvm'].includes(typeOf(other) ?? '');
  const belongTogether = ({ kind, subject, target }: Relation): boolean =>
    kind === 'with' &&
    stopped.has(subject) === stopped.has(target) &&
    (runsEverywhere(subject) || runsEverywhere(target)
      ? subject.clone?.element === target.clone?.element
      : !blocksMigration(subject, target) && !blocksMigration(target, subject));
  const rootOf = connect(relations.filter(belongTogether).map(({ subject, target }) => [subject, target]));
  const inner = Map.groupBy(
    relations.filter(({ subject, target }) => rootOf(subject) === rootOf(target)),
    ({ subject }) => rootOf(subject),
  );
  return [...Map.groupBy(members.keys(), rootOf)].map(([root, primitives]) => {
    const sorted = startOrderOf(cluster, primitives, inner.get(root) ?? []).flatMap(
      (one) => members.get(one) ?? [],
    );
    const kept = sorted.flatMap(({ primitive, leaf }) => (leaf === undefined ? [] : primitive));
    const main =
      kept.find((one) => typeOf(one) === 'vm') ?? kept.findLast(({ group }) => group) ?? kept.at(-1) ?? root;
    const allowed = cluster.nodes.flatMap(({ name }) =>
      sorted.every((member) => member.allowed.has(name)) ? name : [],
    );
    const service = {
      members: sorted,
      main,
      everywhere: runsEverywhere(root),
      stopped: stopped.has(root),
      allowed,
    };
    if (kept.length > 0) review(cluster, service, kept);
    return service;
  });
}

function review(
  { report }: Cluster,
  { members, main, everywhere, allowed, stopped }: Service,
  kept: readonly Primitive[],
): void {
  const parts = [
    ...new Set(kept.map(({ clone, group, element }) => idOf(clone?.element ?? group ?? element))),
  ];
  const limit = main.clone?.limit ?? 0;
  if (parts.length > 1)
    report.note(
      main.element,
      `${listed(parts)} become one service, which restarts and fails over as a whole`,
    );
  if (allowed.length === 0)
    report.refuse(main.element, `${listed(parts)} must run together, but no node allows all of them`);
  else if (members.some((member) => member.allowed.size > allowed.length))
    report.note(
      main.element,
      `the service is restricted to ${listed(allowed)}, although some of its resources could run elsewhere`,
    );
  if (everywhere && !stopped && limit < allowed.length)
    report.refuse(
      main.clone?.element ?? main.element,
      `it runs on only ${limit} of ${allowed.length} nodes, but Picket would run it on all of them. Ban it from the other nodes`,
    );
}

function startOrderOf(
  { report }: Cluster,
  primitives: readonly Primitive[],
  relations: readonly Relation[],
): readonly Primitive[] {
  const sort = (...kinds: readonly Relation['kind'][]) => {
    const before = Map.groupBy(
      relations.filter(({ kind }) => kinds.includes(kind)),
      ({ subject }) => subject,
    );
    return sortAfter(primitives, (one) => before.get(one)?.map(({ target }) => target) ?? []);
  };
  // Without an order, a resource still starts after the one that it is colocated with, which is usually its storage.
  const preferred = [sort('after', 'optional', 'with'), sort('after', 'optional')].find(
    ({ cycle }) => cycle.length === 0,
  );
  if (preferred !== undefined) return preferred.sorted;
  const { sorted, cycle } = sort('after');
  if (cycle[0] !== undefined)
    report.refuse(cycle[0].element, `the order of ${listed(cycle.map(({ id }) => id))} is circular`);
  for (const { kind, source } of relations)
    if (kind === 'optional')
      report.note(
        source,
        'this optional order may not hold, because the orders of its service contradict each other',
      );
  return sorted;
}

/** Also restricts each member to the nodes of the members that it is colocated with. */
function findStopped(
  { nodes, properties, report }: Cluster,
  members: ReadonlyMap<Primitive, Member>,
  relations: readonly Relation[],
): ReadonlySet<Primitive> {
  const dependents = (...kinds: readonly Relation['kind'][]) => {
    const byTarget = Map.groupBy(
      relations.filter(({ kind }) => kinds.includes(kind)),
      ({ target }) => target,
    );
    return (target: Primitive) => byTarget.get(target)?.map(({ subject }) => subject) ?? [];
  };
  const all = [...members.values()];
  const where = (test: (member: Member) => boolean) => all.filter(test).map(({ primitive }) => primitive);
  const colocated = dependents('with');
  const banned = nodes.map(({ name }) =>
    reachable(
      where(({ allowed }) => !allowed.has(name)),
      colocated,
    ),
  );
  const isDisabled = ({ primitive: { meta, clone } }: Member): boolean =>
    isTrue(properties.get('stop-all-resources')) ||
    clone?.limit === 0 ||
    /^stopped$/i.test(meta.get('target-role') ?? '') ||
    (clone?.promotable === true && /^(?:unpromoted|slave)$/i.test(meta.get('target-role') ?? ''));
  const homeless = new Set(where(({ primitive }) => banned.every((set) => set.has(primitive))));
  const stopped = reachable([...where(isDisabled), ...homeless], dependents('with', 'after'));
  for (const member of all) {
    const { primitive, leaf } = member;
    member.allowed = new Set(
      nodes.flatMap(({ name }, index) =>
        homeless.has(primitive) || !banned[index]?.has(primitive) ? name : [],
      ),
    );
    if (leaf === undefined || !stopped.has(primitive) || isDisabled(member)) continue;
    const why = homeless.has(primitive)
      ? 'its constraints allow no node. Once enabled, it may run on any node'
      : 'it depends on a stopped resource';
    report.note(primitive.group ?? primitive.element, `it is imported as disabled, because ${why}`);
  }
  return stopped;
}
