/**
 * A simulated cluster of hosts that run the real daemon, with a network, power, fence devices and services, all driven
 * by one seed. The safety rules are checked against the real state after every step.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import { differingResources } from '#src/cluster/ledger/difference-records.ts';
import { copyRecordOf } from '#src/cluster/ledger/drbd-records.ts';
import type { EventScope } from '#src/conditions/events/catalog.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import type { KeyFile } from './action.ts';
import { apply } from './apply-action.ts';
import { BACKUP_PROGRAM, backupProgram } from './backups.ts';
import { configuredBridge, createBridges } from './bridges.ts';
import { createTimeline } from './clock.ts';
import { type ClusterPlan, clusterConfig } from './cluster-config.ts';
import { createCounter } from './counts.ts';
import type { WorldParts } from './daemon-run.ts';
import type { Wires } from './datagrams.ts';
import { createDrbdWorld } from './drbd.ts';
import type { DeviceUse } from './drbd-device.ts';
import { drbdPrograms, procDrbd } from './drbd-tools.ts';
import { meet, repair, settle } from './ending.ts';
import { createGuests } from './guests.ts';
import { createHost, type SimHost } from './host.ts';
import { createIntruders } from './intruders.ts';
import { createKeyFiles, rotatedKeys } from './key-files.ts';
import { readLedger } from './ledger-file.ts';
import { createLockWorld, MOUNT_PROGRAM } from './lock-manager.ts';
import { createWorldLog } from './log.ts';
import { createMemoryWorld } from './memory.ts';
import { createNetwork } from './network.ts';
import type { InspectedHost } from './node.ts';
import { outsider } from './outsider.ts';
import { createPingTarget, PING_PROGRAM } from './ping-target.ts';
import { createPowerWorld, FENCE_PROGRAM, type ReadTimer, STORAGE_FENCE_PROGRAM } from './power.ts';
import type { Program } from './processes.ts';
import { createDice } from './random.ts';
import { createRequests } from './requests.ts';
import { createContact } from './rules/contact.ts';
import { createDirectiveInvariants } from './rules/directive-invariants.ts';
import { createEarlyFences } from './rules/early-fences.ts';
import { createExemptions } from './rules/exemptions.ts';
import { createFailedStops } from './rules/failed-stops.ts';
import { answersPing, createFalseReadings } from './rules/false-readings.ts';
import { createFencingInvariants } from './rules/fencing-invariants.ts';
import { createFrameInvariants } from './rules/frame-invariants.ts';
import { createHarmJudge } from './rules/harm.ts';
import { createInvariants, Violation } from './rules/invariants.ts';
import { createPairHistory } from './rules/pair-history.ts';
import { createPeerInvariants } from './rules/peer-invariants.ts';
import { createRelationInvariants } from './rules/relation-invariants.ts';
import { createStatusInvariants, STATUS_EVERY_MS } from './rules/status-invariants.ts';
import { createStopInvariants } from './rules/stop-invariants.ts';
import { createViewInvariants } from './rules/view-invariants.ts';
import { createSharedSealers } from './sealers.ts';
import { createServiceWorld, SERVICE_PROGRAM } from './services.ts';
import type { SessionWorld } from './sessions.ts';
import { createSimWitness } from './witness.ts';
import type { Fault, World, WorldEvent } from './world-type.ts';

const POLL_MS = 50;
const LOG_TAIL = 150;
/** Guests use a separate random generator, so that worlds without guests are unaffected. */
const GUESTS_SALT = 0x9e57;
const DRBD_SALT = 0xd4bd;
const POWER_ON_SALT = 0x90e4;
const LOCKS_SALT = 0x10c5;
/** The interval for checking that nodes without a daemon are no longer considered up. */
const PEERS_EVERY_MS = 1_000;
/** The interval for sampling the faults that justify a fence or a stop. */
const SAMPLE_EVERY_MS = 100;

/** Additional programs of a node's host, by name. */
export type MorePrograms = (node: number) => ReadonlyMap<string, Program>;

/** Options for simulating a user's cluster rather than testing the daemon. */
export interface WorldOptions {
  /** The resource agents, by default those in agents.ts. Overriding them disables the DRBD simulation. */
  readonly agents?: WorldParts['agents'];
  /** Set to false if the hosts get DRBD's programs from `more`. */
  readonly simulatesDrbd?: boolean;
  /** Whether a DRBD device that `more` provides is disconnected, which can justify a fence. */
  readonly isDrbdDisconnected?: () => boolean;
  /** The index of the link that carries DRBD. By default, that is the link with this role, or the first link. */
  readonly replicationLink?: number;
  /** The host check of each node. By default, hosts are not checked. */
  readonly hostCheckOf?: (node: number) => HostCheck;
  /** What the inspections of each host find. By default, hosts are not inspected. */
  readonly inspectedOf?: (node: number) => InspectedHost;
  /** How each node reads the watchdog timers of BMCs, if its devices are not those of power.ts. */
  readonly timerReader?: (by: number) => ReadTimer;
  /** The bridge of a service, such as `br0` (bridges.ts). By default, this is its attribute `bridge`. */
  readonly bridgeOf?: (service: ServiceConfig) => string | undefined;
  /** The duration of the next boot. Random by default. */
  readonly bootTime?: (node: number) => Millis;
  /** Called when the service's first resource on a node starts or its last one stops. */
  readonly activeChanged?: (service: string, node: number, is: boolean) => void;
  /** Called with each event of a daemon. */
  readonly heard?: (node: number, event: ClusterEvent, scope: EventScope) => void;
  /** Set to false to skip the safety checks, which assume the short timeouts of the simulator's own agents. */
  readonly judged?: boolean;
  /** Applies rules/harm.ts in full. The services must be guests that run only on the first two nodes. */
  readonly judgesTakeover?: boolean;
  /** Rules whose violation does not end the run. */
  readonly ignored?: readonly string[];
}

export function createWorld(
  seed: number,
  plan: ClusterPlan,
  more?: MorePrograms,
  options?: WorldOptions,
): World {
  return createWorldFrom(clusterConfig(plan), seed, more, options);
}

/** In `config`, fence devices use the agent `fence_sim` and resources use the type `sim`. Addresses are arbitrary. */
export function createWorldFrom(
  config: ClusterConfig,
  seed: number,
  more?: MorePrograms,
  {
    agents,
    simulatesDrbd = agents === undefined,
    isDrbdDisconnected,
    replicationLink = Math.max(0, config.heartbeat.links.indexOf(config.replicationLink ?? '')),
    hostCheckOf,
    inspectedOf,
    timerReader,
    bridgeOf = configuredBridge,
    bootTime,
    activeChanged,
    heard,
    judged = true,
    judgesTakeover = false,
    ignored,
  }: WorldOptions = {},
): World {
  const timeline = createTimeline();
  const dice = createDice(seed);
  const now = (): number => timeline.now;
  const events: WorldEvent[] = [];
  const recordEvent = (who: string, text: string): void => void events.push({ at: timeline.now, who, text });
  const faults = new Map<Fault, number>();
  const count = (kind: Fault): void => void faults.set(kind, (faults.get(kind) ?? 0) + 1);
  const counter = createCounter();
  const log = createWorldLog(now, counter.logged);
  const invariants = createInvariants(now, ignored);
  const network = createNetwork(timeline, dice.fork(), config.nodes);
  const contact = createContact({ config, hosts: () => hosts, network, now });
  const bridges = createBridges({
    config,
    timeline,
    network,
    bridgeOf,
    reachesNeighbor: (node, ip) => (ip === config.quorum.witness?.host ? witness : pings).isReachable(node),
    isActive: (service, node) => invariants.where(service).includes(node),
  });
  const initialKeys = createKeyFiles(config.name);
  const keys = (node: number, file: KeyFile): ClusterKeys => {
    const disks = hosts.map(({ disk }) => disk);
    return (file === 'shared' && rotatedKeys(host(node).disk, disks, config)) || initialKeys(node, file);
  };
  const sealers = createSharedSealers();
  const host = (id: number): SimHost => {
    const found = hosts.find((one) => one.id === id);
    if (found === undefined) throw new Error(`there is no node ${id} in this world`);
    return found;
  };
  const hasDisks = (service: string, node: number): boolean => drbd.isWritable(service, node);
  const memory = createMemoryWorld(invariants);
  const relations = createRelationInvariants(config.services, invariants);
  /**
   * As with S2, starts are excused on a node whose device reported a false result. Further resources of a service that
   * already runs on the node are also excused, because the start of the first resource covered them.
   */
  const checkStart = (service: string, node: number): void => {
    const isContinuation = invariants.where(service).includes(node) || drbd.isInUse(service, node);
    views.startBegins(service, node, isContinuation || invariants.excused.has(node));
  };
  const services = createServiceWorld(
    invariants,
    dice.fork(),
    resourcesOf(config),
    {
      startBegins(service, node) {
        if (!locks.isContinuingStart(service, node)) checkStart(service, node);
        if (!invariants.where(service).includes(node)) stops.began(service, node);
        failedStops.began(service);
        memory.arrives(service, node);
        counter.started();
      },
      stopWaits: (service, node) => stops.stopWaits(service, node),
      stopBegins(service, node) {
        stops.stopBegins(service, node);
        harm.stopBegins(service, node);
      },
      failed: (service, node) => stops.failed(service, node),
      seenRunning: (service, node) => stops.seenRunning(service, node),
      monitorHangs(service, node) {
        stops.timedOut(service, node);
        // A daemon joins only after it has probed its services.
        if (host(node).daemon?.activeView === undefined) contact.impaired(node);
      },
      stoppedThere: (service, node) => relations.stoppedThere(service, node),
      activeChanged(service, node, is) {
        const ledger = counter.active(service, node, is) ? host(node).daemon?.core.state.ledger : undefined;
        if (ledger !== undefined && differingResources(config, ledger, [service]).length > 0)
          exempt('differing-copy');
        bridges.activeChanged(service, node);
        recordEvent('world', `${service} is ${is ? 'active' : 'inactive'} on ${host(node).name}`);
        activeChanged?.(service, node, is);
      },
      paused(service, node) {
        stops.failed(service, node);
        recordEvent('world', `${service} is paused on ${host(node).name}`);
      },
      stopFailed(service, node) {
        count('stop-failed');
        failedStops.failed(service, node);
      },
      migratedManually: (service, node) => views.comesTo(service, node),
      cleanedUp: (service, node) => drbd.demote(service, node),
      isHung: (service, node) => drbd.isHung(service, node),
      hasDisks,
    },
    (acts) =>
      createGuests({
        ...acts,
        timeline,
        invariants,
        dice: createDice(seed ^ GUESTS_SALT),
        hosts: () => hosts,
        hasDisks,
        isSuspended: (service, node) => drbd.isSuspended(service, node) || drbd.isHung(service, node),
        reaches: (from, to) => config.heartbeat.links.some((_, link) => network.passes(from, to, link)),
        witness: {
          switched(service, from, to) {
            counter.migrated();
            memory.arrives(service, to);
            stops.migrated(service, from, to);
            views.comesTo(service, to);
            recordEvent(
              'world',
              `${service} resumes on ${host(to).name} after migrating from ${host(from).name}`,
            );
          },
          torn: () => count('torn-migration'),
        },
      }),
  );
  const falseReadings = createFalseReadings({ config, timeline, network, host, invariants });
  const early = createEarlyFences({ config, network, host, contact, now });
  const power = createPowerWorld({
    timeline,
    dice: dice.fork(),
    verifyDice: createDice(seed ^ POWER_ON_SALT),
    hosts: () => hosts,
    witness: {
      fired(by, target) {
        if (!requests.isFenceRequested(target) && early.fired(by, target)) counter.fencedEarly();
        const landed = fencing.fired(by, target);
        return () => {
          counter.fenced(landed());
          harm.fenced(target, by);
          requests.fenced(target);
          recordEvent(
            'world',
            `the fence device powers off ${host(target).name}, requested by ${host(by).name}`,
          );
        };
      },
      readOff: (target) => invariants.nodeProven(target),
      lies: falseReadings.watch,
      isLate: (by, target) =>
        host(by).daemon?.activeView?.members.some(({ id }) => id === target) === true &&
        now() - contact.lastHeard(target, by) > config.heartbeat.keepalive,
      readFalseOff(by, target, isFence) {
        early.readFalseOff(by, target);
        falseReadings.read(by, target, isFence);
      },
    },
  });
  const replicates = (): boolean =>
    network.passes(1, 2, replicationLink) &&
    network.passes(2, 1, replicationLink) &&
    hosts.every(({ id, answers }) => !hasDrbd(id) || answers);
  const drbd = createDrbdWorld(
    {
      timeline,
      dice: createDice(seed ^ DRBD_SALT),
      // A daemon rarely sees the real handshake, so both cases are simulated.
      handshakeMs: seed % 4 === 0 ? 300 : 0,
      hosts: () => hosts,
      report: invariants.report,
      reaches: replicates,
      isBarred(node, resource) {
        const ledger = new Map(readLedger(host(node).disk)?.records.map((one) => [one.key, one]));
        const own = copyRecordOf(ledger, node, resource);
        const mark = copyRecordOf(ledger, 3 - node, resource)?.diverged;
        return (
          own?.needsComparison === true || (mark !== undefined && !own?.supersedes?.includes(mark.since))
        );
      },
      isActive: (service, node) => invariants.where(service).includes(node),
      excused: () => invariants.excused.size > 0,
    },
    simulatesDrbd ? devicesOf(config) : new Map(),
  );
  const locks = createLockWorld({
    timeline,
    dice: createDice(seed ^ LOCKS_SALT),
    report: invariants.report,
    nodes: config.nodes.map(({ id }) => id),
    excused: () => invariants.excused.size > 0,
    begins: checkStart,
  });
  const wires: Wires = {
    network,
    sockets: new Map(),
    sent: contact.sent,
    record(node, packet) {
      intruders.record(node, packet);
      falseReadings.sent(node, packet.place);
    },
    answers: (node) => hosts.some(({ id, answers }) => id === node && answers),
  };
  const lives = new Map<number, number>();
  const intruders = createIntruders({
    config,
    reveal: sealers.reveal,
    wires: () => wires,
    timeline,
    dice: dice.fork(),
    lives: (node) => lives.get(node) ?? 0,
  });
  const sessions: SessionWorld = {
    timeline,
    network,
    listeners: new Map(),
    answers: (id) => host(id).powered && !host(id).paused,
    sent: (node, frame) => frames.sent(node, frame),
    connections: new Set(),
  };
  const witness = createSimWitness({
    timeline,
    network,
    dice: dice.fork(),
    keys: initialKeys(0, 'shared'),
    address: config.quorum.witness,
    deadtime: config.heartbeat.deadtime,
    log: log.of('witness'),
  });
  const pings = createPingTarget(dice.fork(), (by, address) => {
    const place = network.find({ host: address, port: 0 });
    return place && answersPing(network, by, host(place.node), place.link);
  });
  const drbdHosts = config.nodes.flatMap(({ id, name }) => (hasDrbd(id) ? name : []));
  const failures: unknown[] = [];
  const hosts: readonly SimHost[] = config.nodes.map((self) =>
    createHost({
      self,
      config: () => config,
      keys,
      sealers,
      timeline,
      dice,
      wires,
      sessions,
      witness,
      locks,
      bridges,
      memory,
      blockFiles: () => new Map(drbd.disks.kernelFiles(self.id)).set('/proc/drbd', procDrbd(drbd, self.id)),
      readTimer: (timerReader ?? power.timerReader)(self.id),
      programs: new Map([
        [FENCE_PROGRAM, power.program(self.id)],
        [STORAGE_FENCE_PROGRAM, power.program(self.id)],
        [SERVICE_PROGRAM, services.program(self.id)],
        [MOUNT_PROGRAM, locks.program(self.id, services.program(self.id))],
        ['ip', bridges.ip(self.id)],
        ['iptables-save', bridges.iptablesSave(self.id)],
        [PING_PROGRAM, pings.program(self.id)],
        [BACKUP_PROGRAM, backupProgram],
        ...(drbd.devices.length === 0 || !hasDrbd(self.id)
          ? []
          : drbdPrograms(drbd, self.id, createDice(seed ^ self.id), drbdHosts)),
        ...(more?.(self.id) ?? []),
      ]),
      follow: (file, line) =>
        file === 'drbdsetup' && drbd.devices.length > 0 && hasDrbd(self.id)
          ? drbd.listen(self.id, line)
          : undefined,
      log,
      agents,
      hostCheckOf,
      inspectedOf,
      isUnitMissing: (service) => services.isUnitMissing(service, self.id),
      bootTime,
      fact(text) {
        recordEvent('world', text);
      },
      began() {
        lives.set(self.id, (lives.get(self.id) ?? 0) + 1);
        fencing.began(self.id);
      },
      made: (daemon) => requests.watch(host(self.id), daemon),
      configured: (version) => stops.configured(version),
      wroteInvalid: (description) => invariants.report('S8', description),
      powerLost() {
        counter.lost(self.id);
        contact.powerLost(self.id);
        services.powerLost(self.id);
        drbd.powerLost(self.id);
        locks.powerLost(self.id);
        invariants.off(self.id);
        falseReadings.powerLost(self.id);
        // The fence method `self` relies on elapsed time, so the check uses the real power loss as proof.
        if (self.fence.some((method) => method.self === true)) invariants.nodeProven(self.id);
      },
      resetMissed: () => invariants.excuse(self.id),
      bitten() {
        stops.watchdogExpired(self.id);
        harm.reset(self.id);
        counter.bitten();
      },
      rebooting() {
        for (const { id } of config.services)
          if (invariants.where(id).includes(self.id))
            invariants.report('S8', `${self.name} is rebooting while ${id} is still running on it`);
      },
      torn() {
        count('tear');
        directives.ledgerLost();
      },
      onEvent(event, scope) {
        // These events only restate what the log already shows, and their timing would make a run appear unsettled.
        if (event.name.startsWith('readiness.')) return;
        events.push({ at: timeline.now, who: self.name, text: `${event.name} ${event.message}`, event });
        peers.onEvent(self.id, event);
        heard?.(self.id, event, scope);
      },
      failed: (error) => failures.push(error),
    }),
  );
  const { report } = invariants;
  const { exempt } = counter;
  const views = createViewInvariants({ config: () => config, hosts, now, report, granted: witness.granted });
  const requests = createRequests({
    hosts: () => hosts,
    now,
    left(node) {
      fencing.left(node);
      if (judgesTakeover && hasDrbd(node)) history.left(node);
    },
  });
  const storageFaults = new Map<number, Millis>();
  // The switch of the reference pair determines exactly which unplugged cable cuts off the witness.
  const reachesWitness = (node: number): boolean =>
    witness.isReachable(node) && (judgesTakeover || network.isReliable);
  const hasWitness = (node: number): boolean => reachesWitness(node) && witness.canStore();
  const hasQuorum = (node: number): boolean => views.hasQuorum(node, reachesWitness(node));
  const isEvacuated = (node: number): boolean => requests.lastEvacuation(node) >= now();
  const history = createPairHistory({
    config,
    hosts: hosts.slice(0, 2),
    network,
    now,
    hasWitness,
    reachesWitness,
    isLeaving: (node) => isEvacuated(node) && !requests.isInStandby(node),
  });
  const failedStops = createFailedStops({
    config,
    now,
    invariants,
    drbd,
    isPowered: (id) => host(id).powered,
  });
  const exemptions = createExemptions({
    config,
    hosts,
    contact,
    invariants,
    services,
    hasQuorum,
    now,
    exempt,
  });
  const fencing = createFencingInvariants({
    exempt,
    isMisreported: exemptions.isMisreported,
    failedStops,
    config,
    host,
    contact,
    hasQuorum,
    isRequested: requests.isFenceRequested,
    lastEvidence: early.lastEvidence,
    lastStorageFault: (node) => (services.needsReset(node) ? now() : (storageFaults.get(node) ?? -Infinity)),
    now,
    report,
    weakness: (node, target) => views.weakness(node, target),
  });
  const stops = createStopInvariants({
    config,
    hosts: () => hosts,
    now,
    invariants,
    contact,
    requests,
    hasQuorum: (node) =>
      views.hasQuorum(node, reachesWitness(node) && !witness.hasRevoked(host(node).daemon?.activeView)),
    exempt,
    needsReset: services.needsReset,
    lastFailedStop: failedStops.lastReason,
    reachesWitness: hasWitness,
    reachesPingTarget: pings.isReachable,
  });
  const directives = createDirectiveInvariants({ hosts, now, report });
  const frames = createFrameInvariants(host, report);
  const flight = (): number => network.longestFlight;
  const peers = createPeerInvariants({ config: () => config, hosts, flight, now, report });

  function check(): void {
    if (failures.length > 0) throw failures[0];
    if (!judged) return;
    views.observe();
    invariants.check();
  }

  async function run(ms: number): Promise<void> {
    try {
      await timeline.run(ms, check);
    } catch (error) {
      throw withContext(error);
    }
    // Violations that were found after the last event, or between two runs.
    judge();
  }

  function judge(): void {
    try {
      check();
    } catch (error) {
      throw withContext(error);
    }
  }

  function withContext(error: unknown): Error {
    const message = `seed ${seed}: ${explain(error)}\n${log.tail(LOG_TAIL)}`;
    return error instanceof Violation
      ? new Violation(error.rule, error.at, error.detail, message)
      : new Error(message);
  }

  function checkPeers(): void {
    peers.observe();
    timeline.after(PEERS_EVERY_MS, checkPeers);
  }
  checkPeers();

  function sample(): void {
    for (const { id } of hosts) {
      const isDisconnected =
        isDrbdDisconnected?.() ?? (drbd.devices.length > 0 && hasDrbd(id) && !replicates());
      // A hung disk prevents the first handshake after a boot, which would resume the peer.
      const blocksPeer =
        drbd.disks.speed(id) === 'hangs' &&
        drbd.devices.some(({ sides }) => sides[id - 1]?.stayedUp === false && sides[2 - id]?.frozen);
      if (isDisconnected || blocksPeer || services.needsReset(id) || drbd.needsFence(id))
        storageFaults.set(id, now());
    }
    for (const part of [contact, exemptions, early, requests, fencing, stops, failedStops]) part.sample();
    if (judgesTakeover) history.sample();
    harm.sample();
    timeline.after(SAMPLE_EVERY_MS, sample);
  }

  const world: World = {
    get now() {
      return timeline.now;
    },
    seed,
    config,
    dice,
    network,
    bridges,
    power,
    services,
    hosts,
    pingTarget: outsider(config.heartbeat.ping.length > 0, pings.setUp),
    witness: {
      ...outsider(config.quorum.witness !== undefined, witness.setUp),
      replace: witness.replace,
      restart: witness.restart,
      setDisk: witness.setDisk,
    },
    log,
    events,
    faults,
    counts: counter.counts,
    exempt,
    history,
    isEvacuated,
    host,
    powerOnAll() {
      for (const one of hosts) one.powerOn();
    },
    apply(what) {
      log.note('scenario', JSON.stringify(what));
      if (apply(parts, what)) count(what.kind);
    },
    report: (text) => recordEvent('world', text),
    run,
    async until(what, predicate, within = 60_000, interval = POLL_MS) {
      const end = timeline.now + within;
      while (!predicate()) {
        if (timeline.now >= end) {
          throw new Error(`seed ${seed}: ${what}: timed out after ${within} ms\n${log.tail(LOG_TAIL)}`);
        }
        await run(interval);
      }
    },
    async repair() {
      log.note('scenario', 'everything is repaired');
      repair(world);
      if (await meet(world)) directives.met();
      counter.freed(
        await settle(world, invariants, (verb, service, answered) => {
          const node = (hosts.find((one) => one.hasDaemon && !one.still) ?? host(1)).id;
          return apply({ ...parts, answered }, { kind: 'operator', node, verb, service });
        }),
      );
      directives.end();
      checkStatus();
      judge();
    },
    where: (service) => invariants.where(service),
    drbd,
    lifting: directives.lifting,
    locks,
    memory,
    confirmOff: (node) => invariants.nodeProven(node),
    confirmWrongly: invariants.excuse,
    end() {
      for (const one of hosts) one.powerOff();
      timeline.clear();
    },
  };
  const parts = {
    world,
    invariants,
    directives,
    intruders,
    connections: sessions.connections,
    refusals: new Map(),
    after: timeline.after,
    report: world.report,
  };
  const harm = createHarmJudge({
    world,
    isPair: judgesTakeover,
    requests,
    isMisreported: exemptions.isMisreported,
    report,
  });
  if (judged) sample();
  const checkStatus = createStatusInvariants(world, report);
  function sampleStatus(): void {
    checkStatus();
    timeline.after(STATUS_EVERY_MS, sampleStatus);
  }
  if (judged) sampleStatus();
  return world;
}

function resourcesOf({ services }: ClusterConfig): ReadonlyMap<string, readonly string[]> {
  const own = (service: ServiceConfig): readonly string[] =>
    startOrder(service).flatMap(({ type, name }) => (type === 'drbd' ? [] : [name]));
  return new Map(services.map((service) => [service.id, own(service)]));
}

/** Only the first two hosts have DRBD devices. Any other host only votes. */
export function hasDrbd(node: number): boolean {
  return node <= 2;
}

/** Returns the DRBD resources that services use. */
function devicesOf({ services, nodes }: ClusterConfig): ReadonlyMap<string, DeviceUse> {
  const uses = new Map<string, DeviceUse>();
  if (nodes.length < 2) return uses;
  for (const service of services) {
    for (const { type, name, attributes } of startOrder(service)) {
      if (type !== 'drbd') continue;
      const resource = attributes['resource'] ?? name;
      const shared = parseFlag(attributes['shared'] ?? '') === true;
      uses.set(resource, { services: [...(uses.get(resource)?.services ?? []), service.id], shared });
    }
  }
  return uses;
}

function explain(error: unknown): string {
  if (error instanceof Violation) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
