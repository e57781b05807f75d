/** Gathers the status of a running node from the node's parts; status/builder.ts makes the document. */
import type { AgentRegistry } from '#src/agents/agent.ts';
import type { DegradedStatus, StatusDocument, Wait, Warning } from '#src/api/types/status.ts';
import type { EventLog } from '#src/cluster/base/event-log.ts';
import type { ConfigManager } from '#src/cluster/config/manager.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { DrbdController } from '#src/cluster/drbd/controller.ts';
import { lastFailover } from '#src/cluster/events/last-failover.ts';
import type { FenceTimes } from '#src/cluster/fencing/fence-times.ts';
import type { QuorumController } from '#src/cluster/quorum/controller.ts';
import type { RunningMigrations } from '#src/cluster/services/running-migrations.ts';
import { buildStatus } from '#src/cluster/status/builder.ts';
import { timingStatus } from '#src/cluster/status/timing.ts';
import { plain } from '#src/cluster/status/warnings.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Clock, Millis } from '#src/host/ports.ts';
import type { Membership } from '#src/membership/membership.ts';
import type { Member } from '#src/membership/types.ts';
import { migratable } from '#src/resources/migratable.ts';
import type { Degraded } from '#src/resources/node/local-types.ts';
import type { Departure } from './departure.ts';
import type { Watches } from './monitors.ts';
import type { NodeLockspaces } from './node-lockspaces.ts';

export interface NodeStatusParts {
  readonly version: string;
  readonly self: Member;
  readonly config: ClusterConfig;
  readonly membership: Membership;
  readonly coordinator: Coordinator | undefined;
  readonly quorum: QuorumController;
  readonly departure: Pick<Departure, 'leaving' | 'waits'>;
  /** When the node started, monotonic ms. */
  readonly startedAt: Millis;
  /** When its last view ended, monotonic ms; undefined before the first one has. */
  readonly viewEndedAt: Millis | undefined;
  readonly warnings: readonly Warning[];
  readonly degraded: readonly Degraded[];
  /** Operators' commands that are not done yet. */
  readonly commands: readonly Wait[];
  readonly watches: Pick<
    Watches,
    'warnings' | 'sinceOf' | 'devices' | 'tests' | 'unfence' | 'loops' | 'powerUp' | 'sight'
  >;
  readonly configManager: Pick<ConfigManager, 'digest' | 'path' | 'waits' | 'warnings'>;
  readonly drbd: Pick<DrbdController, 'waits' | 'warnings'>;
  readonly lockspaces: Pick<NodeLockspaces, 'shown' | 'warnings'>;
  readonly migrations: Pick<RunningMigrations, 'of'>;
  readonly fenceTimes: Pick<FenceTimes, 'offFor'>;
  readonly agents: AgentRegistry;
  readonly events: Pick<EventLog, 'after' | 'earlier'>;
  readonly clock: Clock;
}

export function nodeStatus(parts: NodeStatusParts): StatusDocument {
  const { membership, config, clock } = parts;
  const { agreement, waiting } = membership;
  const view = agreement.activeView;
  const wallOf = (at: Millis): Millis => clock.wall() - (clock.now() - at);
  const { lockspaces, waits: lockspaceWaits } = parts.lockspaces.shown();
  const nodeName = (id: number): string => config.nodes.find((node) => node.id === id)?.name ?? `node ${id}`;
  const document = buildStatus({
    version: parts.version,
    config,
    self: parts.self.id,
    now: clock.wall(),
    leaving: parts.departure.leaving,
    view,
    quorum: parts.quorum.now(),
    configDigest: parts.configManager.digest,
    configFile: parts.configManager.path,
    leavers: parts.departure.waits(),
    waits: [
      ...parts.commands,
      ...parts.watches.unfence.waits(),
      ...parts.watches.loops.waits(),
      ...parts.watches.tests.waits(),
      ...parts.watches.powerUp.waits(),
      ...parts.quorum.waits(),
      ...parts.configManager.waits(),
      ...parts.drbd.waits(),
      ...lockspaceWaits,
      ...(parts.coordinator?.services.leaveWaits() ?? []),
    ],
    progress: parts.migrations.of,
    longest: (service) => {
      const found = migratable(service, parts.agents);
      return found.can ? found.longest : undefined;
    },
    stopWaits: parts.coordinator?.services.stopWaits,
    left: parts.coordinator?.drain.left,
    witness: parts.quorum.witness(),
    watchdog: parts.quorum.watchdog?.status(),
    ledger: agreement.ledger,
    offFor: parts.fenceTimes.offFor,
    unstored: agreement.unstored(),
    peers: membership.peers(),
    ...parts.watches.sight(),
    unbound: membership.unbound,
    viewEnded: parts.viewEndedAt === undefined ? undefined : Math.round(wallOf(parts.viewEndedAt)),
    startUp: { decision: waiting.decision, since: wallOf(parts.startedAt) },
    unplaced: (service) => parts.coordinator?.services.unplaced(service),
    keptByStandby: parts.coordinator?.services.keptByStandby,
    nextTry: (service) => parts.coordinator?.services.nextTry(service),
    devices: parts.watches.devices,
    sinceOf: parts.watches.sinceOf,
    warnings: [
      ...parts.warnings,
      ...parts.watches.warnings(),
      ...parts.quorum.warnings().map(plain),
      ...parts.configManager.warnings(),
      ...parts.drbd.warnings(),
      ...parts.lockspaces.warnings().map(plain),
    ],
    holds: config.nodes.flatMap(({ id }) => {
      const hold = membership.held(id);
      return hold === undefined ? [] : [{ node: id, since: wallOf(hold.since), until: wallOf(hold.until) }];
    }),
    doubtSince: membership.stallCheck.since === undefined ? undefined : wallOf(membership.stallCheck.since),
  });
  return {
    ...document,
    eventsAfter: parts.events.earlier,
    ...(parts.degraded.length > 0 && { degraded: parts.degraded.map(degradedStatus) }),
    ...(lockspaces.length > 0 && { lockspaces }),
    // Computed only when somebody reads it.
    get timing() {
      return timingStatus({
        heartbeat: config.heartbeat,
        links: membership.timings,
        traffic: membership.traffic,
        nodeName,
      });
    },
    get lastFailover() {
      return lastFailover(
        agreement.ledger,
        parts.events.after(0),
        nodeName,
        agreement.activeView !== undefined,
      );
    },
  };
}

function degradedStatus({ service, resource, reason, progress }: Degraded): DegradedStatus {
  return { service, resource, why: reason, percent: progress?.percent ?? null };
}
