/** Plans a rebalance by running the placement on a copy of the services. It uses only the ledger, so any member can. */
import type { PlannedMove, PlannedStay } from '#src/api/types/move-plans.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Migratable } from '#src/resources/migratable.ts';
import { abandonedReturn, awayFrom } from '#src/resources/rules/home.ts';
import { memoryShortage, shortageText } from '#src/resources/rules/memory.ts';
import { type Group, groupOf, whyAvoided, whyFixed } from '#src/resources/rules/optional-moves.ts';
import { preferenceOf } from '#src/resources/rules/placement.ts';
import { createServiceIndex, type ServiceIndex } from '#src/resources/rules/service-index.ts';
import type { Survey } from './survey.ts';
import { placementOn } from './takeover.ts';

export interface BalanceInput {
  readonly survey: Survey;
  readonly migratable: (service: ServiceConfig) => Migratable;
  /** An obstacle that the ledger does not show. */
  readonly obstacle?: (service: string, from: NodeId, to: NodeId) => string | undefined;
}

interface Unit {
  readonly group: Group;
  readonly weight: number;
  readonly from: NodeId;
  /** The rank of each member's failover domain, by node. */
  readonly preferences: ReadonlyMap<NodeId, readonly number[]>;
  /** Why the group cannot move to any node. */
  readonly fixed: string | undefined;
  at: NodeId;
}

interface Improvement {
  readonly unit: Unit;
  readonly to: NodeId;
  /** The sum of the improvements in the failover domains. */
  readonly preference: number;
  /** Half of the decrease in the sum of the squared loads. */
  readonly load: number;
}

/**
 * Repeatedly makes the best move: to a node that the failover domain prefers, or else the one that evens out the weights
 * most. Each move is a strict improvement, so the plan ends, and a second plan is empty.
 */
export function planBalance({ survey, migratable, obstacle }: BalanceInput): {
  readonly moves: readonly PlannedMove[];
  readonly stays: readonly PlannedStay[];
  /** The services that stay although their move would still be an improvement. */
  readonly misplaced: readonly string[];
} {
  const { config, members } = survey;
  const name = (id: NodeId): string => nameOfNode(config.nodes, id);
  const index = createServiceIndex(config.services, survey.entry);
  const { ranks } = placementOn(survey, index, new Set(members), () => {});
  const units = unitsOf(survey, index, migratable);

  function improvements(unit: Unit, targets: Iterable<NodeId> = members): readonly Improvement[] {
    const { at, weight, preferences } = unit;
    const here = preferences.get(at) ?? [];
    const remaining = index.load(at).weight - weight;
    // A worse rank for any service of the group excludes the node.
    const addGain = (sum: number, rank: number, one: number): number =>
      rank > (here[one] ?? 0) ? -Infinity : sum + (here[one] ?? 0) - rank;
    const found: Improvement[] = [];
    for (const to of targets) {
      const preference = preferences.get(to)?.reduce(addGain, 0) ?? 0;
      const load = weight * (remaining - index.load(to).weight);
      if (to !== at && (preference > 0 || (preference === 0 && load > 0)))
        found.push({ unit, to, preference, load });
    }
    return found;
  }

  /** Without `overcommit`, placement ignores memory. A rebalance must still not make the shortage worse. */
  function memoryObstacle({ group, at }: Unit, to: NodeId): string | undefined {
    if (config.overcommit !== undefined) return undefined;
    const ids = group.map(({ id }) => id);
    const others = (node: NodeId): readonly string[] =>
      index.memoryHolders(node).filter((id) => !ids.includes(id));
    const [here, there] = [at, to].map((node) =>
      memoryShortage({ holders: others(node), memory: survey.memory(node) }, ids),
    );
    return there !== undefined && there.shortMiB > (here?.shortMiB ?? 0) ? shortageText(there) : undefined;
  }

  function serviceObstacle(service: ServiceConfig, from: NodeId, to: NodeId): string | undefined {
    const entry = survey.entry(service);
    const home = abandonedReturn(entry) === undefined ? awayFrom(entry) : undefined;
    if (home !== undefined && home !== to) return `it is waiting to return to ${name(home)}`;
    const rank = ranks(service.id, { withGroup: true, live: true }).find(({ node }) => node === to);
    if (rank?.eligible && rank.lastResort && entry.failedOn.some(({ node }) => node === to))
      return 'it has recently failed there';
    return (rank && whyAvoided(rank)) ?? obstacle?.(service.id, from, to);
  }

  function whyNot({ unit, to }: Improvement): string | undefined {
    if (unit.fixed !== undefined) return unit.fixed;
    for (const service of unit.group) {
      const why = serviceObstacle(service, unit.from, to) ?? memoryObstacle(unit, to);
      if (why !== undefined)
        return `${name(to)} cannot take ${unit.group.length === 1 ? 'it' : service.id}: ${why}`;
    }
    return undefined;
  }

  const order = new Set<Unit>();
  // A refused move is reconsidered only in the next pass, because a ranking is expensive.
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false;
    const open = new Map(
      units.flatMap((unit) => (unit.fixed === undefined ? [[unit, new Set(members)]] : [])),
    );
    for (;;) {
      const candidates = [...open].flatMap(([unit, nodes]) => improvements(unit, nodes));
      const next = candidates.sort(compare).find((one) => {
        open.get(one.unit)?.delete(one.to);
        return whyNot(one) === undefined;
      });
      if (next === undefined) break;
      for (const one of next.unit.group) index.set(one.id, { ...survey.entry(one), owner: next.to });
      next.unit.at = next.to;
      order.add(next.unit);
      hasMoved = true;
    }
  }

  const moves = [...order].flatMap(({ group, from, at, preferences }) =>
    (at === from ? [] : group).map(({ id, domain }, one): PlannedMove => {
      const isPreferred = preferences.get(at)?.[one] !== preferences.get(from)?.[one];
      const other = group.length === 1 ? 'evens out the load' : 'moves with its keep_together group';
      const why = isPreferred ? `preferred by failover domain ${domain}` : other;
      return { service: id, action: 'migrate', from: name(from), to: name(at), why };
    }),
  );
  const stays = units.flatMap((unit) => {
    if (unit.at !== unit.from) return [];
    const [wanted] = improvements(unit).toSorted(compare);
    const isPreferred = [...unit.preferences.values()].some((other) =>
      other.some((rank, one) => rank > (unit.preferences.get(unit.at)?.[one] ?? 0)),
    );
    const fine = isPreferred ? 'preferred by the failover domain' : 'a move would not even out the load';
    const why =
      (wanted && whyNot(wanted)) ?? unit.fixed ?? (members.length > 1 ? fine : 'no other node is online');
    return unit.group.map((one) => ({ service: one.id, node: name(survey.entry(one).owner), why }));
  });
  const misplaced = units.flatMap((unit) =>
    unit.at === unit.from && improvements(unit).length > 0 ? unit.group.map(({ id }) => id) : [],
  );
  return { moves, stays, misplaced };
}

function compare(a: Improvement, b: Improvement): number {
  const byDomain = Math.sign(b.preference) - Math.sign(a.preference);
  // The most important guest gets the memory of its preferred node, and goes to the best one.
  const byPriority = a.preference > 0 ? priorityOf(b.unit) - priorityOf(a.unit) : 0;
  return (
    byDomain ||
    byPriority ||
    b.preference - a.preference ||
    b.load - a.load ||
    a.unit.group.length - b.unit.group.length
  );
}

function priorityOf({ group }: Unit): number {
  return Math.max(...group.map(({ priority }) => priority));
}

function unitsOf(
  survey: Survey,
  index: ServiceIndex,
  migratable: BalanceInput['migratable'],
): readonly Unit[] {
  const seen = new Set<ServiceConfig>();
  return index.services.toSorted(index.compare).flatMap((service) => {
    const from = survey.entry(service).owner;
    if (seen.has(service) || service.only !== undefined || !survey.members.includes(from)) return [];
    const group = groupOf(index, service);
    for (const one of group) seen.add(one);
    const domains = group.map(({ domain }) => survey.config.domains.find(({ name }) => name === domain));
    return {
      group,
      weight: group.reduce((sum, { weight }) => sum + weight, 0),
      from,
      preferences: new Map(
        survey.members.map((node) => [node, domains.map((one) => preferenceOf(node, one))]),
      ),
      fixed: whyFixed(index, group, migratable),
      at: from,
    };
  });
}
