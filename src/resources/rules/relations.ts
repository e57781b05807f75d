/**
 * Objections of other services and of the node's health to placing a service on a node: `exclusive`, `depend`,
 * `keep_apart`, `keep_together`, `needs`. `words` is for people; `kind` says which rule it is.
 */
import type { ServiceConfig } from '#src/config/model.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { isExclusive, type ServiceIndex } from './service-index.ts';
import { mayRunOn } from './service-record.ts';

/** Rule that keeps a service off a node. */
export type Obstacle =
  | 'member'
  | 'ready'
  | 'only'
  | 'domain'
  | 'failed'
  | 'health'
  | 'depend'
  | 'exclusive'
  | 'apart'
  | 'together';

export interface Objection {
  readonly kind: Obstacle;
  readonly words: string;
  /** The short form for `picket why`, if it differs. */
  readonly summary?: string;
  /** Identifies the objection across nodes if its text contains a time. */
  readonly identity?: string;
  /** Whether the objection will soon pass by itself, because an operation is in progress. */
  readonly passing: boolean;
}

export interface Unhealthy {
  readonly words: string;
  /** False while the check has no result yet. */
  readonly known: boolean;
}

export interface RelationDeps {
  readonly index: ServiceIndex;
  readonly nodeName: (node: number) => string;
  /** Why the node does not pass that check; undefined when it does. */
  readonly unhealthy: (node: number, check: string) => Unhealthy | undefined;
}

const NONE: readonly Objection[] = [];
const SHOWN = 3;

/** All objections but that of `keep_together`. */
export function objections(deps: RelationDeps, service: ServiceConfig, node: number): readonly Objection[] {
  if (!isChoosy(deps, service, node)) return NONE;
  const found: Objection[] = [];
  const against = (kind: Obstacle, words: string | undefined): void => {
    if (words !== undefined) found.push({ kind, words, passing: false });
  };
  for (const check of service.needs) {
    const word = deps.unhealthy(node, check);
    if (word !== undefined) found.push({ kind: 'health', words: word.words, passing: !word.known });
  }
  for (const id of service.depend) found.push(...dependObjection(deps, service, id, node));
  against('exclusive', exclusiveObjection(deps, service, node));
  const near = deps.index.apart(service).filter(({ id }) => mayBeOn(deps.index.entry(id), node));
  if (near.length > 0) against('apart', `kept apart from ${names(near)}`);
  return found;
}

/** Quick check: most services have no such rule, and most nodes no exclusive service. */
function isChoosy({ index }: RelationDeps, service: ServiceConfig, node: number): boolean {
  if (service.needs.length > 0 || service.depend.length > 0 || service.keepApart !== undefined) return true;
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
    return [{ kind: 'depend', words: `${id} has no instance there`, passing: false }];
  }
  const up = entry.state === 'started';
  if (up && (service.dependMode === 'soft' || entry.owner === node)) return [];
  const words = up
    ? `depends on ${needed.id}, which is on ${nodeName(entry.owner)}`
    : `depends on ${needed.id}, which is ${entry.state}`;
  return [{ kind: 'depend', words, passing: !up && isOnItsWay(entry) }];
}

function mayBeOn(entry: ServiceEntry | undefined, node: number): boolean {
  return entry !== undefined && mayRunOn(entry).includes(node);
}

/** Whether an operation is in progress that ends by itself. */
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
  const others = (alone ? index.on(node) : index.exclusive(node)).filter((other) =>
    isInTheWay(index, service, other),
  );
  if (others.length === 0) return undefined;
  return alone ? `exclusive, and ${names(others)} is there` : `${names(others)} is there, and exclusive`;
}

/**
 * Whether `other` can't share a node with an exclusive service. Those that must share it always can: instances of every
 * node, its `keep_together` group, dependencies, dependents.
 */
function isInTheWay(index: ServiceIndex, service: ServiceConfig, other: ServiceConfig): boolean {
  if (other.id === service.id || other.instanceOf !== undefined) return false;
  const grouped = service.keepTogether !== undefined && service.keepTogether === other.keepTogether;
  return !grouped && !rests(index, service, other) && !rests(index, other, service);
}

/** Whether `upper` depends on `lower`, also through others, so that both share a node. cluster.xml has no cycles. */
function rests(index: ServiceIndex, upper: ServiceConfig, lower: ServiceConfig): boolean {
  return index.dependents(lower.id).some((one) => one.id === upper.id || rests(index, upper, one));
}

/** For exclusive="2": number of services with which this one would share the node. */
export function company({ index }: RelationDeps, service: ServiceConfig, node: number): number {
  if (service.exclusive !== 2) return 0;
  return index.on(node).filter((other) => isInTheWay(index, service, other)).length;
}

/**
 * Objection to a node because the `keep_together` group is on another one; undefined when none of the others has a
 * node. If they are apart against all rules, the first in start order decides.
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
      const words = `kept together with ${other.id}, which is being stopped on ${nodeName(entry.owner)}`;
      return { kind: 'together', words, passing: true };
    }
    // One that migrates is awaited at its target: it would be followed back from there for ever.
    const at = entry.state === 'migrating' ? (entry.migration?.to ?? entry.owner) : entry.owner;
    const words = `kept together with ${other.id}, which is on ${nodeName(at)}`;
    held ??= { kind: 'together', words: at === node ? '' : words, passing: false };
  }
  return held?.words === '' ? undefined : held;
}

function names(services: readonly ServiceConfig[]): string {
  const ids = services.map(({ id }) => id);
  const more = ids.length - SHOWN;
  return more > 0 ? `${ids.slice(0, SHOWN).join(', ')} and ${more} more` : ids.join(', ');
}
