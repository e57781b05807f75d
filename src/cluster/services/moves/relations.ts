/** The moves and stops that restore the relations between services, such as dependencies and keep_together. */
import type { ServiceConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';
import { canceledMove } from '#src/resources/rules/canceled-move.ts';
import {
  dependencyStopReason,
  groupedDependencies,
  waitingDependencies,
} from '#src/resources/rules/dependents.ts';
import { hasFailedInOutage } from '#src/resources/rules/failed-starts.ts';
import { best } from '#src/resources/rules/placement.ts';
import type { Obstacle } from '#src/resources/rules/relations.ts';
import { isExclusive } from '#src/resources/rules/service-index.ts';
import type { Mover, MovingDeps } from './mover.ts';

/** The functions that return a flag make at most one move, and return whether they did. */
export interface RelationMoves {
  withdrawDependents(): void;
  reunite(): boolean;
  resolveConflict(): boolean;
  gatherElsewhere(): boolean;
}

/** Obstacles that move a running service off its node when another node can take it. */
const CONFLICTS: ReadonlySet<Obstacle | undefined> = new Set(['only', 'exclusive', 'apart', 'together']);

export function createRelationMoves(deps: MovingDeps, mover: Mover): RelationMoves {
  const { index, apply } = deps;
  const { runs, canMove, canMigrate, companions, retryAt, mustQueue, move } = mover;

  /** Withdraws the services whose dependency is stopping. It repeats, because they may have dependents of their own. */
  function withdrawDependents(): void {
    let again = true;
    while (again) {
      again = false;
      for (const service of index().dependent) {
        const why = dependencyStopReason(index(), service);
        const before = index().entry(service.id);
        if (why === undefined || before === undefined || !deps.members.has(before.owner)) continue;
        const graceful = waitingDependencies(index(), service).length > 0;
        apply(service.id, { type: 'withdraw', why, graceful });
        again ||= index().entry(service.id) !== before;
      }
    }
  }

  /** Migrates a keep_together group back to a service that failed to follow it. */
  function reunite(): boolean {
    const stayed = index().where(({ notTo, canceled }) => (notTo ?? canceled) !== undefined);
    return stayed.some((service) => {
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
            isAhead &&
            canMove(other) &&
            canMigrate(other) &&
            move(other.id, { target: entry.owner, why, graceful: true })
          );
        });
    });
  }

  /**
   * Resolves a conflict caused by a configuration change or a manual start, by moving the service that starts later.
   */
  function resolveConflict(): boolean {
    const suspects = index().where((entry, service) => runs(entry) && mayConflict(service, entry.owner));
    for (const service of suspects.toSorted((a, b) => index().compare(b, a))) {
      const entry = index().entry(service.id);
      if (!runs(entry) || !canMove(service)) continue;
      const ranks = deps.ranks(service.id);
      const here = ranks.find(({ node }) => node === entry.owner);
      if (here === undefined || !CONFLICTS.has(here.obstacle) || best(ranks) === 0) continue;
      const why = `cannot stay on ${here.name}: ${here.reasons[0]}`;
      if (canMigrate(service) && move(service.id, { why, graceful: true })) return true;
      if (canMigrate(service)) continue;
      apply(service.id, { type: 'relocate', target: 0, why, graceful: true });
      return true;
    }
    return false;
  }

  function mayConflict(service: ServiceConfig, node: NodeId): boolean {
    if (service.only !== undefined) return service.only !== node;
    const grouped = service.keepApart !== undefined || service.keepTogether !== undefined;
    return grouped || isExclusive(service) || index().exclusive(node).length > 0;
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

  return { withdrawDependents, reunite, resolveConflict, gatherElsewhere };
}
