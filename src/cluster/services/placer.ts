/**
 * Chooses a node for each waiting service, on the coordinator. The ranking is in resources/rules/placement.ts, and the
 * relations between services are in resources/rules/relations.ts.
 */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { NetworkState } from '#src/cluster/ledger/health-records.ts';
import { faultText, isDown, lostByMove } from '#src/cluster/ledger/network-records.ts';
import type { Unready } from '#src/cluster/ledger/prerequisite-records.ts';
import { picket } from '#src/conditions/picket.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import type { NodeId } from '#src/membership/types.ts';
import { pausedUntil, returnsTo } from '#src/resources/flapping.ts';
import { choiceOf } from '#src/resources/rules/choice.ts';
import { frozenAbove, groupedDependencies } from '#src/resources/rules/dependents.ts';
import { failureStanding } from '#src/resources/rules/failed-starts.ts';
import {
  ALONE,
  awaited,
  best,
  explain,
  explainTogether,
  type NodeRank,
  type PlacementNode,
  rank,
  type Surroundings,
  summaries,
} from '#src/resources/rules/placement.ts';
import {
  company,
  type Objection,
  objections,
  togetherObjection,
  type Unhealthy,
} from '#src/resources/rules/relations.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { ServiceIndex } from '#src/resources/rules/service-index.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { MemoryBudget } from './memory-budget.ts';
import { createYieldClaims, type YieldAttempt } from './yield-claims.ts';

/** The facts about nodes that affect placement, other than the services on them. */
export interface NodeFacts {
  readonly nodes: () => readonly { readonly id: NodeId; readonly name: string }[];
  readonly members: ReadonlySet<NodeId>;
  /** Whether the node has left the cluster cleanly. */
  readonly hasLeft?: (node: NodeId) => boolean;
  /** The members that are leaving, and whose services must move. */
  readonly leaving: () => ReadonlySet<NodeId>;
  /** The members whose leave is postponed. They take only services that would otherwise be down. */
  readonly toLeave: () => ReadonlySet<NodeId>;
  /** The node's standby, as text. Undefined if it is not in standby. */
  readonly standby: (node: NodeId) => string | undefined;
  /** Why the node takes no services until it has applied the active configuration. Undefined if it has. */
  readonly behind: (node: NodeId) => string | undefined;
  /** Whether the service still runs with an older configuration, which prevents a migration. */
  readonly isChanging: (service: string) => boolean;
  /** Whether the reason in `behind` or `unready` is about to clear, so that the node is worth waiting for. */
  readonly almostReady: (node: NodeId, service: string) => boolean;
  /** The service's unmet prerequisites on the node. Called only for services that have prerequisites. */
  readonly unready: (node: NodeId, service: ServiceConfig) => Unready;
  /** Why the service's DRBD copies are not interchangeable. Undefined if no difference is known. */
  readonly difference?: (service: ServiceConfig) => string | undefined;
  /** Whether the service has prerequisites that must be ready before it can start. */
  readonly needsPrerequisites: (service: ServiceConfig) => boolean;
  /** Why the node fails the health check. Undefined if it passes. */
  readonly unhealthy: (node: NodeId, check: string) => Unhealthy | undefined;
  /** The state of the service's networks on the node. */
  readonly networks?: (node: NodeId, service: ServiceConfig) => readonly NetworkState[];
  /** Why the node cannot read the service's disks. */
  readonly storageFault?: (node: NodeId, service: ServiceConfig) => string | undefined;
  /** Whether the node has reported that it could not start the service's guest. */
  readonly isUnfit?: (node: NodeId, service: ServiceConfig) => boolean;
}

export interface PlacingDeps extends NodeFacts, Pick<NodeContext, 'clock' | 'log' | 'config'> {
  readonly index: () => ServiceIndex;
  readonly budget: MemoryBudget;
  /**
   * Why starts are blocked, if they are. `inPlace` asks about a restart on the same node, which is allowed despite a
   * cluster lock or lost nodes.
   */
  readonly startsBlocked: (inPlace?: boolean) => string | undefined;
  /** Why this service cannot start yet: a member may still be running it, or a new configuration holds it back. */
  readonly doubtAbout: (service: string) => string | undefined;
  readonly apply: (service: string, event: ServiceEvent) => void;
}

export interface RankOptions {
  /** Node to avoid if any other can take the service. */
  readonly avoid?: NodeId | undefined;
  /** Assume that the service's keep_together group moves with it, instead of pinning it to its node. */
  readonly withGroup?: boolean;
  /** Rank for a live migration, which also takes recent migration failures into account. */
  readonly live?: boolean;
  /** Accept a node on which the service loses its network, because the service would otherwise be stopped. */
  readonly anyNetwork?: boolean;
  /** An operator has named the target, so a network that is only doubtful there is accepted. */
  readonly isNamed?: boolean;
}

type Attempt = RankOptions & YieldAttempt;

export interface NextTry {
  readonly node: string;
  /** Wall-clock ms. */
  readonly at: Millis;
}

export interface Placement {
  ranks(service: string, options?: RankOptions): readonly NodeRank[];
  /** Places the waiting services. `own` means that only services, and no nodes, have changed since the last call. */
  place(own: boolean): void;
  /** Must be called when the service has changed, so that the next placement reconsiders it. */
  changed(service: string): void;
  /** Why the service has no node. Undefined if it is not waiting for one, or if a node can take it. */
  unplaced(service: string): string | undefined;
  /** Nodes that could take the service if they were not in standby. */
  keptByStandby(service: string): readonly string[];
  /** The next attempt for a service that failed on every possible node. Undefined if something else blocks it. */
  nextTry(service: string): NextTry | undefined;
  /** Whether the service has no node only for transient reasons. */
  isPassing(service: string): boolean;
}

export function createPlacement(deps: PlacingDeps): Placement {
  const { index, clock, log, budget } = deps;
  /** The services that no node could take in the last placement. */
  const unplaceable = new Set<string>();
  const claims = createYieldClaims({ index, nodeName, ranks, clearsSoon });

  function nodeName(id: NodeId): string {
    return nameOfNode(deps.nodes(), id);
  }

  function placementNode(
    { id, name }: { readonly id: NodeId; readonly name: string },
    waits: string | undefined,
    leaving: ReadonlyMap<NodeId, string>,
    unready: string | undefined,
    service: string,
  ): PlacementNode {
    const evacuation = index().entry(service)?.evacuation;
    const { services, weight } = index().load(id);
    const takesBack = evacuation?.from === id && evacuation.failed !== undefined;
    const stays = leaving.get(id) ?? (takesBack ? undefined : deps.standby(id));
    const behind = stays ?? deps.behind(id) ?? unready;
    const passing =
      stays === undefined && (deps.almostReady(id, service) || (waits !== undefined && behind === undefined));
    return {
      id,
      name,
      member: deps.members.has(id),
      hasLeft: !deps.members.has(id) && deps.hasLeft?.(id) === true,
      notReady: behind ?? waits,
      standby: stays !== undefined && !leaving.has(id),
      passing,
      load: weight,
      services,
    };
  }

  function relations(): Parameters<typeof objections>[0] {
    return { index: index(), nodeName, unhealthy: deps.unhealthy };
  }

  function rankOn(
    service: ServiceConfig,
    nodes: readonly PlacementNode[],
    around: (node: NodeId) => Surroundings,
    { avoid, live = false }: RankOptions,
  ): readonly NodeRank[] {
    const entry = index().entry(service.id);
    if (entry === undefined) return [];
    const { domains } = deps.config();
    const way = live ? 'live' : 'start';
    return rank({ service, nodes, domains, entry, now: clock.wall(), avoid, way, around });
  }

  /** The service without the dependencies that would move along with it. */
  function detached(service: ServiceConfig, moves: (id: string) => boolean = () => true): ServiceConfig {
    const moving = groupedDependencies(index(), service).filter(moves);
    return moving.length === 0
      ? service
      : { ...service, depend: service.depend.filter((id) => !moving.includes(id)) };
  }

  /** Why the node cannot take the service itself, ignoring its keep_together group. Undefined if it can. */
  function refusal(service: ServiceConfig, node: PlacementNode): NodeRank | undefined {
    const around = (): Surroundings => ({
      objections: [
        ...objections(relations(), detached(service), node.id),
        ...storageObjections(service, node.id),
      ],
      company: 0,
      strands: 0,
    });
    const [only] = rankOn(service, [node], around, {});
    return only?.eligible === false ? only : undefined;
  }

  /** The objections from services in the same keep_together group that run elsewhere and cannot move with it. */
  function groupObjections(service: ServiceConfig, node: PlacementNode): readonly Objection[] {
    return index()
      .together(service)
      .flatMap((other): readonly Objection[] => {
        const entry = index().entry(other.id);
        if (entry === undefined || entry.owner === 0 || entry.owner === node.id) return [];
        const pinned = entry.frozen ? 'it is frozen' : frozenAbove(index(), other.id);
        const about = `${other.id} (same keep_together group): `;
        if (pinned !== undefined) return [{ kind: 'together', message: about + pinned, passing: false }];
        const refused = refusal(other, { ...node, notReady: node.notReady ?? whyUnready(other)(node.id) });
        if (refused === undefined) return [];
        const summary = about + summaries(refused).join('; ');
        return [{ kind: 'together', message: about + refused.reasons.join('; '), summary, passing: false }];
      });
  }

  function networks(node: NodeId, service: ServiceConfig): readonly NetworkState[] {
    return deps.networks?.(node, service) ?? [];
  }

  /** A running guest does not move to a node on which it would lose a network. A guest that is down may start there. */
  function networkObjections(
    services: readonly ServiceConfig[],
    node: NodeId,
    { isNamed }: RankOptions,
  ): readonly Objection[] {
    const [lost] = services.flatMap((service) => {
      const entry = index().entry(service.id);
      if (entry?.state !== 'started') return [];
      const there = networks(node, service).filter(({ probe }) => !isNamed || probe !== 'doubtful');
      return lostByMove(networks(entry.owner, service), there) ?? [];
    });
    return lost === undefined ? [] : [{ kind: 'network', message: faultText(lost), passing: false }];
  }

  /** The owner is exempt, because any attempt to move a stalled guest would hang too. */
  function storageObjections(service: ServiceConfig, node: NodeId): readonly Objection[] {
    const message = deps.storageFault?.(node, service);
    const owner = index().entry(service.id)?.owner ?? 0;
    if (message === undefined || owner === node) return [];
    // A guest that is down is tried anyway if every member has a fault, because it may not need the affected disk.
    if (owner === 0 && [...deps.members].every((id) => deps.storageFault?.(id, service) !== undefined))
      return [];
    return [{ kind: 'storage', message, passing: false }];
  }

  function isUnfit(node: NodeId, service: ServiceConfig): boolean {
    return deps.isUnfit?.(node, service) === true && index().entry(service.id)?.owner !== node;
  }

  function isWaiting({ id }: ServiceConfig): boolean {
    const entry = index().entry(id);
    return entry !== undefined && wantsStart(entry);
  }

  /** Whether other services, health checks, networks, storage or memory affect the placement. Usually none of them does. */
  function hasSurroundings(service: ServiceConfig): boolean {
    const hasConstraints = service.exclusive !== 0 || service.needs.length > 0;
    const hasFault = deps
      .nodes()
      .some(({ id }) => networks(id, service).some(isDown) || deps.storageFault?.(id, service) !== undefined);
    const hasUnfit = deps.nodes().some(({ id }) => isUnfit(id, service));
    return hasConstraints || hasFault || hasUnfit || index().isRelated(service) || budget.isEnforced();
  }

  /**
   * Why the service cannot migrate now. While another member may be running it, the cleanup there could stop the
   * migrated guest.
   */
  function whyNotLive(id: string): string | undefined {
    if (deps.isChanging(id)) return 'the new cluster.xml must be applied to the service first';
    return deps.doubtAbout(id);
  }

  /** Why leaving nodes refuse the service. A node whose leave is postponed only restarts its own services. */
  function leavers(id: string, later: ReadonlySet<NodeId>): ReadonlyMap<NodeId, string> {
    const entry = index().entry(id);
    const here = entry === undefined ? [] : [entry.owner, returnsTo(entry)];
    const others = [...later].filter((node) => !here.includes(node));
    return new Map([
      ...others.map((node) => [node, 'it will leave the cluster as soon as possible'] as const),
      ...[...deps.leaving()].map((node) => [node, 'it is leaving the cluster'] as const),
    ]);
  }

  /** Why a node lacks the service's prerequisites. A move from a live owner has stricter requirements than a start. */
  function whyUnready(service: ServiceConfig, isNamed = false): (node: NodeId) => string | undefined {
    const differs = whyOnlyLastCopy(service, isNamed);
    if (!deps.needsPrerequisites(service) && differs === undefined) return () => undefined;
    const owner = index().entry(service.id)?.owner ?? 0;
    return (node) => {
      if (!deps.members.has(node)) return undefined;
      const { start, move } = unreadyOn(node, service);
      return (deps.members.has(owner) && owner !== node ? (move ?? start) : start) ?? differs?.(node);
    };
  }

  function unreadyOn(node: NodeId, service: ServiceConfig): Unready {
    return deps.needsPrerequisites(service) ? deps.unready(node, service) : {};
  }

  /**
   * A service whose copies differ stays with the copy that it has used, also across a planned stop. That ends with a failure
   * of that node, of its disk, or of the service there.
   */
  function whyOnlyLastCopy(
    service: ServiceConfig,
    isNamed: boolean,
  ): ((node: NodeId) => string | undefined) | undefined {
    const why = deps.difference?.(service);
    const entry = index().entry(service.id);
    if (why === undefined || entry === undefined) return undefined;
    const last = entry.owner || entry.lastOwner;
    const isMember = deps.members.has(last);
    if (!isMember && deps.hasLeft?.(last) !== true) return undefined;
    const { start, copy } = unreadyOn(last, service);
    const hasFailed = entry.owner === 0 && failureStanding(entry, last, clock.wall())?.recent === true;
    if (hasFailed || copy?.fault === 'diskless' || copy?.fault === 'hung') return undefined;
    const mayOverride = entry.owner === 0 && (!isMember || start !== undefined);
    return (node) => {
      if (node === last) return undefined;
      if (!mayOverride) return why;
      if (isNamed || (entry.target === node && entry.targetBy === 'operator')) return undefined;
      const override = commandLine(picket('enable', service.id, nodeName(node)));
      return `${why}. It last ran on ${nodeName(last)}; to use this copy anyway, run: ${override}`;
    };
  }

  /** A retry stops a yielder again only if the service is down and cannot be retried on a free node. */
  function ranks(id: string, options: RankOptions = {}): readonly NodeRank[] {
    const found = ranksAroundLeavers(id, options);
    const service = found.some(({ displaces }) => displaces.length > 0) ? index().find(id) : undefined;
    if (service === undefined || !isWaiting(service) || found.some((one) => claims.isProspect(service, one)))
      return found;
    return ranksAroundLeavers(id, { ...options, evenAfterFailure: true });
  }

  function ranksAroundLeavers(id: string, options: Attempt): readonly NodeRank[] {
    const later = deps.toLeave();
    const found = ranksWith(id, options, leavers(id, later));
    if (later.size === 0 || best(found) !== 0 || found.some(({ passing }) => passing)) return found;
    const owner = index().entry(id)?.owner ?? 0;
    const hasNoNode = owner === 0 || deps.leaving().has(owner);
    return hasNoNode ? ranksWith(id, options, leavers(id, NO_NODES)) : found;
  }

  function ranksWith(
    id: string,
    options: Attempt,
    leaving: ReadonlyMap<NodeId, string>,
  ): readonly NodeRank[] {
    const { withGroup = false } = options;
    const service = index().find(id);
    if (service === undefined) return [];
    const waits = options.live === true ? whyNotLive(id) : undefined;
    const unready = whyUnready(service, options.isNamed);
    const nodes = deps.nodes().map((node) => placementNode(node, waits, leaving, unready(node.id), id));
    if (!hasSurroundings(service)) {
      return rankOn(service, nodes, () => ALONE, options);
    }
    const about = relations();
    const own = withGroup ? detached(service, (other) => index().entry(other)?.state === 'started') : service;
    const waiting = index()
      .together(service)
      .filter((other) => isWaiting(other));
    const { needs } = withInherited(index().services, service);
    const memoryOn = budget.objections(service);
    const yieldingOn = claims.around(service, options);
    const around = (at: NodeId): Surroundings => {
      const yielding = yieldingOn(at);
      const node = nodes.find((one) => one.id === at);
      const found = [...objections(about, own, at), ...storageObjections(service, at)];
      if (withGroup && node !== undefined) found.push(...groupObjections(service, node));
      const together = withGroup ? undefined : togetherObjection(about, service, at);
      if (together !== undefined) found.push(together);
      found.push(...yielding.objections, ...memoryOn(at));
      if (options.anyNetwork !== true)
        found.push(
          ...networkObjections([service, ...(withGroup ? index().together(service) : [])], at, options),
        );
      const fault = networks(at, service).find(isDown);
      const failing = needs.map((check) => deps.unhealthy(at, check)).find((one) => one?.known);
      const strands = waiting.filter(
        (other) => node !== undefined && refusal(other, node) !== undefined,
      ).length;
      const isCrowded = budget.isCrowded(service, at);
      return {
        ...yielding,
        objections: found,
        company: company(about, service, at),
        strands,
        isCrowded,
        isUnfit: isUnfit(at, service),
        cutOff: fault === undefined ? failing?.words : faultText(fault),
      };
    };
    return rankOn(service, nodes, around, options);
  }

  /** When the restart delay of a flapping service on the node ends, wall-clock ms. Undefined if there is none. */
  function pauseOn(id: string, node: NodeId): Millis | undefined {
    const entry = index().entry(id);
    return entry === undefined ? undefined : pausedUntil(entry, node, clock.wall());
  }

  /** The node on which the service would be restarted in place, or 0. */
  function backOn(id: string): NodeId {
    const entry = index().entry(id);
    return entry === undefined ? 0 : returnsTo(entry);
  }

  /** Whether the objection will clear soon, or names a dependency that can start and needs no memory itself. */
  function clearsSoon({ depend }: ServiceConfig, { passing, kind }: Objection): boolean {
    if (passing || kind !== 'depend') return passing;
    const needed = depend.flatMap((id) => index().find(id) ?? index().instances(id)).filter(isWaiting);
    return needed.length > 0 && needed.every(({ id }) => !budget.needsMemory(id) && best(ranks(id)) !== 0);
  }

  /** Sets memory aside for a guest that is only delayed, so that guests of a lower priority do not overtake it. */
  function claimMemory(service: ServiceConfig, found: readonly NodeRank[]): void {
    const likely =
      awaited(found) ?? found.find((one) => one.objections.every((each) => clearsSoon(service, each)));
    if (likely !== undefined) budget.claim(service, likely.node);
  }

  /** In a full cluster, every placement would otherwise rank all nodes for each guest that is down. */
  function fitsNowhere(service: ServiceConfig): boolean {
    const { id } = service;
    if (!budget.needsMemory(id) || index().entry(id)?.evacuation !== undefined) return false;
    const unready = whyUnready(service);
    return [...deps.members].every(
      (node) =>
        deps.standby(node) !== undefined ||
        budget.isFull(service, node) ||
        (unready(node) !== undefined && !deps.almostReady(node, id)),
    );
  }

  function unplaced(id: string): string | undefined {
    const service = index().find(id);
    const entry = index().entry(id);
    if (service === undefined || entry === undefined || !wantsStart(entry)) return undefined;
    const blocked = deps.startsBlocked() ?? deps.doubtAbout(id);
    if (blocked !== undefined) return blocked;
    const found = ranks(id);
    const better = awaited(found);
    if (better !== undefined)
      return `waiting for a better node that is almost ready: ${explain([better])[0]}`;
    if (best(found) !== 0) return undefined;
    const own = service.only === undefined ? found : found.filter(({ node }) => node === service.only);
    return explainTogether(own);
  }

  return {
    ranks,
    place(own) {
      if (!own) unplaceable.clear();
      budget.renew();
      const waiting = index()
        .waiting()
        .filter((service) => !unplaceable.has(service.id) || index().isRelated(service))
        .filter(({ id }) => deps.doubtAbout(id) === undefined);
      const startsHeldBack = waiting.length === 0 ? undefined : deps.startsBlocked();
      if (startsHeldBack !== undefined) log.debug({ startsHeldBack }, 'services are waiting to start');
      if (waiting.length === 0) return;
      const onlyInPlace = startsHeldBack !== undefined;
      if (onlyInPlace && deps.startsBlocked(true) !== undefined) return;
      for (const service of waiting) {
        if (fitsNowhere(service)) continue;
        const { id } = service;
        const found = ranks(id);
        if (onlyInPlace && !found.some(({ node, eligible }) => eligible && node === backOn(id))) continue;
        const node = onlyInPlace ? backOn(id) : awaited(found) === undefined ? best(found) : 0;
        if (node === 0) {
          // A guest is reconsidered every time, because any other guest that stops may make room for it.
          if (budget.appliesTo(id)) claimMemory(service, found);
          else unplaceable.add(id);
          continue;
        }
        if (pauseOn(id, node) !== undefined) continue;
        const reasons = found.find((one) => one.node === node)?.reasons ?? [];
        const choice = choiceOf(found, node);
        deps.apply(id, { type: 'start', node, why: `best node (${reasons.join(', ')})`, choice });
      }
    },
    changed: (id) => void unplaceable.delete(id),
    unplaced,
    nextTry(id) {
      if (index().entry(id)?.failedOn.length === 0) return undefined;
      const tries = ranks(id).flatMap(({ name, retryAt }) =>
        retryAt === undefined ? [] : [{ node: name, at: retryAt }],
      );
      return tries.toSorted((a, b) => a.at - b.at)[0];
    },
    keptByStandby: (id) => ranks(id).flatMap(({ name, keptByStandby }) => (keptByStandby ? [name] : [])),
    isPassing(id) {
      const found = ranks(id);
      return awaited(found) !== undefined || (best(found) === 0 && found.some(({ passing }) => passing));
    },
  };
}

const NO_NODES: ReadonlySet<NodeId> = new Set();
