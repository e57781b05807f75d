/** Objections to operators' commands on services whose state would allow them: for service-commands.ts. */

import type { ResultCode } from '#src/api/types/result-code.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import { advise, messageOf } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { Step } from '#src/conditions/step.ts';
import type { NodeId } from '#src/membership/types.ts';
import { explain, type NodeRank } from '#src/resources/rules/placement.ts';
import type { Obstacle } from '#src/resources/rules/relations.ts';
import type { OperatorEvent } from '#src/resources/rules/service-events.ts';

export interface Refused {
  readonly code: ResultCode;
  readonly message: string;
  /** Commands that the message proposes, as data. */
  readonly steps?: readonly Step[];
}

type Services = Pick<
  ServiceController,
  'ranks' | 'entry' | 'index' | 'isPassing' | 'migratable' | 'keptByStandby'
>;

/** First objection to the command; undefined when there is none. `owner`: the node that has the service. */
export function findObjection(
  services: Services,
  id: string,
  event: OperatorEvent,
  owner: NodeId,
): Refused | undefined {
  switch (event.type) {
    case 'enable':
      return targetObjection(services, id, event) ?? dependencyObjection(services, id);
    case 'relocate':
      return (
        frozenAbove(services, id) ??
        targetObjection(services, id, event) ??
        relocateObjection(services, id, event, owner)
      );
    case 'migrate':
      return (
        frozenAbove(services, id) ??
        migrationObjection(services, id, event) ??
        targetObjection(services, id, event)
      );
    case 'stop':
    case 'disable':
    case 'restart':
      return frozenAbove(services, id);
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
): Refused | undefined {
  if (target === 0) return undefined;
  const rank = services.ranks(id, { withGroup: type === 'relocate' }).find((one) => one.node === target);
  if (rank === undefined) return { code: 'NODE', message: `node ${target} can't take ${id}` };
  if (rank.eligible || rank.passing) return undefined;
  const isKept = services.keptByStandby(id).includes(rank.name);
  return {
    code: obstacleCode(rank.obstacle),
    message: `${rank.name} can't take ${id}: ${rank.reasons.join('; ')}`,
    ...(isKept && { steps: [picket('online', rank.name)] }),
  };
}

/** Objection to the migration of a service that can't migrate: the same code as rgmanager's. */
function migrationObjection(
  services: Services,
  id: string,
  { target }: Extract<OperatorEvent, { type: 'migrate' }>,
): Refused | undefined {
  const { index, migratable } = services;
  const service = index.find(id);
  const found = service === undefined ? undefined : migratable(service);
  if (found === undefined || found.can) return undefined;
  const why = `${id} can't migrate: ${found.why}`;
  const there = services.ranks(id, { withGroup: true }).find(({ node }) => node === target);
  if (there?.eligible !== true) return { code: 'INVAL', message: why };
  const move = picket('relocate', id, there.name);
  return { code: 'INVAL', ...messageOf(advise`${why}; to move it with a stop: ${move}`) };
}

/** Objection when a dependency stays down until somebody acts: then nothing is recorded, as with rgmanager. */
function dependencyObjection(services: Services, id: string): Refused | undefined {
  const { index } = services;
  const service = index.find(id);
  const entry = services.entry(id);
  if (service === undefined || entry === undefined || entry.owner !== 0) return undefined;
  for (const name of service.depend) {
    const needed = index.find(name);
    const all = needed === undefined ? index.instances(name) : [needed];
    const entries = all.flatMap((one) => services.entry(one.id) ?? []);
    if (entries.some(({ state, held }) => state !== 'disabled' && !isStuck(state) && !held)) continue;
    const states = [...new Set(entries.map(({ state }) => state))].join(', ');
    const what = `${id} depends on ${name}, which is ${states}`;
    // A stuck service takes no enable: its own status says what comes before that.
    const stuck = entries.length > 0 && entries.every(({ state }) => isStuck(state));
    const first = stuck ? picket('explain', name) : picket('enable', name);
    const said = stuck ? advise`${what}: see ${first}` : advise`${what}: enable that first (${first})`;
    return { code: 'DEPEND', ...messageOf(said) };
  }
  return undefined;
}

function isStuck(state: string): boolean {
  return state === 'failed' || state === 'error';
}

/** Objection when the command would wait for a frozen service, which only an operator may touch. */
function frozenAbove({ index, entry }: Services, id: string): Refused | undefined {
  const owner = entry(id)?.owner ?? 0;
  if (owner === 0) return undefined;
  const frozen = index.dependents(id).find((one) => entry(one.id)?.owner === owner && entry(one.id)?.frozen);
  if (frozen === undefined) return undefined;
  const thaw = picket('thaw', frozen.id);
  const said = advise`${frozen.id} depends on ${id} and is frozen: thaw it first (${thaw})`;
  return { code: 'DEPEND', ...messageOf(said) };
}

/** Objection when no other node can take the service: its stop would cost downtime for nothing. */
function relocateObjection(
  services: Services,
  id: string,
  { target }: Extract<OperatorEvent, { type: 'relocate' }>,
  owner: NodeId,
): Refused | undefined {
  if (target !== 0 || owner === 0) return undefined;
  const others = services.ranks(id, { avoid: owner, withGroup: true }).filter(({ node }) => node !== owner);
  if (others.some(({ eligible }) => eligible)) return undefined;
  return { code: commonCode(others), message: `no other node can take ${id}: ${explain(others).join('; ')}` };
}

/** Code of the rule that keeps the service off all nodes that are there, if it is one rule; else DOMAIN. */
export function commonCode(ranks: readonly NodeRank[]): ResultCode {
  const [first, ...more] = new Set(ranks.map(({ obstacle }) => obstacle).filter((one) => one !== 'member'));
  const isRelation = first === 'exclusive' || first === 'depend' || first === 'apart' || first === 'together';
  return isRelation && more.length === 0 ? obstacleCode(first) : 'DOMAIN';
}

function obstacleCode(obstacle: Obstacle | undefined): ResultCode {
  switch (obstacle) {
    case 'exclusive':
      return 'EXCL';
    case 'depend':
    case 'apart':
    case 'together':
      return 'DEPEND';
    case 'domain':
    case 'only':
      return 'DOMAIN';
    case 'member':
    case 'ready':
    case 'health':
    case 'failed':
    case undefined:
      return 'NODE';
  }
}
