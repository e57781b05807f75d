/** Adds the orders that colocated resources need, although the CIB does not require them. */
import type { Report } from './document.ts';
import { reachable } from './graph.ts';
import { colocationsOf, type Relation } from './relations.ts';
import { type Primitive, runsEverywhere } from './resources.ts';
import { storageLayer } from './storage.ts';

/** Returns a function that lists the primitives that a primitive is directly ordered after. */
export function predecessorsOf(
  relations: readonly Relation[],
): (primitive: Primitive) => readonly Primitive[] {
  const orders = Map.groupBy(
    relations.filter(({ kind }) => kind === 'after'),
    ({ subject }) => subject,
  );
  return (primitive) => orders.get(primitive)?.map(({ target }) => target) ?? [];
}

/** `primitives` are those that Picket runs. An added order never contradicts another one. */
export function completeOrders(
  primitives: readonly Primitive[],
  relations: readonly Relation[],
  report: Report,
): readonly Relation[] {
  const placeOf = colocationsOf(relations);
  const given = predecessorsOf(relations);
  const added = new Map<Primitive, Relation[]>();
  const before = (one: Primitive) => [...given(one), ...(added.get(one) ?? []).map(({ target }) => target)];
  const follows = (subject: Primitive, target: Primitive): boolean =>
    reachable([subject], before).has(target);
  function add({ subject, target, source }: Omit<Relation, 'kind'>, message: string): void {
    if (follows(subject, target) || follows(target, subject)) return;
    added.getOrInsert(subject, []).push({ kind: 'after', subject, target, source });
    const affected = primitives.filter((one) => placeOf(one) === placeOf(subject) && follows(one, subject));
    const causes = [...reachable([target], before)].map(({ id }) => id);
    report.note(source, message, { impact: 'restarts', resources: affected.map(({ id }) => id), causes });
  }

  for (const relation of relations)
    if (relation.kind === 'optional' && placeOf(relation.subject) === placeOf(relation.target))
      add(
        relation,
        'this optional order becomes mandatory, so the later resource also restarts and stops with the earlier one',
      );

  const colocations = relations.filter(({ kind }) => kind === 'with');
  const pairs = new Set(
    colocations.flatMap(({ subject: a, target: b }) => [`${a.id} ${b.id}`, `${b.id} ${a.id}`]),
  );
  const layerOf = (one: Primitive): number => storageLayer(one) ?? Number.MAX_SAFE_INTEGER;
  for (const together of Map.groupBy(primitives, placeOf).values()) {
    const layered = together.toSorted((a, b) => layerOf(a) - layerOf(b));
    const storage = layered.filter((one) => storageLayer(one) !== undefined).toReversed();
    for (const subject of storage.length === 0 ? [] : layered.filter(mayUseStorage)) {
      const below = storage.filter((one) => layerOf(one) < layerOf(subject));
      const earlier = reachable([subject], before);
      // A resource that is ordered after some storage is assumed to have no use for the storage of its neighbors.
      const hasStorage = below.some((one) => earlier.has(one));
      for (const target of below)
        if (!earlier.has(target) && (!hasStorage || pairs.has(`${subject.id} ${target.id}`)))
          add(
            { subject, target, source: subject.element },
            `no order relates it to the storage ${target.id} on the same node. It now starts after that storage, and restarts and stops with it`,
          );
    }
  }
  return [...relations, ...[...added.values()].flat()];
}

/** A clone that is colocated with cloned storage is usually a daemon that the storage requires. */
function mayUseStorage(primitive: Primitive): boolean {
  if (storageLayer(primitive) !== undefined) return true;
  return !runsEverywhere(primitive) && !/^IP(?:addr2?|v6addr|srcaddr)$/.test(primitive.agent.type);
}
