/**
 * Decides in which order the reasons to move a running service apply, on the coordinator. Each reason has a file in moves/.
 * Services migrate live if they can. Any other move is a stop followed by a start on another node.
 */
import type { Millis } from '#src/base/ports.ts';
import { pausedUntil } from '#src/resources/flapping.ts';
import { movesPausedUntil } from '#src/resources/rules/canceled-move.ts';
import { nextRetryAt } from '#src/resources/rules/failed-starts.ts';
import { isOnItsWay } from '#src/resources/rules/relations.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import { createFailbackMoves } from './moves/failback.ts';
import { createHealthMoves } from './moves/health.ts';
import { createLeavingMoves, type LeavingMoves } from './moves/leaving.ts';
import { createMover, type Mover, type MovingDeps } from './moves/mover.ts';
import { createRelationMoves } from './moves/relations.ts';
import { createYieldMoves } from './moves/yielding.ts';

export interface Relocation
  extends Pick<Mover, 'companions' | 'move' | 'mustQueue' | 'moveRanks'>,
    Pick<LeavingMoves, 'waits'> {
  /** Makes the urgent moves: off leaving or unhealthy nodes, and for services whose dependency is stopping. */
  atOnce(): void;
  /** Moves or stops the services whose node has been assigned to a service to which they yield. */
  giveWay(): void;
  /** Makes the moves that can wait: one at a time, and none while any service is in transition. */
  whenIdle(): void;
  /** The next time (wall-clock ms) at which a timer is due. `placedAt` is the time of the last placement. */
  next(placedAt: Millis): Millis | undefined;
}

/** A short delay, because a late member soon either responds or is declared lost. */
const MISSED_AGAIN_MS: Millis = 1_000;

export function createRelocation(deps: MovingDeps): Relocation {
  const { index } = deps;
  const mover = createMover(deps);
  const { movesBlocked, companions, move, mustQueue, moveRanks } = mover;
  const { moveFromLeaving, timesLeft, waits } = createLeavingMoves(deps, mover);
  const { moveFromUnhealthy, evacuate } = createHealthMoves(deps, mover);
  const { withdrawDependents, reunite, resolveConflict, gatherElsewhere } = createRelationMoves(deps, mover);
  const { failBack, failbackAt } = createFailbackMoves(deps, mover);
  const { giveWay, fetchDependencies } = createYieldMoves(deps, mover, withdrawDependents);

  return {
    atOnce() {
      moveFromLeaving();
      moveFromUnhealthy();
      evacuate();
      withdrawDependents();
    },
    giveWay,
    whenIdle() {
      if (movesBlocked() !== undefined || index().where(isOnItsWay).length > 0) return;
      if (!reunite() && !resolveConflict() && !gatherElsewhere() && !fetchDependencies()) failBack();
      giveWay();
      withdrawDependents();
    },
    next(placedAt) {
      const now = deps.clock.wall();
      const timed = index().where(
        (one, { domain }) =>
          (one.failedOn[0] ?? one.notTo ?? one.unsteady ?? one.canceled ?? domain) !== undefined,
      );
      const due = timed.flatMap((service) => {
        const entry = index().entry(service.id);
        if (entry === undefined) return [];
        const failback = failbackAt(service, entry);
        // Includes a pause that has ended since the last placement.
        const retry = nextRetryAt(entry, placedAt);
        const restart = wantsStart(entry)
          ? pausedUntil(entry, entry.unsteady?.node ?? 0, placedAt)
          : undefined;
        const paused = movesPausedUntil(entry, placedAt);
        const future = failback !== undefined && failback > now ? failback : undefined;
        return [paused, restart, future, retry].filter((at) => at !== undefined);
      });
      const left = timesLeft();
      const again = deps.missed() === undefined ? [] : [now + MISSED_AGAIN_MS];
      const all = [...due, ...left.map((ms) => now + ms), ...again];
      return all.length === 0 ? undefined : Math.min(...all);
    },
    companions,
    move,
    mustQueue,
    moveRanks,
    waits,
  };
}
