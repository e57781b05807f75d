/**
 * A simulated cluster of hosts that run the real daemon, with a network, disks and services, all driven by one seed.
 * `picket simulate` uses it as it is. The tests add their faults and rules through an Observer (test/simulator).
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { LogFields, Millis } from '#src/base/ports.ts';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import type { EventScope } from '#src/conditions/events/catalog.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { startOrder } from '#src/config/resources/order.ts';
import type { ClusterKeys } from '#src/wire/keys.ts';
import type { ReadTimer } from './bmc-timer.ts';
import { type Bridges, configuredBridge, createBridges } from './bridges.ts';
import { createTimeline, type Timeline } from './clock.ts';
import type { WorldParts } from './daemon-run.ts';
import type { Wires } from './datagrams.ts';
import { createDrbdWorld, type DrbdWorld } from './drbd.ts';
import type { DeviceUse } from './drbd-device.ts';
import { drbdPrograms, procDrbd } from './drbd-tools.ts';
import { createGuests, type GuestWitness } from './guests.ts';
import { createHost, type HostDeps, type SimHost } from './host.ts';
import { createInvariants, type Invariants, Violation } from './invariants.ts';
import { createKeyFiles, type KeyFile, rotatedKeys } from './key-files.ts';
import { createLockWorld, type LockWorld, MOUNT_PROGRAM } from './lock-manager.ts';
import { createWorldLog, type WorldLog } from './log.ts';
import { createMemoryWorld, type MemoryWorld } from './memory.ts';
import { createNetwork, type Network } from './network.ts';
import type { InspectedHost } from './node.ts';
import { answersPing, createPingTarget, PING_PROGRAM, type PingTarget } from './ping-target.ts';
import type { Program } from './processes.ts';
import { createDice, type Dice } from './random.ts';
import { createSharedSealers, type SharedSealers } from './sealers.ts';
import { createServiceWorld, SERVICE_PROGRAM, type ServiceWitness, type ServiceWorld } from './services.ts';
import type { SessionWorld } from './sessions.ts';
import { createSimWitness, type SimWitness } from './witness.ts';

const POLL_MS = 50;
const LOG_TAIL = 150;
/** Guests use a separate random generator, so that worlds without guests are unaffected. */
const GUESTS_SALT = 0x9e57;
const DRBD_SALT = 0xd4bd;
const LOCKS_SALT = 0x10c5;

export interface World {
  readonly now: Millis;
  readonly config: ClusterConfig;
  readonly timeline: Timeline;
  readonly dice: Dice;
  /** The random generators for parts that the caller adds. Using them changes nothing else in the world. */
  readonly spareDice: readonly [Dice, Dice];
  readonly network: Network;
  readonly wires: Wires;
  readonly sessions: SessionWorld;
  readonly sealers: SharedSealers;
  readonly bridges: Bridges;
  readonly services: ServiceWorld;
  readonly invariants: Invariants;
  readonly drbd: DrbdWorld;
  readonly memory: MemoryWorld;
  readonly locks: LockWorld;
  readonly hosts: readonly SimHost[];
  readonly pings: PingTarget;
  readonly witness: SimWitness;
  readonly log: WorldLog;
  /** Whether the two hosts with DRBD devices can replicate. */
  replicates(): boolean;
  /** The host with that id; throws when there is none. */
  host(id: number): SimHost;
  powerOnAll(): void;
  /** Advances time, and calls `check` after each step. */
  run(ms: Millis): Promise<void>;
  /** Advances time until the predicate holds. Rejects after `within` ms. */
  until(what: string, predicate: () => boolean, within?: Millis, interval?: Millis): Promise<void>;
  /** Throws if a daemon or the observer has failed. The message includes the seed and the end of the log. */
  check(): void;
  /** Nodes on which the service is really active. */
  where(service: string): readonly number[];
  /** Powers off all hosts and drops pending events, so that the daemons' memory can be freed. */
  end(): void;
}

/** Receives what really happens in the world. Nothing is called before the first host is powered on, except `host`. */
export interface Observer {
  readonly services?: Omit<ServiceWitness, 'cleanedUp' | 'hasDisks' | 'isHung'>;
  readonly guests?: GuestWitness;
  readonly datagrams?: Pick<Wires, 'sent' | 'record'>;
  readonly sessions?: Pick<SessionWorld, 'sent'>;
  host?(
    node: number,
  ): Pick<
    HostDeps,
    'fact' | 'began' | 'made' | 'configured' | 'watchStore' | 'resetMissed' | 'bitten' | 'rebooting' | 'torn'
  >;
  /** Called before the node's services are terminated. */
  losesPower?(node: number): void;
  hasLostPower?(node: number): void;
  /** A shared file system of the service begins to join its lockspace. */
  readonly mountBegins?: (service: string, node: number) => void;
  /** Whether the ledger on the node's disk forbids the use of its DRBD copy. */
  readonly isBarred?: (node: number, resource: string) => boolean;
  /** Called with the fields of each debug message of a daemon. */
  readonly logged?: (fields: LogFields) => void;
  /** Called after each step. It throws to end the run. */
  check?(): void;
}

/** Additional programs of a node's host, by name. */
export type MorePrograms = (node: number) => ReadonlyMap<string, Program>;

export interface WorldOptions {
  /** The fence agents, and any other programs that the world lacks. */
  readonly programs: MorePrograms;
  /** How each node reads the timers of BMCs. */
  readonly timerReader: (by: number) => ReadTimer;
  /** The resource agents, by default those in agents.ts. Overriding them disables the DRBD simulation. */
  readonly agents?: WorldParts['agents'];
  /** Set to false if the hosts get DRBD's programs from `programs`. */
  readonly simulatesDrbd?: boolean;
  /** The index of the link that carries DRBD. By default, that is the link with this role, or the first link. */
  readonly replicationLink?: number;
  /** The host check of each node. By default, hosts are not checked. */
  readonly hostCheckOf?: (node: number) => HostCheck;
  /** What the inspections of each host find. By default, hosts are not inspected. */
  readonly inspectedOf?: (node: number) => InspectedHost;
  /** The bridge of a service, such as `br0` (bridges.ts). By default, this is its attribute `bridge`. */
  readonly bridgeOf?: (service: ServiceConfig) => string | undefined;
  /** The duration of the next boot. Random by default. */
  readonly bootTime?: (node: number) => Millis;
  /** Called when the service's first resource on a node starts or its last one stops. */
  readonly activeChanged?: (service: string, node: number, is: boolean) => void;
  /** Called with each event of a daemon. */
  readonly heard?: (node: number, event: ClusterEvent, scope: EventScope) => void;
  /** Rules whose violation does not end the run. */
  readonly ignored?: readonly string[];
}

export function createWorld(
  config: ClusterConfig,
  seed: number,
  options: WorldOptions,
  observer: Observer = {},
): World {
  const {
    agents,
    simulatesDrbd = agents === undefined,
    replicationLink = Math.max(0, config.heartbeat.links.indexOf(config.replicationLink ?? '')),
    bridgeOf = configuredBridge,
  } = options;
  const timeline = createTimeline();
  const dice = createDice(seed);
  const now = (): number => timeline.now;
  const log = createWorldLog(now, observer.logged);
  const invariants = createInvariants(now, options.ignored);
  const network = createNetwork(timeline, dice.fork(), config.nodes);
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
  const services = createServiceWorld(
    invariants,
    dice.fork(),
    resourcesOf(config),
    {
      ...observer.services,
      activeChanged(service, node, is) {
        bridges.activeChanged(service, node);
        observer.services?.activeChanged(service, node, is);
        options.activeChanged?.(service, node, is);
      },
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
        witness: observer.guests ?? {},
      }),
  );
  const spareDice = [dice.fork(), dice.fork()] as const;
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
      isBarred: observer.isBarred,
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
    begins: observer.mountBegins,
  });
  const wires: Wires = {
    ...observer.datagrams,
    network,
    sockets: new Map(),
    answers: (node) => hosts.some(({ id, answers }) => id === node && answers),
  };
  const sessions: SessionWorld = {
    timeline,
    network,
    listeners: new Map(),
    answers: (id) => host(id).powered && !host(id).paused,
    ...observer.sessions,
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
      readTimer: options.timerReader(self.id),
      programs: new Map([
        [SERVICE_PROGRAM, services.program(self.id)],
        [MOUNT_PROGRAM, locks.program(self.id, services.program(self.id))],
        ['ip', bridges.ip(self.id)],
        ['iptables-save', bridges.iptablesSave(self.id)],
        [PING_PROGRAM, pings.program(self.id)],
        ...(drbd.devices.length === 0 || !hasDrbd(self.id)
          ? []
          : drbdPrograms(drbd, self.id, createDice(seed ^ self.id), drbdHosts)),
        ...options.programs(self.id),
      ]),
      follow: (file, line) =>
        file === 'drbdsetup' && drbd.devices.length > 0 && hasDrbd(self.id)
          ? drbd.listen(self.id, line)
          : undefined,
      log,
      agents,
      hostCheckOf: options.hostCheckOf,
      inspectedOf: options.inspectedOf,
      isUnitMissing: (service) => services.isUnitMissing(service, self.id),
      bootTime: options.bootTime,
      ...observer.host?.(self.id),
      powerLost() {
        observer.losesPower?.(self.id);
        services.powerLost(self.id);
        drbd.powerLost(self.id);
        locks.powerLost(self.id);
        invariants.off(self.id);
        observer.hasLostPower?.(self.id);
      },
      onEvent(event, scope) {
        // These events only restate what the log already shows, and their timing would make a run appear unsettled.
        if (!event.name.startsWith('readiness.')) options.heard?.(self.id, event, scope);
      },
      failed: (error) => failures.push(error),
    }),
  );

  function checkStep(): void {
    if (failures.length > 0) throw failures[0];
    observer.check?.();
  }

  function check(): void {
    try {
      checkStep();
    } catch (error) {
      throw withContext(error);
    }
  }

  async function run(ms: Millis): Promise<void> {
    try {
      await timeline.run(ms, checkStep);
    } catch (error) {
      throw withContext(error);
    }
    // A violation may have been found after the last event, or between two runs.
    check();
  }

  function withContext(error: unknown): Error {
    const message = `seed ${seed}: ${explain(error)}\n${log.tail(LOG_TAIL)}`;
    return error instanceof Violation
      ? new Violation(error.rule, error.at, error.detail, message)
      : new Error(message);
  }

  return {
    get now() {
      return timeline.now;
    },
    config,
    timeline,
    dice,
    spareDice,
    network,
    wires,
    sessions,
    sealers,
    bridges,
    services,
    invariants,
    drbd,
    memory,
    locks,
    hosts,
    pings,
    witness,
    log,
    replicates,
    host,
    check,
    powerOnAll() {
      for (const one of hosts) one.powerOn();
    },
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
    where: invariants.where,
    end() {
      for (const one of hosts) one.powerOff();
      timeline.clear();
    },
  };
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
