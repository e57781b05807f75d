/** Collects the status of a running node from its parts. status/builder.ts builds the document. */
import type { DegradedStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import { readClusterId } from '#src/cluster/ledger/backup-records.ts';
import { publishedStates } from '#src/conditions/derived/states.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { Millis } from '#src/host/ports.ts';
import { nodesWithout } from '#src/membership/peer-view.ts';
import type { NodeId } from '#src/membership/types.ts';
import { backupWarnings } from '#src/reporting/backups/status.ts';
import { buildStatus } from '#src/reporting/status/builder.ts';
import { expectedFailovers } from '#src/reporting/status/failover-times.ts';
import { lastFailover } from '#src/reporting/status/last-failover.ts';
import { failedWatchdogs } from '#src/reporting/status/planned-reboots.ts';
import { speedups } from '#src/reporting/status/speedups.ts';
import { timingStatus } from '#src/reporting/status/timing.ts';
import { migratableAmong } from '#src/resources/migratable.ts';
import type { Degraded } from '#src/resources/node/local-types.ts';
import type { NodeParts } from './parts.ts';

export interface NodeState {
  readonly coordinator: Coordinator | undefined;
  /** When the node started, monotonic ms. */
  readonly startedAt: Millis;
  /** When its last view ended, in monotonic ms; undefined if none has ended yet. */
  readonly viewEndedAt: Millis | undefined;
  readonly warnings: readonly Condition[];
  /** Unfinished operator commands. */
  readonly commands: readonly Condition[];
}

export function nodeStatus(parts: NodeParts, state: NodeState): StatusDocument {
  const { node, membership, clock, nodeName } = parts;
  const config = parts.config();
  const degraded = parts.local.degraded();
  const { agreement, waiting } = membership;
  const view = agreement.activeView;
  const wallOf = (at: Millis): Millis => clock.wall() - (clock.now() - at);
  const { lockspaces, conditions: lockspaceWaits = [] } = parts.lockspaces.shown();
  const operations = parts.operations.current();
  const backups = parts.backups.status();
  const clusterId = readClusterId(agreement.ledger);
  const document = buildStatus({
    running: operations.map(({ kind }) => kind),
    version: node.version,
    config,
    self: node.self.id,
    boot: node.incarnation.boot,
    now: clock.wall(),
    leaving: parts.departure.leaving,
    view,
    quorum: parts.quorum.now(),
    configDigest: parts.configManager.digest,
    configFile: parts.configManager.path,
    leavers: parts.departure.waits(),
    waits: [
      ...parts.shutdownCommands.waits(),
      ...parts.operations.waits(),
      ...state.commands,
      ...parts.moves.waits(),
      ...parts.watches.waits(),
      ...parts.quorum.waits(),
      ...parts.configManager.waits(),
      ...parts.drbd.waits(),
      ...parts.drbd.undecided(),
      ...lockspaceWaits,
      ...(state.coordinator?.services.leaveWaits() ?? []),
    ],
    progress: parts.migrations.of,
    stopWaits: state.coordinator?.services.stopWaits,
    left: state.coordinator?.drain.left,
    canMigrate: (service) => migratableAmong(config.services, service, node.agents).can,
    witness: parts.quorum.witness(),
    watchdog: parts.quorum.watchdog?.status(),
    ledger: agreement.ledger,
    offFor: parts.fenceTimes.offFor,
    isContained: membership.isContained,
    unstored: agreement.unstored(),
    peers: membership.peers(),
    ...parts.watches.powerObservations(),
    unbound: membership.unbound,
    viewEnded: state.viewEndedAt === undefined ? undefined : Math.round(wallOf(state.viewEndedAt)),
    startUp: { decision: waiting.decision, since: wallOf(state.startedAt) },
    unplaced: (service) => state.coordinator?.services.unplaced(service),
    keptByStandby: state.coordinator?.services.keptByStandby,
    nextTry: (service) => state.coordinator?.services.nextTry(service),
    devices: parts.watches.ownDevices,
    sinceOf: parts.watches.sinceOf,
    warnings: [
      ...parts.containment.warnings(),
      ...state.warnings,
      ...parts.watches.warnings(),
      ...parts.quorum.warnings(),
      ...failedWatchdogs(parts.config().nodes, parts.membership.agreement.ledger),
      ...parts.configManager.warnings(),
      ...parts.rolling.warnings(),
      ...parts.disks.warnings(),
      ...parts.drbd.warnings(),
      ...parts.lockspaces.warnings(),
      ...parts.backups.warnings(),
      // Without quorum, the records may be outdated.
      ...(backups && parts.quorum.mayAct() ? backupWarnings(backups, clock.wall()) : []),
      ...(parts.quorum.mayAct() ? parts.backups.interruptedRollbacks(operations) : []),
    ],
    holds: config.nodes.flatMap(({ id }) => {
      const hold = membership.held(id);
      return hold === undefined ? [] : [{ node: id, since: wallOf(hold.since), until: wallOf(hold.until) }];
    }),
    doubtSince: membership.stallCheck.since === undefined ? undefined : wallOf(membership.stallCheck.since),
  });
  let conditions: readonly Condition[] | undefined;
  return {
    ...document,
    operations,
    eventsAfter: node.events.earlier,
    ...(degraded.length > 0 && { degraded: degraded.map(degradedStatus) }),
    ...(lockspaces.length > 0 && { lockspaces }),
    ...(backups && { backups }),
    ...(clusterId !== undefined && { clusterId }),
    // Computed only on access.
    get conditions() {
      conditions ??= [
        ...(document.conditions ?? []),
        ...publishedStates({ ...document, readiness: this.readiness, lastFailover: this.lastFailover }),
      ];
      return conditions;
    },
    get timing() {
      const { timings: links, traffic } = membership;
      const feedsBmc = (id: NodeId): boolean =>
        (id === node.self.id
          ? parts.quorum.bmcTimer.feedsBmc()
          : membership.peer(id)?.heartbeat?.feedsBmc) === true;
      const isAbsent = (id: NodeId): boolean =>
        id !== node.self.id && agreement.activeView?.members.some((member) => member.id === id) !== true;
      const input = { config, ledger: agreement.ledger, feedsBmc };
      return {
        ...timingStatus({ heartbeat: config.heartbeat, links, traffic, nodeName }),
        failover: expectedFailovers({ ...input, isAbsent }),
        speedups: speedups(
          input,
          nodesWithout('fast-failover', config.nodes, membership),
          nodesWithout('bmc-timer', config.nodes, membership),
        ),
      };
    },
    get readiness() {
      return parts.readiness.current();
    },
    get rebalance() {
      const suggestion = document.view?.mayStart === true ? parts.moves.suggestion() : undefined;
      const isBroken = document.conditions?.some(
        (one) =>
          ['migration.unreachable', 'migration.cpu-differs'].includes(one.code) &&
          one.node === suggestion?.node,
      );
      return isBroken ? undefined : suggestion;
    },
    get lastFailover() {
      return lastFailover(
        agreement.ledger,
        node.events.after(0),
        nodeName,
        agreement.activeView !== undefined,
      );
    },
  };
}

function degradedStatus({ service, resource, reason, progress }: Degraded): DegradedStatus {
  return { service, resource, why: reason, percent: progress?.percent ?? null };
}
