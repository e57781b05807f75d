/** Expands groups, orders and colocations, including their sets, into relations between two primitives. */
import type { Difference } from '../findings.ts';
import type { Cluster } from './cluster.ts';
import { childrenOf, type Element, idOf, Refusal } from './document.ts';
import { connect } from './graph.ts';
import { type Primitive, type Resources, runsEverywhere } from './resources.ts';
import { pairsOf } from './rules.ts';
import { INFINITY, isTrue, scoreOf } from './values.ts';

export interface Relation {
  /** `subject` starts after `target` (`optional`: if both are starting), runs on its node, or avoids its node. */
  readonly kind: 'after' | 'optional' | 'with' | 'apart';
  readonly subject: Primitive;
  readonly target: Primitive;
  /** The group or constraint. */
  readonly source: Element;
}

/** One side of a constraint, with its action or role. */
interface Side {
  readonly id: string | undefined;
  readonly how: string | undefined;
}

const MAX_RELATIONS = 200_000;
const PRIMARY_ONLY =
  'Picket can place a resource only relative to the Primary of DRBD. Use the role Promoted';

function differenceFor(primitives: readonly Primitive[]): Difference {
  return { impact: 'behavior', resources: primitives.map(({ id }) => id) };
}

/** Returns a function that maps all primitives that must share a node to the same one of them. */
export function colocationsOf(relations: readonly Relation[]): (primitive: Primitive) => Primitive {
  return connect(
    relations
      .filter(
        ({ kind, subject, target }) => kind === 'with' && runsEverywhere(subject) === runsEverywhere(target),
      )
      .map(({ subject, target }) => [subject, target]),
  );
}

/** Throws Refusal if there are too many. */
export function readRelations(cluster: Cluster, resources: Resources): readonly Relation[] {
  const { report } = cluster;
  const relations: Relation[] = [];
  /** Anti-colocations with the Secondary of DRBD, which a colocation with its Primary must imply. */
  const redundant: { readonly source: Element; readonly sides: readonly Primitive[] }[] = [];

  function add(
    kind: Relation['kind'],
    source: Element,
    subjects: readonly Primitive[],
    targets: readonly Primitive[],
  ): void {
    if (relations.length + subjects.length * targets.length > MAX_RELATIONS)
      throw new Refusal(source, 'it relates too many resources to each other');
    for (const subject of subjects)
      for (const target of targets) if (subject !== target) relations.push({ kind, subject, target, source });
  }

  function order(source: Element, { attributes }: Element, first: Side, then: Side): void {
    const given = Object.fromEntries(
      ['kind', 'score', 'symmetrical'].map((name) => [name, attributes[name] ?? source.attributes[name]]),
    );
    const kind = given['kind'] ?? (scoreOf(given['score'] ?? '1') === 0 ? 'Optional' : 'Mandatory');
    const [firsts, thens] = [resources.membersOf(first.id, source), resources.membersOf(then.id, source)];
    const [isStop, thenStops] = [first.how, then.how].map(
      (action) => action === 'stop' || action === 'demote',
    );
    if (kind === 'Serialize') {
      report.note(
        source,
        'not converted, so these resources may start concurrently. To prevent that, set max_parallel="1" in <rm>',
        differenceFor([...firsts, ...thens]),
      );
      return;
    }
    if (isStop !== thenStops || (isStop && !isTrue(given['symmetrical'], true))) {
      if (kind === 'Mandatory')
        throw new Refusal(
          source,
          'Picket can only start resources in an order and stop them in reverse. Rewrite it as a symmetrical order of two starts',
        );
      report.note(source, 'this optional order of a stop is not converted', differenceFor(thens));
      return;
    }
    if (kind === 'Mandatory' && !isTrue(given['symmetrical'], true))
      report.note(
        source,
        'it is treated as symmetrical, so the later resource also restarts and stops with the earlier one',
        { ...differenceFor(thens), impact: 'restarts', causes: firsts.map(({ id }) => id) },
      );
    add(
      kind === 'Mandatory' ? 'after' : 'optional',
      source,
      isStop ? firsts : thens,
      isStop ? thens : firsts,
    );
  }

  function colocation(source: Element, { attributes }: Element, subject: Side, target: Side): void {
    const score = scoreOf(attributes['score'] ?? source.attributes['score']);
    const [subjects, targets] = [
      resources.membersOf(subject.id, source),
      resources.membersOf(target.id, source),
    ];
    if (Math.abs(score) < INFINITY) {
      report.note(
        source,
        'not converted, because Picket has only mandatory colocations. Use failover domains to express the preference',
        differenceFor(subjects),
      );
      return;
    }
    if ((source.attributes['node-attribute'] ?? '#uname') !== '#uname')
      throw new Refusal(
        source,
        'Picket cannot colocate by a node attribute. Use location constraints instead',
      );
    for (const [{ how }, members] of [
      [subject, subjects],
      [target, targets],
    ] as const) {
      if (!members.some(({ clone }) => clone?.promotable) || how === 'Promoted' || how === 'Master') continue;
      const isSecondary = how === 'Unpromoted' || how === 'Slave';
      if (score < 0 && isSecondary) return void redundant.push({ source, sides: [...subjects, ...targets] });
      if (score < 0 || isSecondary) throw new Refusal(source, PRIMARY_ONLY);
      report.note(source, 'it is treated as a colocation with the Primary of DRBD', differenceFor(subjects));
    }
    add(score > 0 ? 'with' : 'apart', source, subjects, targets);
  }

  function constraint(element: Element): void {
    const { name, attributes } = element;
    const sets = childrenOf(element, 'resource_set');
    if (
      [element, ...sets].some((one) => !isTrue(one.attributes['require-all'], true)) &&
      name === 'rsc_order'
    )
      report.note(
        element,
        'require-all="false" is not converted, so all of the earlier resources must be running',
        {
          impact: 'stays-down',
          resources: sets
            .slice(1)
            .flatMap(({ children }) => children)
            .flatMap((one) => resources.membersOf(idOf(one), element))
            .map(({ id }) => id),
        },
      );
    if (childrenOf(element, 'lifetime').length > 0)
      throw new Refusal(element, 'Picket has no constraints that expire. Remove its <lifetime>');
    if (name === 'rsc_order' && sets.length === 0) {
      const { first, then, 'first-action': how, 'then-action': thenHow = how } = attributes;
      order(element, element, { id: first, how }, { id: then, how: thenHow });
    } else if (name === 'rsc_order')
      for (const [owner, a, b] of pairsOfSets(element, 'action')) order(element, owner, a, b);
    else if (sets.length === 0)
      colocation(
        element,
        element,
        { id: attributes['rsc'], how: attributes['rsc-role'] },
        { id: attributes['with-rsc'], how: attributes['with-rsc-role'] },
      );
    else
      for (const [owner, subject, target] of pairsOfSets(element, 'role'))
        colocation(element, owner, subject, target);
  }

  for (const [group, members] of Map.groupBy(resources.primitives, (primitive) => primitive.group)) {
    if (group === undefined) continue;
    const meta = pairsOf([group], 'meta_attributes', cluster.nodes);
    for (const [kind, name] of [
      ['after', 'ordered'],
      ['with', 'collocated'],
    ] as const)
      if (isTrue(meta.get(name), true))
        for (let index = 1; index < members.length; index++)
          add(kind, group, members.slice(index, index + 1), members.slice(index - 1, index));
  }
  for (const element of cluster.section('constraints')?.children ?? [])
    if (element.name === 'rsc_order' || element.name === 'rsc_colocation')
      report.attempt(() => constraint(element));
    else if (element.name === 'rsc_ticket')
      report.refuse(element, 'Picket has no tickets, and manages only one site');
    else if (element.name !== 'rsc_location')
      report.refuse(element, `<${element.name}> is not a known constraint`);
  const placeOf = colocationsOf(relations);
  for (const { source, sides } of redundant)
    if (new Set(sides.map(placeOf)).size > 1) report.refuse(source, PRIMARY_ONLY);
  return relations;
}

/**
 * Yields the pairs that the sets of a constraint stand for, as (first, then) or (resource, with). Within a colocation set,
 * each resource follows the previous one, but each set follows the next set.
 */
function* pairsOfSets(
  constraint: Element,
  key: 'action' | 'role',
): Generator<readonly [owner: Element, Side, Side]> {
  const isOrder = key === 'action';
  const sets = childrenOf(constraint, 'resource_set').map((set) => ({
    set,
    sides: set.children.map((reference): Side => ({ id: idOf(reference), how: set.attributes[key] })),
    isSequential: isTrue(set.attributes['sequential'], true),
  }));
  if (sets.flatMap(({ sides }) => sides).length ** 2 > 10 * MAX_RELATIONS)
    throw new Refusal(constraint, 'it relates too many resources to each other');
  for (const [position, { set, sides, isSequential }] of sets.entries()) {
    const isNegative = !isOrder && scoreOf(set.attributes['score'] ?? constraint.attributes['score']) < 0;
    const isForward = isOrder || (!isNegative && (set.attributes['ordering'] ?? 'group') !== 'group');
    for (const [index, side] of isSequential ? sides.entries() : [])
      for (const earlier of sides.slice(isNegative ? 0 : Math.max(0, index - 1), index))
        yield isForward ? [set, earlier, side] : [set, side, earlier];
    const next = sets[position + 1];
    if (next === undefined) continue;
    const own = !isSequential ? sides : isOrder ? sides.slice(-1) : sides.slice(0, 1);
    const theirs = !next.isSequential ? next.sides : isOrder ? next.sides.slice(0, 1) : next.sides.slice(-1);
    for (const a of own) for (const b of theirs) yield [constraint, a, b];
  }
}
