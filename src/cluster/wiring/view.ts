/** Reads the view of reporter/view.ts from the parts of the node. Getters defer the work until a value is used. */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { Coordinator } from '#src/cluster/coordinator/coordinator.ts';
import type { CoreState, Observations } from '#src/cluster/reporter/view.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeAddress } from '#src/config/model.ts';
import { fenceDevices } from '#src/fencing/agents/device-list.ts';
import { committedLedger, toLedger } from '#src/membership/ledger.ts';
import type { NodeParts } from './node-parts.ts';
import type { PlacementView } from './placement-view.ts';

/** Times are monotonic ms. */
export interface NodeHistory {
  isStarted: boolean;
  startedAt: Millis;
  viewEndedAt?: Millis;
}

export interface NodeObservations {
  readonly coordinator: Coordinator | undefined;
  readonly placement: PlacementView | undefined;
  readonly warnings: readonly Condition[];
  /** Unfinished operator commands. */
  readonly commands: readonly Condition[];
}

function wallOf(clock: Clock, at: Millis): Millis {
  return clock.wall() - (clock.now() - at);
}

function withGetters<T>(readers: { readonly [Name in keyof T]: () => T[Name] }): T {
  const properties = Object.entries<() => unknown>(readers).map(([name, get]) => [
    name,
    { get, enumerable: true },
  ]);
  return Object.defineProperties({}, Object.fromEntries(properties)) as T;
}

export function coreState(parts: NodeParts, history: Readonly<NodeHistory>): CoreState {
  const { node, clock, config, configManager, membership, quorum, departure } = parts;
  const { agreement } = membership;
  const { devices } = parts.watches;
  const self = { id: node.self.id, incarnation: node.incarnation };
  const initial = toLedger(node.initial.records);
  return withGetters<CoreState>({
    self: () => self,
    version: () => node.version,
    config,
    configText: () => configManager.localConfig.current.text,
    configDigest: () => configManager.digest,
    configFile: () => configManager.path,
    ledger: () => agreement.ledger,
    committed: () => committedLedger(agreement),
    initial: () => initial,
    view: () => agreement.activeView,
    isCoordinator: () => agreement.isCoordinator,
    quorum: quorum.now,
    mayAct: quorum.mayAct,
    peers: () => membership.peers(),
    isStarted: () => history.isStarted,
    startedAt: () => wallOf(clock, history.startedAt),
    viewEnded: () =>
      history.viewEndedAt === undefined ? undefined : Math.round(wallOf(clock, history.viewEndedAt)),
    leaving: () => departure.leaving,
    leavers: () => [...departure.leavers(), ...departure.wouldLeave()],
    holds: () =>
      config().nodes.flatMap(({ id }) => {
        const hold = membership.held(id);
        return hold === undefined
          ? []
          : { node: id, since: wallOf(clock, hold.since), until: wallOf(clock, hold.until) };
      }),
    witness: quorum.witness,
    lacksWitness: quorum.lacksWitness,
    unstored: agreement.unstored,
    isDiskFull: () => agreement.disk.isFull,
    devices: () => ({
      faults: devices.knownFaults(),
      checked: new Map(
        config().nodes.map((one) => [
          one.name,
          fenceDevices(one).flatMap(({ label }) => (devices.wasChecked(one.name, label) ? label : [])),
        ]),
      ),
    }),
    sensors: parts.watches.sensorFaults,
    guests: parts.disks.model.guests,
    interfaces: node.ports.network.current,
    operations: () => parts.operations.current(),
    eventsAfter: () => node.events.earlier,
    memos: () => parts.reports.memos,
    faults: parts.reports.faults,
  });
}

export function observe(
  parts: NodeParts,
  { coordinator, placement, warnings, commands }: NodeObservations,
): Observations {
  const { membership, watches, quorum } = parts;
  const { nodes } = parts.config();
  const { lockspaces, conditions: lockspaceWaits = [] } = parts.lockspaces.shown();
  const { since: doubtSince } = membership.stallCheck;
  const undecided = parts.drbd.undecided();
  return {
    leavers: parts.departure.waits(),
    waits: [
      ...parts.shutdownCommands.waits(),
      ...parts.operations.waits(),
      ...commands,
      ...parts.moves.waits(),
      ...watches.waits(),
      ...quorum.waits(),
      ...parts.configManager.waits(),
      ...parts.drbd.waits(),
      // The choice of DRBD's copies includes the confirmation.
      ...(undecided.length > 0 ? undecided : parts.waiver.waits()),
      ...lockspaceWaits,
      ...(coordinator?.services.leaveWaits() ?? []),
    ],
    warnings: [
      ...parts.containment.warnings(),
      ...warnings,
      ...parts.local.warnings(),
      ...watches.warnings(),
      ...quorum.warnings(),
      ...parts.configManager.warnings(),
      ...parts.rolling.warnings(),
      ...parts.disks.warnings(),
      ...parts.drbd.warnings(),
      ...parts.lockspaces.warnings(),
    ],
    warnedSince: watches.warnedSince,
    degraded: parts.local.degraded(),
    lockspaces,
    progress: parts.migrations.of(parts.ledger()),
    placement: placement?.read(),
    watchdog: quorum.watchdog?.status(),
    offFor: new Map(nodes.map(({ id }) => [id, parts.fenceTimes.offFor(id)])),
    power: watches.powerObservations(),
    isContained: membership.isContained,
    unbound: membership.unbound,
    get rejectedFor() {
      const ageOf = ({ ip: host, port }: NodeAddress): Millis | undefined => {
        const at = membership.rejectedAt({ host, port });
        return at === undefined ? undefined : parts.clock.now() - at;
      };
      return new Map(nodes.map(({ id, addresses }) => [id, addresses.map(ageOf)]));
    },
    decision: membership.waiting.decision,
    doubtSince: doubtSince === undefined ? undefined : wallOf(parts.clock, doubtSince),
    get timing() {
      return {
        links: membership.timings,
        traffic: membership.traffic,
        feedsBmc: quorum.bmcTimer.feedsBmc(),
        bmcResets: quorum.watchdog?.usesBmc() === true,
      };
    },
  };
}
