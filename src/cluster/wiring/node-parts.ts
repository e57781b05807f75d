/** Constructs the parts of a node and connects them. A callback may refer to a part that is constructed later. */

import type { WitnessStatus } from '#src/api/types/status.ts';
import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import { skip } from '#src/cluster/base/guard.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { createPublisher } from '#src/cluster/base/publisher.ts';
import { createDirectiveCommands, type DirectiveCommands } from '#src/cluster/commands/directive-commands.ts';
import { createNodeCommands, type NodeCommands } from '#src/cluster/commands/node-commands.ts';
import { createPlannedMoves, type PlannedMoves } from '#src/cluster/commands/planned-moves.ts';
import { createWaiver, type Waiver } from '#src/cluster/commands/waiver.ts';
import { type ConfigManager, createConfigManager } from '#src/cluster/config/manager.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { createDiskManager, type DiskManager } from '#src/cluster/disks/manager.ts';
import type { DrbdController } from '#src/cluster/drbd/controller.ts';
import { guardDrbd } from '#src/cluster/drbd/start-guard.ts';
import { localEvent } from '#src/cluster/events/local-events.ts';
import { type FenceAgentRuns, fenceAgentRunsOf } from '#src/cluster/fencing/agent-runs.ts';
import { type Containment, createContainment } from '#src/cluster/fencing/containment.ts';
import { createFenceTimes, type FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import { awaitsStart, canReplace, servesNothing } from '#src/cluster/fencing/futile-hold.ts';
import { raceTermsOf } from '#src/cluster/fencing/race-terms.ts';
import { createRefutation, type Refutation } from '#src/cluster/fencing/refutation.ts';
import { grantsLease, isEchoWithheld, isRecordedAlive } from '#src/cluster/fencing/withheld-echoes.ts';
import { guardGuests } from '#src/cluster/guests/guarded-agents.ts';
import { createGuestManager, type GuestManager } from '#src/cluster/guests/manager.ts';
import { isSharedResourceWarning } from '#src/cluster/health/own-warnings.ts';
import { standbyDirective } from '#src/cluster/ledger/directive-records.ts';
import { isServiceKey } from '#src/cluster/ledger/records.ts';
import { hasMissedUpgrade } from '#src/cluster/ledger/upgrade.ts';
import { votesOf } from '#src/cluster/ledger/votes.ts';
import { createPreview, type Preview } from '#src/cluster/operations/rolling/preview.ts';
import { createShutdownCommands, type ShutdownCommands } from '#src/cluster/operations/shutdown/commands.ts';
import { createShutdownExecutor, type ShutdownExecutor } from '#src/cluster/operations/shutdown/executor.ts';
import {
  createQuorumController,
  type QuorumController,
  quorumDelegate,
} from '#src/cluster/quorum/controller.ts';
import { createSupervisor, type Supervisor } from '#src/cluster/reporter/supervisor.ts';
import { createOrderExecutor, type OrderExecutor } from '#src/cluster/services/order-executor.ts';
import {
  createRunningMigrations,
  migrationTarget,
  type RunningMigrations,
} from '#src/cluster/services/running-migrations.ts';
import type { StrayWatch } from '#src/cluster/services/stray-watch.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nameOfNode } from '#src/config/node-names.ts';
import { unfedLimit } from '#src/fencing/bmc-watchdog.ts';
import { committedLedger } from '#src/membership/ledger.ts';
import { Membership } from '#src/membership/membership.ts';
import type { MembershipConfig, MembershipDelegate } from '#src/membership/membership-types.ts';
import type { Member, NodeId } from '#src/membership/types.ts';
import type { LocalEvent, LocalServices } from '#src/resources/node/local-types.ts';
import { type Changes, createChanges } from '../base/changes.ts';
import { type ClusterRpcDeps, createClusterRpc } from '../calls/transport.ts';
import { createDaemonControl, type DaemonControl } from '../config/daemon-control.ts';
import { whyBarred } from '../fencing/barred-peers.ts';
import { createLockspaceManager, type LockspaceManager } from '../lockspaces/manager.ts';
import { createDeparture, type Departure } from '../operations/departure.ts';
import { createPlannedReboots, type PlannedReboots } from '../operations/reboot/planned-reboots.ts';
import { createRollingChanges, type RollingChanges } from '../operations/rolling/changes.ts';
import { createOperationTracker, type OperationTracker } from '../operations/tracker.ts';
import { createStrayGuard } from '../services/stray-guard.ts';
import { wireDrbd } from './drbd.ts';
import { wireLocalServices } from './local-services.ts';
import { createWatches, type Watches } from './monitors.ts';

export interface NodeHooks {
  readonly membership: Pick<
    MembershipDelegate,
    'merge' | 'viewActive' | 'viewEnded' | 'ledgerStored' | 'peerChanged' | 'peerAnnouncementChanged'
  >;
  readonly coordinator: () => Coordinator | undefined;
  readonly configChanged: (config: ClusterConfig, digest: string, added: readonly string[]) => void;
  readonly handlers: ClusterRpcDeps['handlers'];
  readonly leave: Departure['leaveWhenPossible'];
  readonly warn: (about: string, warning: Condition | undefined) => void;
  readonly warnings: () => Iterable<Condition>;
}

/** The long-lived parts of a node, which node.ts drives. */
export interface NodeParts extends Omit<NodeContext, 'membership' | 'rpc'> {
  readonly node: NodeDeps;
  readonly changes: Changes;
  readonly configManager: ConfigManager;
  readonly local: LocalServices;
  readonly membership: Membership;
  readonly rpc: ClusterRpc;
  readonly migrations: RunningMigrations;
  readonly fenceTimes: FenceTimes;
  readonly refutation: Refutation;
  readonly containment: Containment;
  readonly fences: FenceAgentRuns;
  readonly orderExecutor: OrderExecutor;
  readonly quorum: QuorumController;
  readonly daemon: DaemonControl;
  readonly preview: Preview;
  readonly operations: OperationTracker;
  readonly rolling: RollingChanges;
  readonly operators: NodeCommands;
  readonly waiver: Waiver;
  readonly reboots: PlannedReboots;
  readonly moves: PlannedMoves;
  readonly directives: DirectiveCommands;
  readonly drbd: DrbdController;
  readonly lockspaces: LockspaceManager;
  readonly guests: GuestManager;
  readonly disks: DiskManager;
  readonly findStrays: StrayWatch['scan'];
  readonly departure: Departure;
  readonly shutdown: ShutdownExecutor;
  readonly shutdownCommands: ShutdownCommands;
  readonly watches: Watches;
  readonly reports: Supervisor;
}

export function wireParts(node: NodeDeps, hooks: NodeHooks): NodeParts {
  const { incarnation, log, runDirectory } = node;
  const { id } = node.self;
  const self: Member = { id, incarnation };
  const ports = { ...node.ports, log };
  const { clock } = ports;
  const changes = createChanges(clock);
  const config = (): ClusterConfig => configManager.managed;
  const base: Omit<NodeContext, 'publisher'> = {
    self: id,
    boot: incarnation.boot,
    ports,
    clock,
    log,
    config,
    membership: () => membership,
    rpc: () => rpc,
    ledger: () => membership.agreement.ledger,
    epoch: () => membership.agreement.activeView?.epoch,
    sendReport: (report) => rpc.sendReport(report),
    nodeName: (nodeId) => nameOfNode(config().nodes, nodeId),
    emit: (event) => node.events.emit(event),
    nextChange: () => changes.next(config().heartbeat.keepalive),
  };
  const publisher = createPublisher({
    ...base,
    committed: () => committedLedger(membership.agreement),
    isInput: (key) => !isServiceKey(key),
    changeWithin: changes.next,
  });
  const context: NodeContext = { ...base, publisher };
  const operations = createOperationTracker({ ...context, node });
  const reports = createSupervisor({
    ...context,
    nodeName: node.self.name,
    mayContain: node.mayContain,
    redact: (text): string => configManager.redact(text),
  });
  const shared = {
    ...context,
    reports,
    node,
    operations,
    coordinator: hooks.coordinator,
    leaving: (): boolean => departure.leaving,
    lockspaces: (): LockspaceManager => lockspaces,
    operators: (): NodeCommands => operators,
    orderExecutor: (): OrderExecutor => orderExecutor,
    hosts: (): Watches['hosts'] => watches.hosts,
  };

  const disks: DiskManager = createDiskManager({
    ...shared,
    // The definitions decide whether the witness may be waived.
    definitionOf: (guest) => guests.definitionOf(guest).finally(quorum.reviewRole),
    store: (users) => guests.storeDiskUsers(users),
    doubt: () => orderExecutor.doubts(),
    storageChanged: () => watches.healthChanged(),
    storageChecked: (guest, findings) => watches.fitness.storageChecked(guest, findings),
  });
  const configManager = createConfigManager({
    ...shared,
    use: hooks.configChanged,
    witness: (): WitnessStatus | undefined => quorum.witness(),
    diskObjections: disks.objections,
    checkHost: (what) => reports.part('host').problems(what),
    recheck: (): Promise<void> => watches.fitness.refresh(),
  });
  const agents = guardDrbd(disks.guard(guardGuests(node, () => guests.lifecycle)), () => drbd);
  const local = wireLocalServices({ ...node, agents }, configManager, context, {
    reported,
    mayRestartResources: (service) => orderExecutor.mayRestartResources(service),
    mayRepeatStart: (service): boolean => quorum.mayAct() && orderExecutor.mayRepeatStart(service),
    forbidsPrerequisites: (): string | undefined =>
      departure.forbidsPrerequisites() ?? quorum.forbidsPrerequisites(),
    force: () => shutdown.deadline.force(),
    hasDeadline: () => shutdown.deadline.remaining() < Infinity,
    isOutdated: (service): boolean => containment.covers(service),
    forcedOff: (service, reason) => orderExecutor.forcedOff(service, reason),
    prerequisitesChanged: () => watches.prerequisitesChanged(),
    needsReset: (why) => directives.reboots.needsReset(why),
    isEvacuating: (): boolean =>
      departure.leaving || standbyDirective(membership.agreement.ledger, id) !== undefined,
  });
  const membership: Membership = new Membership({
    ...node,
    self,
    config: membershipConfig(node.config, id),
    delegate: {
      ...hooks.membership,
      ...quorumDelegate(() => quorum),
      report: () => fences.afterAgents(() => orderExecutor.report()),
      resumes: (): boolean => watches.lifeSign.since() !== undefined,
      isToBeFenced: (peer) => operators.wish(peer) !== undefined,
      handle: (from, request) => rpc.handle(from, request),
      toLeave: () => departure.postponed,
      raceTerms: () => raceTermsOf(config(), quorum.isIndependent()),
      awaitsFence: (): boolean => drbd.waits().length > 0,
      hasStalledDisk: (): boolean => drbd.hasStalledDisk(),
      servesNothing: () => servesNothing(config(), local, watches.networks()),
      awaitsStart: (): boolean => awaitsStart(config(), context.ledger(), local),
      canReplace: (held) =>
        canReplace({ config: config(), ledger: context.ledger(), view: membership.usableView }, held),
      disksDown: () => departure.disksDown,
      doubting: () => local.dropQueued(),
      unanswered: isUnanswered,
      grantsLease: (peer) => grantsLease(membership.agreement.ledger, peer, quorum.now().quorate),
      isRecordedAlive: (peer) => isRecordedAlive(membership.agreement.ledger, peer),
      hasPeerKeys: (keeper) =>
        quorum.isUpgraded() && !hasMissedUpgrade({ config: config(), ledger: context.ledger() }, keeper),
      recordedOff: (peer) => refutation.recordedOff(peer),
      heard(heartbeat) {
        refutation.heard(heartbeat);
        watches.heard(heartbeat);
      },
      barred: (peer, as) =>
        whyBarred(peer, operators, hooks.coordinator()?.fences, membership, watches.loops, refutation, as) ??
        (isUnanswered(peer) ? 'waiting for its watchdog to reset it' : undefined),
    },
  });
  const rpc = createClusterRpc({
    ...shared,
    self,
    handlers: hooks.handlers,
    unsettledVoters: configManager.localConfig.unsettledVoters,
    fence: (from, order) => fences.answer(from, order),
    onProgress: (service, progress) => migrations.onReport(service, progress),
    onGuestReport: (key, report) => guests.onReport(key, report),
    onLockspacesReport: () => lockspaces.onReport(),
    deadtime: () => config().heartbeat.deadtime,
  });
  const { forward, spread } = rpc;
  const migrations = createRunningMigrations({ spread, clock });
  const fenceTimes = createFenceTimes(
    () => config().nodes,
    () => committedLedger(membership.agreement),
    () => membership.agreement,
    clock,
  );
  const containment = createContainment({ ...shared, local });
  const refutation = createRefutation({
    ...context,
    self,
    fenceTimes,
    mayAct: () => quorum.mayAct(),
    containment,
  });
  const fences = fenceAgentRunsOf({ ...shared, liveness: (nodeId) => watches.liveness.of(nodeId) });
  const orderExecutor = createOrderExecutor({
    ...context,
    local,
    agreement: () => membership.agreement,
    services: () => config().services.map((service) => service.id),
    target(nodeId) {
      const target = migrationTarget(config(), nodeId, membership.peer(nodeId));
      return target && node.isSharedNetwork
        ? {
            ...target,
            isShared: node.isSharedNetwork,
            blockedPort: (data) =>
              reports.query(
                'migrations',
                (part) => part.blockedPort(nodeId, data),
                () => undefined,
              ),
          }
        : target;
    },
    confirmed: () => membership.stallCheck.confirmed(),
    restarting: () => membership.state === 'restarting',
    forbidsStart: () =>
      quorum.forbidsStart() ?? configManager.localConfig.behind() ?? watches.unfence.forbidsStart(),
    heldBack: (service) => configManager.heldBack(service),
  });
  const quorum = createQuorumController({
    ...shared,
    self,
    keys: node.keys,
    unsettledVoters: configManager.localConfig.unsettledVoters,
    reweighted: configManager.localConfig.reweighted,
    local,
    runDirectory,
    watchdogTestPath: node.watchdogTestPath,
    dmiDirectory: node.dmiDirectory,
    watches: (): Watches => watches,
    allowsWaiver: disks.allowsWaiver,
    mayBeOutlived: (): Promise<boolean | undefined> => drbd.mayBeOutlived(),
  });
  const daemon = createDaemonControl({
    ...shared,
    configManager,
    use: (keys) => {
      membership.useKeys(keys);
      quorum.useKeys(keys);
    },
  });
  const preview: Preview = createPreview({
    ...shared,
    configManager,
    watches: () => watches,
  });
  const rolling = createRollingChanges({
    preview,
    ...shared,
    ...daemon,
    configManager,
    witness: quorum.witness,
    witnessKey: quorum.witnessKey,
  });
  const waiver = createWaiver({ ...shared, disks, quorum });
  const operators = createNodeCommands({ ...shared, fenceTimes, waiver: () => waiver });
  const directives = createDirectiveCommands({
    ...shared,
    self,
    forward,
    reboot: node.reboot,
    whyNoWatchdogTest: () => quorum.watchdog?.whyNoTest(),
    loops: () => watches.loops,
  });
  const drbd = wireDrbd({
    ...shared,
    waiver: () => waiver,
    local,
    forward,
    fenceTimes,
    quorum: () => quorum,
    watches: () => watches,
    changeWithin: changes.next,
  });
  const lockspaces = createLockspaceManager({
    ...shared,
    changed: changes.wake,
    recordLeavers: () => departure.recordLeavers(),
  });
  const guests = createGuestManager({
    ...shared,
    configManager: () => configManager,
    disks,
    warn: hooks.warn,
    checked: (unfit) => watches.fitness.standbyChecked(unfit),
  });
  const hasLibvirt = node.guestsDirectory !== undefined;
  const strays = createStrayGuard(node, local, configManager, membership, rpc);
  const departure = createDeparture({
    ...shared,
    local,
    quorum,
    recalled: () => directives.reboots.recalled(),
    isShuttingDown: (): boolean => shutdown.current() !== undefined,
  });
  const shutdown: ShutdownExecutor = createShutdownExecutor({
    ...shared,
    self,
    local,
    leave: hooks.leave,
    evaluate: () => hooks.coordinator()?.services.evaluate(),
  });
  const watches: Watches = createWatches({
    ...shared,
    quorum,
    drbd,
    guests: guests.networks,
    storage: disks.storage,
    strays,
    redact: configManager.redact,
    ownWarnings: () => [
      ...hooks.warnings(),
      ...configManager.warnings(),
      ...rolling.warnings(),
      ...drbd.diskWarnings(),
      ...reports.faults(),
      ...reports.warnings(),
      ...local.warnings().filter(isSharedResourceWarning),
    ],
  });
  const reboots = createPlannedReboots({
    ...shared,
    reboot: directives.reboots.execute,
    testFencing: watches.tests.run,
    hasLibvirt,
  });
  const moves = createPlannedMoves({ ...shared, agents: node.agents, hasLibvirt });

  function isUnanswered(peer: Member): boolean {
    return quorum.now().quorate && isEchoWithheld(membership.agreement.ledger, peer);
  }

  function reported(event: LocalEvent): void {
    if (event.type === 'migrating') migrations.progress(event.service, event);
    else if (!('poweredOff' in event))
      reports.guard('events')(() => context.emit(localEvent(event, node.self.name)), skip)();
    if (event.type === 'failed')
      orderExecutor.failed(event.service, event.resource, event.reason, event.poweredOff);
    if (event.type === 'part') orderExecutor.partsChanged();
    // The target may have begun to leave before the migration started.
    if (event.type === 'migrating') departure.abortMigrations();
  }

  return {
    ...context,
    node,
    changes,
    configManager,
    local,
    membership,
    rpc,
    migrations,
    fenceTimes,
    refutation,
    containment,
    fences,
    orderExecutor,
    quorum,
    daemon,
    preview,
    operations,
    rolling,
    operators,
    waiver,
    reboots,
    moves,
    directives,
    drbd,
    lockspaces,
    guests,
    disks,
    findStrays: strays.scan,
    departure,
    shutdown,
    shutdownCommands: createShutdownCommands({ ...shared, local, executor: shutdown }),
    watches,
    reports,
  };
}

function membershipConfig(config: ClusterConfig, self: NodeId): MembershipConfig {
  const { keepalive, warntime, deadtime, initdead, restartHold, fastDeath, links } = config.heartbeat;
  const own = config.nodes.find((node) => node.id === self);
  if (own === undefined) throw new Error(`node ${self} is not in cluster.xml`);
  return {
    cluster: config.name,
    nodeName: (id) => nameOfNode(config.nodes, id),
    keepalive,
    warntime,
    deadtime,
    initdead,
    restartHold,
    fastDeath,
    ...(config.heartbeat.fastFailover && { unfedLimit: unfedLimit(config.heartbeat) }),
    links: links.map((name, index) => {
      const address = (node: (typeof config.nodes)[number]): { host: string; port: number } => {
        const found = node.addresses[index];
        if (found === undefined) throw new Error(`node ${node.name} has no address on link ${name}`);
        return { host: found.ip, port: found.port };
      };
      const peers = config.nodes
        .filter((node) => node.id !== self)
        .map((node) => [node.id, address(node)] as const);
      return { name, local: address(own), peers: new Map(peers) };
    }),
    votes: votesOf(config),
    startupFencing: config.quorum.startupFencing,
    configVersion: config.version,
  };
}
