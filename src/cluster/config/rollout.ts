/**
 * Rollout by the coordinator after a new version is in force: every service that the change touches is brought to it,
 * and only those. First all give up what goes or changes, then each starts what is new to it, as soon as no other
 * service still has it. What is left to do is in the ledger, so the next coordinator goes on from there.
 */

import type { Performed } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { type ChangingService, CONFIG_KEY, type ConfigRecord } from '#src/cluster/ledger/config-record.ts';
import type { ServiceController } from '#src/cluster/services/controller.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import type { Cancel } from '#src/host/ports.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { ServiceEvent } from '#src/resources/rules/service-events.ts';
import type { LocalState, ServiceEntry } from '#src/resources/service-entry.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import { heldBy } from './held-back.ts';

export interface RolloutDeps extends Pick<NodeContext, 'clock' | 'log' | 'nodeName'> {
  /** The version in force, without stand-ins for removed services. */
  readonly config: () => ClusterConfig;
  /** The record as this coordinator has it: ahead of the ledger while it is being stored. */
  readonly record: () => ConfigRecord | undefined;
  /** The record that all members have stored. */
  readonly settled: () => ConfigRecord | undefined;
  /** Stores the record, and the removal of a service's entry. */
  readonly submit: (values: ReadonlyMap<string, unknown>) => Promise<boolean>;
  readonly services: () => Pick<
    ServiceController,
    'entry' | 'apply' | 'evaluate' | 'inForce' | 'inDoubt' | 'doubt' | 'forget' | 'unplaced' | 'isPassing'
  >;
  readonly perform: (node: NodeId, service: string, operation: Operation) => Promise<Performed>;
  /** Services in the ledger that the configuration does not have. */
  readonly retired: () => readonly string[];
  readonly members: ReadonlySet<NodeId>;
  /** Whether Picket must leave the service alone now: it is frozen, or all are in maintenance. */
  readonly unmanaged: (service: string) => boolean;
  /**
   * Names of the lost nodes. While there are any, nothing is changed: of two nodes either may be fenced, and the one that
   * goes on must have the whole change before it.
   */
  readonly lost: () => readonly string[];
  /** Whether that node uses the version in force. */
  readonly follows: (node: NodeId) => boolean;
  readonly self: NodeId;
}

export interface Rollout {
  /** Takes every step that is possible now. Call it when anything changed. */
  look(): void;
  /** Why that service may not start now; undefined when it may. */
  heldBack(service: string): string | undefined;
  /** Where and why a new service may run although its stop was ordered; undefined when that is settled. */
  unclear(service: string): string | undefined;
  /**
   * Records that a service has given up its old resources. Call it when its start is due and not ordered yet, so that
   * it runs nowhere. Otherwise two services that want each other's resources would wait for each other. Resolves when
   * that is stored.
   */
  gaveUp(service: string): Promise<void>;
  /** Begins nothing more, and resolves when nothing is in progress. */
  pause(): Promise<void>;
  resume(): void;
  stop(): void;
}

const AGAIN_MS = 500;

/** Result of a probe for a new service on one node. */
interface Found {
  readonly node: NodeId;
  readonly state: LocalState;
  readonly reason: string;
}

export function createRollout(deps: RolloutDeps): Rollout {
  const busy = new Map<string, Promise<void>>();
  /** New services whose stop failed: on which nodes, and why they may run there. */
  const unclear = new Map<string, string>();
  let paused = false;
  let stopped = false;
  let timer: Cancel | undefined;
  let known = byId(deps.config());

  function find(id: string): ServiceConfig | undefined {
    const config = deps.config();
    if (known.config !== config) known = byId(config);
    return known.services.get(id);
  }

  function changing(): readonly ChangingService[] {
    return deps.record()?.changing ?? [];
  }

  /** Stores what is left to do for that service; `next` undefined: nothing. */
  async function store(
    id: string,
    next: ChangingService | undefined,
    more?: readonly [string, unknown],
  ): Promise<void> {
    const record = deps.record();
    if (record === undefined) return;
    const others = record.changing.filter(({ service }) => service !== id);
    const value: ConfigRecord = { ...record, changing: next === undefined ? others : [...others, next] };
    await deps.submit(
      new Map<string, unknown>(more === undefined ? [[CONFIG_KEY, value]] : [[CONFIG_KEY, value], more]),
    );
  }

  function heldBack(id: string): string | undefined {
    const service = find(id);
    if (service === undefined) return 'it is no longer in cluster.xml';
    if (changing().some((change) => change.service === id && change.what === 'added'))
      return 'it is new, and being looked for on all nodes';
    // A resource is given up only when all members have stored that.
    return heldBy(service, [...changing(), ...(deps.settled()?.changing ?? [])]);
  }

  async function gaveUp(id: string): Promise<void> {
    const change = changing().find(({ service }) => service === id);
    if (change === undefined || change.stops.length === 0 || deps.lost().length > 0) return;
    if (deps.services().inDoubt(id)) return;
    await store(id, { ...change, stops: [] });
  }

  /** Takes one step for one service; true when another one may follow at once. */
  async function follow(change: ChangingService): Promise<boolean> {
    const { service: id } = change;
    const entry = deps.services().entry(id);
    // The record names no owner, but a member may still run it: until that is settled the service has given up nothing.
    if ((entry?.owner ?? 0) === 0 && deps.services().inDoubt(id)) return false;
    if (find(id) === undefined) return remove(change, entry);
    if (change.what === 'added') return lookFor(id);
    if (entry === undefined || entry.owner === 0) {
      // What it failed by may be corrected now.
      if (entry?.held === false && entry.failedOn.length > 0)
        apply(id, { type: 'changed', why: 'its configuration changed' });
      await store(id, undefined);
      return true;
    }
    if (entry.state !== 'started' || !isReachable(id, entry)) return false;
    if (change.stops.length > 0) {
      if (!(await perform(id, entry.owner, 'stop-changed'))) return false;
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

  /** Stops a removed service like one that is disabled, then removes its record. */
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
    if (deps.unmanaged(id) || entry.after === 'disable') return false;
    if (entry.state === 'failed' || entry.state === 'error') return false;
    apply(id, { type: 'disable' });
    return false;
  }

  /** Probes all members for a new service, and takes it over if it runs: by hand, or from before it was removed. */
  async function lookFor(id: string): Promise<boolean> {
    const nodes = [...deps.members];
    const looks = await Promise.all(nodes.map((node) => deps.perform(node, id, 'probe')));
    if (looks.some(({ kind }) => kind !== 'done') || stopped) return false;
    const found = looks.map((look, index) => ({
      node: nodes[index] ?? 0,
      state: look.kind === 'done' ? look.state : ('may-run' as const),
      reason: look.reason,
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
      // When no node surely runs it, one with a failed stop becomes the owner: an operator has to see that.
      const owner = first.state === 'running' ? first : (left[0] ?? first);
      for (const { node } of [first, ...left]) if (node !== owner.node) deps.services().doubt(id, node);
      takeOver(id, owner);
    }
    await deps.services().inForce(id);
    const entry = deps.services().entry(id);
    // The ledger gets its entry now: from here on a report that it runs somewhere is about a known service.
    await store(id, undefined, entry === undefined ? undefined : [id, entry]);
    return true;
  }

  /** Stops the service on other nodes: its record can name only one. Resolves with those where the stop failed. */
  async function stopOn(id: string, others: readonly Found[]): Promise<readonly Found[]> {
    const stops = await Promise.all(others.map(({ node }) => deps.perform(node, id, 'stop')));
    const left = others.filter((_, index) => {
      const done = stops[index];
      return done?.kind !== 'done' || !done.ok;
    });
    unclear.set(id, left.map(({ node, reason }) => `${deps.nodeName(node)}: ${reason}`).join('; '));
    return left;
  }

  function takeOver(id: string, { node, state, reason }: Found): void {
    // A service without autostart is `disabled`; that is no reason to stop one that runs.
    if (deps.services().entry(id)?.state === 'disabled') apply(id, { type: 'enable', target: 0 });
    apply(id, { type: 'reported', node, state, reason });
  }

  function apply(id: string, event: ServiceEvent): void {
    deps.services().apply(id, event);
  }

  /** Sends an order; true when it succeeded. A failure goes to the service's recovery, which stops all of it. */
  async function perform(id: string, node: NodeId, operation: Operation): Promise<boolean> {
    const done = await deps.perform(node, id, operation);
    if (stopped) return false;
    if (done.kind === 'done' && done.ok) return true;
    deps.log.warn(
      { service: id, node, operation, reason: done.reason },
      'a service could not follow cluster.xml',
    );
    if (done.kind === 'done') {
      apply(id, { type: 'resource-failed', node, reason: `following cluster.xml: ${done.reason}` });
      deps.services().evaluate();
    }
    return false;
  }

  async function carryOut(change: ChangingService): Promise<void> {
    const again = await follow(change);
    busy.delete(change.service);
    if (stopped) return;
    if (again) {
      deps.services().evaluate();
      look();
    } else {
      // Most waits end with a change of the ledger; only time ends that for a node that did not answer or does not
      // follow yet.
      timer ??= deps.clock.after(AGAIN_MS, () => {
        timer = undefined;
        look();
      });
    }
  }

  function look(): void {
    const record = deps.record();
    if (stopped || paused || record === undefined || !deps.follows(deps.self) || deps.lost().length > 0)
      return;
    for (const change of [...record.changing, ...unnamed(record)]) {
      if (busy.has(change.service)) continue;
      const { promise, resolve } = Promise.withResolvers<void>();
      busy.set(change.service, promise);
      void carryOut(change).finally(resolve);
    }
  }

  /** Services that neither cluster.xml nor the record's changes name: the ledger is older than the file. */
  function unnamed({ changing: named }: ConfigRecord): readonly ChangingService[] {
    const ids = new Set(named.map(({ service }) => service));
    const retired = deps.retired().filter((id) => !ids.has(id) && find(id) === undefined);
    return retired.map((service) => {
      const removed = { service, what: 'removed', stops: [] } as const;
      return service.startsWith('vm:') ? { ...removed, leave: true } : removed;
    });
  }

  return {
    look,
    heldBack,
    unclear: (id) => (deps.services().inDoubt(id) ? unclear.get(id) : undefined),
    gaveUp,
    async pause() {
      paused = true;
      while (busy.size > 0) await Promise.all(busy.values());
    },
    resume() {
      paused = false;
      look();
    },
    stop() {
      stopped = true;
      timer?.();
    },
  };
}

function byId(config: ClusterConfig): {
  readonly config: ClusterConfig;
  readonly services: ReadonlyMap<string, ServiceConfig>;
} {
  return { config, services: new Map(config.services.map((service) => [service.id, service])) };
}
