/** This node's duties as coordinator of one view: fence lost nodes, then run the services. Discarded with the view. */

import type { Cancel } from '#src/base/ports.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { ConfigCoordinator } from '#src/cluster/config/coordinator.ts';
import { createRepairCheck } from '#src/cluster/coordinator/repairs.ts';
import { createClusterHealth } from '#src/cluster/health/cluster-health.ts';
import { createClusterMemory } from '#src/cluster/health/cluster-memory.ts';
import { createClusterPrerequisites } from '#src/cluster/health/cluster-prerequisites.ts';
import { createMemberFacts, type MemberFacts } from '#src/cluster/health/member-facts.ts';
import { whyCopiesDiffer } from '#src/cluster/ledger/difference-records.ts';
import { createDirectives } from '#src/cluster/ledger/directives.ts';
import { whyCannotStart } from '#src/cluster/ledger/fitness-records.ts';
import { heldReason } from '#src/cluster/ledger/held-nodes.ts';
import { isIdle } from '#src/cluster/ledger/idle-nodes.ts';
import type { Doubt } from '#src/cluster/ledger/merge-view.ts';
import { faultText, regainedByMove } from '#src/cluster/ledger/network-records.ts';
import { settleReboots } from '#src/cluster/ledger/reboot-records.ts';
import { guestBeingCopied } from '#src/cluster/ledger/snapshot-records.ts';
import type { CoordinatorParts } from '#src/cluster/operations/coordinator-parts.ts';
import { createRebootCoordinator } from '#src/cluster/operations/reboot/coordinator.ts';
import { createStopFailures } from '#src/cluster/operations/reset/stop-failures.ts';
import {
  createShutdownCoordinator,
  SHUTTING_DOWN,
  type ShutdownCoordinator,
} from '#src/cluster/operations/shutdown/coordinator.ts';
import type { ShutdownDeadline } from '#src/cluster/operations/shutdown/deadline.ts';
import { createServiceController } from '#src/cluster/services/controller.ts';
import { createDrain } from '#src/cluster/services/drain.ts';
import type { Perform } from '#src/cluster/services/migration-runner.ts';
import { watchOrphanedMigrations } from '#src/cluster/services/orphaned-migrations.ts';
import { createReturns } from '#src/cluster/services/returns.ts';
import { headStartOf } from '#src/cluster/services/start-batches.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { nodeKey, nodeRecord } from '#src/membership/ledger.ts';
import { MISSED_KEEPALIVES } from '#src/membership/peer-machine.ts';
import type { QuorumVerdict } from '#src/membership/quorum.ts';
import type { NodeId, NodeRecord } from '#src/membership/types.ts';
import { canMoveExternally, migratableAmong, mustLend } from '#src/resources/migratable.ts';
import { isOverdue } from '#src/resources/rules/unmanaged.ts';
import { createViewFences, type ViewFencesDeps } from './fences.ts';
import { partitionWarning } from './partition-warning.ts';
import { createSparing, type SparingDeps } from './sparing.ts';

export interface CoordinatorDeps
  extends ViewFencesDeps,
    Pick<NodeContext, 'log'>,
    Pick<SparingDeps, 'storageAwaitsFence' | 'silentNetworks'> {
  /** Unlike `ledger`, this includes the changes since the view was formed. */
  readonly currentLedger: NodeContext['ledger'];
  readonly doubts: readonly Doubt[];
  readonly agents: AgentRegistry;
  /** Sends a service command to a member. `target` is the destination of a migration. */
  readonly perform: Perform;
  /** Reports why a migration has not finished yet, for the status. */
  readonly reportMigrationProgress: (service: string, text: string) => void;
  readonly leaving: () => ReadonlySet<NodeId>;
  readonly toLeave: () => ReadonlySet<NodeId>;
  readonly shutdownDeadline: Pick<ShutdownDeadline, 'remaining' | 'isHalfOver'>;
  /** Nodes whose daemon is restarting or cannot write its ledger. No service starts while the cluster waits for them. */
  readonly held: () => readonly NodeId[];
  /** Describes a node that is recorded as off but still sends heartbeats. No service starts while there is one. */
  readonly falseFence: () => string | undefined;
  readonly configuration: Pick<ConfigCoordinator, 'startsBlocked' | 'heldBack' | 'notReady' | 'isChanging'>;
}

export interface Coordinator extends CoordinatorParts {
  /** Sends a service command to a member; see ClusterRpc.order. */
  readonly perform: CoordinatorDeps['perform'];
  readonly facts: Pick<MemberFacts, 'store'>;
  /** Resolves with whether the record was committed. */
  store(key: string, value: unknown): Promise<boolean>;
  /** Must be called when the known differences between DRBD copies have changed. */
  differencesChanged(): void;
  /** The name of a lost node whose fence has been postponed. See sparing.ts. */
  spared(): string | undefined;
  /** Why no optional move may begin now. */
  movesBlocked(): string | undefined;
  /** Stops this view's work. Resolves when all of its fence agents have exited. */
  stop(): Promise<void>;
}

export function createCoordinator(deps: CoordinatorDeps): Coordinator {
  const { self, view, config, ledger, clock } = deps;
  const members = new Set(view.members.map((member) => member.id));
  const nodeName = (id: NodeId): string => nameOfNode(config().nodes, id);
  /** Members whose departure is being recorded. They can no longer cancel it, so no service is placed on them. */
  const gone = new Set<NodeId>();
  let stopped = false;
  let again = evaluateAfterMissedHeartbeats();

  /**
   * Whether this view has quorum, which it needs to fence and start services. It must have had quorum when it was
   * formed, and must still have it.
   */
  const verdict = (): QuorumVerdict => deps.quorum.verdict(view);

  /**
   * A node that sent heartbeats until it was powered off looks falsely fenced (`falseFence`), which blocks starts until
   * it has missed a few heartbeats. This reevaluates the services after that time.
   */
  function evaluateAfterMissedHeartbeats(): Cancel {
    return clock.after(MISSED_KEEPALIVES * config().heartbeat.keepalive + 1, () => services.evaluate());
  }

  function decisionsBlocked(): string | undefined {
    const { quorate, reason } = verdict();
    return quorate ? deps.falseFence() : `no quorum: ${reason}`;
  }

  function startsBlocked(inPlace = false): string | undefined {
    if (shutdown.current() !== undefined) return SHUTTING_DOWN;
    const doubt = decisionsBlocked();
    if (doubt !== undefined) return doubt;
    // A service that was stopped and is restarting on the same node cannot be running on an absent node.
    const absent = inPlace ? undefined : absentNodes();
    return absent ?? directives.startsBlocked(inPlace) ?? deps.configuration.startsBlocked();
  }

  /** The lost nodes that may be running services. */
  const awaited = (): readonly NodeId[] => fences.lost().filter((id) => !isIdle(ledger, id));

  function absentNodes(): string | undefined {
    const held = deps.held().filter((id) => !isIdle(ledger, id));
    if (held.length > 0) return heldReason(held, ledger, nodeName);
    const lost = awaited();
    if (lost.length === 0) return undefined;
    return `${lost.map(nodeName).join(', ')} ${lost.length === 1 ? 'is' : 'are'} lost and not fenced yet`;
  }

  /**
   * Why moves are blocked: a member may already be dead, so a service that is stopped now may have nowhere to start.
   */
  function missed(): string | undefined {
    const longest = MISSED_KEEPALIVES * config().heartbeat.keepalive;
    const silent = [...members].find(
      (id) => id !== self && (deps.membership.peer(id)?.silentFor ?? Infinity) > longest,
    );
    return silent === undefined ? undefined : `${nodeName(silent)} has missed heartbeats`;
  }

  const { fences, selfFences } = createViewFences({
    ...deps,
    nodeName,
    whySpared: (node) => whySpared(node),
    isStopped: () => stopped,
    fenced: (node, why) => {
      // The power-on is scheduled only after this callback has returned.
      void Promise.resolve().then(shutdown.leaveFencedOff);
      services.ownerGone(node, why);
      services.evaluate();
      again();
      again = evaluateAfterMissedHeartbeats();
    },
    powerOnAfter: () => headStartOf(config().services.map(({ id }) => services.entry(id))),
  });

  const directives = createDirectives({ ledger, submit: deps.submit, changed: () => restricted() });

  const facts = createMemberFacts({ ...deps, changed: factsChanged });
  const health = createClusterHealth(deps, facts);
  const prerequisites = createClusterPrerequisites(deps, facts);
  const memory = createClusterMemory(deps, facts);

  const shutdown: ShutdownCoordinator = createShutdownCoordinator({
    ...deps,
    services: () => services,
    directives,
    fences,
    deadline: deps.shutdownDeadline,
    quorate: () => verdict().quorate,
  });

  const services = createServiceController({
    ...deps,
    shutdown,
    memory: memory.of,
    awaitsMemory: (service) => canMoveExternally(service, deps.agents) && memory.isAwaited(service.id),
    unhealthy: health.finding,
    healthySince: health.since,
    difference,
    networks: health.networks,
    storageFault: health.storageFault,
    isUnfit: (node, service) =>
      whyCannotStart(deps.currentLedger(), view, node, service.id) !== undefined &&
      canMoveExternally(service, deps.agents),
    isBeingCopied: ({ id }) => guestBeingCopied(deps.currentLedger(), (one) => one === id) !== undefined,
    evacuationReason: (service, from, to) => networkLoss(service, from, to) ?? diskLoss(service, from),
    migratable: (service) => migratableAmong(config().services, service, deps.agents),
    canMoveExternally: (service) => canMoveExternally(service, deps.agents),
    mustLend: (service) => mustLend(service, deps.agents),
    startsBlocked,
    missed,
    nodes: () => config().nodes,
    members,
    memberSince: new Map([...members].map((id) => [id, nodeRecord(ledger, id).since])),
    leaving: () => new Set([...deps.leaving(), ...gone]),
    standby: directives.standbyText,
    hasLeft: (node) => nodeRecord(ledger, node).standing === 'left',
    // For an absent node, the absence is the only relevant reason.
    behind: (node) =>
      (members.has(node) ? deps.configuration.notReady(node) : undefined) ?? health.unfencing(node),
    almostReady: (node, service) =>
      health.unfencesNow(node) || prerequisites.isAwaited(node, service) || shutdown.isResuming(),
    unready: prerequisites.unready,
    needsPrerequisites: prerequisites.isNeeded,
    heldBack: deps.configuration.heldBack,
    isChanging: deps.configuration.isChanging,
    maintenance: () => directives.maintenance() !== undefined,
    changed,
  });

  const whySpared = createSparing({
    ...deps,
    isDownInMigration: watchOrphanedMigrations({ ...deps, members, nodeName }),
    ledger: deps.currentLedger,
    nodeName,
    lost: fences.lost,
    services,
    unready: prerequisites.unready,
    isGuest: (service) => canMoveExternally(service, deps.agents),
    isShuttingDown: () => shutdown.current() !== undefined,
    areStartsRestricted: () => directives.startsBlocked(false) !== undefined,
    networks: (service) => health.networks(self, service),
  });

  const checkRepairs = createRepairCheck({
    ...deps,
    ledger: deps.currentLedger,
    services,
    health,
    prerequisites,
  });
  const movesBlocked = (): string | undefined => startsBlocked() ?? missed();
  const returns = createReturns({
    ...deps,
    services,
    directives,
    ledger: deps.currentLedger,
    members,
    nodeName,
    movesBlocked,
  });
  const drain = createDrain({
    ...deps,
    returns,
    services,
    directives,
    members,
    startsBlocked: movesBlocked,
    changed,
  });

  /** Whether the witness would vote for the remaining nodes when others leave, or is not needed. */
  const witnessed = (): boolean => !deps.quorum.lacksWitness() || deps.quorum.isIndependent();
  const rebooting = createRebootCoordinator({
    ...deps,
    quorum: verdict,
    witnessed,
    isShuttingDown: () => shutdown.current() !== undefined,
    services,
    unready: prerequisites.unready,
    difference,
    movesBlocked,
    refresh: (): void => stopFailures.check(),
    directives,
    drain,
    nodeName,
  });
  const stopFailures = createStopFailures({
    ...deps,
    services,
    directives,
    prerequisites,
    rebooting,
    startsBlocked,
    recheck: rebooting.check,
  });

  function difference({ id }: ServiceConfig): string | undefined {
    return whyCopiesDiffer(config(), deps.currentLedger(), [id]);
  }

  function networkLoss(service: ServiceConfig, from: NodeId, to: NodeId): string | undefined {
    if (config().onNetworkLoss !== 'migrate') return undefined;
    const lost = regainedByMove(health.networks(from, service), health.networks(to, service));
    return lost && faultText(lost);
  }

  /**
   * A diskless Primary works through its peer, so its guest depends on both hosts and the replication link. Placement
   * accepts only a node with a connected, current copy, which also keeps the guest from returning before the resync.
   */
  function diskLoss(service: ServiceConfig, from: NodeId): string | undefined {
    const { copy } = prerequisites.unready(from, service);
    if (copy?.fault === 'diskless') return `DRBD ${copy.resource} has no local disk`;
    // A guest on a hung disk cannot migrate, and the node is fenced only after its other guests have left.
    const hung = prerequisites.hungOn(from);
    const isBlocking =
      !hung.includes(service.id) &&
      hung.some(
        (id) => services.entry(id)?.owner === from && services.index.find(id)?.instanceOf === undefined,
      );
    return isBlocking ? 'the data disk of another service hangs' : undefined;
  }

  function retryRepaired(): void {
    if (!stopped) checkRepairs();
  }

  function factsChanged(affectsPlacement: boolean): void {
    retryRepaired();
    if (affectsPlacement) services.evaluate();
  }

  function changed(): void {
    deps.changed();
    retryRepaired();
    // Reboots are checked first, because a node that cannot be rebooted does not need to be drained.
    rebooting.check();
    drain.check();
    returns.check();
  }

  function restricted(): void {
    doOverdue();
    services.evaluate();
    changed();
  }

  /** Thaws services whose events were deferred by maintenance. */
  function doOverdue(): void {
    if (directives.maintenance() !== undefined) return;
    for (const { id } of services.index.where(isOverdue)) services.apply(id, { type: 'thaw' });
  }

  fences.begin();
  if (verdict().quorate) selfFences.begin();
  services.begin();
  doOverdue();
  if (verdict().quorate) {
    const nodes = config().nodes.map(({ id }) => id);
    for (const [key, directive] of settleReboots(ledger, nodes, view.members, clock.wall()))
      directives.update(key, directive);
  }
  rebooting.check();
  drain.check();
  returns.check();

  return {
    view,
    fences,
    services,
    perform: deps.perform,
    facts,
    store: (key, value) => deps.submit(new Map([[key, value]])),
    differencesChanged() {
      if (!stopped) restricted();
    },
    directives,
    drain,
    returns,
    rebooting,
    shutdown,
    annotate: (result) =>
      partitionWarning(result, { config: config(), view, quorum: verdict(), lost: fences.lost() }),
    quorum: verdict,
    decisionsBlocked,
    startsBlocked,
    movesBlocked,
    spared: () => awaited().filter(fences.isSpared).map(nodeName)[0],
    recordLeft(node) {
      if (stopped) return Promise.resolve(false);
      gone.add(node);
      const { incarnation, predecessors, idle } = nodeRecord(ledger, node);
      const record: NodeRecord = {
        standing: 'left',
        incarnation,
        ...(predecessors && { predecessors }),
        ...(idle && { idle }),
        since: clock.wall(),
        why: 'left the cluster cleanly',
      };
      return deps.submit(new Map([[nodeKey(node), record]]));
    },
    stop() {
      stopped = true;
      again();
      services.stop();
      facts.stop();
      drain.stop();
      returns.stop();
      rebooting.stop();
      shutdown.stop();
      stopFailures.stop();
      selfFences.stop();
      return fences.stop();
    },
  };
}
