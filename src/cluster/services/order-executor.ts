/**
 * Executes the coordinator's commands on this node's services, and reports their states and failures. Commands are
 * accepted only from the coordinator of this node's active view.
 */
import type { Cancel } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { isChanging } from '#src/cluster/ledger/config-record.ts';
import { inMaintenance, isUnmanaged } from '#src/cluster/ledger/directive-records.ts';
import { isServiceKey, serviceEntry } from '#src/cluster/ledger/records.ts';
import type { MigrationTarget } from '#src/config/agent.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { sameEpoch } from '#src/membership/epoch.ts';
import { newRecords, nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, Member, NodeId, ServiceReport } from '#src/membership/types.ts';
import type { LocalServices, TreeResult } from '#src/resources/node/local-types.ts';
import { treeFailure } from '#src/resources/node/tree-runner.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { LocalState, ServiceEntry } from '#src/resources/service-entry.ts';
import { type Operation, setFlags } from '#src/wire/frame-types.ts';
import type { Reply, Request } from '#src/wire/frames.ts';
import { createForcedOffReports } from './forced-off-reports.ts';
import { createPartReports } from './part-reports.ts';

export interface OrderExecutorDeps
  extends Pick<NodeContext, 'clock' | 'log' | 'emit' | 'nodeName' | 'self' | 'boot' | 'sendReport'> {
  readonly agreement: () => Agreement;
  readonly local: LocalServices;
  readonly services: () => readonly string[];
  readonly target: (node: NodeId) => MigrationTarget | undefined;
  /** See StallCheck.confirmed. */
  readonly confirmed: () => Promise<void> | undefined;
  readonly restarting: () => boolean;
  /** Why all starts are forbidden on this node, if they are. */
  readonly forbidsStart: () => string | undefined;
  /** Why the service cannot start with the current configuration: another service still holds one of its resources. */
  readonly heldBack: (service: string) => string | undefined;
}

export interface OrderExecutor {
  /** Drops queued commands and reports the state of every service. See AgreementHost.report. */
  report(): readonly ServiceReport[];
  /** Executes a command from the member `from`. Never rejects. */
  perform(from: Member, command: Extract<Request, { type: 'perform' }>): Promise<Reply>;
  /** Applies the ledger's record of which services run here and which are frozen. */
  follow(): void;
  /** Reports a failed monitor to the coordinator. */
  failed(service: string, resource: string, reason: string, poweredOff?: true): void;
  /**
   * Whether this node is certain that it owns the service, and may therefore restart its resources without a command.
   */
  mayRestartResources(service: string): boolean;
  /** Whether a start that is in progress may make another attempt, although its view may have ended. */
  mayRepeatStart(service: string): boolean;
  /** Why this node cannot trust its own state enough to start anything. Undefined if it can. */
  doubts(): string | undefined;
  /** Reports to the coordinator if the resources that are down here differ from those listed in the ledger. */
  partsChanged(): void;
  /** Reports to the coordinator that a stop has destroyed a guest. */
  forcedOff(service: string, reason: string): void;
}

type PerformRequest = Extract<Request, { type: 'perform' }>;

const RESEND_MS = 1_000;

export function createOrderExecutor(deps: OrderExecutorDeps): OrderExecutor {
  const { self, local, log, clock } = deps;
  const failures = new Map<
    string,
    { readonly resource: string; readonly reason: string; readonly poweredOff?: true }
  >();
  const adopted = new Set<string>();
  let followed: Ledger = new Map();
  let sending = false;
  let cancelResend: Cancel = () => {};
  const parts = createPartReports(deps, adopted);
  const forcedOff = createForcedOffReports(deps);

  function refuse(reason: string, isStart = false): Reply {
    if (isStart) log.debug({ startsHeldBack: reason }, 'refusing a start command');
    return { type: 'refused', reason, promised: deps.agreement().highestEpoch };
  }

  /**
   * The command's ledger version is ignored. A command is sent only after all members have stored its decision, which
   * `unfounded` verifies, so any change that this node still lacks is unrelated.
   */
  function objection(from: Member, epoch: Epoch): string | undefined {
    if (deps.restarting()) return 'the daemon is restarting';
    return deps.agreement().obeys(from, epoch) ? undefined : 'not the coordinator of the active view';
  }

  function probedTarget(node: NodeId): MigrationTarget | undefined {
    const target = deps.target(node);
    const isMember = deps.agreement().activeView?.members.some(({ id }) => id === node) !== false;
    return isMember ? target : target && { ...target, isAbsent: true };
  }

  async function execute({ service, operation, epoch, target }: PerformRequest): Promise<Reply> {
    if (operation === 'probe') {
      const entry = serviceEntry(deps.agreement().ledger, service);
      const target = entry?.owner === self ? entry.migration?.to : undefined;
      const found = await (entry?.state === 'migrating'
        ? local.locate(service, target === undefined ? undefined : probedTarget(target))
        : local.probeAsOrdered(service));
      return { type: 'performed', epoch, ok: true, ...found };
    }
    if (operation === 'release') {
      local.release(service);
      return { type: 'performed', epoch, ok: true, reason: '', state: local.localState(service) };
    }
    const result = await executeQueued(service, operation, target ?? 0);
    // The report must precede the reply, which completes the operator's command.
    const report = forcedOff.sending(service);
    if (report !== undefined) await report;
    // The operation was not attempted, so it has not failed and the coordinator may retry.
    if (!result.ok && result.dropped) return refuse(result.reason, operation === 'start');
    const reply = { type: 'performed', epoch, state: local.localState(service) } as const;
    if (result.ok) return { ...reply, ...result, reason: '' };
    const flags = setFlags(result, ['movedAway', 'diskInUse', 'leftRunning']);
    return { ...reply, ok: false, reason: result.reason, ...flags };
  }

  function executeQueued(
    service: string,
    operation: Exclude<Operation, 'probe' | 'release'>,
    to: NodeId,
  ): Promise<TreeResult> {
    switch (operation) {
      case 'lend':
        return local.lend(service);
      case 'prepare':
        return local.prepare(
          service,
          deps.target(serviceEntry(deps.agreement().ledger, service)?.owner ?? 0),
        );
      case 'migrate': {
        const target = deps.target(to);
        if (target === undefined)
          return Promise.resolve(treeFailure(`node ${to} is not listed in the local cluster.xml`));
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
        return local.stop(service, true);
    }
  }

  async function reportFailures(): Promise<void> {
    if (sending) return;
    sending = true;
    for (const [service, failure] of failures) {
      const agreement = deps.agreement();
      const epoch = agreement.activeView?.epoch;
      const entry = serviceEntry(agreement.ledger, service);
      if (entry === undefined || entry.owner !== self || entry.state !== 'started') {
        // The coordinator has acted on the failure, or this node no longer owns the service.
        if (epoch !== undefined) failures.delete(service);
        continue;
      }
      if (epoch !== undefined) await deps.sendReport({ type: 'report', epoch, service, ...failure });
    }
    sending = false;
    // A report can be lost when a view ends, so failures are resent until the ledger shows a reaction.
    cancelResend();
    if (failures.size > 0) cancelResend = clock.after(RESEND_MS, () => void reportFailures());
  }

  /**
   * The state to report. A migrating service can arrive or leave at any time, so it is `may-run` until a probe has
   * located it. This does not apply if this node has rebooted since it was last a member.
   */
  function stateForReport(service: string): LocalState {
    const { ledger } = deps.agreement();
    const entry = serviceEntry(ledger, service);
    const sameBoot = nodeRecord(ledger, self).incarnation?.boot === deps.boot;
    const isUnclear = entry?.state === 'migrating' || entry?.state === 'checking';
    if (isUnclear && mayRunOn(entry).includes(self) && sameBoot) return 'may-run';
    return local.localState(service);
  }

  /** Why the ledger does not justify a command that starts or migrates the service. Undefined if it does. */
  function unfounded({ service, operation, target }: PerformRequest): string | undefined {
    const { ledger } = deps.agreement();
    const entry = serviceEntry(ledger, service);
    const mine = entry?.owner === self;
    switch (operation) {
      case 'start':
        return mine && entry.state === 'starting'
          ? undefined
          : 'the service is not recorded as starting on this node';
      case 'start-changed':
        return mine && entry.state === 'started'
          ? undefined
          : 'the service is not recorded as running on this node';
      case 'prepare':
        if (entry?.state !== 'migrating' || entry.migration?.to !== self)
          return 'the service is not recorded as migrating to this node';
        // The service still runs with an older configuration on the source, but would be treated as up to date here.
        return isChanging(ledger, service)
          ? 'the new cluster.xml must be applied to the service first'
          : undefined;
      case 'lend':
        return mine && entry.state === 'migrating'
          ? undefined
          : 'the service is not recorded as migrating from this node';
      case 'migrate':
        if (entry?.migration?.canceled !== undefined) return 'the migration was canceled';
        return mine && entry.state === 'migrating' && entry.migration?.to === target
          ? undefined
          : 'the service is not recorded as migrating from this node to that target';
      case 'resume':
      case 'keep-paused':
        return entry?.migration?.to === self
          ? undefined
          : 'no migration of the service to this node is recorded';
      default:
        return undefined;
    }
  }

  function followService(id: string, ledger: Ledger): void {
    const entry = serviceEntry(ledger, id);
    if (entry === undefined) return;
    local.setFrozen(id, isUnmanaged(ledger, id));
    const here = entry.state === 'started' && entry.owner === self;
    // A second adoption would restart the monitoring and treat a failed service as running.
    if (here && !adopted.has(id)) local.adopt(id, entry.partial);
    if (here) adopted.add(id);
    else adopted.delete(id);
    // A migration is aborted if its target is lost or gone. libvirt may take minutes to detect a dead host, and would
    // move the guest to a host without a daemon.
    const isTargetLost = nodeRecord(ledger, entry.migration?.to ?? self).standing === 'lost';
    if (entry.state !== 'migrating' || entry.migration?.canceled !== undefined || isTargetLost)
      local.breakOff(id);
    // A service that this node does not own is released. It is not monitored here, so a report could otherwise still
    // show it as running after it has stopped.
    if (!mayRunOn(entry).includes(self)) local.release(id);
  }

  /** The entry of the service, if this node is certain that it is the owner and may start resources. */
  function certainlyOwned(service: string): ServiceEntry | undefined {
    const { activeView, ledger } = deps.agreement();
    if (activeView === undefined || deps.restarting()) return undefined;
    if (deps.confirmed() !== undefined || deps.forbidsStart() !== undefined) return undefined;
    const entry = serviceEntry(ledger, service);
    return entry?.owner === self ? entry : undefined;
  }

  return {
    report() {
      local.dropQueued();
      return deps.services().map((service) => ({ service, state: stateForReport(service), reason: '' }));
    },
    async perform(from, command) {
      await deps.confirmed();
      const wrong = objection(from, command.epoch) ?? unfounded(command);
      if (wrong !== undefined) return refuse(wrong, command.operation === 'start');
      const { operation } = command;
      const starts = operation === 'start' || operation === 'start-changed' || operation === 'prepare';
      // A new configuration may have become active after the command was sent.
      const forbidden = starts ? (deps.forbidsStart() ?? deps.heldBack(command.service)) : undefined;
      if (forbidden !== undefined) return refuse(forbidden, true);
      const reply = await execute(command);
      const still = deps.agreement().activeView;
      if (!sameEpoch(still?.epoch, command.epoch))
        log.debug({ service: command.service }, 'a command outlived its view');
      return reply;
    },
    follow() {
      const { ledger, activeView } = deps.agreement();
      if (activeView === undefined) return;
      const changed = newRecords(followed, ledger).map(({ key }) => key);
      if (inMaintenance(ledger) !== inMaintenance(followed))
        for (const id of ledger.keys()) if (isServiceKey(id)) local.setFrozen(id, isUnmanaged(ledger, id));
      followed = ledger;
      for (const id of new Set([...changed.filter(isServiceKey), ...local.inUse(inMaintenance(ledger))]))
        followService(id, ledger);
      for (const id of adopted) if (!ledger.has(id)) adopted.delete(id);
      local.prerequisites.check();
      parts.check();
      forcedOff.follow();
    },
    failed(service, resource, reason, poweredOff) {
      failures.set(service, { resource, reason, ...(poweredOff && { poweredOff }) });
      void reportFailures();
    },
    doubts() {
      if (deps.agreement().activeView === undefined) return 'this node is not currently a cluster member';
      if (deps.restarting()) return 'picketd is about to restart';
      if (deps.confirmed() !== undefined)
        return 'this node has stalled and has not confirmed its membership yet';
      return deps.forbidsStart();
    },
    mayRestartResources(service) {
      const { state, graceful } = certainlyOwned(service) ?? {};
      return state === 'started' || (state === 'stopping' && graceful === true);
    },
    mayRepeatStart(service) {
      const { state, after } = certainlyOwned(service) ?? {};
      // A new view records a start in progress as `checking`.
      return (state === 'starting' || state === 'checking') && after === undefined;
    },
    partsChanged: parts.check,
    forcedOff: forcedOff.add,
  };
}
