/**
 * The placement constraints that involve other services or the node's health: `exclusive`, `depend`, `keep_apart`,
 * `keep_together`, `yields_to` and `needs`. Each violated constraint produces an objection, whose `kind` identifies the rule.
 */

import { firstOf } from '#src/conditions/format.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { isExclusive, type ServiceIndex } from './service-index.ts';
import { mayBeOn } from './service-record.ts';
import { stuckYielder } from './yielding.ts';

/** A rule that keeps a service off a node. */
export type Obstacle =
  | 'member'
  | 'ready'
  | 'only'
  | 'domain'
  | 'failed'
  | 'disk'
  | 'health'
  | 'network'
  | 'storage'
  | 'depend'
  | 'exclusive'
  | 'apart'
  | 'yields'
  | 'together'
  | 'memory';

export interface Objection {
  readonly kind: Obstacle;
  readonly message: string;
  /** The short form for `picket why`, if it differs. */
  readonly summary?: string;
  /** Identifies the objection across nodes if its text contains a time. */
  readonly identity?: string;
  /** Whether the objection will soon clear automatically, because an operation is in progress. */
  readonly passing: boolean;
}

export interface Unhealthy {
  readonly words: string;
  /** False while the check has no result yet. */
  readonly known: boolean;
  /** The check may be about to pass again, so running services are not moved yet. */
  readonly mayRecover?: true;
}

export interface RelationDeps {
  readonly index: ServiceIndex;
  readonly nodeName: (node: number) => string;
  /** Returns why the node fails the check, or undefined if it passes. */
  readonly unhealthy: (node: number, check: string) => Unhealthy | undefined;
}

const NONE: readonly Objection[] = [];
const SHOWN = 3;

/** Returns all objections except that of `keep_together`. */
export function objections(deps: RelationDeps, service: ServiceConfig, node: number): readonly Objection[] {
  if (!hasConstraints(deps, service, node)) return NONE;
  const found: Objection[] = [];
  const against = (kind: Obstacle, message: string | undefined): void => {
    if (message !== undefined) found.push({ kind, message, passing: false });
  };
  const { index } = deps;
  const { needs, yieldsTo } = withInherited(index.services, service);
  const { state, owner = 0 } = index.entry(service.id) ?? {};
  for (const check of needs) {
    // An inherited check only keeps a running service from leaving a node that passes it.
    const applies =
      service.needs.includes(check) || (state === 'started' && deps.unhealthy(owner, check) === undefined);
    if (!applies) continue;
    const problem = deps.unhealthy(node, check);
    if (problem !== undefined)
      found.push({ kind: 'health', message: problem.words, passing: !problem.known });
  }
  for (const id of service.depend) found.push(...dependObjection(deps, service, id, node));
  against('exclusive', exclusiveObjection(deps, service, node));
  const yielders = index.yielders(service.id);
  const near = index
    .apart(service)
    .filter((one) => mayBeOn(index.entry(one.id), node) && !yielders.includes(one));
  if (near.length > 0) against('apart', `kept apart from ${names(near)}`);
  for (const id of yieldsTo) if (mayBeOn(index.entry(id), node)) against('yields', `yields to ${id}`);
  if (index.entry(service.id)?.owner !== node) against('apart', stuckYielder(index, service, node));
  return found;
}

/** A quick check, because most services have no constraints and most nodes have no exclusive service. */
function hasConstraints({ index }: RelationDeps, service: ServiceConfig, node: number): boolean {
  if (service.needs.length > 0 || service.depend.length > 0 || service.keepApart !== undefined) return true;
  if (service.yieldsTo !== undefined || index.yielders(service.id).length > 0) return true;
  return isExclusive(service) || index.exclusive(node).length > 0;
}

function dependObjection(
  { index, nodeName }: RelationDeps,
  service: ServiceConfig,
  id: string,
  node: number,
): readonly Objection[] {
  const needed = index.dependency(id, node);
  const entry = needed === undefined ? undefined : index.entry(needed.id);
  if (needed === undefined || entry === undefined) {
    return [{ kind: 'depend', message: `dependency ${id} has no instance on this node`, passing: false }];
  }
  const up = entry.state === 'started';
  if (up && (service.dependMode === 'soft' || entry.owner === node)) return [];
  const message = up
    ? `depends on ${needed.id}, which is on ${nodeName(entry.owner)}`
    : `depends on ${needed.id}, which is ${entry.state}`;
  return [{ kind: 'depend', message, passing: !up && isOnItsWay(entry) }];
}

/** Whether an operation is in progress that completes without an operator. */
export function isOnItsWay({ state, owner }: ServiceEntry): boolean {
  if (state === 'starting' || state === 'stopping' || state === 'checking' || state === 'migrating')
    return true;
  return state === 'recovering' && owner !== 0;
}

function exclusiveObjection(
  { index }: RelationDeps,
  service: ServiceConfig,
  node: number,
): string | undefined {
  if (service.instanceOf !== undefined) return undefined;
  const alone = isExclusive(service);
  const others = (alone ? index.on(node) : index.exclusive(node)).filter(
    (other) => conflicts(index, service, other) && !index.yielders(service.id).includes(other),
  );
  if (others.length === 0) return undefined;
  return alone
    ? `the service is exclusive, and this node runs ${names(others)}`
    : `reserved for exclusive service ${names(others)}`;
}

/**
 * Whether `other` cannot share a node with an exclusive service. Services that must share the node are exempt: per-node
 * instances, the `keep_together` group, dependencies and dependents.
 */
function conflicts(index: ServiceIndex, service: ServiceConfig, other: ServiceConfig): boolean {
  if (other.id === service.id || other.instanceOf !== undefined) return false;
  const grouped = service.keepTogether !== undefined && service.keepTogether === other.keepTogether;
  return !grouped && !dependsOn(index, service, other) && !dependsOn(index, other, service);
}

/** Whether `upper` depends on `lower`, directly or indirectly. cluster.xml has no dependency cycles. */
function dependsOn(index: ServiceIndex, upper: ServiceConfig, lower: ServiceConfig): boolean {
  return index.dependents(lower.id).some((one) => one.id === upper.id || dependsOn(index, upper, one));
}

/** For exclusive="2", returns the number of services with which this one would share the node. */
export function company({ index }: RelationDeps, service: ServiceConfig, node: number): number {
  if (service.exclusive !== 2) return 0;
  return index.on(node).filter((other) => conflicts(index, service, other)).length;
}

/**
 * Objects to a node if the `keep_together` group is on another node. If the group is already split, its first service
 * in start order decides.
 */
export function togetherObjection(
  { index, nodeName }: RelationDeps,
  service: ServiceConfig,
  node: number,
): Objection | undefined {
  const others = index.together(service).toSorted(index.compare);
  let held: Objection | undefined;
  for (const other of others) {
    const entry = index.entry(other.id);
    if (entry === undefined || entry.owner === 0) continue;
    const leaves = (entry.state === 'stopping' || entry.state === 'recovering') && entry.after !== 'restart';
    if (leaves) {
      const message = `kept together with ${other.id}, which is being stopped on ${nodeName(entry.owner)}`;
      return { kind: 'together', message, passing: true };
    }
    // The group follows a migrating service to its target. Using the source would move the group back and forth.
    const at = entry.state === 'migrating' ? (entry.migration?.to ?? entry.owner) : entry.owner;
    const text = `kept together with ${other.id}, which is on ${nodeName(at)}`;
    held ??= { kind: 'together', message: at === node ? '' : text, passing: false };
  }
  return held?.message === '' ? undefined : held;
}

function names(services: readonly ServiceConfig[]): string {
  const ids = services.map(({ id }) => id);
  return firstOf(ids, SHOWN);
}
