/** The moves that `yields_to` requires, on the coordinator. */
import type { NodeId } from '#src/membership/types.ts';
import { colocated, stopWaves } from '#src/resources/rules/dependents.ts';
import { displacedBy, stuckYielder, yieldsOn } from '#src/resources/rules/yielding.ts';
import type { Mover, MovingDeps } from './mover.ts';

export interface YieldMoves {
  readonly giveWay: () => void;
  /** Moves the dependencies of a yielded service to a free node, unless other running services use them too. */
  readonly fetchDependencies: () => boolean;
}

const ARRIVING: ReadonlySet<string> = new Set(['starting', 'migrating']);

export function createYieldMoves(deps: MovingDeps, mover: Mover, withdrawDependents: () => void): YieldMoves {
  const { index, apply } = deps;
  const { movesBlocked, runs, canMove, hasTriedAll, move } = mover;

  function giveWay(): void {
    for (const service of index().important) {
      const entry = index().entry(service.id);
      if (entry === undefined) continue;
      // Two running services share a node only after a change of cluster.xml or a manual start, which is not urgent.
      const isDue = entry.state === 'started' ? movesBlocked() === undefined : ARRIVING.has(entry.state);
      const node = entry.migration?.to ?? entry.owner;
      if (!isDue || !deps.members.has(node) || stuckYielder(index(), service, node) !== undefined) continue;
      const why = `yields to ${service.id} on ${deps.nodeName(node)}`;
      for (const yielder of stopWaves(displacedBy(index(), [service], node))
        .flat()
        .toReversed()) {
        const { id } = yielder;
        const state = index().entry(id)?.state;
        // A migration in progress is left to finish, and a dependent follows its dependency.
        if (state === 'migrating' || yielder.yieldsTo?.includes(service.id) !== true) continue;
        if (!canMove(yielder) || hasTriedAll(id, entry.since) || !move(id, { why }))
          apply(id, { type: 'withdraw', why });
      }
      withdrawDependents();
    }
  }

  function fetchDependencies(): boolean {
    for (const service of index().waiting()) {
      if (service.yieldsTo === undefined) continue;
      const running = colocated(index(), service).filter(({ id }) => index().entry(id)?.owner !== 0);
      const needed = new Set([service]);
      for (const { depend } of needed)
        for (const one of depend.flatMap((id) => index().find(id) ?? [])) needed.add(one);
      const from = index().entry(running[0]?.id ?? '')?.owner;
      if (from === undefined || !running.every((one) => needed.has(one) && canMove(one))) continue;
      const ranks = deps.ranks(service.id);
      if (!ranks.some((rank) => rank.node === from && yieldsOn(rank))) continue;
      const fits = (id: string, at: NodeId): boolean =>
        deps
          .ranks(id, { withGroup: true })
          .some(
            ({ node, objections, lastResort }) =>
              node === at &&
              !lastResort &&
              objections.every(({ kind }) => kind === 'depend') &&
              hasDependencies(id, at),
          );
      const target = ranks.find(({ node }) => [service, ...running].every(({ id }) => fits(id, node)))?.node;
      if (target === undefined) continue;
      const why = `needed by ${service.id}, which yields on ${deps.nodeName(from)}`;
      for (const { id } of running) apply(id, { type: 'relocate', target, why });
      return true;
    }
    return false;
  }

  /** Whether all dependencies of the service are running, and those that cannot move are on the node. */
  function hasDependencies(id: string, node: NodeId): boolean {
    const { depend = [] } = index().find(id) ?? {};
    return depend.every((one) => runs(index().entry(index().dependency(one, node)?.id ?? '')));
  }

  return { giveWay, fetchDependencies };
}
