/** Waits of services for status: for a node that can take them, or for others that have to stop before. Pure. */

import { endsWhen, type Wait } from '#src/api/types/status.ts';
import { cleanUp, needsCleaning } from '#src/cluster/services/clean-up.ts';
import type { NextTry } from '#src/cluster/services/placer.ts';
import { type Advice, advise, joined } from '#src/conditions/advise.ts';
import { picket } from '#src/conditions/picket.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { correctFile } from './fencing.ts';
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
  readonly stopWaits: ((service: string) => string | undefined) | undefined;
  /** Path of cluster.xml on this node. */
  readonly configFile?: string | undefined;
}

export function serviceWaits(input: ServiceWaitsInput): readonly Wait[] {
  const single = input.config.services.flatMap((service) => {
    const below = dependencyWait(service, input);
    const placed = input.elsewhere === undefined ? placeWait : placedElsewhere;
    const place = below.length > 0 ? below : placed(service, input);
    const unsteady = unsteadyWait(service, input.entry(service.id), input);
    const waits = [...(place.length === 0 ? unsteady : place), ...stopWait(service, input)];
    return waits.map((wait) => ({ ...wait, service: service.id }));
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
function dependencyWait(service: ServiceConfig, input: ServiceWaitsInput): readonly Wait[] {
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
  const what = `${service.id} waits for ${off.join(' and ')}, on which it depends: ${[...new Set(how)].join(' and ')}`;
  const steps = off.map((id) => advise`${picket('enable', id)}`);
  return [{ what, since: its.since, until: null, ...endsWhen(advise`run: ${joined(steps, '; ')}`) }];
}

/** A failed start, as a member knows it that does not place services itself. */
function placedElsewhere(service: ServiceConfig, input: ServiceWaitsInput): readonly Wait[] {
  const its = toStart(service, input);
  const failed = its && failedStarts(its, input.config);
  if (failed === undefined) return [];
  const { id } = service;
  const ends = advise`the next try succeeds; once the cause is mended, at once: ${again(id, input)}`;
  return [
    { what: `${id} does not start ${failed.where}`, since: failed.since, until: null, ...endsWhen(ends) },
  ];
}

/** Services that wait for something that only the coordinator knows. */
function undecided(input: ServiceWaitsInput): readonly Wait[] {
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
  const what = `not started yet: ${waiting.map(({ id }) => id).join(', ')}`;
  const since = Math.min(...waiting.map((one) => one.since));
  const ask = { ...picket('status'), on: elsewhere };
  return [
    { what, since, until: null, ...endsWhen(advise`${elsewhere}, which decides, says why there: ${ask}`) },
  ];
}

function again(id: string, input: Pick<ServiceWaitsInput, 'configFile'>): Advice {
  return advise`${picket('enable', id)}; or, ${correctFile(input, 'the service')}; or, to stop trying, run: ${picket('disable', id)}`;
}

/** `on n1 and n2: no such program`; undefined when no start has failed. */
function failedStarts(
  { failedOn, since }: ServiceEntry,
  { nodes }: Pick<ClusterConfig, 'nodes'>,
): { readonly where: string; readonly since: Millis } | undefined {
  if (failedOn.length === 0) return undefined;
  const latest = [...new Map(failedOn.map((failure) => [failure.node, failure])).values()];
  const reasons = Map.groupBy(latest, ({ why }) => why.replace(/^start: /, ''));
  const where = [...reasons].map(([why, failures]) => {
    const names = nodes.filter(({ id }) => failures.some(({ node }) => node === id)).map(({ name }) => name);
    return `on ${names.join(' and ')}: ${why}`;
  });
  return { where: where.join('; '), since: Math.min(since, ...failedOn.map(({ at }) => at)) };
}

function placeWait(service: ServiceConfig, input: ServiceWaitsInput): readonly Wait[] {
  const { members, config, entry, unplaced, nextTry, keptByStandby } = input;
  // An instance whose node is away is not reported as waiting: nobody misses it.
  if (service.only !== undefined && !members.includes(service.only)) return [];
  const why = unplaced(service.id);
  const its = entry(service.id);
  if (why === undefined || its === undefined) return [];
  const { since } = its;
  const what = `${service.id} waits for a node: ${why}`;
  const next = nextTry?.(service.id);
  if (next === undefined) {
    const online = (keptByStandby?.(service.id) ?? []).map(
      (node) => advise`; or run: ${picket('online', node)}`,
    );
    const free = advise`a node has nothing of this against it: it starts there by itself`;
    return [{ what, since, until: null, ...endsWhen(joined([free, ...online], '')) }];
  }
  const ends = advise`the next try, on ${next.node}, succeeds; once the cause is mended, at once: ${again(service.id, input)}`;
  const failed = failedStarts(its, config);
  const said =
    failed === undefined
      ? { what, since }
      : { what: `${service.id} does not start ${failed.where}`, since: failed.since };
  return [{ ...said, until: next.at, retries: true, ...endsWhen(ends) }];
}

function stopWait({ id }: ServiceConfig, { entry, stopWaits, config }: ServiceWaitsInput): readonly Wait[] {
  const why = stopWaits?.(id);
  const since = entry(id)?.since;
  if (why === undefined || since === undefined) return [];
  const isStart = entry(id)?.state === 'starting';
  const cause = entry(id)?.state === 'recovering' ? `; it has to: ${entry(id)?.why}` : '';
  if (isStart)
    return [{ what: `${id} ${why}`, since, until: null, ends: 'no other node may run it any more' }];
  const stuck = dependentsOf(config.services, id).flatMap((dependent): readonly Advice[] => {
    const its = entry(dependent);
    if (its === undefined || its.owner !== entry(id)?.owner) return [];
    if (needsCleaning(its)) return [advise`; ${dependent}: ${cleanUp(dependent, its, config.nodes)}`];
    return its.frozen ? [advise`; run: ${picket('thaw', dependent)}`] : [];
  });
  const ends = joined([advise`what depends on it has stopped there`, ...stuck], '');
  return [{ what: `${id} ${why}${cause}`, since, until: null, ...endsWhen(ends) }];
}
