/** Waits of services for status: for a node that can take them, or for others that have to stop before. Pure. */

import { cleanUp, needsCleaning } from '#src/cluster/services/clean-up.ts';
import type { NextTry } from '#src/cluster/services/placer.ts';
import { type Advice, advise } from '#src/conditions/advise.ts';
import { condition } from '#src/conditions/catalog.ts';
import { picket } from '#src/conditions/picket.ts';
import { toRun } from '#src/conditions/remedies.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';
import { failureSummary } from '#src/resources/rules/failed-starts.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { turnedOff } from './service-why.ts';
import { unsteadyWait } from './unsteady.ts';

export interface ServiceWaitsInput {
  readonly config: ClusterConfig;
  readonly members: readonly NodeId[];
  /** Name of the coordinator when that is another node. */
  readonly elsewhere?: string | undefined;
  /** Wall clock. */
  readonly now: Millis;
  readonly entry: (service: string) => ServiceEntry | undefined;
  /** Why a service is not placed, from the coordinator; undefined on other members. */
  readonly unplaced: (service: string) => string | undefined;
  /** Next start of a service that has failed on every node, from the coordinator: when (wall-clock ms) and where. */
  readonly nextTry?: ((service: string) => NextTry | undefined) | undefined;
  /** Nodes that could take the service if they were not in standby, from the coordinator. */
  readonly keptByStandby?: ((service: string) => readonly string[]) | undefined;
  /** Why the stop, or the restart in place, of a service waits, from the coordinator. */
  readonly stopWaits?: ((service: string) => string | undefined) | undefined;
  /** Path of cluster.xml on this node. */
  readonly configFile?: string | undefined;
}

export function serviceWaits(input: ServiceWaitsInput): readonly Condition[] {
  const single = input.config.services.flatMap((service) => {
    const below = dependencyWait(service, input);
    const placed = input.elsewhere === undefined ? placeWait : placedElsewhere;
    const place = below.length > 0 ? below : placed(service, input);
    const unsteady = unsteadyWait(service, input.entry(service.id), input);
    return [...(place.length === 0 ? unsteady : place), ...stopWait(service, input)];
  });
  return [...single, ...undecided(input)];
}

/** Time that a service may wait for its turn before that is worth a line. */
const USUAL_MS: Millis = 5_000;

/** Entry of a service that is to be started; undefined for all others. */
function toStart(
  { id, only }: ServiceConfig,
  { members, entry }: ServiceWaitsInput,
): ServiceEntry | undefined {
  const its = entry(id);
  const isMissed = only === undefined || members.includes(only);
  return its?.state === 'stopped' && its.owner === 0 && !its.held && isMissed ? its : undefined;
}

/** Wait for services on which this one depends, and which somebody has disabled: they don't start by themselves. */
function dependencyWait(service: ServiceConfig, input: ServiceWaitsInput): readonly Condition[] {
  const off = service.depend.filter((id) => {
    const needed = input.entry(id);
    return needed !== undefined && needsEnable(needed);
  });
  const its = toStart(service, input);
  if (its === undefined || off.length === 0) return [];
  const how = off.map((id) => {
    const other = input.entry(id);
    const known = other && turnedOff(other);
    return known ?? (other?.state === 'disabled' ? 'disabled' : 'stopped by an operator');
  });
  const cause = [...new Set(how)].join(' and ');
  return [condition('service.dependency-off', { service: service.id, ids: off, cause, since: its.since })];
}

/** A failed start, as a member knows it that does not place services itself. */
function placedElsewhere(service: ServiceConfig, input: ServiceWaitsInput): readonly Condition[] {
  const its = toStart(service, input);
  const failed = its && failedStarts(its, input.config);
  if (failed === undefined) return [];
  return [
    condition('service.start-failed', {
      ...failed,
      service: service.id,
      next: undefined,
      configFile: input.configFile,
    }),
  ];
}

/** Services that wait for something that only the coordinator knows. */
function undecided(input: ServiceWaitsInput): readonly Condition[] {
  const { elsewhere, now, config } = input;
  if (elsewhere === undefined) return [];
  const waiting = config.services.flatMap((service) => {
    const its = toStart(service, input);
    return its === undefined ||
      its.failedOn.length > 0 ||
      now - its.since < USUAL_MS ||
      dependencyWait(service, input).length > 0
      ? []
      : [{ id: service.id, since: its.since }];
  });
  if (waiting.length === 0) return [];
  const since = Math.min(...waiting.map((one) => one.since));
  return [condition('service.undecided', { node: elsewhere, ids: waiting.map(({ id }) => id), since })];
}

/** `on n1 and n2: no such program`; undefined when no start has failed. */
function failedStarts(
  { failedOn, since }: ServiceEntry,
  { nodes }: Pick<ClusterConfig, 'nodes'>,
): { readonly cause: string; readonly since: Millis } | undefined {
  if (failedOn.length === 0) return undefined;
  const latest = [...new Map(failedOn.map((failure) => [failure.node, failure])).values()];
  const reasons = Map.groupBy(latest, failureSummary);
  const where = [...reasons].map(([why, failures]) => {
    const names = nodes.filter(({ id }) => failures.some(({ node }) => node === id)).map(({ name }) => name);
    return `on ${names.join(' and ')}: ${why}`;
  });
  return { cause: where.join('; '), since: Math.min(since, ...failedOn.map(({ at }) => at)) };
}

function placeWait(service: ServiceConfig, input: ServiceWaitsInput): readonly Condition[] {
  const { members, config, entry, unplaced, nextTry, keptByStandby } = input;
  // An instance whose node is away is not reported as waiting: nobody misses it.
  if (service.only !== undefined && !members.includes(service.only)) return [];
  const why = unplaced(service.id);
  const its = entry(service.id);
  if (why === undefined || its === undefined) return [];
  const next = nextTry?.(service.id);
  const facts = {
    service: service.id,
    next: next?.node,
    until: next?.at,
    retries: next !== undefined,
    configFile: input.configFile,
  };
  const failed = next && failedStarts(its, config);
  if (failed !== undefined) return [condition('service.start-failed', { ...facts, ...failed })];
  const nodes = config.nodes.filter(({ id }) => !members.includes(id)).map(({ name }) => name);
  const standby = next === undefined ? (keptByStandby?.(service.id) ?? []) : [];
  return [condition('service.no-node', { ...facts, cause: why, nodes, standby, since: its.since })];
}

function stopWait(
  { id }: ServiceConfig,
  { entry, stopWaits, config }: ServiceWaitsInput,
): readonly Condition[] {
  const why = stopWaits?.(id);
  const since = entry(id)?.since;
  if (why === undefined || since === undefined) return [];
  const isStart = entry(id)?.state === 'starting';
  const cause = entry(id)?.state === 'recovering' ? `; it has to: ${entry(id)?.why}` : '';
  if (isStart) return [condition('service.start-delayed', { service: id, cause: why, since })];
  const remedies = dependentsOf(config.services, id).flatMap((dependent): readonly Advice[] => {
    const its = entry(dependent);
    if (its === undefined || its.owner !== entry(id)?.owner) return [];
    if (needsCleaning(its)) return [advise`${dependent}: ${cleanUp(dependent, its, config.nodes)}`];
    return its.frozen ? [toRun(picket('thaw', dependent))] : [];
  });
  return [condition('service.stop-delayed', { service: id, cause: `${why}${cause}`, remedies, since })];
}
