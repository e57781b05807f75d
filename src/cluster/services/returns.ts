/**
 * Migrates guests back to their node when its standby has ended, on the coordinator. No service is ever stopped for
 * this. The node is part of the service's entry, so a return survives a change of coordinator.
 */

import type { Cancel, Millis } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { Directives } from '#src/cluster/ledger/directives.ts';
import { pendingProbe } from '#src/cluster/ledger/network-records.ts';
import { guestBeingCopied } from '#src/cluster/ledger/snapshot-records.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { mayRunOn } from '#src/config/services/may-run.ts';
import type { NodeId } from '#src/membership/types.ts';
import { colocated } from '#src/resources/rules/dependents.ts';
import { wouldReturn } from '#src/resources/rules/failback.ts';
import { abandonedReturn, awayFrom } from '#src/resources/rules/home.ts';
import type { NodeRank } from '#src/resources/rules/placement.ts';
import type { Obstacle } from '#src/resources/rules/relations.ts';
import { needsEnable } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import type { ServiceController } from './controller.ts';

export interface ReturnsDeps extends Pick<NodeContext, 'clock' | 'config' | 'ledger' | 'nodeName'> {
  readonly services: Pick<
    ServiceController,
    'entry' | 'apply' | 'move' | 'mustQueue' | 'moveRanks' | 'migratable' | 'index' | 'committed'
  >;
  readonly directives: Pick<Directives, 'standby'>;
  readonly members: ReadonlySet<NodeId>;
  readonly movesBlocked: () => string | undefined;
}

/** The services that a standby has moved off a node. */
export interface Displaced {
  readonly returning: readonly string[];
  readonly staying: readonly string[];
  /** The services that prevent one of the returns if they start on the node first, because of `yields_to`. */
  readonly rivals?: readonly string[];
}

export interface Returns {
  /** Must be called before the drain moves the service. */
  remember(service: ServiceConfig, node: NodeId): void;
  /** Cancels the returns to the node. Resolves with whether that was committed. */
  cancel(node: NodeId): Promise<boolean>;
  displaced(node: NodeId): Displaced;
  /** Must be called after any change. */
  check(): void;
  stop(): void;
}

/** The polling interval for obstacles that expire without an event, such as the delay after a failed migration. */
const RECHECK_MS: Millis = 5_000;
/** Rules of cluster.xml, which do not clear by waiting. */
const PERMANENT: ReadonlySet<Obstacle> = new Set(['domain', 'exclusive', 'apart', 'yields']);

export function createReturns(deps: ReturnsDeps): Returns {
  const { services, directives } = deps;
  let timer: Cancel = () => {};
  let stopped = false;

  function forget(id: string): void {
    services.apply(id, { type: 'home', home: undefined });
  }

  function homedOn(node: NodeId): readonly ServiceConfig[] {
    return services.index.where(({ home }) => home?.node === node);
  }

  function groupOf(service: ServiceConfig): readonly (readonly [ServiceConfig, ServiceEntry])[] {
    return colocated(services.index, service).flatMap((one) => {
      const entry = services.entry(one.id);
      return entry === undefined || needsEnable(entry) ? [] : [[one, entry] as const];
    });
  }

  function rankOn(node: NodeId, id: string): NodeRank | undefined {
    return services.moveRanks(id).find((rank) => rank.node === node);
  }

  function canReturn(service: ServiceConfig, node: NodeId): boolean {
    const group = groupOf(service);
    return group.every(([one, current]) => {
      const entry = afterLeaving(current, node);
      if (awayFrom(entry) !== node || !services.migratable(one).can) return false;
      // A dependent is stopped when its dependency has migrated.
      if (group.some(([other]) => services.index.dependents(one.id).includes(other))) return false;
      // Failback would move the guest away again.
      if (entry.home?.pinned !== true && wouldReturn(one, deps.config().domains, entry.owner, node))
        return false;
      const rank = rankOn(node, one.id);
      if (rank === undefined || rank.displaces.length > 0) return false;
      return rank.objections.every(({ kind, passing }) => passing || !PERMANENT.has(kind));
    });
  }

  /** Placement cannot predict these conflicts, because it does not rank a node in standby by its services. */
  function rivalsOf(returning: readonly string[], node: NodeId): readonly string[] {
    const { index } = services;
    const rivals = returning.flatMap((id) => [
      ...index.yielders(id).map((one) => one.id),
      ...index.important
        .map((one) => one.id)
        .filter((above) => index.yielders(above).some((one) => one.id === id)),
    ]);
    return [...new Set(rivals)].filter((id) => {
      const [rival, entry] = [index.find(id), services.entry(id)];
      return rival && entry && !needsEnable(entry) && mayRunOn(rival, deps.config(), node);
    });
  }

  function isReady(service: ServiceConfig, node: NodeId): boolean {
    if (pendingProbe(deps.config(), deps.ledger(), node) !== undefined) return false;
    return groupOf(service).every(([{ id }, entry]) => {
      if (guestBeingCopied(deps.ledger(), (one) => one === id) !== undefined) return false;
      const isSettled = entry.state === 'started' && !entry.frozen && entry.evacuation === undefined;
      return isSettled && abandonedReturn(entry) === undefined && rankOn(node, id)?.eligible === true;
    });
  }

  function returnTo(node: NodeId): void {
    for (const service of homedOn(node).toSorted(services.index.compare)) {
      // The outcome of a move that is still in progress decides whether the group can return.
      if (groupOf(service).some(([, { state, owner }]) => owner !== 0 && state !== 'started')) continue;
      if (!canReturn(service, node)) forget(service.id);
      else if (isReady(service, node) && !services.mustQueue(service.id, { target: node }))
        services.move(service.id, {
          target: node,
          why: `returning to ${deps.nodeName(node)} after its standby`,
          graceful: true,
        });
    }
  }

  function check(): void {
    if (stopped) return;
    const isDue = (node: NodeId): boolean =>
      directives.standby(node) === undefined && homedOn(node).length > 0;
    const nodes = [...deps.members].filter(isDue);
    if (nodes.length > 0 && deps.movesBlocked() === undefined) for (const node of nodes) returnTo(node);
    timer();
    if (nodes.some(isDue)) timer = deps.clock.after(RECHECK_MS, check);
  }

  return {
    remember(service, node) {
      const { stay, reset } = directives.standby(node)?.reboot ?? {};
      if (stay === true || reset !== undefined) return;
      for (const [guest, entry] of groupOf(service)) {
        if (!services.migratable(guest).can) continue;
        // A guest that is already displaced returns to the node that it left first.
        const isDisplaced = deps.config().nodes.some((one) => one.id === awayFrom(entry));
        if (entry.owner !== node || entry.home?.node === node || isDisplaced) continue;
        services.apply(guest.id, {
          type: 'home',
          home: { node, ...(entry.targetBy === 'operator' && { pinned: true }) },
        });
      }
    },
    async cancel(node) {
      // A return that is in progress keeps `home`, which prevents a restart with migrate="fallback".
      const ids = homedOn(node).flatMap(({ id }) => (services.entry(id)?.migration?.to === node ? [] : id));
      for (const id of ids) forget(id);
      return !(await Promise.all(ids.map(services.committed))).includes(false);
    },
    displaced(node) {
      const [returning, staying]: [string[], string[]] = [[], []];
      const since = directives.standby(node)?.since ?? Infinity;
      for (const service of services.index.services) {
        const current = services.entry(service.id);
        const entry = current && afterLeaving(current, node);
        if (entry?.state !== 'started' || entry.owner === node) continue;
        const wasRestarted = entry.choice?.from === node && entry.choice.at >= since;
        if (awayFrom(entry) !== node && !wasRestarted) continue;
        (canReturn(service, node) && abandonedReturn(entry) === undefined ? returning : staying).push(
          service.id,
        );
      }
      return { returning, staying, rivals: rivalsOf(returning, node) };
    },
    check,
    stop() {
      stopped = true;
      timer();
    },
  };
}

/** The entry as it will be if a migration off the node succeeds. */
function afterLeaving(entry: ServiceEntry, node: NodeId): ServiceEntry {
  const { state, owner, migration } = entry;
  if (state !== 'migrating' || owner !== node || migration === undefined) return entry;
  return { ...entry, state: 'started', owner: migration.to };
}
