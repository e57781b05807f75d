/** The waits of services: for a node that can run them, for other services to stop first, or for a migration. */

import type { MigrationProgressStatus } from '#src/api/types/shared-status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Delay } from '#src/cluster/reporter/view.ts';
import { cleanUp, needsCleanup } from '#src/cluster/services/clean-up.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/full-catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { toRun } from '#src/conditions/remedies.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { mayRunOn as isAllowedOn } from '#src/config/services/may-run.ts';
import type { NodeId } from '#src/membership/types.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';
import { memoryShortage, type NodeMemory, shortageText } from '#src/resources/rules/memory.ts';
import { createServiceIndex, type ServiceIndex } from '#src/resources/rules/service-index.ts';
import { establishedState, needsEnable, newEntry } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { progressText } from '#src/views/status/services.ts';
import { flappingWait } from './flapping.ts';
import { turnedOff } from './service-why.ts';

export interface ServiceWaitsInput {
  readonly config: ClusterConfig;
  readonly members: readonly NodeId[];
  /** The name of the coordinator, if that is another node. */
  readonly elsewhere?: string | undefined;
  /** Wall clock. */
  readonly now: Millis;
  readonly entry: (service: string) => ServiceEntry | undefined;
  readonly memory?: ((node: NodeId) => NodeMemory | undefined) | undefined;
  /** The finding of a node's checks that prevents the start of the service. */
  readonly hostFault?: (node: NodeId, service: string) => string | undefined;
  readonly memoryHolders: (node: NodeId) => readonly string[];
  /** Empty except on the coordinator. */
  readonly delay: (service: string) => Partial<Delay>;
  /** Whether the service is stopped because it yields, which is a state and not a wait. */
  readonly hasYielded?: ((service: ServiceConfig) => boolean) | undefined;
  readonly canMigrate?: ((service: ServiceConfig) => boolean) | undefined;
}

export function serviceWaits(given: Omit<ServiceWaitsInput, 'memoryHolders'>): readonly Condition[] {
  let index: ServiceIndex | undefined;
  const input: ServiceWaitsInput = {
    ...given,
    memoryHolders(node) {
      index ??= createServiceIndex(given.config.services, (one) => given.entry(one.id) ?? newEntry(one, 0));
      return index.memoryHolders(node);
    },
  };
  const single = input.config.services.flatMap((service) => {
    const below = dependencyWait(service, input);
    if (input.hasYielded?.(service) === true) return below;
    const placed = input.elsewhere === undefined ? placeWait : placedElsewhere;
    const place = below.length > 0 ? below : placed(service, input);
    const flapping = flappingWait(service, input.entry(service.id), input);
    return [
      ...(place.length === 0 ? flapping : place),
      ...stopWait(service, input),
      ...bootWait(service, input),
    ];
  });
  return [...single, ...undecided(input)];
}

/** A service may be queued for this long before the wait is reported. */
const USUAL_MS: Millis = 5_000;

/** The entry of a service that is waiting to be started; otherwise undefined. */
function toStart(
  { id, only }: ServiceConfig,
  { members, entry }: ServiceWaitsInput,
): ServiceEntry | undefined {
  const record = entry(id);
  const isExpected = only === undefined || members.includes(only);
  return record?.state === 'stopped' && record.owner === 0 && !record.held && isExpected ? record : undefined;
}

/** The wait for dependencies that an operator has disabled or stopped, and that will not start automatically. */
function dependencyWait(service: ServiceConfig, input: ServiceWaitsInput): readonly Condition[] {
  const off = service.depend.filter((id) => {
    const needed = input.entry(id);
    return needed !== undefined && needsEnable(needed);
  });
  const record = toStart(service, input);
  if (record === undefined || off.length === 0) return [];
  const how = off.map((id) => {
    const other = input.entry(id);
    const known = other && turnedOff(other);
    return known ?? (other?.state === 'disabled' ? 'disabled' : 'stopped by an operator');
  });
  const cause = [...new Set(how)].join(' and ');
  return [condition('service.dependency-off', { service: service.id, ids: off, cause, since: record.since })];
}

/** Describes each member that lacks the memory for a service. Empty unless placement enforces memory. */
function memoryShortages({ id }: ServiceConfig, input: ServiceWaitsInput): readonly string[] {
  const { overcommit, nodes } = input.config;
  if (overcommit === undefined) return [];
  return input.members.flatMap((node) => {
    const found = memoryShortage(
      { holders: input.memoryHolders(node), memory: input.memory?.(node), overcommit },
      [id],
    );
    return found === undefined ? [] : [`${nameOfNode(nodes, node)}: ${shortageText(found)}`];
  });
}

/** A failed start, or a lack of memory or a frozen yielder on all members, as reported by a member other than the coordinator. */
function placedElsewhere(service: ServiceConfig, input: ServiceWaitsInput): readonly Condition[] {
  const record = toStart(service, input);
  if (record === undefined) return [];
  const shortages = record.frozen ? [] : memoryShortages(service, input);
  if (shortages.length === input.members.length)
    return placeWait(service, input, { unplaced: shortages.join('; ') });
  const frozen = input.members.map((node) => frozenYielders(input.config, service, input.entry, [node]));
  if (!record.frozen && frozen.every((ids) => ids.length > 0))
    return placeWait(service, input, { unplaced: `${frozen.flat().join(', ')} cannot yield while frozen` });
  const failed = failedStarts(service, record, input);
  if (failed === undefined) return [];
  return [
    condition('service.start-failed', {
      ...failed,
      service: service.id,
      next: undefined,
    }),
  ];
}

/** On a member that is not the coordinator, lists the waiting services whose reason only the coordinator can report. */
function undecided(input: ServiceWaitsInput): readonly Condition[] {
  const { elsewhere, now, config } = input;
  if (elsewhere === undefined) return [];
  const waiting = config.services.flatMap((service) => {
    const record = toStart(service, input);
    return record === undefined ||
      record.failedOn.length > 0 ||
      input.hasYielded?.(service) === true ||
      now - record.since < USUAL_MS ||
      dependencyWait(service, input).length > 0 ||
      placedElsewhere(service, input).length > 0
      ? []
      : [{ id: service.id, since: record.since }];
  });
  if (waiting.length === 0) return [];
  const since = Math.min(...waiting.map((one) => one.since));
  return [condition('service.undecided', { node: elsewhere, ids: waiting.map(({ id }) => id), since })];
}

/** Summarizes the failed starts, as in `no such program (on n1 and n2)`. Undefined when no start has failed. */
function failedStarts(
  service: ServiceConfig,
  { failedOn, since }: ServiceEntry,
  { config: { nodes }, hostFault }: ServiceWaitsInput,
): { readonly cause: string; readonly since: Millis } | undefined {
  if (failedOn.length === 0) return undefined;
  const latest = [...new Map(failedOn.map((failure) => [failure.node, failure])).values()];
  const hasGuest = startOrder(service).some(({ type }) => type === 'vm');
  const reasons = Map.groupBy(latest, (failure) => {
    // libvirt often reports only a symptom, such as a missing file instead of a missing mount.
    const found = hasGuest ? hostFault?.(failure.node, service.id) : undefined;
    const reported = failure.why;
    const isKnown =
      found === undefined || found.includes(reported.replace(/^vm:\S+: /, '')) || reported.includes(found);
    return isKnown ? reported : `${found}; ${reported}`;
  });
  const where = [...reasons].map(([why, failures]) => {
    const names = nodes.filter(({ id }) => failures.some(({ node }) => node === id)).map(({ name }) => name);
    return `${why} (on ${names.join(' and ')})`;
  });
  return { cause: where.join('; '), since: Math.min(since, ...failedOn.map(({ at }) => at)) };
}

function placeWait(
  service: ServiceConfig,
  input: ServiceWaitsInput,
  delay = input.delay(service.id),
): readonly Condition[] {
  const { members, config, entry } = input;
  const { unplaced: why, nextTry: next, keptByStandby = [] } = delay;
  // An instance that is bound to an offline node is not expected to run.
  if (service.only !== undefined && !members.includes(service.only)) return [];
  const record = entry(service.id);
  if (why === undefined || record === undefined) return [];
  const facts = {
    service: service.id,
    next: next?.node,
    until: next?.at,
    retries: next !== undefined,
  };
  const failed = next && failedStarts(service, record, input);
  if (failed !== undefined) return [condition('service.start-failed', { ...facts, ...failed })];
  const nodes = config.nodes.filter(({ id }) => !members.includes(id)).map(({ name }) => name);
  const standby = next === undefined ? keptByStandby : [];
  const lacksMemory = memoryShortages(service, input).length > 0;
  const frozen = frozenYielders(config, service, entry, members);
  return [
    condition('service.no-node', {
      ...facts,
      cause: why,
      nodes,
      standby,
      lacksMemory,
      frozen,
      since: record.since,
    }),
  ];
}

function bootWait(
  service: ServiceConfig,
  { entry, members, config, delay }: ServiceWaitsInput,
): readonly Condition[] {
  const record = entry(service.id);
  if (record === undefined || establishedState(record) !== 'starting') return [];
  if (!members.includes(record.owner) || delay(service.id).stop !== undefined) return [];
  const checks = startOrder(service).flatMap(({ type, attributes }) =>
    type === 'vm' ? attributes['alive']?.trim() || [] : [],
  );
  if (checks.length === 0) return [];
  const node = nameOfNode(config.nodes, record.owner);
  return [condition('guest.booting', { service: service.id, node, checks, since: record.since })];
}

function stopWait({ id }: ServiceConfig, { entry, delay, config }: ServiceWaitsInput): readonly Condition[] {
  const why = delay(id).stop;
  const since = entry(id)?.since;
  if (why === undefined || since === undefined) return [];
  const isStart = entry(id)?.state === 'starting' || entry(id)?.state === 'migrating';
  const cause = entry(id)?.state === 'recovering' ? `; reason for the recovery: ${entry(id)?.why}` : '';
  if (isStart) return [condition('service.start-delayed', { service: id, cause: why, since })];
  const remedies = dependentsOf(config.services, id).flatMap((dependent): readonly Advice[] => {
    const record = entry(dependent);
    if (record === undefined || (record.state !== 'error' && record.owner !== entry(id)?.owner)) return [];
    if (needsCleanup(record)) return [advise`${dependent}: ${cleanUp(dependent, record, config.nodes)}`];
    return record.frozen ? [toRun(picket('thaw', dependent))] : [];
  });
  return [condition('service.stop-delayed', { service: id, cause: `${why}${cause}`, remedies, since })];
}

/** The frozen services that keep the service off any of the nodes. This uses only the ledger. */
export function frozenYielders(
  config: ClusterConfig,
  service: ServiceConfig,
  entry: (id: string) => ServiceEntry | undefined,
  nodes: readonly number[],
): readonly string[] {
  return config.services.flatMap((one) => {
    const { frozen, owner = 0 } = entry(one.id) ?? {};
    if (frozen !== true || !nodes.includes(owner) || !isAllowedOn(service, config, owner)) return [];
    return withInherited(config.services, one).yieldsTo.includes(service.id) ? one.id : [];
  });
}

/** The wait that status shows for a migrating service, if it is migrating. */
export function migrationWait(
  id: string,
  { state, owner, migration, since }: ServiceEntry,
  progress: MigrationProgressStatus | undefined,
  nodeName: (id: number) => string,
  isLost: (id: number) => boolean,
): Condition | undefined {
  if (state !== 'migrating' || migration === undefined) return undefined;
  const absent = [owner, migration.to].find(isLost);
  return condition('migration.running', {
    service: id,
    from: nodeName(owner),
    to: nodeName(migration.to),
    progress: progressText(progress),
    isCanceled: migration.canceled !== undefined,
    ...(absent !== undefined && { absent: nodeName(absent) }),
    since,
    until: progress?.until ?? null,
  });
}
