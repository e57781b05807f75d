/** Applies the memory rule (resources/rules/memory.ts) to placement, if cluster.xml sets `overcommit`. */
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';
import { colocated } from '#src/resources/rules/dependents.ts';
import { memoryShortage, type NodeMemory, shortageText } from '#src/resources/rules/memory.ts';
import type { Objection } from '#src/resources/rules/relations.ts';
import type { ServiceIndex } from '#src/resources/rules/service-index.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';

export interface MemoryFacts {
  readonly members: ReadonlySet<NodeId>;
  readonly memory: (node: NodeId) => NodeMemory | undefined;
  /** Whether the service has a guest whose size the members are about to report. */
  readonly awaitsMemory: (service: ServiceConfig) => boolean;
}

export interface MemoryBudget {
  isEnforced(): boolean;
  /** Whether the memory of the service affects its placement. */
  appliesTo(service: string): boolean;
  objections(service: ServiceConfig, node: NodeId): readonly Objection[];
  /** Whether no other member has room for all guests on the node. */
  isTight(node: NodeId): boolean;
  /** The nodes on which waiting services are about to start. Services of a lower priority cannot take their memory. */
  readonly claims: Map<string, NodeId>;
}

export function createMemoryBudget(
  deps: MemoryFacts & { readonly index: () => ServiceIndex; readonly config: () => ClusterConfig },
): MemoryBudget {
  const { index, members } = deps;
  const claims = new Map<string, NodeId>();
  const isEnforced = (): boolean => deps.config().overcommit !== undefined;

  function shortage(
    node: NodeId,
    services: readonly string[],
    entry: ServiceIndex['entry'] = index().entry,
  ): ReturnType<typeof memoryShortage> {
    const { overcommit } = deps.config();
    return memoryShortage({ index: { entry }, node, memory: deps.memory(node), overcommit }, services);
  }

  function objections(service: ServiceConfig, node: NodeId): readonly Objection[] {
    const own = index().entry(service.id);
    if (!isEnforced() || own === undefined || own.owner === node) return [];
    if (own.owner === 0 && own.lastOwner === 0 && deps.awaitsMemory(service))
      return [
        { kind: 'memory', message: 'the memory of the guest has not been reported yet', passing: true },
      ];
    const moving = colocated(index(), service)
      .map(({ id }) => id)
      .filter((id) => id === service.id || (index().entry(id)?.owner ?? 0) !== 0);
    const found = shortage(node, moving, (id) => {
      const entry = index().entry(id);
      const isAhead = claims.get(id) === node && (index().find(id)?.priority ?? 0) > service.priority;
      return entry !== undefined && isAhead && wantsStart(entry) ? { ...entry, owner: node } : entry;
    });
    if (found === undefined) return [];
    const lasting = shortage(node, moving, (id) => {
      const entry = index().entry(id);
      return entry !== undefined && isLeaving(entry, node) ? undefined : entry;
    });
    return [{ kind: 'memory', message: shortageText(found), passing: lasting === undefined }];
  }

  return {
    isEnforced,
    appliesTo: (id) => isEnforced() && [...members].some((node) => (deps.memory(node)?.needs[id] ?? 0) > 0),
    objections,
    isTight(node) {
      if (!isEnforced()) return false;
      const there = index()
        .on(node)
        .map(({ id }) => id);
      return [...members].some((other) => other !== node && shortage(other, there) !== undefined);
    },
    claims,
  };
}

/** Whether an operation in progress will release the service's memory on the node. */
function isLeaving({ owner, state, after }: ServiceEntry, node: NodeId): boolean {
  if (owner !== node) return false;
  return state === 'migrating' || ((state === 'stopping' || state === 'recovering') && after !== 'restart');
}
