/** Moves one running service and its keep_together group. The other files in this directory decide when to do that. */
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { concurrentMigrations } from '#src/config/services/migration-limits.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Migratable } from '#src/resources/migratable.ts';
import { movesPausedUntil } from '#src/resources/rules/canceled-move.ts';
import { frozenAbove } from '#src/resources/rules/dependents.ts';
import { failureStanding } from '#src/resources/rules/failed-starts.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';
import type { NodeRank } from '#src/resources/rules/placement.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { ServiceIndex } from '#src/resources/rules/service-index.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { MemoryBudget } from '../memory-budget.ts';
import type { NodeFacts, RankOptions } from '../placer.ts';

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
  /** Whether a move would end the copy of a snapshot. */
  readonly isBeingCopied?: (service: ServiceConfig) => boolean;
  readonly ranks: (service: string, options?: RankOptions) => readonly NodeRank[];
  readonly migratable: (service: ServiceConfig) => Migratable;
  readonly apply: (service: string, event: ServiceEvent) => void;
}

export interface Move {
  readonly why: string;
  /** Target node; 0 for any that can take the service. */
  readonly target?: NodeId;
  readonly must?: boolean;
  /** A failed migration does not fall back to a restart, despite `migrate="fallback"`. */
  readonly liveOnly?: true;
  /** See OperatorEvent. */
  readonly graceful?: boolean;
  /** A fault causes the move, so a restart raises an alert. */
  readonly isOutage?: true;
}

export interface Mover {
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
  /** Why optional moves are postponed, if they are. */
  movesBlocked(): string | undefined;
  runs(entry: ServiceEntry | undefined): entry is ServiceEntry;
  canMove(service: ServiceConfig): boolean;
  canMigrate(service: ServiceConfig): boolean;
  hasTriedAll(service: string, since?: Millis): boolean;
  retryAt(entry: ServiceEntry, node: NodeId): Millis | undefined;
}

export function createMover(deps: MovingDeps): Mover {
  const { index, apply } = deps;

  function runs(entry: ServiceEntry | undefined): entry is ServiceEntry {
    return entry?.state === 'started' && !entry.frozen && deps.members.has(entry.owner);
  }

  /** Whether the service is running, no move was just canceled, and no frozen dependent would block its stop. */
  function canMove(service: ServiceConfig): boolean {
    const entry = index().entry(service.id);
    if (!runs(entry) || movesPausedUntil(entry, deps.clock.wall()) !== undefined) return false;
    return frozenAbove(index(), service.id) === undefined;
  }

  function canMigrate(service: ServiceConfig): boolean {
    return deps.migratable(service).can;
  }

  /** A migration can take longer than the delay after a failed one, so a guest could alternate between two targets forever. */
  function hasTriedAll(id: string, since = Infinity): boolean {
    const { owner, notTo = [] } = index().entry(id) ?? {};
    const tried = notTo.filter(({ at, worthATry }) => at > since && worthATry !== true);
    if (tried.length === 0) return false;
    const targets = moveRanks(id).filter(({ node, eligible }) => eligible && node !== owner);
    return targets.length > 0 && targets.every(({ node }) => tried.some((one) => one.node === node));
  }

  /** When the service may be migrated to the node again, if its last migration there failed. Wall-clock ms. */
  function retryAt(entry: ServiceEntry, node: NodeId): Millis | undefined {
    return failureStanding({ ...entry, failedOn: [] }, node, deps.clock.wall(), 'live')?.retryAt;
  }

  function companions(id: string): readonly string[] {
    const service = index().find(id);
    if (service === undefined) return [];
    const others = index().together(service);
    return others.filter((other) => runs(index().entry(other.id))).map((other) => other.id);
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
    const limit = concurrentMigrations(deps.config().maxParallel);
    const running = [...index().entries.values()].filter(isMigrating);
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

  function move(
    id: string,
    { why, target = 0, must = false, liveOnly, graceful = false, isOutage }: Move,
  ): boolean {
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
        apply(each, { type: 'migrate', target: to, why: reason, graceful, ...(liveOnly && { liveOnly }) });
      else
        apply(each, {
          type: 'relocate',
          target: isFixed && to !== undefined ? to : target,
          why: reason,
          graceful,
          ...(isOutage && { isOutage }),
        });
    }
    return true;
  }

  return {
    companions,
    move,
    mustQueue,
    moveRanks: (id) => moveRanks(id),
    movesBlocked: () => deps.startsBlocked() ?? deps.missed(),
    runs,
    canMove,
    canMigrate,
    hasTriedAll,
    retryAt,
  };
}
