/** The rules for a move that is not necessary, which the plan of a rebalance and its execution share. */
import { inState } from '#src/conditions/format.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { fallsBack, type Migratable } from '#src/resources/migratable.ts';
import { colocated } from './dependents.ts';
import { CRITERIA, type NodeRank, summaries } from './placement.ts';
import type { ServiceIndex } from './service-index.ts';

/** Services that share a node, and can only move together. */
export type Group = readonly ServiceConfig[];

/** The service and those that share its node, except the ones that are not running. */
export function groupOf(index: ServiceIndex, service: ServiceConfig): Group {
  return colocated(index, service).filter(({ id }) => (index.entry(id)?.owner ?? 0) !== 0);
}

/** Why the group cannot move without the risk of a stop. */
export function whyFixed(
  index: ServiceIndex,
  group: Group,
  migratable: (service: ServiceConfig) => Migratable,
): string | undefined {
  for (const service of group) {
    const subject = group.length === 1 ? 'it' : service.id;
    const entry = index.entry(service.id);
    if (entry === undefined) continue;
    if (entry.frozen) return `${subject} is frozen`;
    if (entry.state !== 'started') return `${subject} ${inState(entry.state)}`;
    const dependent = index.dependents(service.id).find((one) => group.includes(one));
    if (dependent !== undefined) return `${dependent.id} depends on ${service.id}, and would be restarted`;
    const live = migratable(service);
    if (!live.can) return `${subject} cannot migrate live: ${live.why}`;
    // After a partial failure, Picket reunites the group with ordinary migrations.
    if (group.length > 1 && fallsBack(service))
      return `${subject} has migrate="fallback", so a failed migration of its keep_together group could restart it`;
    if (group.some(({ id }) => index.entry(id)?.owner !== entry.owner))
      return 'its keep_together group is split';
  }
  return undefined;
}

/** Why a move that is not necessary avoids the node. */
export function whyAvoided(rank: NodeRank): string | undefined {
  if (!rank.eligible) return summaries(rank).join('; ');
  if (rank.displaces.length > 0) return `${rank.displaces.join(', ')} would have to yield`;
  return rank.score[CRITERIA.indexOf('company')] === 0
    ? undefined
    : 'it prefers a node without other services';
}
