/** Checks service relations and required health checks for unknown names and unsatisfiable constraints. */
import { suggestion } from '#src/base/suggest.ts';
import type { HealthCheck, ServiceConfig } from '../model.ts';
import { connect } from './connect.ts';
import { apartGroups, commonApartGroup } from './keep-apart.ts';
import { serviceNear } from './no-service.ts';
import type { ServiceEntry } from './services.ts';

/** Reports all errors without modifying anything. Runs in linear time. */
export function checkRelations(entries: readonly ServiceEntry[], health: readonly HealthCheck[]): void {
  const byId = new Map(entries.map((entry) => [entry.service.id, entry]));
  const groups = groupsOf(entries);
  const guess = createGuesses(entries);
  const companions = createCompanions(entries, byId);
  for (const entry of entries) {
    checkYields(entry, byId, guess, companions);
    checkDepend(entry, byId, guess);
    checkNeeds(entry, health);
    checkGroups(entry, byId, groups);
  }
  checkCycles(entries, byId);
}

/** Limits suggestions for unknown services, because each one requires a comparison with every service. */
const MOST_GUESSES = 20;

function createGuesses(entries: readonly ServiceEntry[]): (id: string) => string | undefined {
  const services = entries.map((entry) => entry.service);
  const ids = services.map(({ id }) => id);
  let left = MOST_GUESSES;
  return (id) => {
    if (left === 0) return undefined;
    left -= 1;
    const near = serviceNear(id, services);
    return near === undefined ? suggestion(id, ids) : `did you mean "${near}"?`;
  };
}

type ById = ReadonlyMap<string, ServiceEntry>;

function checkDepend(
  { service, attributes }: ServiceEntry,
  byId: ById,
  guess: (id: string) => string | undefined,
): void {
  for (const id of service.depend) {
    if (id === service.id) attributes.error('depend', 'a service cannot depend on itself');
    else if (!byId.has(id)) attributes.error('depend', `unknown service "${id}"`, guess(id));
  }
  if (service.depend.length === 0 && attributes.text('depend_mode') === 'soft') {
    attributes.warning('depend_mode', 'depend_mode has no effect without depend');
  }
}

/** Returns a function that maps all services that must share a node to the same ID. */
function createCompanions(entries: readonly ServiceEntry[], byId: ById): (id: string) => string {
  return connect(
    entries.flatMap(({ service: { id, depend, dependMode, keepTogether }, everywhere }) => {
      const needed = dependMode === 'hard' ? depend.filter((one) => byId.get(one)?.everywhere === false) : [];
      const others = keepTogether === undefined ? needed : [...needed, `keep_together ${keepTogether}`];
      return everywhere ? [] : others.map((other) => [id, other] as const);
    }),
  );
}

function checkYields(
  { service, attributes, everywhere }: ServiceEntry,
  byId: ById,
  guess: (id: string) => string | undefined,
  groupOf: (id: string) => string,
): void {
  const error = (message: string, hint?: string): void => attributes.error('yields_to', message, hint);
  const useDomains = 'to keep the services on different nodes, use restricted failover domains';
  for (const id of service.yieldsTo ?? []) {
    const other = byId.get(id);
    if (id === service.id) error('a service cannot yield to itself', 'name the more important service');
    else if (other === undefined) error(`unknown service "${id}"`, guess(id));
    else if (everywhere) error('a service with instances="all" cannot yield', useDomains);
    else if (other.everywhere) error(`${id} has instances="all", so no service can yield to it`, useDomains);
    else if (groupOf(id) === groupOf(service.id))
      error(
        `depend or keep_together requires this service to run on the same node as ${id}`,
        'remove one of the conflicting constraints',
      );
  }
}

function checkNeeds({ service, attributes }: ServiceEntry, health: readonly HealthCheck[]): void {
  for (const name of service.needs) {
    if (health.some((check) => check.name === name)) continue;
    const names = health.map((check) => check.name);
    const hint = names.length === 0 ? `add <health name="${name}" .../> to <rm>` : suggestion(name, names);
    attributes.error('needs', `unknown <health> check "${name}"`, hint);
  }
}

/** Service IDs, keyed by `keep_apart` and by the combination of `keep_apart` and `keep_together`. */
type Groups = ReadonlyMap<string, readonly string[]>;

function groupsOf(entries: readonly ServiceEntry[]): Groups {
  const groups = new Map<string, string[]>();
  for (const { service } of entries)
    for (const key of [...apartGroups(service), ...bothKeys(service)])
      groups.set(key, [...(groups.get(key)?.slice(0, 2) ?? []), service.id]);
  return groups;
}

function bothKeys(service: ServiceConfig): readonly string[] {
  const { keepTogether } = service;
  return keepTogether === undefined ? [] : apartGroups(service).map((group) => `${group} ${keepTogether}`);
}

/** Reports services that are required to run both together and apart. Each error names only one of the others. */
function checkGroups({ service, attributes, everywhere }: ServiceEntry, byId: ById, groups: Groups): void {
  if (service.keepApart === undefined) return;
  const othersOf = (keys: readonly string[]): readonly string[] =>
    keys.flatMap((key) => groups.get(key) ?? []).filter((id) => id !== service.id);
  const needed = service.dependMode === 'hard' ? service.depend : [];
  for (const id of new Set([...othersOf(bothKeys(service)).slice(0, 1), ...needed])) {
    const other = id === service.id ? undefined : byId.get(id)?.service;
    const group = other && commonApartGroup(service, other);
    if (group === undefined) continue;
    const message = `it must run on the same node as ${id}, but both have keep_apart="${group}"`;
    attributes.error('keep_apart', message, 'remove one of the conflicting constraints');
  }
  if (everywhere && othersOf(apartGroups(service)).length > 0) {
    attributes.error(
      'keep_apart',
      'this service runs on every node, so no service can be kept apart from it',
    );
  }
}

/** A service waits for its dependencies and for those to which it yields. Each cycle is reported once. */
function checkCycles(entries: readonly ServiceEntry[], byId: ById): void {
  const seen = new Set<ServiceEntry>();
  for (const first of entries) {
    // Use an explicit stack, because a long dependency chain could overflow the call stack.
    const trail: { readonly entry: ServiceEntry; next: number }[] = [];
    const places = new Map<ServiceEntry, number>();
    const enter = (entry: ServiceEntry): void => {
      const start = places.get(entry);
      if (start !== undefined) {
        reportCycle([...trail.slice(start).map((one) => one.entry), entry]);
      } else if (!seen.has(entry)) {
        seen.add(entry);
        places.set(entry, trail.length);
        trail.push({ entry, next: 0 });
      }
    };
    enter(first);
    for (let last = trail.at(-1); last !== undefined; last = trail.at(-1)) {
      const { depend, yieldsTo } = last.entry.service;
      const id = depend[last.next] ?? yieldsTo?.[last.next - depend.length];
      last.next += 1;
      if (id === undefined) {
        trail.pop();
        places.delete(last.entry);
      } else {
        const entry = byId.get(id);
        if (entry !== undefined) enter(entry);
      }
    }
  }
}

/** The longest cycle that is printed in full. */
const LONGEST_CYCLE = 20;

function reportCycle(entries: readonly ServiceEntry[]): void {
  const ids = entries.map(({ service }) => service.id);
  // A self-dependency is reported separately.
  if (ids.length <= 2) return;
  const shown =
    ids.length <= LONGEST_CYCLE ? ids : [...ids.slice(0, LONGEST_CYCLE - 1), '...', ids.at(-1) ?? ''];
  const yielder = entries.find(({ service }, at) => service.yieldsTo?.includes(ids[at + 1] ?? ''));
  if (yielder !== undefined) {
    const hint = 'remove one of these relations; for services of equal importance, use keep_apart';
    yielder.attributes.error('yields_to', `circular yields_to or depend: ${shown.join(' -> ')}`, hint);
    return;
  }
  const message = `circular dependency: ${shown.join(' -> ')}`;
  entries.at(-1)?.attributes.error('depend', message, 'none of these services could start');
}
