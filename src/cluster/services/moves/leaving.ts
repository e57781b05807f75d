/** Moves the services off nodes that are leaving the cluster. */
import type { Millis } from '#src/base/ports.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeId } from '#src/membership/types.ts';
import { stopWaves } from '#src/resources/rules/dependents.ts';
import type { Mover, MovingDeps } from './mover.ts';

export interface LeavingMoves {
  moveFromLeaving(): void;
  /** How much longer each waiting guest waits for a live migration target. */
  timesLeft(): readonly Millis[];
  /** The guests on leaving nodes that are waiting for a live migration target. */
  waits(): readonly Condition[];
}

/** How long a guest on a leaving node waits for a live migration target before it is stopped. */
const LEAVE_TIMEOUT_MS: Millis = 30_000;

export function createLeavingMoves(deps: MovingDeps, mover: Mover): LeavingMoves {
  const { index, apply } = deps;
  const { runs, canMigrate, hasTriedAll, moveRanks, mustQueue, move } = mover;
  /** Guests on leaving nodes that wait for a target, and since when (monotonic ms). */
  const blocked = new Map<string, Millis>();
  /** Wall-clock ms. */
  const leavingSince = new Map<NodeId, Millis>();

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
        else if (entry?.graceful) apply(id, { type: 'force' });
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
          const since = blocked.getOrInsertComputed(id, () => deps.clock.now());
          if (!isPassing(id) || timeLeft(since) <= 0) move(id, { why, must: true });
        }
      }
    }
  }

  return {
    moveFromLeaving,
    timesLeft: () => [...blocked.values()].map(timeLeft).filter((ms) => ms > 0),
    waits: () =>
      [...blocked].map(([id, began]) => {
        const until = deps.clock.wall() + timeLeft(began);
        const node = deps.nodeName(index().entry(id)?.owner ?? 0);
        return condition('migration.no-target', { id, node, since: until - LEAVE_TIMEOUT_MS, until });
      }),
  };
}
