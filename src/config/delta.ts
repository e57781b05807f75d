/**
 * Compares two configurations to determine which resources stop, start or keep running when the new one is applied.
 * Used both to preview a change and to execute it.
 *
 * The rules follow rgmanager, except where its behavior was surprising. Values are compared as the agent receives them,
 * including defaults, so making a default explicit changes nothing. A resource that moves to another parent is stopped
 * and started again. Reordering siblings changes nothing. A resource always stops or starts with its descendants.
 */

import { sameJson } from '#src/base/json.ts';
import type { Agent, AgentRegistry } from './agent.ts';
import type { ResourceConfig, ServiceConfig } from './model.ts';
import { startOrder, stopOrder, withDescendants } from './resources/order.ts';

export interface ServiceDelta {
  /** `service:web` */
  readonly service: string;
  readonly change: 'added' | 'removed' | 'changed';
  /** Resources to stop, in order, as defined in the old configuration. */
  readonly stop: readonly ResourceConfig[];
  /** Resources to start, in order, as defined in the new configuration. */
  readonly start: readonly ResourceConfig[];
  /** Resources that keep running while their agent applies the new values, as defined in the new configuration. */
  readonly reconfigure: readonly ResourceConfig[];
  /** IDs of resources added to this service. */
  readonly added: readonly string[];
  /** IDs of resources removed from this service. */
  readonly removed: readonly string[];
  /** IDs of resources that have a new parent. */
  readonly moved: readonly string[];
  /** Resources whose values changed. Lists only attribute names, never values. */
  readonly changed: readonly { readonly resource: string; readonly attributes: readonly string[] }[];
  /** Changed attributes of the service itself, named as in the file. None of them affects a resource. */
  readonly settings: readonly string[];
  /** Set for a guest that was removed from the configuration. It is left in its current state. */
  readonly leftAlone: boolean;
}

/** Fields that identify the service or hold its resources, and are therefore not settings. */
const NON_SETTINGS: ReadonlySet<string> = new Set(['id', 'kind', 'name', 'only', 'instanceOf', 'resources']);

/**
 * Returns the services that differ: first the removed ones in their old order, then the rest in their new order.
 *
 * Callers must execute all stops of all services before the first start, because a resource that moves between services
 * appears in both. Within a service, keep the given order. Starts and stops apply only where the service is running.
 * Elsewhere, the node only adopts the configuration.
 */
export function configDelta(
  before: readonly ServiceConfig[],
  after: readonly ServiceConfig[],
  agents: AgentRegistry,
): readonly ServiceDelta[] {
  const old = new Map(before.map((service) => [service.id, service]));
  const kept = new Set(after.map(({ id }) => id));
  const used = new Set(after.flatMap((service) => startOrder(service).map(({ id }) => id)));
  const removed = before.filter(({ id }) => !kept.has(id)).map((service) => removal(service, used));
  const others = after.flatMap((service) => {
    const previous = old.get(service.id);
    if (previous === undefined) return [addition(service)];
    return serviceDelta(previous, service, agents) ?? [];
  });
  return [...removed, ...others];
}

export function serviceDelta(
  before: ServiceConfig,
  after: ServiceConfig,
  agents: AgentRegistry,
): ServiceDelta | undefined {
  if (sameJson(before, after)) return undefined;
  const found = compareSiblings(before.resources, after.resources, agents);
  const settings = changedSettings(before, after);
  const idsBefore = new Set(stopOrder(before).map(({ id }) => id));
  const idsAfter = new Set(startOrder(after).map(({ id }) => id));
  const touched = found.stop.length + found.start.length + found.reconfigure.length + found.changed.length;
  if (touched + settings.length === 0) return undefined;
  const stopping = new Set(found.stop.flatMap(withDescendants));
  const starting = new Set(found.start.flatMap(withDescendants));
  return {
    service: after.id,
    change: 'changed',
    stop: stopOrder(before).filter((resource) => stopping.has(resource)),
    start: startOrder(after).filter((resource) => starting.has(resource)),
    reconfigure: found.reconfigure,
    added: [...idsAfter.difference(idsBefore)],
    removed: [...idsBefore.difference(idsAfter)],
    moved: movedIds(before, after),
    changed: found.changed,
    settings,
    leftAlone: false,
  };
}

function movedIds(before: ServiceConfig, after: ServiceConfig): readonly string[] {
  const [old, now] = [parentsOf(before.resources, ''), parentsOf(after.resources, '')];
  return [...now].filter(([id, parent]) => old.has(id) && old.get(id) !== parent).map(([id]) => id);
}

/** Maps each resource ID to its parent's ID. For a resource that is used more than once, the last parent wins. */
function parentsOf(siblings: readonly ResourceConfig[], parent: string): ReadonlyMap<string, string> {
  return new Map(siblings.flatMap(({ id, children }) => [[id, parent] as const, ...parentsOf(children, id)]));
}

/** Roots of subtrees to stop and to start. */
type Found = Pick<ServiceDelta, 'stop' | 'start' | 'reconfigure' | 'changed'>;

function compareSiblings(
  before: readonly ResourceConfig[],
  after: readonly ResourceConfig[],
  agents: AgentRegistry,
): Found {
  const unmatched = Map.groupBy(before, ({ id }) => id);
  const parts = after.map((resource): Found => {
    const previous = unmatched.get(resource.id)?.shift();
    if (previous === undefined) return { ...NOTHING, start: [resource] };
    return compareOne(previous, resource, agents);
  });
  const gone: Found = { ...NOTHING, stop: [...unmatched.values()].flat() };
  return merge([gone, ...parts]);
}

function compareOne(before: ResourceConfig, after: ResourceConfig, agents: AgentRegistry): Found {
  const agent = agents.find(after.type);
  const attributes = changedAttributes(before, after, agent);
  const changed = attributes.length === 0 ? [] : [{ resource: after.id, attributes }];
  if (needsRestart(attributes, agent)) return { stop: [before], start: [after], reconfigure: [], changed };
  const inside = compareSiblings(before.children, after.children, agents);
  const same = changed.length === 0 && sameOperation(before, after);
  return merge([{ ...NOTHING, reconfigure: same ? [] : [after], changed }, inside]);
}

const NOTHING: Found = { stop: [], start: [], reconfigure: [], changed: [] };

function merge(parts: readonly Found[]): Found {
  return {
    stop: parts.flatMap(({ stop }) => stop),
    start: parts.flatMap(({ start }) => start),
    reconfigure: parts.flatMap(({ reconfigure }) => reconfigure),
    changed: parts.flatMap(({ changed }) => changed),
  };
}

function addition(service: ServiceConfig): ServiceDelta {
  const start = startOrder(service);
  return { ...BLANK, service: service.id, change: 'added', start, added: start.map(({ id }) => id) };
}

/** As in rgmanager, a removed standalone guest is not stopped, unless it moves into another service. */
function removal(service: ServiceConfig, used: ReadonlySet<string>): ServiceDelta {
  const stop = stopOrder(service);
  const ids = stop.map(({ id }) => id);
  const leftAlone = service.kind === 'vm' && stop.length === 1 && !ids.some((id) => used.has(id));
  const removed = { ...BLANK, service: service.id, change: 'removed', removed: ids } as const;
  return leftAlone ? { ...removed, leftAlone } : { ...removed, stop };
}

const BLANK: Omit<ServiceDelta, 'service' | 'change'> = {
  stop: [],
  start: [],
  reconfigure: [],
  added: [],
  removed: [],
  moved: [],
  changed: [],
  settings: [],
  leftAlone: false,
};

// The functions below check whether two versions of a resource or of a service's settings are equivalent.

/**
 * Names of the attributes whose values differ, after filling in defaults and dropping ignored attributes. Values are
 * compared literally, because only the agent can determine which spellings are equivalent.
 */
function changedAttributes(
  before: ResourceConfig,
  after: ResourceConfig,
  agent: Agent | undefined,
): readonly string[] {
  const defaults = new Map(agent?.attributes.map((spec) => [spec.name, spec.default]));
  const ineffective = new Set(
    agent?.attributes.filter(({ ignored }) => ignored !== undefined).map(({ name }) => name),
  );
  const value = ({ attributes }: ResourceConfig, name: string): string | undefined =>
    attributes[name] ?? defaults.get(name);
  const names = new Set([...Object.keys(before.attributes), ...Object.keys(after.attributes)]);
  return [...names].filter((name) => !ineffective.has(name) && value(before, name) !== value(after, name));
}

/** Whether any of these attributes takes effect only on start. */
function needsRestart(attributes: readonly string[], agent: Agent | undefined): boolean {
  const live = new Set(
    agent?.attributes.filter(({ reconfigurable }) => reconfigurable === true).map(({ name }) => name),
  );
  return attributes.some((name) => !live.has(name));
}

/** Whether both versions have the same monitoring and recovery settings. */
function sameOperation(before: ResourceConfig, after: ResourceConfig): boolean {
  const operation = ({ actions, independent, ...resource }: ResourceConfig): unknown => [
    ...[actions, independent, resource.maxRestarts, resource.restartExpireTime],
    ...[resource.maxFailures, resource.failureExpireTime],
  ];
  return sameJson(operation(before), operation(after));
}

function changedSettings(before: ServiceConfig, after: ServiceConfig): readonly string[] {
  const fields = Object.keys(after).filter((field) => !NON_SETTINGS.has(field)) as (keyof ServiceConfig)[];
  return fields
    .filter((field) => !sameJson(before[field], after[field]))
    .map((field) => field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
}
