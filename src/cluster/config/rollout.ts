/**
 * The coordinator's rollout of a newly active version. Only the affected services are updated. Each first releases
 * its removed or changed resources, and then starts its new resources as soon as no other service holds them. The
 * remaining work is recorded in the ledger, so the next coordinator can resume it.
 */
import type { Cancel } from '#src/base/ports.ts';
import { createSharedRuns } from '#src/base/queue.ts';
import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import {
  type ChangingService,
  CONFIG_KEY,
  type ConfigRecord,
  pendingChange,
} from '#src/cluster/ledger/config-record.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { findService } from '#src/config/services/find.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { LocalState, ServiceEntry } from '#src/resources/service-entry.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import { heldBy } from './held-back.ts';
import { blockedChange } from './status.ts';

export interface RolloutDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  /** The active version, without placeholders for removed services. */
  readonly config: () => ClusterConfig;
  /** The coordinator's copy of the record, which is ahead of the ledger while it is being stored. */
  readonly record: () => ConfigRecord | undefined;
  /** The record that all members have stored. */
  readonly settled: () => ConfigRecord | undefined;
  /** Stores the configuration record, together with any change to a service's entry. */
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly services: () => Pick<
    ServiceController,
    'entry' | 'apply' | 'evaluate' | 'committed' | 'inDoubt' | 'doubt' | 'forget' | 'unplaced' | 'isPassing'
  >;
  readonly perform: (node: NodeId, service: string, operation: Operation) => Promise<Performed>;
  /** Services in the ledger that the configuration does not have. */
  readonly retired: () => readonly string[];
  readonly members: ReadonlySet<NodeId>;
  /** Whether the service is unmanaged now, because it is frozen or the cluster is in maintenance. */
  readonly unmanaged: (service: string) => boolean;
  /**
   * Names of the lost nodes. The rollout pauses while there are any: in a two-node cluster either node may be fenced,
   * and the survivor must still see the whole change as pending.
   */
  readonly lost: () => readonly string[];
  /** Whether that node uses the active version. */
  readonly follows: (node: NodeId) => boolean;
  readonly self: NodeId;
}

export interface Rollout {
  /** Takes every step that is currently possible. Must be called after every change. */
  recheck(): void;
  /** Why that service may not start now; undefined when it may. */
  heldBack(service: string): string | undefined;
  /** Where and why a new service may still be running after a stop command; undefined once that is resolved. */
  unclear(service: string): string | undefined;
  /**
   * Records that a service has released its old resources. Must be called just before the service's start command is
   * sent, when it is not running anywhere. Without this call, two services that swap resources would wait for each
   * other forever. Resolves when the record is stored.
   */
  gaveUp(service: string): Promise<void>;
  /** Starts no further steps, and resolves when none is in progress. */
  pause(): Promise<void>;
  resume(): void;
  stop(): void;
}

const RETRY_MS = 500;
/** Steps that begin together also complete together, so a larger number would delay the heartbeats. */
export const MOST_STEPS = 100;

/** Result of a probe for a new service on one node. */
interface Found {
  readonly node: NodeId;
  readonly state: LocalState;
  readonly reason: string;
}

export function createRollout(deps: RolloutDeps): Rollout {
  const busy = new Map<string, Promise<void>>();
  /** New services that failed to stop, with the nodes where they may be running and why. */
  const unclear = new Map<string, string>();
  /** Many steps can complete together, and each evaluation examines all services. */
  const shareAdvance = createSharedRuns<void>();
  /** The services that have had their turn in the current pass. A pass is interrupted while MOST_STEPS are in progress. */
  const visited = new Set<string>();
  let resumption: Cancel | undefined;
  let paused = false;
  let stopped = false;
  let timer: Cancel | undefined;

  function find(id: string): ServiceConfig | undefined {
    return findService(deps.config().services, id);
  }

  /** Stores the remaining work for the service. `next` is undefined if there is none. */
  async function store(
    id: string,
    next: ChangingService | undefined,
    more?: readonly [string, unknown],
  ): Promise<void> {
    const record = deps.record();
    if (record === undefined) return;
    const at = record.changing.findIndex(({ service }) => service === id);
    // The service keeps its position, so that it starts again before the rollout stops further services.
    const rest = record.changing.toSpliced(at < 0 ? Infinity : at, 1, ...(next === undefined ? [] : [next]));
    const value: ConfigRecord = { ...record, changing: rest };
    await deps.submit(new Map<string, unknown>([[CONFIG_KEY, value], ...(more ? [more] : [])]));
  }

  function heldBack(id: string): string | undefined {
    const service = find(id);
    if (service === undefined) return 'it is no longer in cluster.xml';
    if (pendingChange(deps.record(), id)?.what === 'added')
      return 'it is new and is being probed on all nodes';
    // A resource is released only once all members have stored the release.
    return heldBy(service, deps.record()?.changing ?? []) ?? heldBy(service, deps.settled()?.changing ?? []);
  }

  function isBlocked(id: string): boolean {
    return blockedChange(deps.record(), id, deps.services().entry(id)) !== undefined;
  }

  async function gaveUp(id: string): Promise<void> {
    const change = pendingChange(deps.record(), id);
    if (change === undefined || change.stops.length === 0 || deps.lost().length > 0) return;
    if (deps.services().inDoubt(id)) return;
    await store(id, { ...change, stops: [] });
  }

  /** Takes one step for one service. Resolves with true if the next step may follow immediately. */
  async function follow(change: ChangingService): Promise<boolean> {
    const { service: id } = change;
    const entry = deps.services().entry(id);
    // The entry has no owner, but a member may still run the service. Its resources stay held until that is resolved.
    if ((entry?.owner ?? 0) === 0 && deps.services().inDoubt(id)) return false;
    if (find(id) === undefined) return remove(change, entry);
    if (change.what === 'added') return probeAndAdopt(id);
    if (entry === undefined || entry.owner === 0) {
      // The change may have fixed the cause of an earlier failure, so the service may be tried again.
      if (entry?.held === false && entry.failedOn.length > 0)
        apply(id, { type: 'changed', why: 'its configuration changed' });
      await store(id, undefined);
      return true;
    }
    if (entry.state !== 'started' || !isReachable(id, entry)) return false;
    if (change.stops.length > 0) {
      if (isBlocked(id) || !(await perform(id, entry.owner, 'stop-changed'))) return false;
      await store(id, { ...change, stops: [] });
      return true;
    }
    if (heldBack(id) !== undefined || !(await perform(id, entry.owner, 'start-changed'))) return false;
    await store(id, undefined);
    return true;
  }

  function isReachable(id: string, { owner }: ServiceEntry): boolean {
    return !deps.unmanaged(id) && deps.members.has(owner) && deps.follows(owner);
  }

  /** Stops a removed service as if it were disabled, then removes its record. */
  async function remove(change: ChangingService, entry: ServiceEntry | undefined): Promise<boolean> {
    const { service: id } = change;
    if (entry === undefined || entry.owner === 0) {
      await store(id, undefined, [id, null]);
      deps.services().forget(id);
      return true;
    }
    if (change.leave === true) {
      if (!isReachable(id, entry)) return false;
      const left = await deps.perform(entry.owner, id, 'release');
      if (left.kind !== 'done') return false;
      await store(id, undefined, [id, null]);
      deps.services().forget(id);
      return true;
    }
    if (deps.unmanaged(id) || entry.after === 'disable' || isBlocked(id)) return false;
    if (entry.state === 'failed' || entry.state === 'error') return false;
    apply(id, { type: 'disable', graceful: true });
    await deps.services().committed(id);
    return false;
  }

  /** Probes all members for a new service and adopts it if it was started manually or survived an earlier removal. */
  async function probeAndAdopt(id: string): Promise<boolean> {
    const nodes = [...deps.members];
    const probes = await Promise.all(nodes.map((node) => deps.perform(node, id, 'probe')));
    if (probes.some(({ kind }) => kind !== 'done') || stopped) return false;
    const found = probes.map((probe, index) => ({
      node: nodes[index] ?? 0,
      state: probe.kind === 'done' ? probe.state : ('may-run' as const),
      reason: probe.reason,
    }));
    const [first, ...others] = found
      .filter(({ state }) => state !== 'stopped')
      .toSorted((a, b) => Number(b.state === 'running') - Number(a.state === 'running'));
    const running = found.filter(({ state }) => state === 'running').map(({ node }) => node);
    if (running.length > 1) apply(id, { type: 'conflict', nodes: running });
    else if (first !== undefined) {
      if (others.length > 0 && deps.unmanaged(id)) return false;
      const left = await stopOn(id, others);
      if (stopped) return false;
      // If no node definitely runs it, a node where the stop failed becomes the owner, so that an operator notices.
      const owner = first.state === 'running' ? first : (left[0] ?? first);
      for (const { node } of [first, ...left]) if (node !== owner.node) deps.services().doubt(id, node);
      takeOver(id, owner);
    }
    await deps.services().committed(id);
    const entry = deps.services().entry(id);
    // The entry is stored now, so that a later report that the service is running finds it in the ledger.
    await store(id, undefined, entry === undefined ? undefined : [id, entry]);
    return true;
  }

  /**
   * Stops the service on the other nodes, because it can have only one owner. Resolves with the nodes where that
   * failed.
   */
  async function stopOn(id: string, others: readonly Found[]): Promise<readonly Found[]> {
    const stops = await Promise.all(others.map(({ node }) => deps.perform(node, id, 'stop')));
    const left = others.filter((_, index) => stops[index]?.kind !== 'done' || !stops[index].ok);
    unclear.set(id, left.map(({ node, reason }) => `${deps.nodeName(node)}: ${reason}`).join('; '));
    return left;
  }

  function takeOver(id: string, { node, state, reason }: Found): void {
    // A service without autostart begins as `disabled`, which is no reason to stop a running instance.
    if (deps.services().entry(id)?.state === 'disabled') apply(id, { type: 'enable', target: 0 });
    apply(id, { type: 'reported', node, state, reason });
  }

  function apply(id: string, event: ServiceEvent): void {
    deps.services().apply(id, event);
  }

  /** Sends a command and resolves with whether it succeeded. A failure triggers recovery, which stops the service. */
  async function perform(id: string, node: NodeId, operation: Operation): Promise<boolean> {
    const done = await deps.perform(node, id, operation);
    if (stopped) return false;
    if (done.kind === 'done' && done.ok) return true;
    deps.log.warn(
      { service: id, node, operation, reason: done.reason },
      'cannot apply the cluster.xml change to a service',
    );
    if (done.kind === 'done' && done.leftRunning) {
      // A stop of the whole service that has begun in the meantime has its own outcome.
      if (deps.services().entry(id)?.state === 'started')
        apply(id, { type: 'stop-canceled', node, reason: done.reason });
    } else if (done.kind === 'done') {
      apply(id, {
        type: 'resource-failed',
        node,
        reason: `applying cluster.xml: ${done.reason}`,
        ...(done.diskInUse && { diskInUse: true }),
      });
      deps.services().evaluate();
    }
    return false;
  }

  async function advance(): Promise<void> {
    if (stopped) return;
    deps.services().evaluate();
    recheck();
  }

  async function execute(change: ChangingService): Promise<void> {
    const again = await follow(change);
    busy.delete(change.service);
    if (again) visited.delete(change.service);
    if (stopped) return;
    if (again) await shareAdvance(undefined, advance);
    else retryLater();
  }

  /** Most waits end with a ledger change, but a node that did not respond or is not using the version yet has to be polled. */
  function retryLater(): void {
    timer ??= deps.clock.after(RETRY_MS, () => {
      timer = undefined;
      recheck();
    });
  }

  function recheck(): void {
    const record = deps.record();
    if (stopped || paused || record === undefined || !deps.follows(deps.self) || deps.lost().length > 0)
      return;
    if (resumption !== undefined || busy.size >= MOST_STEPS) return;
    // A service that had its turn in an earlier part of this pass may have missed the cause of this call.
    if (visited.size > 0) retryLater();
    for (const change of [...record.changing, ...unnamed(record)]) {
      if (busy.has(change.service) || visited.has(change.service)) continue;
      if (busy.size >= MOST_STEPS) {
        resumeSoon();
        return;
      }
      visited.add(change.service);
      const { promise, resolve } = Promise.withResolvers<void>();
      busy.set(change.service, promise);
      void execute(change).finally(resolve);
    }
    visited.clear();
  }

  /** A step that only waits ends without any event, so a timer continues the pass after the heartbeats. */
  function resumeSoon(): void {
    resumption = deps.clock.after(1, () => {
      resumption = undefined;
      recheck();
    });
  }

  /**
   * Returns the services in the ledger that are listed in neither cluster.xml nor the pending changes. This happens
   * when the ledger is older than the file.
   */
  function unnamed({ changing: named }: ConfigRecord): readonly ChangingService[] {
    const ids = new Set(named.map(({ service }) => service));
    const retired = deps.retired().filter((id) => !ids.has(id) && find(id) === undefined);
    return retired.map((service) => {
      const removed = { service, what: 'removed', stops: [] } as const;
      return service.startsWith('vm:') ? { ...removed, leave: true } : removed;
    });
  }

  return {
    recheck,
    heldBack,
    unclear: (id) => (deps.services().inDoubt(id) ? unclear.get(id) : undefined),
    gaveUp,
    async pause() {
      paused = true;
      while (busy.size > 0) await Promise.all(busy.values());
    },
    resume() {
      paused = false;
      recheck();
    },
    stop() {
      stopped = true;
      timer?.();
      resumption?.();
    },
  };
}
