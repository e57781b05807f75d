/** Moves services off nodes that fail a health check, or on which they are impaired. */
import type { ServiceConfig } from '#src/config/model.ts';
import { withInherited } from '#src/config/services/inherited.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Mover, MovingDeps } from './mover.ts';

export interface HealthMoves {
  moveFromUnhealthy(): void;
  evacuate(): void;
}

export function createHealthMoves(deps: MovingDeps, mover: Mover): HealthMoves {
  const { index } = deps;
  const { movesBlocked, runs, canMove, canMigrate, moveRanks, mustQueue, move } = mover;

  function moveFromUnhealthy(): void {
    const { unhealthy } = deps;
    if (movesBlocked() !== undefined) return;
    for (const service of index().where(runs)) {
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
      if (target !== undefined) move(service.id, { target, why, isOutage: true });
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

  return { moveFromUnhealthy, evacuate };
}
