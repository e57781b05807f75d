/** Moves services back to a preferred node. */
import type { Millis } from '#src/base/ports.ts';
import { stableSince } from '#src/cluster/ledger/network-records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { NodeId } from '#src/membership/types.ts';
import { keepsGroupAway } from '#src/resources/rules/dependents.ts';
import {
  type FailbackInput,
  failbackMove,
  nextFailbackAt,
  wouldReturn,
} from '#src/resources/rules/failback.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { Mover, MovingDeps } from './mover.ts';

export interface FailbackMoves {
  /** Makes at most one move. */
  failBack(): void;
  /** When the service's failback is due, in wall-clock ms. */
  failbackAt(service: ServiceConfig, entry: ServiceEntry): Millis | undefined;
}

/** The end of a failed check causes no evaluation, so it is polled. */
const RECHECK_MS: Millis = 60_000;

export function createFailbackMoves(deps: MovingDeps, mover: Mover): FailbackMoves {
  const { index } = deps;
  const { runs, canMove, canMigrate, retryAt, moveRanks, move } = mover;

  function failBack(): void {
    const inDomains = index().where((entry, { domain }) => domain !== undefined && runs(entry));
    for (const service of inDomains.toSorted(index().compare)) {
      const entry = index().entry(service.id);
      if (!runs(entry) || !canMove(service)) continue;
      const found = failbackMove(failbackInput(service, entry));
      if (found === undefined || isHeldBack(service, entry.owner, found.node)) continue;
      if (isPostponed(service, found.node)) continue;
      move(service.id, { target: found.node, why: found.why, graceful: true });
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

  function isPostponed(service: ServiceConfig, to: NodeId): boolean {
    return [service, ...index().together(service)].some(
      (one) => deps.isUnfit?.(to, one) || deps.isBeingCopied?.(one),
    );
  }

  function failbackAt(service: ServiceConfig, entry: ServiceEntry): Millis | undefined {
    const input = failbackInput(service, entry);
    const due = nextFailbackAt(input);
    const overdue = due === undefined ? undefined : failbackMove(input);
    return overdue && isPostponed(service, overdue.node) ? input.now + RECHECK_MS : due;
  }

  return { failBack, failbackAt };
}
