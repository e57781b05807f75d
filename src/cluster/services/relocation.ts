/**
 * Moves running services, as coordinator: off nodes that leave or fail their health checks, out of each other's way,
 * and back to a better node that has come; withdraws those whose base stops. Services that can migrate do so live;
 * every other move is a stop and a start elsewhere.
 */

import type { NodeContext } from '#src/cluster/base/context.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { Migratable } from '#src/resources/migratable.ts';
import { frozenAbove, mustMakeWay, stopWaves } from '#src/resources/rules/dependents.ts';
import {
  type FailbackInput,
  failbackMove,
  nextFailbackAt,
  wouldReturn,
} from '#src/resources/rules/failback.ts';
import { nextRetryAt } from '#src/resources/rules/failed-starts.ts';
import { best, type NodeRank } from '#src/resources/rules/placement.ts';
import { isOnItsWay, type Obstacle } from '#src/resources/rules/relations.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import { isExclusive, type ServiceIndex } from '#src/resources/rules/service-index.ts';
import { wantsStart } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { pausedUntil } from '#src/resources/unsteady.ts';
import type { NodeFacts, RankOptions } from './placer.ts';

export interface MovingDeps extends NodeFacts, Pick<NodeContext, 'clock' | 'config' | 'nodeName'> {
  readonly index: () => ServiceIndex;
  /** Why no service may start now: then nothing moves that could stay. */
  readonly startsBlocked: () => string | undefined;
  /** A member that may be dead already, in words: a service that is stopped now may find no node. */
  readonly missed: () => string | undefined;
  /** Since when each node has been a member, wall-clock ms. */
  readonly memberSince: ReadonlyMap<NodeId, Millis>;
  /** Since when the node passes all checks that the service needs, wall-clock ms. */
  readonly healthySince: (node: NodeId, service: ServiceConfig) => Millis;
  readonly ranks: (service: string, options?: RankOptions) => readonly NodeRank[];
  readonly migratable: (service: ServiceConfig) => Migratable;
  readonly apply: (service: string, event: ServiceEvent) => void;
}

export interface Relocation {
  /** Makes urgent moves: off leaving nodes, off nodes that became unhealthy, and of services whose base stops. */
  atOnce(): void;
  /** Makes the moves that can wait: one at a time, and none while any service is in transition. */
  inPeace(): void;
  /** Next time (wall-clock ms) at which anything is due by time alone. `placedAt`: the last placement. */
  next(placedAt: Millis): Millis | undefined;
  /** Running services that go where this one goes. */
  companions(service: string): readonly string[];
  /**
   * Moves a running service with all that is kept together with it, live where it can. False when it stays, as no node
   * can take it that way; with `must` it is stopped then, and waits for a node.
   */
  move(service: string, move: Move): boolean;
  /** Ranks of the nodes for such a move. */
  moveRanks(service: string): readonly NodeRank[];
  /** Guests on leaving nodes that wait for another node to take them live. */
  waits(): readonly Condition[];
}

export interface Move {
  readonly why: string;
  /** Target node; 0 for any that can take the service. */
  readonly target?: NodeId;
  readonly must?: boolean;
}

/** Obstacles that move a running service off its node when another node can take it. */
const CONFLICTS: ReadonlySet<Obstacle | undefined> = new Set(['only', 'exclusive', 'apart', 'together']);

/** How long a guest on a leaving node waits for one that can take it live, before it is stopped. */
const LEAVE_PATIENCE_MS: Millis = 30_000;
/** A member that was missed is heard again, or lost, soon. */
const MISSED_AGAIN_MS: Millis = 1_000;

export function createRelocation(deps: MovingDeps): Relocation {
  const { index, apply } = deps;
  /** Guests on leaving nodes that wait for a target, and since when (monotonic ms). */
  const blocked = new Map<string, Millis>();
  const movesBlocked = (): string | undefined => deps.startsBlocked() ?? deps.missed();

  function runs(entry: ServiceEntry | undefined): entry is ServiceEntry {
    return entry?.state === 'started' && !entry.frozen && deps.members.has(entry.owner);
  }

  /** Whether the service runs, and no frozen service above it would hold up its stop. */
  function canMove(service: ServiceConfig): boolean {
    return runs(index().entry(service.id)) && frozenAbove(index(), service.id) === undefined;
  }

  /** Withdraws the services whose base goes down, until none is left: others may depend on those in turn. */
  function makeWay(): void {
    let again = true;
    while (again) {
      again = false;
      for (const service of index().dependent) {
        const why = mustMakeWay(index(), service);
        const before = index().entry(service.id);
        if (why === undefined || before === undefined || !deps.members.has(before.owner)) continue;
        apply(service.id, { type: 'withdraw', why });
        again ||= index().entry(service.id) !== before;
      }
    }
  }

  function patienceLeft(since: Millis): Millis {
    return since + LEAVE_PATIENCE_MS - deps.clock.now();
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
    for (const node of deps.leaving()) {
      const there = index().on(node);
      const others = there.filter(({ instanceOf }) => instanceOf === undefined);
      // Instances that every node has go last, when nothing is left that may use them.
      const going = others.length > 0 ? others : there;
      const why = `${deps.nodeName(node)} is leaving the cluster`;
      // A service that is being restarted would start again there, while what it depends on already stops.
      for (const { id } of there) {
        const entry = index().entry(id);
        const stops = entry?.state === 'stopping' || entry?.state === 'recovering';
        if (stops && entry.after === 'restart') apply(id, { type: 'withdraw', why });
      }
      for (const { id } of stopWaves(going).flat()) {
        if (index().entry(id)?.state !== 'started') continue;
        const service = index().find(id);
        if (service === undefined || !goesLive(service)) apply(id, { type: 'relocate', target: 0, why });
        else if (!move(id, { why })) {
          const since = blocked.get(id) ?? deps.clock.now();
          blocked.set(id, since);
          if (!isPassing(id) || patienceLeft(since) <= 0) move(id, { why, must: true });
        }
      }
    }
  }

  function moveUnwell(): void {
    const { unhealthy } = deps;
    if (movesBlocked() !== undefined) return;
    for (const service of index().services) {
      const entry = service.needs.length === 0 ? undefined : index().entry(service.id);
      if (!runs(entry) || !canMove(service)) continue;
      const found = service.needs
        .map((check) => unhealthy(entry.owner, check))
        .find((word) => word?.known === true);
      if (found !== undefined) move(service.id, { why: `${deps.nodeName(entry.owner)}: ${found.words}` });
    }
  }

  function goesLive(service: ServiceConfig): boolean {
    return deps.migratable(service).can;
  }

  function moveRanks(id: string): readonly NodeRank[] {
    const service = index().find(id);
    const live = service !== undefined && goesLive(service);
    return deps.ranks(id, { withGroup: true, live });
  }

  function move(id: string, { why, target = 0, must = false }: Move): boolean {
    const service = index().find(id);
    const from = index().entry(id)?.owner;
    if (service === undefined || from === undefined) return false;
    const ranks = moveRanks(id).filter(({ node, eligible }) => eligible && node !== from);
    const to = target === 0 ? ranks[0]?.node : ranks.find(({ node }) => node === target)?.node;
    const group = [id, ...companions(id)];
    // A service that can't migrate gets its node when it has stopped.
    const live = goesLive(service) && to !== undefined && deps.startsBlocked() === undefined;
    if (!must && (to === undefined || (goesLive(service) && !live))) return false;
    for (const each of group) {
      const one = index().find(each);
      const words = each === id ? why : `${why} (kept together with ${id})`;
      if (live && one !== undefined && goesLive(one))
        apply(each, { type: 'migrate', target: to, why: words });
      else apply(each, { type: 'relocate', target: live ? to : target, why: words });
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

  /** Moves a service in conflict with others after a config change or a start by hand: the one that starts later. */
  function resolveConflict(): boolean {
    for (const service of index().services.toSorted((a, b) => index().compare(b, a))) {
      const entry = index().entry(service.id);
      if (!runs(entry) || !canMove(service) || !mayConflict(service, entry.owner)) continue;
      const ranks = deps.ranks(service.id);
      const here = ranks.find(({ node }) => node === entry.owner);
      if (here === undefined || !CONFLICTS.has(here.obstacle) || best(ranks) === 0) continue;
      const why = `may not stay on ${here.name}: ${here.reasons[0]}`;
      if (goesLive(service) && move(service.id, { why })) return true;
      if (goesLive(service)) continue;
      apply(service.id, { type: 'relocate', target: 0, why });
      return true;
    }
    return false;
  }

  /** Moves a group when one of it waits and can't start where the others run: all of them go where it can. */
  function gatherElsewhere(): boolean {
    for (const service of index().waiting()) {
      const others = companions(service.id);
      if (others.length === 0 || best(deps.ranks(service.id)) !== 0) continue;
      const [target] = deps.ranks(service.id, { withGroup: true });
      if (target?.eligible !== true || target.lastResort) continue;
      for (const other of others) {
        const why = `kept together with ${service.id}, which can't be where it is`;
        apply(other, { type: 'relocate', target: 0, why });
      }
      return true;
    }
    return false;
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
   * Whether another service of the group would draw this one back, again and again for ever: one that can't come along,
   * as it has failed, or an earlier one that prefers `from`.
   */
  function isHeldBack(service: ServiceConfig, from: NodeId, to: NodeId): boolean {
    const { domains } = deps.config();
    return index()
      .together(service)
      .some((other) => {
        const entry = index().entry(other.id);
        const isThere = entry?.owner === from;
        if (!runs(entry)) return isThere;
        return index().compare(other, service) < 0 && wouldReturn(other, domains, from, to);
      });
  }

  function failbackInput(service: ServiceConfig, entry: ServiceEntry): FailbackInput {
    const { config, memberSince, healthySince } = deps;
    return {
      service,
      domains: config().domains,
      entry,
      // Computed only when needed: most services stay where they are for simpler reasons.
      get ranks() {
        return moveRanks(service.id);
      },
      get live() {
        return goesLive(service);
      },
      memberSince:
        service.needs.length === 0
          ? memberSince
          : new Map([...memberSince].map(([id, since]) => [id, Math.max(since, healthySince(id, service))])),
      now: deps.clock.wall(),
    };
  }

  function isPeaceful(): boolean {
    return index().services.every(({ id }) => {
      const entry = index().entry(id);
      return entry === undefined || !isOnItsWay(entry);
    });
  }

  return {
    atOnce() {
      moveFromLeaving();
      moveUnwell();
      makeWay();
    },
    inPeace() {
      if (movesBlocked() !== undefined || !isPeaceful()) return;
      if (!resolveConflict() && !gatherElsewhere()) failBack();
      makeWay();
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
        return [
          ...(restart !== undefined ? [restart] : []),
          ...(failback !== undefined && failback > now ? [failback] : []),
          ...(retry !== undefined ? [retry] : []),
        ];
      });
      const left = [...blocked.values()].map(patienceLeft).filter((ms) => ms > 0);
      const again = deps.missed() === undefined ? [] : [now + MISSED_AGAIN_MS];
      const all = [...due, ...left.map((ms) => now + ms), ...again];
      return all.length === 0 ? undefined : Math.min(...all);
    },
    companions,
    move,
    moveRanks,
    waits: () =>
      [...blocked].map(([id, began]) => {
        const until = deps.clock.wall() + patienceLeft(began);
        const node = deps.nodeName(index().entry(id)?.owner ?? 0);
        return condition('migration.no-target', { id, node, since: until - LEAVE_PATIENCE_MS, until });
      }),
  };
}
