/**
 * Forms the services. Pacemaker recovers each primitive separately, so each one becomes a service. Only storage with a
 * single user joins the service of that user, because a guest needs its disks there to migrate live.
 */
import { listed } from '#src/conditions/format.ts';
import type { Leaf } from '../resource-tree.ts';
import type { Cluster } from './cluster.ts';
import { connect, reachable, sortAfter } from './graph.ts';
import type { Location } from './locations.ts';
import type { Operation } from './operations.ts';
import { predecessorsOf } from './orders.ts';
import { colocationsOf, type Relation } from './relations.ts';
import { type Primitive, runsEverywhere } from './resources.ts';
import { storageLayer } from './storage.ts';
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

/** The IDs of the primitives that these services run. */
export function resourcesOf(services: Iterable<Service>): readonly string[] {
  return [...services].flatMap(({ members }) =>
    members.flatMap(({ primitive, leaf }) => (leaf ? primitive.id : [])),
  );
}

export function formServices(
  cluster: Cluster,
  members: ReadonlyMap<Primitive, Member>,
  relations: readonly Relation[],
): readonly Service[] {
  const placeOf = colocationsOf(relations);
  const stopped = findStopped(cluster, members, relations, placeOf);
  const before = predecessorsOf(relations);
  const after = subjectsOf(relations, ({ kind }) => kind === 'after');

  /** The user through which all other users reach the storage, if the two can form one service. */
  function soleUser(storage: Member): Primitive | undefined {
    const { primitive } = storage;
    if (storage.leaf === undefined || storageLayer(primitive) === undefined) return undefined;
    const indirect = reachable(after(primitive).flatMap(after), after);
    const [user, other] = new Set(after(primitive).filter((one) => !indirect.has(one)));
    const member = user && members.get(user);
    if (user === undefined || member === undefined || other !== undefined) return undefined;
    const isAlike = placeOf(user) === placeOf(primitive) && stopped.has(user) === stopped.has(primitive);
    return isAlike && canContain(member, storage) ? user : undefined;
  }

  const rootOf = connect(
    [...members.values()].flatMap((member) => {
      const user = soleUser(member);
      return user === undefined ? [] : [[member.primitive, user] as const];
    }),
  );
  const services = [...Map.groupBy(members.keys(), rootOf)].map(([root, primitives]): Service => {
    const { sorted } = sortAfter(primitives, (one) => before(one).filter((other) => rootOf(other) === root));
    return {
      members: sorted.flatMap((one) => members.get(one) ?? []),
      main: sorted.at(-1) ?? root,
      everywhere: runsEverywhere(root),
      stopped: stopped.has(root),
      allowed: [...(members.get(root)?.allowed ?? [])],
    };
  });
  const kept = services.filter((service) => !isEmpty(service));
  for (const service of kept) review(cluster, service);
  for (const [group, parts] of Map.groupBy(kept, ({ main }) => main.group))
    if (group !== undefined && parts.length > 1)
      cluster.report.note(
        group,
        'its members become separate services. As in Pacemaker, a failure restarts the member and its dependents, and a member that cannot start can move the whole group, which restarts the guests that depend on it. Commands take the name of a member instead of the group',
      );
  return services;
}

/** Returns a function that lists the subjects of the matching relations with a target. */
function subjectsOf(
  relations: readonly Relation[],
  matches: (relation: Relation) => boolean,
): (target: Primitive) => readonly Primitive[] {
  const byTarget = Map.groupBy(relations.filter(matches), ({ target }) => target);
  return (target) => byTarget.get(target)?.map(({ subject }) => subject) ?? [];
}

function canContain(user: Member, storage: Member): boolean {
  if (user.leaf === undefined || [...user.allowed].join() !== [...storage.allowed].join()) return false;
  if (user.leaf.type === 'vm') return ['drbd', 'lvm', 'clvm'].includes(storage.leaf?.type ?? '');
  return storageLayer(user.primitive) !== undefined && policyOf(user) === policyOf(storage);
}

function policyOf({ primitive: { meta }, operations }: Member): string {
  const { onFail = 'restart' } = operations.find(({ name }) => name === 'monitor') ?? {};
  const stops = operations.find(({ name }) => name === 'stop')?.onFail ?? 'fence';
  return [onFail, stops, meta.get('migration-threshold'), meta.get('failure-timeout')].join();
}

function review({ report, nodes }: Cluster, service: Service): void {
  const { members, main, everywhere, allowed, stopped } = service;
  const resources = resourcesOf([service]);
  const limit = Math.min(...members.map(({ primitive }) => primitive.clone?.limit ?? 0));
  if (members.length > 1)
    report.note(
      main.element,
      'it forms one service with the storage that only it uses, so they restart and stop together',
      { impact: 'restarts', resources, causes: resources },
    );
  if (allowed.length === 1 && nodes.length > 1)
    report.note(main.element, `its constraints allow only ${listed(allowed)}, so it cannot fail over`, {
      resources,
    });
  if (everywhere && !stopped && limit < allowed.length)
    report.refuse(
      main.clone?.element ?? main.element,
      `it runs on only ${limit} of ${allowed.length} nodes, but Picket would run it on all of them. Ban it from the other nodes`,
    );
}

/** Also restricts each member to the nodes of the members that it is colocated with. */
function findStopped(
  { nodes, properties, report }: Cluster,
  members: ReadonlyMap<Primitive, Member>,
  relations: readonly Relation[],
  placeOf: (primitive: Primitive) => Primitive,
): ReadonlySet<Primitive> {
  const all = [...members.values()];
  const where = (test: (member: Member) => boolean) => all.filter(test).map(({ primitive }) => primitive);
  const colocated = subjectsOf(
    relations,
    ({ kind, subject, target }) =>
      kind === 'with' ||
      (kind === 'after' && !runsEverywhere(subject) && placeOf(subject) === placeOf(target)),
  );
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
  const stopped = reachable(
    [...where(isDisabled), ...homeless],
    subjectsOf(relations, ({ kind }) => kind === 'with' || kind === 'after'),
  );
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
    report.note(primitive.group ?? primitive.element, `it is imported as disabled, because ${why}`, {
      impact: 'behavior',
      resources: [primitive.id],
    });
  }
  return stopped;
}
