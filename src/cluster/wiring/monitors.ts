/** This node's background monitors: peers, links, health checks, and the fence devices that it may need. */

import type { ClusterRpc } from '#src/cluster/base/cluster-rpc.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';
import type { EventLog } from '#src/cluster/base/event-log.ts';
import type { GuestNetworks } from '#src/cluster/base/node-deps.ts';
import type { CopyTracker } from '#src/cluster/drbd/copy-tracker.ts';
import { createNotifier, type NotifierDeps } from '#src/cluster/events/notifier.ts';
import { peerEvent } from '#src/cluster/events/peer-events.ts';
import { createPeerNews } from '#src/cluster/events/peer-news.ts';
import { createDeviceWatch, type DeviceWatch } from '#src/cluster/fence-devices/device-watch.ts';
import {
  createFenceTests,
  type FenceTests,
  type FenceTestsDeps,
} from '#src/cluster/fence-devices/fence-tests.ts';
import { testsByFence } from '#src/cluster/fence-devices/tests-by-fence.ts';
import {
  createUnfenceController,
  type UnfenceController,
} from '#src/cluster/fence-devices/unfence-controller.ts';
import { createUnfenceNotes } from '#src/cluster/fence-devices/unfence-note.ts';
import { confirmedCommands } from '#src/cluster/fencing/confirmed-commands.ts';
import { createEvidenceWatch, type EvidenceWatch } from '#src/cluster/fencing/evidence-watch.ts';
import { createHostWatch, type HostWatch } from '#src/cluster/fencing/host-watch.ts';
import { createLivenessChecks, type LivenessChecks } from '#src/cluster/fencing/liveness.ts';
import { createLoopGuard, type LoopGuard } from '#src/cluster/fencing/loop-guard.ts';
import { minimumOffTime } from '#src/cluster/fencing/off-times.ts';
import { createPowerUp, type PowerUp } from '#src/cluster/fencing/power-up.ts';
import { silenceOf } from '#src/cluster/fencing/race-weights.ts';
import type { Observation } from '#src/cluster/fencing/signs-of-life.ts';
import { createBridgePorts } from '#src/cluster/health/bridge-ports.ts';
import { createClockWatch } from '#src/cluster/health/clock-watch.ts';
import { detectFirewall } from '#src/cluster/health/firewall.ts';
import {
  createFitnessWatch,
  type FitnessWatch,
  type FitnessWatchDeps,
} from '#src/cluster/health/fitness-watch.ts';
import { createHardwareWatch } from '#src/cluster/health/hardware-watch.ts';
import { createLinkWatch } from '#src/cluster/health/link-watch.ts';
import { createOwnWarnings, type OwnWarnings } from '#src/cluster/health/own-warnings.ts';
import { stallWarnings } from '#src/cluster/health/peer-warnings.ts';
import { createPortWatch } from '#src/cluster/health/port-watch.ts';
import { createRestartWatch } from '#src/cluster/health/restart-watch.ts';
import { createUplinkWatch } from '#src/cluster/health/uplink-watch.ts';
import { createHealthWatch, type HealthWatchDeps } from '#src/cluster/health/watch.ts';
import { deviceFaults, devicesKey, devicesRecord, slowDevice } from '#src/cluster/ledger/device-records.ts';
import type { NetworkState } from '#src/cluster/ledger/health-records.ts';
import {
  arePrerequisitesStored,
  prerequisiteRecord,
  prerequisitesKey,
} from '#src/cluster/ledger/prerequisite-records.ts';
import { createPublisher } from '#src/cluster/ledger/publisher.ts';
import type { OwnDevices } from '#src/cluster/status/fencing.ts';
import { unstoredWarnings } from '#src/cluster/status/unstored.ts';
import { publishedByPeers, untold } from '#src/cluster/status/warnings.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { NodeAddress } from '#src/config/model.ts';
import type { AgentCatalog } from '#src/fencing/agents/catalog.ts';
import type { ReadBmcTimer } from '#src/fencing/bmc-watchdog.ts';
import { powerOnWith } from '#src/fencing/one-round.ts';
import { readPower } from '#src/fencing/power-state.ts';
import { sameJson } from '#src/host/json.ts';
import { type Files, type Kernel, type Millis, type Probes, pause } from '#src/host/ports.ts';
import type { PeerChange } from '#src/membership/detector.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Epoch, Ledger, NodeId } from '#src/membership/types.ts';
import { createLifeSign, type LifeSign } from '../fencing/life-sign.ts';
import type { StrayGuard } from '../services/stray-guard.ts';

export interface WatchesDeps extends Pick<NodeContext, 'emit' | 'config' | 'membership' | 'nodeName'> {
  readonly self: NodeId;
  readonly catalog: AgentCatalog;
  readonly boot: string;
  readonly quorate: () => boolean;
  readonly hasWitnessVote: () => boolean;
  /** See QuorumController.mayAct. */
  readonly mayAct: () => boolean;
  readonly runDirectory: string;
  readonly ports: {
    readonly files: Files;
    readonly probes?: Probes;
    readonly kernel?: Pick<Kernel, 'carrier'>;
  } & HealthWatchDeps['ports'] &
    FenceTestsDeps['ports'] &
    NotifierDeps['ports'];
  readonly readBmcTimer: ReadBmcTimer;
  readonly dmiDirectory: string | undefined;
  readonly conditions: NotifierDeps['conditions'];
  readonly rpc: () => Pick<ClusterRpc, 'sendReport' | 'forward' | 'ask'>;
  readonly copies: Pick<CopyTracker, 'follow' | 'unready'>;
  /** This node's warnings about itself, which are published to the other members. */
  readonly ownWarnings: () => readonly Condition[];
  readonly checkRequirements: FitnessWatchDeps['check'] | undefined;
  readonly strays: StrayGuard;
  readonly guests: GuestNetworks;
  readonly events: EventLog;
  readonly redact: HealthWatchDeps['redact'];
}

export interface Watches extends Pick<DeviceWatch, 'stop'> {
  start(): void;
  reloaded(): void;
  follow(): void;
  peerChanged(change: PeerChange): void;
  /** Must be called when the reasons that prevent services from running here have changed. */
  prerequisitesChanged(): void;
  /** The current warnings, except those about fence devices. */
  warnings(): readonly Condition[];
  readonly evidence: EvidenceWatch['of'];
  readonly networks: () => readonly NetworkState[];
  readonly sinceOf: OwnWarnings['sinceOf'];
  readonly guestChecked: FitnessWatch['guestChecked'];
  readonly devices: OwnDevices;
  /** Like DeviceWatch.refresh, but also waits briefly until the results are in the ledger. */
  readonly refreshDevices: DeviceWatch['refresh'];
  readonly tests: FenceTests;
  readonly unfence: UnfenceController;
  readonly loops: LoopGuard;
  readonly powerUp: Pick<PowerUp, 'waits'>;
  readonly hosts: Pick<HostWatch, 'ask' | 'answering' | 'silent'>;
  readonly liveness: LivenessChecks['of'];
  /** The known power state of nodes that send no heartbeats. */
  readonly powerObservations: () => Pick<Observation, 'booting' | 'powered' | 'silent' | 'deaf' | 'firewall'>;
  readonly lifeSign: Pick<LifeSign, 'since' | 'idleFor'>;
  /** Checks a node's fence devices in advance when another component has lost contact with it. */
  suspect(node: NodeId): void;
}

const PUBLISH_MS: Millis = 2_000;
const PUBLISH_POLL_MS: Millis = 50;

export function createWatches(deps: WatchesDeps): Watches {
  const { self, config, membership, nodeName, emit, ports } = deps;
  const { clock } = ports;
  const sendReport: HealthWatchDeps['sendReport'] = (report) => deps.rpc().sendReport(report);
  const lost = new Set<NodeId>();
  const isNews = createPeerNews(() => config().heartbeat.warntime);
  const tests = createFenceTests({ ...deps, emit, tried: (...found) => devices.tried(...found) });
  const ledger = (): Ledger => membership().agreement.ledger;
  const epoch = (): Epoch | undefined => membership().agreement.activeView?.epoch;
  const devices = createDeviceWatch({
    self,
    config,
    catalog: deps.catalog,
    ports,
    emit,
    // Without a view, this node fences no other node, and a faulty device may be why it cannot power one on.
    beingFenced: (node) => epoch() !== undefined && nodeRecord(ledger(), node).standing === 'lost',
    alive: (node) => {
      const peer = membership()
        .peers()
        .find(({ id }) => id === node);
      if (peer?.state !== 'up' || peer.incarnation === undefined) return undefined;
      return `${peer.incarnation.boot}/${peer.incarnation.count}`;
    },
    recordedFaults: () => deviceFaults(ledger(), self),
    changed: () => deviceFacts.follow(),
  });
  const deviceFacts = createPublisher({
    key: devicesKey(self),
    epoch,
    sendReport,
    clock,
    fact() {
      const faults = devices.faults();
      return faults && devicesRecord(faults, Math.max(devices.slowMs(), minimumOffTime(config(), ledger())));
    },
    isStored: ({ faults, slowMs = 0 }) =>
      slowDevice(ledger(), self) === slowMs && sameJson(faults, deviceFaults(ledger(), self)),
  });
  const prerequisites = createPublisher({
    key: prerequisitesKey(self),
    epoch,
    sendReport,
    clock,
    fact: () => {
      const found = deps.copies.unready();
      return found.size === 0 ? undefined : prerequisiteRecord(deps.boot, found);
    },
    isStored: (mine) => arePrerequisitesStored(ledger(), self, mine),
  });
  const notifier = createNotifier({
    config,
    conditions: deps.conditions,
    events: deps.events,
    emit,
    ports,
    nodeName: nodeName(self),
    isCoordinator: () => membership().agreement.isCoordinator,
  });
  const carrier = (link: number): boolean | undefined => {
    const own = config().nodes.find(({ id }) => id === self)?.addresses[link];
    return own && ports.kernel?.carrier(own.ip);
  };
  const address = (node: NodeId, link: number): NodeAddress | undefined =>
    config().nodes.find(({ id }) => id === node)?.addresses[link];
  const tcp =
    ports.probes &&
    createPortWatch({
      self,
      peers: () => membership().peers(),
      address,
      connect: ports.probes.connect,
      rejectedAt: (to) => membership().rejectedAt(to),
      detectFirewall: () => detectFirewall(ports.commands),
      announce(fields) {
        membership().network = fields;
      },
      nodeName,
      emit,
      clock,
    });
  const links = createLinkWatch({
    self,
    links: () => config().heartbeat.links,
    // A peer whose daemon is restarting is down on all links, and its wait already explains that.
    peers: () =>
      membership()
        .peers()
        .filter(({ id }) => membership().held(id) === undefined),
    unbound: () => membership().unbound,
    carrier,
    nodeName,
    address,
    every: () => config().heartbeat.keepalive,
    emit,
    clock,
  });

  const clocks = createClockWatch({ self, peers: () => membership().peers(), nodeName, clock });
  const restarts = createRestartWatch(nodeName, clock);
  const fitness = createFitnessWatch({
    self,
    nodeName: nodeName(self),
    boot: deps.boot,
    config,
    ledger,
    epoch,
    sendReport,
    clock,
    check: deps.checkRequirements ?? (async () => ({ unmet: [], timedOut: false })),
    redact: deps.redact,
  });
  const hardware = createHardwareWatch({
    self,
    config,
    ports,
    emit,
    wouldFence,
    checkDevices: ({ name }) => devices.checkNow(name, false),
    mayRead: ({ id, name }, label) =>
      membership().peer(id)?.state === 'up' &&
      nodeRecord(ledger(), id).standing === 'member' &&
      !devices.knownFaults().some(({ node, device }) => node === name && device === label),
  });
  const networking = { ...deps, ledger, clock, files: ports.files, commands: ports.commands };
  const uplinks = createUplinkWatch({
    ...networking,
    view: () => membership().agreement.activeView,
    changed: () => health.follow(),
  });
  const bridges = createBridgePorts(networking);
  const own = createOwnWarnings({
    self,
    ledger,
    epoch,
    sendReport,
    clock,
    find: () => [...deps.ownWarnings(), ...fitness.warnings(), ...hardware.warnings(), ...bridges.warnings()],
    findMore: () => {
      const { agreement } = membership();
      return unstoredWarnings({
        self,
        config: config(),
        peers: membership().peers(),
        unstored: agreement.unstored(),
      });
    },
  });

  const health = createHealthWatch({
    self,
    nodeName: nodeName(self),
    boot: deps.boot,
    config,
    ledger,
    epoch,
    sendReport,
    unfence: () => unfence.state(),
    networks: uplinks.networks,
    redact: deps.redact,
    ports,
    emit,
  });

  const confirmed = (): Promise<void> | undefined => membership().stallCheck.confirmed();
  const unfence = createUnfenceController({
    nodeName: nodeName(self),
    boot: deps.boot,
    emit,
    devices: () => config().nodes.find(({ id }) => id === self)?.unfence ?? [],
    mayRun: () => epoch() !== undefined && deps.quorate(),
    ports: {
      ...ports,
      commands: confirmedCommands(ports.commands, confirmed),
      confirmed,
      catalog: deps.catalog,
    },
    notes: createUnfenceNotes(ports.files, `${deps.runDirectory}/unfence.json`, ports.log),
    changed: () => health.follow(),
  });
  const loops = createLoopGuard({ ...deps, emit, clock });

  const isHeard = (node: NodeId): boolean =>
    (membership().peer(node)?.silentFor ?? Infinity) < config().heartbeat.deadtime;
  const hosts = createHostWatch({
    self,
    config,
    commands: ports.commands,
    clock,
    // Nothing waits for the power state of a node that has left or was fenced.
    isMissed: (node) =>
      !isHeard(node) && (epoch() === undefined || nodeRecord(ledger(), node).standing === 'lost'),
  });
  const liveness = createLivenessChecks({
    self,
    config,
    clock,
    peer: (node) => membership().peer(node),
    isSuspect: (node) =>
      (membership().peer(node)?.state !== 'up' || evidence.isInvestigating(node)) &&
      ['member', 'lost'].includes(nodeRecord(ledger(), node).standing),
    ping: hosts.ask,
    contradicted: devices.contradicted,
  });
  const agents = { ...ports, catalog: deps.catalog };
  const evidence: EvidenceWatch = createEvidenceWatch({
    self,
    config,
    membership,
    ports: agents,
    readTimer: deps.readBmcTimer,
    wouldFence,
    hasWitnessVote: deps.hasWitnessVote,
    liveness,
    openSessions: devices.logIn,
    closeSessions: devices.checkOpen,
  });
  const powerUp = createPowerUp({
    self,
    config,
    ledger,
    emit,
    clock,
    decision: () => membership().waiting.decision,
    minority() {
      const { agreement, state } = membership();
      const isAlone = agreement.isCoordinator && state === 'member' && !deps.quorate();
      return isAlone ? agreement.activeView : undefined;
    },
    wasLeaving(node) {
      const { state, unwritable } = membership().peer(node)?.heartbeat ?? {};
      // The ledger does not record the departure of a node that cannot write.
      return state === 'leaving' || (state === 'left' && unwritable === true);
    },
    isHeard,
    readPower: (node, cancel, doubted) => readPower(agents, node, cancel, doubted, liveness.of(node.id)),
    powerOn({ id, name, fence: methods }, method, limits) {
      // The action is always `reboot`, because a device that is configured to leave nodes off would not power one on.
      const request = { id: 'start-up', target: { id, name }, methods, action: 'reboot' } as const;
      return powerOnWith(request, method, agents, limits);
    },
  });

  const lifeSign = createLifeSign({
    files: ports.files,
    path: `${deps.runDirectory}/alive`,
    boot: deps.boot,
    clock,
    mayAct: () => epoch() !== undefined && deps.mayAct(),
    silence: () => silenceOf(config().heartbeat),
  });

  /** Whether this node would fence that member if it were lost. Undefined while there is no view. */
  function wouldFence(node: NodeId): boolean | undefined {
    const view = membership().agreement.activeView;
    if (view === undefined) return undefined;
    const others = view.members.map(({ id }) => id).filter((id) => id !== node);
    const fencer = view.epoch.proposer === node ? Math.min(...others) : view.epoch.proposer;
    return others.length < view.members.length && fencer === self;
  }

  /** The other members' warnings about themselves. */
  function peerWarnings(): readonly Condition[] {
    const view = membership().agreement.activeView;
    return publishedByPeers({ config: config(), self, view, ledger: ledger() });
  }

  /** Links on which this node cannot receive anything, with the reason. */
  function deafLinks(): ReadonlyMap<number, string> {
    const { unbound } = membership();
    return new Map(
      config().heartbeat.links.flatMap((_, link) => {
        const why = unbound.get(link) ?? (carrier(link) === false ? 'no carrier' : undefined);
        return why === undefined ? [] : [[link, why] as const];
      }),
    );
  }

  /** Checks whether a peer could be fenced, as soon as it is late or DRBD has lost it. */
  function checkDevices(peer: NodeId): void {
    const { agreement } = membership();
    const view = agreement.activeView;
    if (view === undefined || membership().held(peer) !== undefined) return;
    // The devices would be used by the coordinator, or by its successor if the coordinator is the late node.
    if (!agreement.isCoordinator && view.epoch.proposer !== peer) return;
    // A BMC has few sessions, so only the member that would propose the next view keeps any open.
    const successor = Math.min(...view.members.map(({ id }) => id).filter((id) => id !== peer));
    devices.checkNow(nodeName(peer), agreement.isCoordinator || successor === self);
  }

  function prepareFor(peer: NodeId): void {
    checkDevices(peer);
    const view = membership().agreement.activeView;
    if (view === undefined || membership().held(peer) !== undefined) return;
    liveness.watch(peer);
  }

  /** A device that has just fenced a node works, so its recorded faults are out of date. */
  function recheckFenced(): void {
    for (const node of config().nodes) {
      const isLost = nodeRecord(ledger(), node.id).standing === 'lost';
      if (isLost) lost.add(node.id);
      else if (lost.delete(node.id)) devices.tried(node.name, testsByFence(node, self, ledger()));
    }
  }

  return {
    suspect: checkDevices,
    prerequisitesChanged() {
      deps.copies.follow();
      prerequisites.follow();
    },
    start() {
      devices.start();
      links.start();
      tcp?.start();
      clocks.start();
      hardware.start();
      own.start();
      fitness.start();
      health.start();
      uplinks.start();
      bridges.start();
      unfence.follow();
      powerUp.start();
      hosts.start();
      evidence.start();
      deps.strays.start();
      void lifeSign.start();
    },
    reloaded() {
      devices.start();
      health.start();
      unfence.follow();
      fitness.start();
      hardware.start();
      notifier.reloaded();
      deps.strays.follow();
    },
    follow() {
      recheckFenced();
      unfence.follow();
      health.follow();
      deviceFacts.follow();
      deps.copies.follow();
      prerequisites.follow();
      hardware.follow();
      own.follow();
      fitness.follow();
      loops.follow();
      lifeSign.follow();
      deps.strays.follow();
    },
    peerChanged(change) {
      const { stoodStill } = membership();
      const isRecent = (stoodStill?.ago ?? Infinity) < config().heartbeat.deadtime;
      const paused = isRecent ? stoodStill?.for : undefined;
      if (isNews(change, membership().peer(change.id)?.unheardFor))
        emit(peerEvent(change, nodeName(change.id), nodeName(self), paused));
      const incarnation = membership().peer(change.id)?.incarnation;
      if (change.renewed && incarnation !== undefined)
        restarts.started(change.id, incarnation, change.planned);
      hardware.follow();
      if (change.to === 'late') prepareFor(change.id);
      if (change.to === 'up') devices.checkOpen(nodeName(change.id));
      loops.follow();
    },
    warnings: () => [
      ...links.warnings(),
      ...(tcp?.warnings() ?? []),
      ...clocks.warnings(),
      ...stallWarnings({
        self,
        own: membership().stoodStill,
        peers: membership().peers(),
        names: nodeName,
        deadtime: config().heartbeat.deadtime,
        wall: clock.wall(),
      }),
      ...untold(restarts.warnings(), peerWarnings()),
      ...notifier.warnings(),
      ...uplinks.warnings(),
      ...bridges.warnings(),
      ...fitness.warnings(),
      ...hardware.warnings(),
    ],
    sinceOf: own.sinceOf,
    guestChecked: fitness.guestChecked,
    devices: {
      get faults() {
        return devices.knownFaults();
      },
      wasChecked: devices.wasChecked,
    },
    networks: uplinks.networks,
    async refreshDevices(limit) {
      const silent = await devices.refresh(limit);
      const isStored = (): boolean =>
        epoch() === undefined || sameJson(devices.faults() ?? [], deviceFaults(ledger(), self));
      const until = clock.now() + PUBLISH_MS;
      while (!isStored() && clock.now() < until) await pause(clock, PUBLISH_POLL_MS);
      return silent;
    },
    tests,
    unfence,
    loops,
    powerUp,
    hosts,
    liveness: liveness.of,
    evidence: evidence.of,
    powerObservations() {
      const answers = [...hosts.answering()].map(
        ([id, address]) => [id, `it replies to ping at ${address}`] as const,
      );
      const powered = new Map([...powerUp.powered(), ...answers]);
      const firewall = tcp?.firewall();
      return { booting: powerUp.booting(), powered, silent: hosts.silent(), deaf: deafLinks(), firewall };
    },
    lifeSign,
    stop() {
      powerUp.stop();
      hosts.stop();
      evidence.stop();
      liveness.stop();
      deps.strays.stop();
      lifeSign.stop();
      devices.stop();
      deviceFacts.stop();
      prerequisites.stop();
      notifier.stop();
      links.stop();
      tcp?.stop();
      clocks.stop();
      hardware.stop();
      own.stop();
      fitness.stop();
      health.stop();
      uplinks.stop();
      bridges.stop();
      unfence.stop();
    },
  };
}
