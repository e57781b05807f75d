/**
 * A simulated cluster of hosts that run the real daemon, with a network, disks and services, all driven by one seed.
 * `picket simulate` uses it as it is. The tests add their faults and rules through Extensions (test/simulator).
 */

import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Log, type Millis, NO_LOG } from '#src/base/ports.ts';
import type { EventScope } from '#src/conditions/events/catalog.ts';
import type { ClusterConfig, ServiceConfig } from '#src/config/model.ts';
import { parseFlag } from '#src/config/reading/attribute-values.ts';
import { startOrder } from '#src/config/resources/order.ts';
import { type ClusterKeys, deriveKeys } from '#src/wire/keys.ts';
import { type Activity, createActivity } from './activity.ts';
import type { ReadTimer } from './bmc-timer.ts';
import { type Bridges, configuredBridge, createBridges } from './bridges.ts';
import { createTimeline, type Timeline } from './clock.ts';
import type { WorldParts } from './daemon-run.ts';
import type { Wires } from './datagrams.ts';
import { type DrbdParts, DrbdWorld } from './drbd.ts';
import type { DeviceUse } from './drbd-device.ts';
import { drbdPrograms } from './drbd-tools.ts';
import { type GuestParts, Guests } from './guests.ts';
import { type HostDeps, SimHost } from './host.ts';
import { createMemoryWorld, type MemoryWorld } from './memory.ts';
import { Network, type NetworkParts } from './network.ts';
import type { Program } from './processes.ts';
import { createDice, type Dice } from './random.ts';
import { createSharedSealers, type SharedSealers } from './sealers.ts';
import { SERVICE_PROGRAM, type ServiceParts, ServiceWorld } from './services.ts';
import type { SessionWorld } from './sessions.ts';
import { SimWitness, type SimWitnessParts } from './witness.ts';

/** Guests use a separate random generator, so that worlds without guests are unaffected. */
const GUESTS_SALT = 0x9e57;
const DRBD_SALT = 0xd4bd;

export interface World {
  readonly now: Millis;
  readonly dice: Dice;
  /** The random generators for parts that the caller adds. Using them changes nothing else in the world. */
  readonly spareDice: readonly [Dice, Dice, Dice];
  readonly network: Network;
  readonly wires: Wires;
  readonly sessions: SessionWorld;
  readonly sealers: SharedSealers;
  readonly bridges: Bridges;
  readonly services: ServiceWorld;
  readonly drbd: DrbdWorld;
  readonly memory: MemoryWorld;
  readonly hosts: readonly SimHost[];
  readonly witness: SimWitness;
  /** Whether the two hosts with DRBD devices can replicate. */
  replicates(): boolean;
  /** The host with that id; throws when there is none. */
  host(id: number): SimHost;
  powerOnAll(): void;
  /** Advances time, and calls `check` after each step. */
  run(ms: Millis): Promise<void>;
  /** Throws if a daemon or the check of the extensions has failed. */
  check(): void;
  /** Nodes on which the service is really active. */
  where(service: string): readonly number[];
  /** Powers off all hosts and drops pending events, so that the daemons' memory can be freed. */
  end(): void;
}

const FACTORIES = {
  network: (parts: NetworkParts): Network => new Network(parts),
  guests: (parts: GuestParts): Guests => new Guests(parts),
  services: (parts: ServiceParts): ServiceWorld => new ServiceWorld(parts),
  drbd: (parts: DrbdParts): DrbdWorld => new DrbdWorld(parts),
  witness: (parts: SimWitnessParts): SimWitness => new SimWitness(parts),
  host: (deps: HostDeps): SimHost => new SimHost(deps),
};

/** The tests create subclasses, which have more faults and report to the rules. */
export type Factories = typeof FACTORIES;

/** Replaces parts of the world, and receives what really happens. Nothing is reported before the first host is powered on. */
export interface Extensions {
  readonly timeline?: Timeline;
  readonly activity?: Activity;
  readonly memory?: MemoryWorld;
  readonly factories?: Factories;
  readonly keys?: ClusterKeys;
  readonly logOf?: (who: string) => Log;
  /** Whether the router responds to the node. By default, it always does. */
  reachesRouter?(node: number): boolean;
  readonly activeChanged: ServiceParts['activeChanged'];
  readonly datagrams?: Pick<Wires, 'sent' | 'record'>;
  readonly sessions?: Pick<SessionWorld, 'sent'>;
  /** Called before the node's services are terminated. */
  losesPower?(node: number): void;
  hasLostPower?(node: number): void;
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
  readonly agents: WorldParts['agents'];
  readonly simulatesDrbd: boolean;
  /** The index of the link that carries DRBD. By default, that is the link with this role, or the first link. */
  readonly replicationLink?: number;
  /** The bridge of a service, such as `br0` (bridges.ts). By default, this is its attribute `bridge`. */
  readonly bridgeOf?: (service: ServiceConfig) => string | undefined;
  /** The duration of the next boot. Random by default. */
  readonly bootTime?: (node: number) => Millis;
  /** Called with each event of a daemon. */
  readonly heard?: (node: number, event: ClusterEvent, scope: EventScope) => void;
}

export function createWorld(
  config: ClusterConfig,
  seed: number,
  options: WorldOptions,
  extensions: Extensions,
): World {
  const {
    agents,
    simulatesDrbd,
    replicationLink = Math.max(0, config.heartbeat.links.indexOf(config.replicationLink ?? '')),
    bridgeOf = configuredBridge,
  } = options;
  const {
    timeline = createTimeline(),
    activity = createActivity(),
    memory = createMemoryWorld(),
    factories = FACTORIES,
    keys = deriveKeys(config.name, [{ id: 1, secret: new Uint8Array(32) }]),
    logOf = () => NO_LOG,
  } = extensions;
  const dice = createDice(seed);
  const isActive = (service: string, node: number): boolean => activity.where(service).includes(node);
  const network = factories.network({ timeline, dice: dice.fork(), nodes: config.nodes });
  const bridges = createBridges({
    config,
    timeline,
    network,
    bridgeOf,
    reachesNeighbor: (node, ip) =>
      ip === config.quorum.witness?.host
        ? witness.reach.includes(node)
        : (extensions.reachesRouter?.(node) ?? true),
    isActive,
  });
  const sealers = createSharedSealers();
  const host = (id: number): SimHost => {
    const found = hosts.find((one) => one.id === id);
    if (found === undefined) throw new Error(`there is no node ${id} in this world`);
    return found;
  };
  const hasDisks = (service: string, node: number): boolean => drbd.isWritable(service, node);
  const guests = factories.guests({
    timeline,
    activity,
    dice: createDice(seed ^ GUESTS_SALT),
    hosts: () => hosts,
    runOn: (guest, to) => services.runOn(guest, to),
    die: ({ service, node, resource }) => services.crash(service, node, resource),
    hasDisks,
    isSuspended: (service, node) => drbd.isSuspended(service, node),
    reaches: (from, to) => config.heartbeat.links.some((_, link) => network.passes(from, to, link)),
  });
  const services: ServiceWorld = factories.services({
    activity,
    dice: dice.fork(),
    ids: resourcesOf(config),
    guests,
    activeChanged(service, node, is) {
      bridges.activeChanged(service, node);
      extensions.activeChanged(service, node, is);
    },
    hasDisks,
  });
  const spareDice = [dice.fork(), dice.fork()] as const;
  const replicates = (): boolean =>
    network.passes(1, 2, replicationLink) &&
    network.passes(2, 1, replicationLink) &&
    hosts.every(({ id, answers }) => !hasDrbd(id) || answers);
  const drbd: DrbdWorld = factories.drbd({
    timeline,
    dice: createDice(seed ^ DRBD_SALT),
    devices: simulatesDrbd ? devicesOf(config) : new Map(),
    host,
    reaches: replicates,
    isActive,
  });
  const wires: Wires = {
    ...extensions.datagrams,
    network,
    sockets: new Map(),
    answers: (node) => hosts.some(({ id, answers }) => id === node && answers),
  };
  const sessions: SessionWorld = {
    timeline,
    network,
    listeners: new Map(),
    answers: (id) => host(id).powered && !host(id).paused,
    ...extensions.sessions,
    connections: new Set(),
  };
  const witness = factories.witness({
    timeline,
    network,
    dice: dice.fork(),
    keys,
    address: config.quorum.witness,
    log: logOf('witness'),
  });
  const lastDice = dice.fork();
  const drbdHosts = config.nodes.flatMap(({ id, name }) => (hasDrbd(id) ? name : []));
  const failures: unknown[] = [];
  const hosts: readonly SimHost[] = config.nodes.map((self) =>
    factories.host({
      self,
      config,
      keys,
      sealers,
      timeline,
      dice,
      wires,
      sessions,
      witness,
      bridges,
      memory,
      blockFiles: () => drbd.kernelFiles(self.id),
      readTimer: options.timerReader(self.id),
      programs: new Map([
        [SERVICE_PROGRAM, services.program(self.id)],
        ['ip', bridges.ip(self.id)],
        ['iptables-save', bridges.iptablesSave(self.id)],
        ...(drbd.devices.length === 0 || !hasDrbd(self.id)
          ? []
          : drbdPrograms(drbd, self.id, createDice(seed ^ self.id), drbdHosts)),
        ...options.programs(self.id),
      ]),
      follow: (file, line) =>
        file === 'drbdsetup' && drbd.devices.length > 0 && hasDrbd(self.id)
          ? drbd.listen(self.id, line)
          : undefined,
      logOf,
      agents,
      bootTime: options.bootTime,
      powerLost() {
        extensions.losesPower?.(self.id);
        services.powerLost(self.id);
        drbd.powerLost(self.id);
        extensions.hasLostPower?.(self.id);
      },
      onEvent(event, scope) {
        // These events only restate what the log already shows, and their timing would make a run appear unsettled.
        if (!event.name.startsWith('readiness.')) options.heard?.(self.id, event, scope);
      },
      failed: (error) => failures.push(error),
    }),
  );

  function check(): void {
    if (failures.length > 0) throw failures[0];
    extensions.check?.();
  }

  return {
    get now() {
      return timeline.now;
    },
    dice,
    spareDice: [...spareDice, lastDice],
    network,
    wires,
    sessions,
    sealers,
    bridges,
    services,
    drbd,
    memory,
    hosts,
    witness,
    replicates,
    host,
    check,
    powerOnAll() {
      for (const one of hosts) one.powerOn();
    },
    async run(ms) {
      await timeline.run(ms, check);
      // A fault may have been found after the last event, or between two runs.
      check();
    },
    where: activity.where,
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
export function devicesOf({ services, nodes }: ClusterConfig): ReadonlyMap<string, DeviceUse> {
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
