/**
 * Moves running services, on the coordinator: off leaving or unhealthy nodes, away from conflicting services, and back
 * to a preferred node that has joined. Also withdraws services whose dependency is stopping. Services migrate live if
 * they can. Any other move is a stop followed by a start on another node.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { stableSince } from '#src/cluster/ledger/network-records.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import { concurrentMigrations } from '#src/config/services/migration-limits.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import { pausedUntil } from '#src/resources/flapping.ts';
import type { Migratable } from '#src/resources/migratable.ts';
import { canceledMove, movesPausedUntil } from '#src/resources/rules/canceled-move.ts';
import {
  dependencyStopReason,
  frozenAbove,
  groupedDependencies,
  keepsGroupAway,
  stopWaves,
} from '#src/resources/rules/dependents.ts';
import {
  type FailbackInput,
  failbackMove,
  nextFailbackAt,
  wouldReturn,
} from '#src/resources/rules/failback.ts';
import { failureStanding, hasFailedInOutage, nextRetryAt } from '#src/resources/rules/failed-starts.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';
import { best, type NodeRank } from '#src/resources/rules/placement.ts';
import { isOnItsWay, type Obstacle } from '#src/resources/rules/relations.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { isExclusive, type ServiceIndex } from '#src/resources/rules/service-index.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { MemoryBudget } from './memory-budget.ts';
import type { NodeFacts, RankOptions } from './placer.ts';
import { createYieldMoves } from './yield-moves.ts';

export interface MovingDeps extends NodeFacts, Pick<NodeContext, 'clock' | 'config' | 'nodeName'> {
  readonly index: () => ServiceIndex;
  readonly budget: Pick<MemoryBudget, 'appliesTo' | 'isTight'>;
  /** Why starts are blocked, if they are. Optional moves are then postponed. */
  readonly startsBlocked: () => string | undefined;
  /** Describes a member that may already be dead, in which case a service stopped now might find no node. */
  readonly missed: () => string | undefined;
  /** Since when each node has been a member, wall-clock ms. */
  readonly memberSince: ReadonlyMap<NodeId, Millis>;
  /** Since when the node has passed all checks that the service needs, wall-clock ms. */
  readonly healthySince: (node: NodeId, service: ServiceConfig) => Millis;
  /**
   * Why the service would work better on `to` than on `from`, where it still runs. It then migrates live, and stays if
   * it cannot.
   */
  readonly evacuationReason?: (service: ServiceConfig, from: NodeId, to: NodeId) => string | undefined;
  /** Whether the node runs an earlier release, which systemd kills if its departure takes longer than 15 minutes. */
  readonly hasFixedStopTimeout?: (node: NodeId) => boolean;
  readonly ranks: (service: string, options?: RankOptions) => readonly NodeRank[];
  readonly migratable: (service: ServiceConfig) => Migratable;
  readonly apply: (service: string, event: ServiceEvent) => void;
}

export interface Relocation {
  /** Makes the urgent moves: off leaving or unhealthy nodes, and for services whose dependency is stopping. */
  atOnce(): void;
  /** Moves or stops the services whose node has been assigned to a service to which they yield. */
  giveWay(): void;
  /** Makes the moves that can wait: one at a time, and none while any service is in transition. */
  whenIdle(): void;
  /** The next time (wall-clock ms) at which a timer is due. `placedAt` is the time of the last placement. */
  next(placedAt: Millis): Millis | undefined;
  /** The running services that move together with this one. */
  companions(service: string): readonly string[];
  /**
   * Moves a running service and its keep_together group, live if possible. Returns false if no node can take it that
   * way. With `must`, the service is then stopped instead and waits for a node.
   */
  move(service: string, move: Move): boolean;
  /** Whether such a move must wait until another migration has ended. The service keeps running until then. */
  mustQueue(service: string, move?: Pick<Move, 'target' | 'must'>): boolean;
  /** Ranks of the nodes for such a move. */
  moveRanks(service: string): readonly NodeRank[];
  /** The guests on leaving nodes that are waiting for a live migration target. */
  waits(): readonly Condition[];
}

export interface Move {
  readonly why: string;
  /** Target node; 0 for any that can take the service. */
  readonly target?: NodeId;
  readonly must?: boolean;
  /** A failed migration does not fall back to a restart, despite `migrate="fallback"`. */
  readonly liveOnly?: true;
}

/** Obstacles that move a running service off its node when another node can take it. */
const CONFLICTS: ReadonlySet<Obstacle | undefined> = new Set(['only', 'exclusive', 'apart', 'together']);

/** How long a guest on a leaving node waits for a live migration target before it is stopped. */
const LEAVE_TIMEOUT_MS: Millis = 30_000;
/** A short delay, because a late member soon either responds or is declared lost. */
const MISSED_AGAIN_MS: Millis = 1_000;

export function createRelocation(deps: MovingDeps): Relocation {
  const { index, apply } = deps;
  /** Guests on leaving nodes that wait for a target, and since when (monotonic ms). */
  const blocked = new Map<string, Millis>();
  /** Wall-clock ms. */
  const leavingSince = new Map<NodeId, Millis>();
  const movesBlocked = (): string | undefined => deps.startsBlocked() ?? deps.missed();
  const { giveWay, fetchDependencies } = createYieldMoves({
    ...deps,
    movesBlocked,
    runs,
    canMove,
    hasTriedAll,
    move,
    withdrawDependents,
  });

  function runs(entry: ServiceEntry | undefined): entry is ServiceEntry {
    return entry?.state === 'started' && !entry.frozen && deps.members.has(entry.owner);
  }

  /** Whether the service is running, no move was just canceled, and no frozen dependent would block its stop. */
  function canMove(service: ServiceConfig): boolean {
    const entry = index().entry(service.id);
    if (!runs(entry) || movesPausedUntil(entry, deps.clock.wall()) !== undefined) return false;
    return frozenAbove(index(), service.id) === undefined;
  }

  /** Withdraws the services whose dependency is stopping. It repeats, because they may have dependents of their own. */
  function withdrawDependents(): void {
    let again = true;
    while (again) {
      again = false;
      for (const service of index().dependent) {
        const why = dependencyStopReason(index(), service);
        const before = index().entry(service.id);
        if (why === undefined || before === undefined || !deps.members.has(before.owner)) continue;
        apply(service.id, { type: 'withdraw', why });
        again ||= index().entry(service.id) !== before;
      }
    }
  }

  function timeLeft(since: Millis): Millis {
    return since + LEAVE_TIMEOUT_MS - deps.clock.now();
  }

  /** Whether another node may be able to take the service live in a moment. */
  function isPassing(id: string): boolean {
    return moveRanks(id).some(({ node, eligible, passing, obstacle }) => {
      if (!deps.members.has(node) || deps.leaving().has(node) || deps.standby(node) !== undefined)
        return false;
      return eligible || passing || obstacle === 'ready';
    });
  }

  /** A migration can take longer than the delay after a failed one, so a guest could alternate between two targets forever. */
  function hasTriedAll(id: string, since = Infinity): boolean {
    const { owner, notTo = [] } = index().entry(id) ?? {};
    const tried = notTo.filter(({ at, worthATry }) => at > since && worthATry !== true);
    if (tried.length === 0) return false;
    const targets = moveRanks(id).filter(({ node, eligible }) => eligible && node !== owner);
    return targets.length > 0 && targets.every(({ node }) => tried.some((one) => one.node === node));
  }

  function moveFromLeaving(): void {
    for (const id of blocked.keys()) {
      const entry = index().entry(id);
      if (entry?.state !== 'started' || !deps.leaving().has(entry.owner)) blocked.delete(id);
    }
    for (const node of leavingSince.keys()) if (!deps.leaving().has(node)) leavingSince.delete(node);
    for (const node of deps.leaving()) {
      if (!leavingSince.has(node)) leavingSince.set(node, deps.clock.wall());
      const there = index().on(node);
      const others = there.filter(({ instanceOf }) => instanceOf === undefined);
      // Per-node instances stop last, when no service that may use them is left.
      const going = others.length > 0 ? others : there;
      const why = `${deps.nodeName(node)} is leaving the cluster`;
      // A restarting service would otherwise start again on that node while its dependencies are stopping.
      for (const { id } of there) {
        const entry = index().entry(id);
        const stops = entry?.state === 'stopping' || entry?.state === 'recovering';
        if (stops && entry.after === 'restart') apply(id, { type: 'withdraw', why });
      }
      // If not all guests fit elsewhere, those with the highest priority get the memory.
      if (deps.budget.isTight(node))
        for (const { id } of going)
          if (deps.budget.appliesTo(id) && runs(index().entry(id)) && !mustQueue(id)) move(id, { why });
      for (const { id } of stopWaves(going).flat()) {
        if (index().entry(id)?.state !== 'started') continue;
        const service = index().find(id);
        if (mustQueue(id)) blocked.delete(id);
        else if (service === undefined || !canMigrate(service) || hasTriedAll(id, leavingSince.get(node)))
          apply(id, { type: 'relocate', target: 0, why });
        else if (!move(id, { why })) {
          const since = blocked.get(id) ?? deps.clock.now();
          blocked.set(id, since);
          if (!isPassing(id) || timeLeft(since) <= 0) move(id, { why, must: true });
        }
      }
    }
  }

  function moveFromUnhealthy(): void {
    const { unhealthy } = deps;
    if (movesBlocked() !== undefined) return;
    for (const service of index().services) {
      const { needs } = withInherited(index().services, service);
      const entry = needs.length === 0 ? undefined : index().entry(service.id);
      if (!runs(entry) || !canMove(service)) continue;
      const found = needs
        .map((check) => unhealthy(entry.owner, check))
        .find((finding) => finding?.known === true && finding.mayRecover !== true);
      if (found === undefined || mustQueue(service.id)) continue;
      const why = `${deps.nodeName(entry.owner)}: ${found.words}`;
      const passes = (node: NodeId, checks: readonly string[]): boolean =>
        checks.every((check) => unhealthy(node, check) === undefined);
      // An inherited check does not exclude the owner, so the service could restart there without a fixed target.
      const target = passes(entry.owner, service.needs)
        ? moveRanks(service.id).find(({ node, eligible }) => eligible && passes(node, needs))?.node
        : 0;
      if (target !== undefined) move(service.id, { target, why });
    }
  }

  /** Migrates guests off a node on which they are impaired. No service is ever stopped for this. */
  function evacuate(): void {
    const { evacuationReason } = deps;
    if (evacuationReason === undefined || movesBlocked() !== undefined) return;
    for (const from of deps.members) {
      const others = [...deps.members].filter((node) => node !== from);
      for (const service of index().on(from)) {
        const better = others.filter((to) => evacuationReason(service, from, to) !== undefined);
        if (better.length === 0 || index().entry(service.id)?.owner !== from) continue;
        const group = [service, ...index().together(service)].filter(
          ({ id }) => index().entry(id)?.owner !== 0,
        );
        if (!group.every((one) => canMove(one) && canMigrate(one) && !hasHardDependents(one, from))) continue;
        const target = moveRanks(service.id).find(
          ({ node, eligible }) => eligible && better.includes(node),
        )?.node;
        if (target === undefined || mustQueue(service.id, { target })) continue;
        const why = `${deps.nodeName(from)}: ${evacuationReason(service, from, target)}`;
        move(service.id, { target, why, liveOnly: true });
      }
    }
  }

  /** Such a dependent is stopped when its dependency leaves the node. */
  function hasHardDependents({ id }: ServiceConfig, node: NodeId): boolean {
    return index()
      .dependents(id)
      .some((one) => one.dependMode === 'hard' && index().entry(one.id)?.owner === node);
  }

  function canMigrate(service: ServiceConfig): boolean {
    return deps.migratable(service).can;
  }

  function moveRanks(id: string, anyNetwork = false): readonly NodeRank[] {
    const service = index().find(id);
    const live = service !== undefined && canMigrate(service);
    return deps.ranks(id, { withGroup: true, live, anyNetwork });
  }

  function destination(
    id: string,
    { target = 0, must = false }: Pick<Move, 'target' | 'must'>,
  ): NodeId | undefined {
    const from = index().entry(id)?.owner;
    const ranks = moveRanks(id, must).filter(({ node, eligible }) => eligible && node !== from);
    return target === 0 ? ranks[0]?.node : ranks.find(({ node }) => node === target)?.node;
  }

  function mustQueue(id: string, wanted: Pick<Move, 'target' | 'must'> = {}): boolean {
    const from = index().entry(id)?.owner ?? 0;
    if (deps.leaving().has(from) && deps.hasFixedStopTimeout?.(from) === true) return false;
    const limit = concurrentMigrations(deps.config().maxParallel);
    const running = index()
      .services.map((one) => index().entry(one.id))
      .filter(isMigrating);
    if (running.length < limit) return false;
    const isSending = running.filter(({ owner }) => owner === from).length >= limit;
    const isLive = (one: string): boolean => {
      const service = index().find(one);
      return service !== undefined && canMigrate(service);
    };
    const waits = (one: string): boolean => {
      const to = isLive(one) ? destination(one, wanted) : undefined;
      if (to === undefined) return false;
      // A host that shuts down extends its stop timeout only for its own migrations, so it cannot wait for others.
      if (isSending || deps.leaving().has(from)) return isSending;
      return running.filter(({ migration }) => migration?.to === to).length >= limit;
    };
    // A keep_together group moves as a whole, so it waits for its guests.
    if ([id, ...companions(id)].some(waits)) return true;
    // If not all guests fit elsewhere, none may take the memory of a waiting guest with a higher priority.
    const isEmptied = deps.leaving().has(from) || deps.standby(from) !== undefined;
    if (!isEmptied || !deps.budget.appliesTo(id) || !deps.budget.isTight(from)) return false;
    const ids = index()
      .on(from)
      .map((one) => one.id);
    return ids.slice(0, ids.indexOf(id)).some((one) => runs(index().entry(one)) && waits(one));
  }

  function move(id: string, { why, target = 0, must = false, liveOnly }: Move): boolean {
    const service = index().find(id);
    const from = index().entry(id)?.owner;
    if (service === undefined || from === undefined) return false;
    const to = destination(id, { target, must });
    const group = [id, ...companions(id)];
    // A service that cannot migrate is placed after it has stopped.
    const live = canMigrate(service) && to !== undefined && deps.startsBlocked() === undefined;
    if (!must && (to === undefined || (canMigrate(service) && !live))) return false;
    const migrating = group.filter((each) => {
      const one = index().find(each);
      if (one === undefined || !canMigrate(one) || to === undefined || deps.startsBlocked() !== undefined)
        return false;
      return live || destination(each, { target: to, must }) === to;
    });
    // A fixed target reserves memory for the service and its dependents, so that parallel moves cannot count on it.
    const isFixed = migrating.length > 0 || (to !== undefined && deps.budget.appliesTo(id));
    for (const each of group) {
      const reason = each === id ? why : `${why} (kept together with ${id})`;
      if (to !== undefined && migrating.includes(each))
        apply(each, { type: 'migrate', target: to, why: reason, ...(liveOnly && { liveOnly }) });
      else apply(each, { type: 'relocate', target: isFixed && to !== undefined ? to : target, why: reason });
    }
    return true;
  }

  function companions(id: string): readonly string[] {
    const service = index().find(id);
    if (service === undefined) return [];
    const others = index().together(service);
    return others.filter((other) => runs(index().entry(other.id))).map((other) => other.id);
  }

  function mayConflict(service: ServiceConfig, node: NodeId): boolean {
    if (service.only !== undefined) return service.only !== node;
    const grouped = service.keepApart !== undefined || service.keepTogether !== undefined;
    return grouped || isExclusive(service) || index().exclusive(node).length > 0;
  }

  /** When the service may be migrated to the node again, if its last migration there failed. Wall-clock ms. */
  function retryAt(entry: ServiceEntry, node: NodeId): Millis | undefined {
    return failureStanding({ ...entry, failedOn: [] }, node, deps.clock.wall(), undefined, 'live')?.retryAt;
  }

  /** Migrates a keep_together group back to a service that failed to follow it. */
  function reunite(): boolean {
    return index().services.some((service) => {
      const entry = index().entry(service.id);
      if (!runs(entry)) return false;
      const isCanceled = canceledMove(entry) !== undefined;
      if (entry.notTo === undefined && !isCanceled) return false;
      const why = `kept together with ${service.id}, ${isCanceled ? 'whose migration was canceled' : 'which failed to migrate'}`;
      return index()
        .together(service)
        .some((other) => {
          const node = index().entry(other.id)?.owner ?? 0;
          const isAhead = node !== entry.owner && (isCanceled || retryAt(entry, node) !== undefined);
          return (
            isAhead && canMove(other) && canMigrate(other) && move(other.id, { target: entry.owner, why })
          );
        });
    });
  }

  /**
   * Resolves a conflict caused by a configuration change or a manual start, by moving the service that starts later.
   */
  function resolveConflict(): boolean {
    for (const service of index().services.toSorted((a, b) => index().compare(b, a))) {
      const entry = index().entry(service.id);
      if (!runs(entry) || !canMove(service) || !mayConflict(service, entry.owner)) continue;
      const ranks = deps.ranks(service.id);
      const here = ranks.find(({ node }) => node === entry.owner);
      if (here === undefined || !CONFLICTS.has(here.obstacle) || best(ranks) === 0) continue;
      const why = `cannot stay on ${here.name}: ${here.reasons[0]}`;
      if (canMigrate(service) && move(service.id, { why })) return true;
      if (canMigrate(service)) continue;
      apply(service.id, { type: 'relocate', target: 0, why });
      return true;
    }
    return false;
  }

  /** If a waiting service cannot start where its group runs, moves the whole group to a node where it can. */
  function gatherElsewhere(): boolean {
    for (const service of index().waiting()) {
      const others = companions(service.id);
      if (others.length === 0 || deps.ranks(service.id).some(({ eligible, passing }) => eligible || passing))
        continue;
      const group = [service, ...index().together(service)];
      const target = deps
        .ranks(service.id, { withGroup: true })
        .find(
          ({ node, eligible, lastResort }) =>
            eligible && !lastResort && !group.some((one) => isFutile(one, node)),
        )?.node;
      // If a guest leads the move, the group waits until that guest can migrate.
      const leader = group.find((one) => others.includes(one.id) && canMigrate(one));
      if (target === undefined || (leader !== undefined && mustQueue(leader.id, { target }))) continue;
      const why = `kept together with ${service.id}, which cannot run on the current node`;
      if (leader === undefined) for (const other of others) apply(other, { type: 'relocate', target, why });
      else if (!canMove(leader) || !move(leader.id, { target, why })) continue;
      return true;
    }
    return false;
  }

  /** A dependent that works nowhere would otherwise move its healthy dependencies after every failure timeout. */
  function isFutile(service: ServiceConfig, node: NodeId): boolean {
    const entry = index().entry(service.id);
    return (
      entry !== undefined &&
      groupedDependencies(index(), service).length > 0 &&
      hasFailedInOutage(entry, node)
    );
  }

  function failBack(): void {
    for (const service of index().services.toSorted(index().compare)) {
      const entry = index().entry(service.id);
      if (!runs(entry) || !canMove(service)) continue;
      const found = failbackMove(failbackInput(service, entry));
      if (found === undefined || isHeldBack(service, entry.owner, found.node)) continue;
      move(service.id, { target: found.node, why: found.why });
      return;
    }
  }

  /**
   * Whether another service in the keep_together group would cause this one to move back, in an endless loop. That can
   * be a failed service, one that has just failed to migrate, or one that starts earlier and prefers `from`.
   */
  function isHeldBack(service: ServiceConfig, from: NodeId, to: NodeId): boolean {
    const { domains } = deps.config();
    return index()
      .together(service)
      .some((other) => {
        const entry = index().entry(other.id);
        const isThere = entry?.owner === from;
        if (keepsGroupAway(index(), other, to, deps.memberSince.get(to) ?? 0) !== undefined) return true;
        if (!runs(entry)) return isThere;
        if ((retryAt(entry, to) ?? 0) > deps.clock.wall()) return true;
        return index().compare(other, service) < 0 && wouldReturn(other, domains, from, to);
      });
  }

  /** Since when each member has been fit for the service. A member whose network is not stable is omitted. */
  function fitSince(service: ServiceConfig): ReadonlyMap<NodeId, Millis> {
    return new Map(
      [...deps.memberSince].flatMap(([id, joined]) => {
        const stable = stableSince(deps.networks?.(id, service) ?? []);
        return stable === undefined ? [] : [[id, Math.max(joined, stable, deps.healthySince(id, service))]];
      }),
    );
  }

  function failbackInput(service: ServiceConfig, entry: ServiceEntry): FailbackInput {
    return {
      service,
      domains: deps.config().domains,
      entry,
      // This is computed lazily, because most services stay where they are for simpler reasons.
      get ranks() {
        return moveRanks(service.id);
      },
      get live() {
        return canMigrate(service);
      },
      get memberSince() {
        return fitSince(service);
      },
      now: deps.clock.wall(),
    };
  }

  function isIdle(): boolean {
    return index().services.every(({ id }) => {
      const entry = index().entry(id);
      return entry === undefined || !isOnItsWay(entry);
    });
  }

  return {
    atOnce() {
      moveFromLeaving();
      moveFromUnhealthy();
      evacuate();
      withdrawDependents();
    },
    giveWay,
    whenIdle() {
      if (movesBlocked() !== undefined || !isIdle()) return;
      if (!reunite() && !resolveConflict() && !gatherElsewhere() && !fetchDependencies()) failBack();
      giveWay();
      withdrawDependents();
    },
    next(placedAt) {
      const now = deps.clock.wall();
      const due = index().services.flatMap((service) => {
        const entry = index().entry(service.id);
        if (entry === undefined) return [];
        const failback = nextFailbackAt(failbackInput(service, entry));
        // Includes a pause that has ended since the last placement.
        const retry = nextRetryAt(entry, placedAt);
        const restart = wantsStart(entry)
          ? pausedUntil(entry, entry.unsteady?.node ?? 0, placedAt)
          : undefined;
        const paused = movesPausedUntil(entry, placedAt);
        return [
          ...(paused !== undefined ? [paused] : []),
          ...(restart !== undefined ? [restart] : []),
          ...(failback !== undefined && failback > now ? [failback] : []),
          ...(retry !== undefined ? [retry] : []),
        ];
      });
      const left = [...blocked.values()].map(timeLeft).filter((ms) => ms > 0);
      const again = deps.missed() === undefined ? [] : [now + MISSED_AGAIN_MS];
      const all = [...due, ...left.map((ms) => now + ms), ...again];
      return all.length === 0 ? undefined : Math.min(...all);
    },
    companions,
    move,
    mustQueue,
    moveRanks: (id) => moveRanks(id),
    waits: () =>
      [...blocked].map(([id, began]) => {
        const until = deps.clock.wall() + timeLeft(began);
        const node = deps.nodeName(index().entry(id)?.owner ?? 0);
        return condition('migration.no-target', { id, node, since: until - LEAVE_TIMEOUT_MS, until });
      }),
  };
}
