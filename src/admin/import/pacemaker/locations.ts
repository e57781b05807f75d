/** Computes the score of each primitive on each node from the location constraints, and the health checks that it needs. */
import type { CibNode, Cluster } from './cluster.ts';
import { childrenOf, type Element, idOf, Refusal } from './document.ts';
import type { HealthSource } from './health.ts';
import type { Primitive, Resources } from './resources.ts';
import { holds, type RuleContext } from './rules.ts';
import { addScores, INFINITY, isTrue, matcherOf, scoreOf } from './values.ts';

export interface Location {
  /** The score on each node that a constraint applies to. */
  readonly scores: Map<string, number>;
  /** The nodes on which the primitive may run. */
  allowed: ReadonlySet<string>;
  readonly needs: Set<HealthSource>;
}

export function readLocations(
  cluster: Cluster,
  resources: Resources,
  health: readonly HealthSource[],
): ReadonlyMap<Primitive, Location> {
  const { nodes, report } = cluster;
  const locations = new Map(
    resources.primitives.map((one): [Primitive, Location] => [
      one,
      { scores: new Map(), allowed: new Set(), needs: new Set() },
    ]),
  );

  /** With resource-discovery="exclusive", a resource may run only on these nodes. */
  const exclusive = new Map<Primitive, string[]>();

  /** The agent's own promotion score outweighs these negative scores, so they only rank the nodes. */
  const rankings: (readonly [Location, node: string, score: number])[] = [];

  /** Returns undefined if the constraint does not apply to the node. `failed` is assumed to reach no target. */
  function scoreOn(constraint: Element, node: CibNode, failed?: HealthSource): number | undefined {
    const { node: named, score } = constraint.attributes;
    if (named !== undefined)
      return named.toLowerCase() === node.name.toLowerCase() ? scoreOf(score) : undefined;
    const context: RuleContext = {
      attribute(expression, name) {
        const source = health.find(({ attribute }) => attribute === name);
        return source === undefined
          ? node.attribute(expression, name)
          : String(source === failed ? 0 : source.healthy);
      },
    };
    const scores = childrenOf(constraint, 'rule')
      .filter((rule) => holds(rule, context))
      .map((rule) =>
        scoreOf(
          rule.attributes['score'] ?? context.attribute(rule, rule.attributes['score-attribute'] ?? ''),
        ),
      );
    return scores.length === 0 ? undefined : scores.reduce(addScores);
  }

  function apply(constraint: Element): void {
    const id = idOf(constraint);
    if (id.startsWith('drbd-fence-by-handler')) {
      report.note(
        constraint,
        'not converted, because Picket tracks outdated DRBD copies itself. Let DRBD finish its resync before the switch',
      );
      return;
    }
    if (id.startsWith('cli-'))
      report.note(
        constraint,
        'this constraint was left by a move or ban command, and becomes permanent. If that is not intended, clear it and import again',
        { impact: 'behavior' },
      );
    const subjects = subjectsOf(constraint, resources);
    const roles = [constraint, ...constraint.children].map(({ attributes }) => attributes['role']);
    if (roles.includes('Unpromoted') || roles.includes('Slave'))
      throw new Refusal(constraint, 'Picket places only the Primary of DRBD. Use the role Promoted');
    if (childrenOf(constraint, 'lifetime').length > 0)
      throw new Refusal(constraint, 'Picket has no constraints that expire. Remove its <lifetime>');
    const isPromotion = roles.includes('Promoted') || roles.includes('Master');
    const scores = nodes.map((node) => scoreOn(constraint, node));
    const needs = health.filter((source) =>
      nodes.some((node, index) => (scoreOn(constraint, node, source) ?? 0) < (scores[index] ?? 0)),
    );
    if (
      health.some((source) =>
        nodes.some((node, index) => (scoreOn(constraint, node, source) ?? 0) > (scores[index] ?? 0)),
      )
    )
      throw new Refusal(
        constraint,
        'it prefers a node that has lost its connectivity, which a <health> check cannot express',
      );
    if (scores.every((score) => score === undefined) && needs.length === 0)
      report.note(constraint, 'it applies to no node, and is not converted');
    if (needs.some(({ check }) => check === undefined))
      report.note(
        constraint,
        'its ping agent is not converted, so these resources remain on a node that has lost its connectivity',
        { impact: 'stays-down', resources: subjects.flat().map((one) => one.id) },
      );
    const discovery = constraint.attributes['resource-discovery'] ?? 'always';
    if (discovery !== 'always')
      report.note(constraint, 'Picket may still probe these resources on other nodes');
    const named = nodes.flatMap(({ name }, index) => (scores[index] === undefined ? [] : name));
    for (const member of discovery === 'exclusive' ? subjects.flat() : [])
      exclusive.getOrInsert(member, []).push(...named);
    for (const members of subjects)
      for (const [position, member] of members.entries()) {
        const location = locations.get(member);
        for (const source of needs) location?.needs.add(source);
        for (const [index, { name }] of nodes.entries()) {
          const score = scores[index];
          if (score === undefined || location === undefined) continue;
          // The preferences of colocated resources are added up later, so a group's must be counted only once.
          if (isPromotion && member.clone?.promotable && score < 0 && score > -INFINITY)
            rankings.push([location, name, position > 0 ? 0 : score]);
          else add(location, name, position > 0 ? Math.min(score, 0) : score);
        }
      }
  }

  for (const constraint of childrenOf(cluster.section('constraints'), 'rsc_location'))
    report.attempt(() => apply(constraint));
  // In an opt-in cluster, a resource runs only on the nodes that a constraint names.
  const unnamed = isTrue(cluster.properties.get('symmetric-cluster'), true) ? 0 : -1;
  for (const [primitive, location] of locations)
    location.allowed = new Set(
      nodes.flatMap(({ name }) =>
        (location.scores.get(name) ?? unnamed) >= 0 && exclusive.get(primitive)?.includes(name) !== false
          ? name
          : [],
      ),
    );
  for (const ranking of rankings) add(...ranking);
  return locations;
}

function add({ scores }: Location, node: string, score: number): void {
  scores.set(node, addScores(scores.get(node) ?? 0, score));
}

/** Returns the members of each resource that the constraint applies to. */
function subjectsOf(constraint: Element, resources: Resources): readonly (readonly Primitive[])[] {
  const { rsc, 'rsc-pattern': pattern } = constraint.attributes;
  const inSets = childrenOf(constraint, 'resource_set').flatMap(({ children }) => children.map(idOf));
  // A pattern is matched against top-level resources only.
  const topLevel = (): readonly string[] => [
    ...new Set(
      resources.primitives.map(({ clone, group, element }) => idOf(clone?.element ?? group ?? element)),
    ),
  ];
  const ids =
    pattern !== undefined
      ? topLevel().filter(matcherOf(constraint, pattern))
      : inSets.length > 0
        ? inSets
        : [rsc];
  // The members of a tag or a template are separate resources, whereas those of a group are one.
  return ids.flatMap((id) => [
    ...Map.groupBy(resources.membersOf(id, constraint), ({ group, element }) => group ?? element).values(),
  ]);
}
