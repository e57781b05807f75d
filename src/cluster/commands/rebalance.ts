/**
 * Executes the confirmed moves of a rebalance on the coordinator, within the limits for concurrent migrations. The queue
 * is not stored and ends with the view, because a plan is outdated once a node has failed or joined.
 */

import type { CommandResult } from '#src/api/types/commands.ts';
import type { RebalanceCommand } from '#src/api/types/move-plans.ts';
import type { Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { result } from '#src/cluster/base/result.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { guestBeingCopied } from '#src/cluster/ledger/snapshot-records.ts';
import { advise } from '#src/conditions/advise.ts';
import { by, firstOf } from '#src/conditions/format.ts';
import { picket } from '#src/conditions/picket.ts';
import type { NodeId } from '#src/membership/types.ts';
import { isMigrating } from '#src/resources/rules/migrating.ts';
import { groupOf, whyAvoided, whyFixed } from '#src/resources/rules/optional-moves.ts';
import { isOnItsWay } from '#src/resources/rules/relations.ts';

export interface RebalanceDeps
  extends Pick<NodeContext, 'clock' | 'config' | 'ledger' | 'nodeName' | 'nextChange'> {
  readonly coordinator: Coordinator;
  readonly isCurrent: () => boolean;
  /** Why no further migration may begin. */
  readonly objection: () => string | undefined;
}

export interface Rebalance {
  readonly done: Promise<CommandResult>;
  /** The guests whose migration has not begun. */
  queued(): readonly string[];
  /** Removes a guest from the queue. Returns false if it is not queued. */
  skip(service: string, why: string): boolean;
}

/** How long an obstacle may last while no guest of the rebalance is migrating. */
const STALL_MS: Millis = 30_000;
const SHOWN = 5;

export function beginRebalance(deps: RebalanceDeps, { moves, who = '' }: RebalanceCommand): Rebalance {
  const { clock, coordinator, nodeName } = deps;
  const { services } = coordinator;
  const targets = new Map(
    moves.map(({ service, to }) => [service, deps.config().nodes.find(({ name }) => name === to)?.id ?? 0]),
  );
  const queue = new Map([...targets.keys()].map((id) => [id, services.entry(id)?.owner]));
  const running = new Set<string>();
  const failures = new Map<string, string>();
  const arrived: string[] = [];

  function skip(id: string, why: string): boolean {
    if (queue.has(id)) failures.set(id, why);
    return queue.delete(id);
  }

  /** The plan may be old, so each move is checked again immediately before it begins. */
  function advance(id: string, to: NodeId, isStalled: boolean): void {
    const [service, entry] = [services.index.find(id), services.entry(id)];
    if (service === undefined || entry === undefined) return void skip(id, 'it was removed from cluster.xml');
    if (entry.state === 'started' && entry.owner === to) {
      queue.delete(id);
      return void arrived.push(id);
    }
    if (entry.owner === 0 || entry.owner !== queue.get(id))
      return void skip(id, 'it has stopped or moved in the meantime');
    const group = groupOf(services.index, service);
    const other = group.find((one) => !queue.has(one.id) || targets.get(one.id) !== to);
    if (other !== undefined) return void skip(id, `it must share its node with ${other.id}, which stays`);
    const copied = guestBeingCopied(deps.ledger(), (one) => group.some((member) => member.id === one));
    if (copied !== undefined) return void skip(id, `the snapshot of ${copied} is being copied`);
    const fixed = whyFixed(services.index, group, services.migratable);
    const ranks = group.flatMap((one) => services.moveRanks(one.id).filter(({ node }) => node === to));
    const refusal = ranks.find((rank) => whyAvoided(rank) !== undefined);
    const why =
      fixed ??
      (refusal && `${nodeName(to)} cannot take it: ${whyAvoided(refusal)}`) ??
      coordinator.movesBlocked();
    if (why !== undefined) {
      const isBusy = group.some((one) => isOnItsWay(services.entry(one.id) ?? entry));
      // An earlier move of the plan may clear the obstacle.
      const isNext = running.size === 0 && queue.keys().next().value === id;
      const mayClear = fixed === undefined ? refusal?.passing !== false || !isNext : isBusy;
      if (isStalled || !mayClear) skip(id, why);
      return;
    }
    if (services.mustQueue(id, { target: to })) return;
    if (!services.move(id, { target: to, why: `rebalance${by(who)}`, liveOnly: true, graceful: true }))
      return void skip(id, `${nodeName(to)} cannot take it`);
    for (const one of group) {
      queue.delete(one.id);
      running.add(one.id);
    }
    services.evaluate();
  }

  function collect(id: string): void {
    const entry = services.entry(id);
    if (isMigrating(entry)) return;
    running.delete(id);
    if (entry?.state === 'started' && entry.owner === targets.get(id)) arrived.push(id);
    else failures.set(id, entry?.why ?? 'it was removed from cluster.xml');
  }

  async function run(): Promise<CommandResult> {
    let activeAt = clock.now();
    while (deps.isCurrent()) {
      if (running.size > 0) activeAt = clock.now();
      for (const id of running) collect(id);
      const objection = queue.size === 0 ? undefined : deps.objection();
      for (const id of queue.keys())
        if (objection !== undefined) skip(id, objection);
        else advance(id, targets.get(id) ?? 0, running.size === 0 && clock.now() - activeAt > STALL_MS);
      if (queue.size + running.size === 0) {
        // A command is done only when every member has stored its result (S8).
        if ((await Promise.all(arrived.map(services.committed))).includes(false)) break;
        return outcome();
      }
      await deps.nextChange();
    }
    return result(
      'AGAIN',
      advise`The rebalance was interrupted by a change of the membership, and begins no further migration. For a new plan, run: ${picket('rebalance')}`,
    );
  }

  function outcome(): CommandResult {
    if (failures.size === 0) return result('SUCCESS', `Migrated ${guestCount(arrived.length)}`);
    const causes = [...Map.groupBy(failures.keys(), (id) => failures.get(id))].map(
      ([why, ids]) => `${firstOf(ids, SHOWN)}: ${why}`,
    );
    return result('FAIL', `Migrated ${arrived.length} of ${guestCount(targets.size)}. ${causes.join('. ')}`);
  }

  return { done: run(), queued: () => [...queue.keys()], skip };
}

export function guestCount(count: number): string {
  return `${count} ${count === 1 ? 'guest' : 'guests'}`;
}
