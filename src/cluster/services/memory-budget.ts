/** Applies the memory rule (resources/rules/memory.ts) to placement, unless `overcommit` is unlimited. */
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';
import { returnsTo } from '#src/resources/flapping.ts';
import { colocated } from '#src/resources/rules/dependents.ts';
import { memoryShortage, type NodeMemory, shortageText } from '#src/resources/rules/memory.ts';
import type { Objection } from '#src/resources/rules/relations.ts';
import type { ServiceIndex } from '#src/resources/rules/service-index.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import { displacedBy } from '#src/resources/rules/yielding.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface MemoryFacts {
  readonly members: ReadonlySet<NodeId>;
  readonly memory: (node: NodeId) => NodeMemory | undefined;
  /** Whether the service has a guest whose size the members are about to report. */
  readonly awaitsMemory: (service: ServiceConfig) => boolean;
}

export interface MemoryBudget {
  isEnforced(): boolean;
  /** Whether memory affects the placement of the service, because of its guests or those that must run with it. */
  appliesTo(service: string): boolean;
  /** Whether the service itself has guests, and their memory is enforced. */
  needsMemory(service: string): boolean;
  /** The result is valid until an entry changes. */
  objections(service: ServiceConfig): (node: NodeId) => readonly Objection[];
  /** A quick check for a waiting service. If it is true, `objections` returns one that will not clear automatically. */
  isFull(service: ServiceConfig, node: NodeId): boolean;
  /** Whether a start of the waiting service on the node would leave no room for the guests that must run with it. */
  isCrowded(service: ServiceConfig, node: NodeId): boolean;
  /** Whether another member lacks the room for all guests on the node. */
  isTight(node: NodeId): boolean;
  /** Must be called before each placement. Forgets the claims of the previous one. */
  renew(): void;
  /** Records that a waiting service is about to start on the node. Less important ones cannot take its memory. */
  claim(service: ServiceConfig, node: NodeId): void;
}

export function createMemoryBudget(
  deps: MemoryFacts & { readonly index: () => ServiceIndex; readonly config: () => ClusterConfig },
): MemoryBudget {
  const { index, members } = deps;
  const claims = new Map<string, NodeId>();
  /** The services that were stopped only for the restart of a dependency. They keep their memory on that node. */
  const homes = new Map<string, NodeId>();
  const isEnforced = (): boolean => deps.config().overcommit !== undefined;
  const needsMemory = (id: string): boolean =>
    isEnforced() && [...members].some((node) => (deps.memory(node)?.needs[id] ?? 0) > 0);
  const isStarted = ({ id }: ServiceConfig): boolean => index().entry(id)?.state === 'started';

  function shortage(
    node: NodeId,
    services: readonly string[],
    holders = index().memoryHolders(node),
    memory = deps.memory(node),
  ): ReturnType<typeof memoryShortage> {
    const { overcommit } = deps.config();
    return memoryShortage({ holders, memory, overcommit }, services);
  }

  /** The node to which the service is moving or on which it stays, or 0 if that is not known. */
  function destination(service: ServiceConfig): NodeId {
    const entry = index().entry(service.id);
    if (entry === undefined || entry.after === 'stop' || entry.after === 'disable') return 0;
    if (entry.state === 'failed' || entry.state === 'error') return 0;
    if (entry.migration !== undefined) return entry.migration.to;
    if (entry.frozen || (entry.owner === 0 && !wantsStart(entry))) return entry.owner;
    const leaders =
      service.dependMode === 'hard' ? service.depend.flatMap((id) => index().find(id) ?? []) : [];
    // A service that still waits although its dependencies have started is blocked by something else.
    if (leaders.length > 0 && (entry.owner !== 0 || !leaders.every(isStarted))) {
      const [node = 0, ...others] = new Set(leaders.map(destination));
      return (others.length === 0 && node) || (claims.get(service.id) ?? 0);
    }
    if (entry.owner === 0) return homes.get(service.id) ?? claims.get(service.id) ?? returnsTo(entry);
    return entry.after === 'relocate' ? entry.target : entry.owner;
  }

  /**
   * The services that hold memory on each node, or that are on their way there. A `rival` that is waiting yields only
   * to more important services, and only to those that are running or have a claim.
   */
  function expected(rival?: ServiceConfig): (node: NodeId) => readonly string[] {
    const arrivals = new Map<NodeId, Set<string>>();
    const arrives = (id: string, node: NodeId): void =>
      void arrivals.set(node, (arrivals.get(node) ?? new Set<string>()).add(id));
    for (const [id, node] of homes) {
      const entry = index().entry(id);
      if (entry !== undefined && wantsStart(entry)) arrives(id, node);
    }
    // Any other service already holds memory on its destination.
    const waiting =
      rival === undefined ? index().waiting() : [...claims.keys()].flatMap((id) => index().find(id) ?? []);
    for (const service of [...index().dependent, ...waiting]) {
      const { id, priority } = service;
      const isAhead =
        rival === undefined ||
        (priority > rival.priority && (index().entry(id)?.owner !== 0 || claims.has(id)));
      if (isAhead) arrives(id, destination(service));
    }
    return (node) => {
      const holders = index().memoryHolders(node);
      return arrivals.has(node) ? [...new Set([...holders, ...(arrivals.get(node) ?? [])])] : holders;
    };
  }

  /** A migration transfers the running size of a guest, which only its owner knows. The definition may be smaller. */
  function withRunningSizes(node: NodeId, services: readonly string[]): NodeMemory | undefined {
    const memory = deps.memory(node);
    const larger = services.flatMap((id) => {
      const owner = index().entry(id)?.owner ?? 0;
      const running = owner === node ? 0 : (deps.memory(owner)?.needs[id] ?? 0);
      return running > (memory?.needs[id] ?? Infinity) ? [[id, running] as const] : [];
    });
    if (memory === undefined || larger.length === 0) return memory;
    return { ...memory, needs: { ...memory.needs, ...Object.fromEntries(larger) } };
  }

  /** After a shutdown, a node may run again what it ran before, unless it has taken over a guest of another node. */
  function resumesOn({ resumes, owner, lastOwner, target }: ServiceEntry, node: NodeId): boolean {
    if (resumes !== true || owner !== 0 || lastOwner !== node || target !== node) return false;
    return index()
      .on(node)
      .every(({ id }) => !needsMemory(id) || index().entry(id)?.lastOwner === node);
  }

  function objections(service: ServiceConfig): (node: NodeId) => readonly Objection[] {
    const own = index().entry(service.id);
    if (!isEnforced() || own === undefined) return () => [];
    if (own.owner === 0 && own.lastOwner === 0 && deps.awaitsMemory(service))
      return () => [
        { kind: 'memory', message: 'the memory of the guest has not been reported yet', passing: true },
      ];
    // The dependents of an instance that run on other nodes have their own instances, and stay there.
    const group = (service.only === undefined ? colocated(index(), service) : [service]).filter(
      ({ id }) => id === service.id || (index().entry(id)?.owner ?? 0) !== 0,
    );
    const moving = group.map(({ id }) => id);
    // The remaining steps examine every service on a node, which is too slow for thousands of services without a guest.
    if (!moving.some(needsMemory)) return () => [];
    // A running service can stay where it is, so it yields to all services that are already on their way.
    const isRunning = own.owner !== 0;
    const expectedOn = expected(isRunning ? undefined : service);
    return (node) => {
      if (own.owner === node || resumesOn(own, node)) return [];
      const holders = index().memoryHolders(node);
      const yielding = displacedBy(index(), group, node).map(({ id }) => id);
      // The services in question are not treated as present merely because they are expected.
      const others = expectedOn(node).filter((id) =>
        moving.includes(id) && homes.get(id) !== node ? holders.includes(id) : !yielding.includes(id),
      );
      const memory = isRunning ? withRunningSizes(node, [...others, ...moving]) : deps.memory(node);
      const found = shortage(node, moving, others, memory);
      if (found === undefined) return [];
      const staying = holders.filter((id) => !isLeaving(index().entry(id), node) && !yielding.includes(id));
      const passing = shortage(node, moving, staying, memory) === undefined;
      return [{ kind: 'memory', message: shortageText(found), passing }];
    };
  }

  function isFull(service: ServiceConfig, node: NodeId): boolean {
    const own = index().entry(service.id);
    if (!isEnforced() || own === undefined || own.resumes || homes.has(service.id)) return false;
    if (own.lastOwner === 0 && deps.awaitsMemory(service)) return false;
    const { entry, memoryHolders } = index();
    const yielding = displacedBy(index(), [service], node);
    if (!isSingle(service) || yielding.length > 0) return false;
    return (
      shortage(
        node,
        [service.id],
        memoryHolders(node).filter((id) => !isLeaving(entry(id), node)),
      ) !== undefined
    );
  }

  function isSingle({ id, depend, keepTogether }: ServiceConfig): boolean {
    return depend.length === 0 && keepTogether === undefined && index().dependents(id).length === 0;
  }

  function isCrowded(service: ServiceConfig, node: NodeId): boolean {
    if (!isEnforced() || index().entry(service.id)?.owner !== 0 || isSingle(service)) return false;
    const waiting = colocated(index(), service).flatMap(({ id }) => {
      const entry = index().entry(id);
      return entry !== undefined && wantsStart(entry) ? id : [];
    });
    if (waiting.length < 2) return false;
    const others = expected()(node).filter((id) => !waiting.includes(id));
    return shortage(node, waiting, others) !== undefined;
  }

  function renew(): void {
    claims.clear();
    if (!isEnforced()) return;
    // These claims cover the moment between the end of a stop and the next placement, in which other moves may begin.
    for (const service of index().where(({ after }) => after === 'relocate'))
      claims.set(service.id, destination(service));
    for (const service of index().dependent) {
      const entry = index().entry(service.id);
      const node = entry?.owner || homes.get(service.id);
      if (entry === undefined || node === undefined) continue;
      const needed = service.depend.flatMap((id) => index().dependency(id, node) ?? []);
      const isStopped = entry.owner === 0 ? wantsStart(entry) : entry.after === 'relocate';
      if (!isStopped || needed.some((one) => destination(one) !== node)) homes.delete(service.id);
      else if (!needed.every(isStarted)) homes.set(service.id, node);
    }
  }

  return {
    isEnforced,
    needsMemory,
    appliesTo(id) {
      const service = isEnforced() ? index().find(id) : undefined;
      return service !== undefined && colocated(index(), service).some((one) => needsMemory(one.id));
    },
    objections,
    isFull,
    isCrowded,
    isTight(node) {
      if (!isEnforced()) return false;
      const there = index()
        .on(node)
        .map(({ id }) => id);
      return [...members].some((other) => other !== node && shortage(other, there) !== undefined);
    },
    renew,
    claim: (service, node) => void claims.set(service.id, destination(service) || node),
  };
}

/** Whether an operation in progress will release the service's memory on the node. */
function isLeaving(entry: ServiceEntry | undefined, node: NodeId): boolean {
  if (entry?.owner !== node) return false;
  const { state, after } = entry;
  return state === 'migrating' || ((state === 'stopping' || state === 'recovering') && after !== 'restart');
}
