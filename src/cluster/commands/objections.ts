/** Reasons to refuse a service command even though the service's state allows it. Used by service-commands.ts. */

import type { CommandResult } from '#src/api/types/commands.ts';
import type { ResultCode } from '#src/api/types/result-code.ts';
import { result } from '#src/cluster/base/result.ts';
import { needsCleanup } from '#src/cluster/services/clean-up.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import { advise } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { NodeId } from '#src/membership/types.ts';
import { downtimeText, moveEffects } from '#src/resources/rules/move-effects.ts';
import { explain, type NodeRank } from '#src/resources/rules/placement.ts';
import type { Obstacle } from '#src/resources/rules/relations.ts';
import type { OperatorEvent } from '#src/resources/rules/service-events.ts';
import { followers } from './migration-plan.ts';

type Services = Pick<
  ServiceController,
  'ranks' | 'entry' | 'index' | 'isPassing' | 'migratable' | 'keptByStandby'
>;

/** Returns the first objection to the command, if any. `owner` is the service's current node. */
export function findObjection(
  services: Services,
  id: string,
  event: OperatorEvent,
  owner: NodeId,
): CommandResult | undefined {
  switch (event.type) {
    case 'enable':
      return targetObjection(services, id, event) ?? dependencyObjection(services, id);
    case 'relocate':
      return (
        frozenDependent(services, id) ??
        targetObjection(services, id, event) ??
        noTargetObjection(services, id, event, owner)
      );
    case 'migrate':
      return (
        frozenDependent(services, id) ??
        migrationObjection(services, id, event) ??
        targetObjection(services, id, event) ??
        noTargetObjection(services, id, event, owner) ??
        followerObjection(services, id, event.target)
      );
    case 'stop':
    case 'disable':
    case 'restart':
      return frozenDependent(services, id);
    case 'convalesce':
    case 'freeze':
    case 'thaw':
      return undefined;
  }
}

function targetObjection(
  services: Services,
  id: string,
  { type, target }: Extract<OperatorEvent, { type: 'enable' | 'relocate' | 'migrate' }>,
): CommandResult | undefined {
  if (target === 0) return undefined;
  const rank = services
    .ranks(id, { withGroup: type !== 'enable', isNamed: true })
    .find((one) => one.node === target);
  if (rank === undefined) return result('NODE', `node ${target} cannot run ${id}`);
  // A move begins immediately, so it cannot wait for memory that is about to be released.
  const isFull = services.entry(id)?.owner !== 0 && rank.objections.some(({ kind }) => kind === 'memory');
  if (rank.eligible || (rank.passing && !isFull)) return undefined;
  if (type === 'enable' && rank.objections.every(({ kind }) => kind === 'disk')) return undefined;
  const isKept = services.keptByStandby(id).includes(rank.name);
  return {
    ...result(obstacleCode(rank.obstacle), `${rank.name} cannot run ${id}: ${rank.reasons.join('; ')}`),
    ...(isKept && { steps: [picket('online', rank.name)] }),
  };
}

/** Refuses to migrate a service that does not support migration, with the same result code as rgmanager. */
function migrationObjection(
  services: Services,
  id: string,
  { target }: Extract<OperatorEvent, { type: 'migrate' }>,
): CommandResult | undefined {
  const { index, migratable } = services;
  const service = index.find(id);
  const found = service === undefined ? undefined : migratable(service);
  if (found === undefined || found.can) return undefined;
  const why = `${id} cannot migrate: ${found.why}`;
  const targetRank = services.ranks(id, { withGroup: true }).find(({ node }) => node === target);
  if (targetRank?.eligible !== true) return result('INVAL', why);
  const move = picket('relocate', id, targetRank.name);
  const also = downtimeText(', which', moveEffects(index, [id], 'relocate', target));
  return result('INVAL', advise`${why}; to stop it and start it on ${targetRank.name}${also}, run: ${move}`);
}

/** Refuses a migration that would split the keep_together group or stop one of its services. */
function followerObjection(services: Services, id: string, target: NodeId): CommandResult | undefined {
  for (const other of followers(services, id, target)) {
    const about = `${id} is kept together with ${other}`;
    const state = services.entry(other)?.state;
    if (state !== undefined && needsCleanup({ state }))
      return result('DEPEND', advise`${about}, which is in state ${state}; see ${picket('why', other)}`);
    const service = services.index.find(other);
    const found = service && services.migratable(service);
    if (found === undefined || found.can) continue;
    const move = picket('relocate', id, services.ranks(id).find(({ node }) => node === target)?.name ?? '');
    const also = downtimeText(', which', moveEffects(services.index, [id], 'relocate', target));
    const advice = advise`${about}, which cannot migrate: ${found.why}. To stop it and start it on that node${also}, run: ${move}`;
    return result('DEPEND', advice);
  }
  return undefined;
}

/**
 * Refuses to enable a service whose dependency stays down until an operator intervenes. As in rgmanager, the refused
 * command leaves the service's state unchanged.
 */
function dependencyObjection(services: Services, id: string): CommandResult | undefined {
  const { index } = services;
  const service = index.find(id);
  const entry = services.entry(id);
  if (service === undefined || entry === undefined || entry.owner !== 0) return undefined;
  for (const name of service.depend) {
    const needed = index.find(name);
    const all = needed === undefined ? index.instances(name) : [needed];
    const entries = all.flatMap((one) => services.entry(one.id) ?? []);
    if (entries.some(({ state, held }) => state !== 'disabled' && !needsCleanup({ state }) && !held))
      continue;
    const states = [...new Set(entries.map(({ state }) => state))].join(', ');
    const what = `${id} depends on ${name}, which is ${states}`;
    // A dependency in the failed or error state cannot be enabled. `picket explain` shows what to do first.
    const stuck = entries.length > 0 && entries.every(needsCleanup);
    const first = stuck ? picket('explain', name) : picket('enable', name);
    const advice = stuck
      ? advise`${what}: see ${first}`
      : advise`${what}: enable the dependency first (${first})`;
    return result('DEPEND', advice);
  }
  return undefined;
}

/** Refuses the command if a frozen dependent service would have to stop first, because Picket must not touch it. */
function frozenDependent({ index, entry }: Services, id: string): CommandResult | undefined {
  const owner = entry(id)?.owner ?? 0;
  if (owner === 0) return undefined;
  const frozen = index.dependents(id).find((one) => entry(one.id)?.owner === owner && entry(one.id)?.frozen);
  if (frozen === undefined) return undefined;
  const thaw = picket('thaw', frozen.id);
  const advice = advise`${frozen.id} depends on ${id} and is frozen: thaw it first (${thaw})`;
  return result('DEPEND', advice);
}

/** Refuses to move a service that no other node can run. A relocation would cause needless downtime. */
function noTargetObjection(
  services: Services,
  id: string,
  { target }: Extract<OperatorEvent, { type: 'relocate' | 'migrate' }>,
  owner: NodeId,
): CommandResult | undefined {
  if (target !== 0 || owner === 0) return undefined;
  const others = services.ranks(id, { avoid: owner, withGroup: true }).filter(({ node }) => node !== owner);
  if (others.some(({ eligible }) => eligible)) return undefined;
  return result(commonCode(others), `no other node can run ${id}: ${explain(others).join('; ')}`);
}

/**
 * If a single placement rule excludes all online nodes, returns the result code of that rule. Otherwise returns DOMAIN.
 */
export function commonCode(ranks: readonly NodeRank[]): ResultCode {
  const [first, ...more] = new Set(ranks.map(({ obstacle }) => obstacle).filter((one) => one !== 'member'));
  return more.length === 0 ? ((first && RELATION_CODES[first]) ?? 'DOMAIN') : 'DOMAIN';
}

const RELATION_CODES: Partial<Record<Obstacle, ResultCode>> = {
  exclusive: 'EXCL',
  depend: 'DEPEND',
  apart: 'DEPEND',
  yields: 'DEPEND',
  together: 'DEPEND',
};

function obstacleCode(obstacle: Obstacle = 'member'): ResultCode {
  return RELATION_CODES[obstacle] ?? (obstacle === 'domain' || obstacle === 'only' ? 'DOMAIN' : 'NODE');
}
