/**
 * Carries out the coordinator's orders on this node's services, reports what runs here, and tells the coordinator when
 * something failed. Only the coordinator of this node's active view is obeyed.
 */

import type { MigrationTarget } from '#src/agents/agent.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isChanging } from '#src/cluster/ledger/config-record.ts';
import { isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { isServiceKey, serviceEntry } from '#src/cluster/ledger/records.ts';
import type { Cancel } from '#src/host/ports.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, Member, NodeId, ServiceReport } from '#src/membership/types.ts';
import type { LocalServices, TreeResult } from '#src/resources/node/local-types.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { LocalState } from '#src/resources/service-entry.ts';
import type { Operation } from '#src/wire/frame-types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { createPartReports } from './part-reports.ts';

export interface OrderExecutorDeps extends Pick<NodeContext, 'clock' | 'log'> {
  readonly self: NodeId;
  readonly boot: string;
  readonly agreement: () => Agreement;
  readonly local: LocalServices;
  readonly services: () => readonly string[];
  readonly target: (node: NodeId) => MigrationTarget | undefined;
  /** Tells the coordinator; resolves with false when it could not be told. */
  readonly tell: (report: Extract<Request, { type: 'report' }>) => Promise<boolean>;
  /** See StallCheck.confirmed. */
  readonly confirmed: () => Promise<void> | undefined;
  readonly restarting: () => boolean;
  /** Why nothing may be started here, whoever orders it. */
  readonly forbidsStart: () => string | undefined;
  /** Why the service may not start with the configuration in use: another one still has a resource of it. */
  readonly heldBack: (service: string) => string | undefined;
}

export interface OrderExecutor {
  /** Forgets queued orders and reports the state of every service; see AgreementHost.report. */
  report(): readonly ServiceReport[];
  /** Carries out an order of the member `from`. Never rejects. */
  perform(from: Member, order: Extract<Request, { type: 'perform' }>): Promise<Reply>;
  /** Applies the ledger: what runs here, and what is frozen. */
  follow(): void;
  /** Tells the coordinator that a monitor failed here. */
  failed(service: string, resource: string, reason: string): void;
  /** Whether this node may restart resources of that service without an order: it owns it, and has no doubt of that. */
  mayMend(service: string): boolean;
  /** Why this node may start nothing on its own knowledge; undefined when it may trust that. */
  doubts(): string | undefined;
  /** Tells the coordinator when other parts of a service here are down than the ledger says. */
  partsChanged(): void;
}

type PerformRequest = Extract<Request, { type: 'perform' }>;

const TELL_AGAIN_MS = 1_000;

export function createOrderExecutor(deps: OrderExecutorDeps): OrderExecutor {
  const { self, local, log, clock } = deps;
  const failures = new Map<string, { readonly resource: string; readonly reason: string }>();
  const adopted = new Set<string>();
  let telling = false;
  let again: Cancel = () => {};
  const parts = createPartReports(deps);

  function refuse(reason: string, isStart = false): Reply {
    if (isStart) log.debug({ startsHeldBack: reason }, 'an order to start is refused');
    return { type: 'refused', reason, promised: deps.agreement().highestEpoch };
  }

  /**
   * The order's ledger version is ignored. An order is sent only after all members have stored its decision, which
   * `unfounded` verifies, so a change that this node still lacks is about something else.
   */
  function objection(from: Member, epoch: Epoch): string | undefined {
    if (deps.restarting()) return 'the daemon restarts';
    return deps.agreement().obeys(from, epoch) ? undefined : 'not the coordinator of the active view';
  }

  async function carryOut({ service, operation, epoch, target }: PerformRequest): Promise<Reply> {
    if (operation === 'probe') {
      const entry = serviceEntry(deps.agreement().ledger, service);
      const target = entry?.owner === self ? entry.migration?.to : undefined;
      const found = await (entry?.state === 'migrating'
        ? local.locate(service, target === undefined ? undefined : deps.target(target))
        : local.probeAsOrdered(service));
      return { type: 'performed', epoch, ok: true, ...found };
    }
    if (operation === 'release') {
      local.release(service);
      return { type: 'performed', epoch, ok: true, reason: '', state: local.localState(service) };
    }
    const result = await carryOutInTurn(service, operation, target ?? 0);
    // Nothing has been tried, so nothing has failed: the coordinator may ask again.
    if (!result.ok && result.dropped) return refuse(result.reason, operation === 'start');
    const reason = result.ok ? '' : result.reason;
    const moved = !result.ok && result.movedAway && { movedAway: true as const };
    return { type: 'performed', epoch, ok: result.ok, reason, state: local.localState(service), ...moved };
  }

  function carryOutInTurn(
    service: string,
    operation: Exclude<Operation, 'probe' | 'release'>,
    to: NodeId,
  ): Promise<TreeResult> {
    switch (operation) {
      case 'lend':
        return local.lend(service);
      case 'prepare':
        return local.prepare(service);
      case 'migrate': {
        const target = deps.target(to);
        if (target === undefined) return Promise.resolve(unknownTarget(to));
        failures.delete(service);
        return local.migrate(service, target);
      }
      case 'resume':
      case 'keep-paused':
      case 'pause':
        return local.control(service, operation);
      case 'convalesce':
        return local.convalesce(service);
      case 'stop-changed':
      case 'start-changed':
        return local.change(service, operation);
      case 'start':
        failures.delete(service);
        return local.start(service);
      case 'stop':
        failures.delete(service);
        return local.stop(service);
    }
  }

  async function tellAll(): Promise<void> {
    if (telling) return;
    telling = true;
    for (const [service, failure] of failures) {
      const agreement = deps.agreement();
      const epoch = agreement.activeView?.epoch;
      const entry = serviceEntry(agreement.ledger, service);
      if (entry === undefined || entry.owner !== self || entry.state !== 'started') {
        // The coordinator has acted on the failure, or somebody else decides now.
        if (epoch !== undefined) failures.delete(service);
        continue;
      }
      if (epoch !== undefined) await deps.tell({ type: 'report', epoch, service, ...failure });
    }
    telling = false;
    // Failures are told again until the ledger shows that the coordinator knows: a report may be lost with a view.
    again();
    if (failures.size > 0) again = clock.after(TELL_AGAIN_MS, () => void tellAll());
  }

  /**
   * State of the service for a report: `may-run` while it migrates, as it may come or go at any time, and until a look
   * has settled where it is. Not in a boot that was never a member while it migrated.
   */
  function stateForReport(service: string): LocalState {
    const { ledger } = deps.agreement();
    const entry = serviceEntry(ledger, service);
    const sameBoot = nodeRecord(ledger, self).incarnation?.boot === deps.boot;
    const isUnclear = entry?.state === 'migrating' || entry?.state === 'checking';
    if (isUnclear && mayRunOn(entry).includes(self) && sameBoot) return 'may-run';
    return local.localState(service);
  }

  /** Why the ledger does not justify an order that starts the service here or migrates it; undefined when it does. */
  function unfounded({ service, operation, target }: PerformRequest): string | undefined {
    const { ledger } = deps.agreement();
    const entry = serviceEntry(ledger, service);
    const mine = entry?.owner === self;
    switch (operation) {
      case 'start':
        return mine && entry.state === 'starting' ? undefined : 'the ledger does not say that it starts here';
      case 'start-changed':
        return mine && entry.state === 'started' ? undefined : 'the ledger does not say that it runs here';
      case 'prepare':
        if (entry?.state !== 'migrating' || entry.migration?.to !== self)
          return 'the ledger does not say that it migrates to this node';
        // The service still runs with an older config version there, and would count as up to date here.
        return isChanging(ledger, service) ? 'it has to follow the new cluster.xml first' : undefined;
      case 'lend':
        return mine && entry.state === 'migrating'
          ? undefined
          : 'the ledger does not say that it migrates from here';
      case 'migrate':
        return mine && entry.state === 'migrating' && entry.migration?.to === target
          ? undefined
          : 'the ledger does not say that it migrates from here to that node';
      case 'resume':
      case 'keep-paused':
        return entry?.migration?.to === self ? undefined : 'the ledger has no migration of it to this node';
      default:
        return undefined;
    }
  }

  function followService(id: string, ledger: Ledger): void {
    const entry = serviceEntry(ledger, id);
    if (entry === undefined) return;
    local.setFrozen(id, isUnmanaged(ledger, id));
    const here = entry.state === 'started' && entry.owner === self;
    // Adopted once: again would restart the monitoring, and count a failed service as running.
    if (here && !adopted.has(id)) local.adopt(id, entry.partial);
    if (here) adopted.add(id);
    else adopted.delete(id);
    // The migration's target is gone for good. libvirt may take minutes to notice, and nothing is monitored meanwhile.
    if (entry.state !== 'migrating') local.breakOff(id);
    // Services that this node does not own are not monitored: a report could call one running that is gone.
    if (!mayRunOn(entry).includes(self)) local.release(id);
  }

  return {
    report() {
      local.dropQueued();
      return deps.services().map((service) => ({ service, state: stateForReport(service), reason: '' }));
    },
    async perform(from, order) {
      await deps.confirmed();
      const wrong = objection(from, order.epoch) ?? unfounded(order);
      if (wrong !== undefined) return refuse(wrong, order.operation === 'start');
      const { operation } = order;
      const starts = operation === 'start' || operation === 'start-changed' || operation === 'prepare';
      // A new configuration may have come in force after the order had left.
      const forbidden = starts ? (deps.forbidsStart() ?? deps.heldBack(order.service)) : undefined;
      if (forbidden !== undefined) return refuse(forbidden, true);
      const reply = await carryOut(order);
      const still = deps.agreement().activeView;
      if (!sameEpoch(still?.epoch, order.epoch))
        log.debug({ service: order.service }, 'an order outlived its view');
      return reply;
    },
    follow() {
      const { ledger, activeView } = deps.agreement();
      if (activeView === undefined) return;
      for (const id of ledger.keys()) if (isServiceKey(id)) followService(id, ledger);
      for (const id of adopted) if (!ledger.has(id)) adopted.delete(id);
      local.groundwork.check();
      parts.check();
    },
    failed(service, resource, reason) {
      failures.set(service, { resource, reason });
      void tellAll();
    },
    doubts() {
      if (deps.agreement().activeView === undefined) return 'this node is in no view of the cluster now';
      if (deps.restarting()) return 'picketd is about to restart';
      if (deps.confirmed() !== undefined) return 'this node stood still, and is not sure of its view';
      return deps.forbidsStart();
    },
    mayMend(service) {
      const { activeView, ledger } = deps.agreement();
      const entry = serviceEntry(ledger, service);
      if (activeView === undefined || deps.restarting()) return false;
      if (deps.confirmed() !== undefined || deps.forbidsStart() !== undefined) return false;
      return entry?.state === 'started' && entry.owner === self;
    },
    partsChanged: parts.check,
  };
}

function unknownTarget(node: NodeId): TreeResult {
  const reason = `cluster.xml here has no node ${node}`;
  return { ok: false, reason, dropped: false };
}
