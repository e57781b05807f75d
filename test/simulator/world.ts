/**
 * The world of the tests: the simulated cluster of `picket simulate`, with fence devices, faults and operators. The rules are
 * checked against the real state after every step.
 */

import type { Millis } from '#src/base/ports.ts';
import type { HostCheck } from '#src/cluster/base/configuration.ts';
import { differingResources } from '#src/cluster/ledger/difference-records.ts';
import { copyRecordOf } from '#src/cluster/ledger/drbd-records.ts';
import type { AgentRegistry } from '#src/config/agent.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { createTimeline } from '#src/sim/clock.ts';
import type { DaemonHooks } from '#src/sim/daemon-run.ts';
import type { Life } from '#src/sim/life.ts';
import { createDice } from '#src/sim/random.ts';
import {
  type World as BareCluster,
  type WorldOptions as ClusterOptions,
  createWorld as createCluster,
  type Extensions,
  type Factories,
  hasDrbd,
  type MorePrograms,
} from '#src/sim/world.ts';
import { apply } from '#test/simulator/actions/apply-action.ts';
import { BACKUP_PROGRAM, backupProgram } from '#test/simulator/actions/backups.ts';
import { createIntruders } from '#test/simulator/actions/intruders.ts';
import { createCounter } from '#test/simulator/rules/counts.ts';
import { meet, repair, settle } from '#test/simulator/rules/ending.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import { createRequests } from '#test/simulator/rules/requests.ts';
import { type ClusterPlan, clusterConfig } from './cluster-config.ts';
import { createWebhooks, HTTP_PROGRAM, type InspectedHost, simulatedAgents } from './daemon.ts';
import { TestDrbd } from './drbd.ts';
import { TestGuests } from './guests.ts';
import { type HostWitness, settingsOf, TestHost } from './host.ts';
import { createKeyFiles, rotatedKeys } from './key-files.ts';
import { createLockWorld, MOUNT_PROGRAM } from './lock-manager.ts';
import { createWorldLog } from './log.ts';
import { TestNetwork } from './network.ts';
import { TestNode } from './node.ts';
import { outsider } from './outsider.ts';
import { answersPing, createPingTarget, PING_PROGRAM } from './ping-target.ts';
import { createPowerWorld, FENCE_PROGRAM, STORAGE_FENCE_PROGRAM } from './power.ts';
import { simulatedRequirements } from './requirements.ts';
import { createContact } from './rules/contact.ts';
import { createDirectiveInvariants } from './rules/directive-invariants.ts';
import { createDiskInvariants } from './rules/disk-invariants.ts';
import { createEarlyFences } from './rules/early-fences.ts';
import { createExemptions } from './rules/exemptions.ts';
import { createFailedStops } from './rules/failed-stops.ts';
import { createFalseReadings } from './rules/false-readings.ts';
import { createFencingInvariants } from './rules/fencing-invariants.ts';
import { createFrameInvariants } from './rules/frame-invariants.ts';
import { createHarmJudge } from './rules/harm.ts';
import { createInvariants, Violation } from './rules/invariants.ts';
import { createCheckedMemory } from './rules/memory.ts';
import { createPairHistory } from './rules/pair-history.ts';
import { createPeerInvariants } from './rules/peer-invariants.ts';
import { withRecordCheck } from './rules/record-invariants.ts';
import { createRelationInvariants } from './rules/relation-invariants.ts';
import { createStatusInvariants, STATUS_EVERY_MS } from './rules/status-invariants.ts';
import { createStopInvariants } from './rules/stop-invariants.ts';
import { createViewInvariants } from './rules/view-invariants.ts';
import { type ServiceWitness, TestServices } from './services.ts';
import { untilOf } from './until.ts';
import { TestWitness } from './witness.ts';
import type { Fault, World, WorldEvent } from './world-type.ts';

const POWER_ON_SALT = 0x90e4;
const LOCKS_SALT = 0x10c5;
const LOG_TAIL = 150;
/** The interval for checking that nodes without a daemon are no longer considered up. */
const PEERS_EVERY_MS = 1_000;
/** The interval for sampling the faults that justify a fence or a stop. */
const SAMPLE_EVERY_MS = 100;

/** The cluster with the parts that the factories of the tests create. */
interface Cluster extends BareCluster {
  readonly network: TestNetwork;
  readonly services: TestServices;
  readonly drbd: TestDrbd;
  readonly witness: TestWitness;
  readonly hosts: readonly TestHost[];
  host(id: number): TestHost;
}

export interface WorldOptions
  extends Omit<ClusterOptions, 'programs' | 'timerReader' | 'agents' | 'simulatesDrbd'> {
  /** The resource agents, by default those in daemon.ts. Overriding them disables the DRBD simulation. A function is called for each daemon. */
  readonly agents?: AgentRegistry | (() => AgentRegistry) | undefined;
  /** Set to false if the hosts get DRBD's programs from `more`. */
  readonly simulatesDrbd?: boolean;
  /** The host check of each node. By default, hosts are not checked. */
  readonly hostCheckOf?: (node: number) => HostCheck;
  /** What the inspections of each host find. By default, hosts are not inspected. */
  readonly inspectedOf?: (node: number) => InspectedHost;
  /** Rules whose violation does not end the run. */
  readonly ignored?: readonly string[];

  /** Whether a DRBD device that `more` provides is disconnected, which can justify a fence. */
  readonly isDrbdDisconnected?: () => boolean;
  /** Set to false to skip the safety checks, which assume the short timeouts of the simulator's own agents. */
  readonly judged?: boolean;
  /** Applies rules/harm.ts in full. The services must be guests that run only on the first two nodes. */
  readonly judgesTakeover?: boolean;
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
  { isDrbdDisconnected, judged = true, judgesTakeover = false, ...options }: WorldOptions = {},
): World {
  const { agents = simulatedAgents, simulatesDrbd = options.agents === undefined } = options;
  const timeline = createTimeline();
  const now = (): number => timeline.now;
  const events: WorldEvent[] = [];
  const record = (text: string): void => void events.push({ at: now(), who: 'world', text });
  const faults = new Map<Fault, number>();
  const count = (kind: Fault): void => void faults.set(kind, (faults.get(kind) ?? 0) + 1);
  const counter = createCounter();
  const lives = new Map<number, number>();
  const log = createWorldLog(now, counter.logged);
  const invariants = createInvariants(now, options.ignored);
  const memory = createCheckedMemory(invariants);
  const initialKeys = createKeyFiles(config.name);
  const withWebhooks = new Set<number>();
  /**
   * As with S2, starts are excused on a node whose device reported a false result. Further resources of a service that
   * already runs on the node are also excused, because the start of the first resource covered them.
   */
  const checkStart = (service: string, node: number): void => {
    const isContinuation = invariants.where(service).includes(node) || drbd.isInUse(service, node);
    views.startBegins(service, node, isContinuation || invariants.excused.has(node));
  };
  const locks = createLockWorld({
    timeline,
    dice: createDice(seed ^ LOCKS_SALT),
    report: invariants.report,
    nodes: config.nodes.map(({ id }) => id),
    excused: () => invariants.excused.size > 0,
    begins: checkStart,
  });

  function daemonHooks(node: number, life: Life): DaemonHooks {
    const own = host(node);
    own.hasClusterKey = own.keyFile === 'shared';
    const rotated =
      own.hasClusterKey &&
      rotatedKeys(
        own.disk,
        hosts.map(({ disk }) => disk),
        config,
      );
    const { drbd: drbdTools, ...inspected } = options.inspectedOf?.(node) ?? {};
    return {
      keys: rotated || initialKeys(node, own.keyFile),
      drbd: drbdTools,
      configured: (version) => stops.configured(version),
      firstConfig: settingsOf(own),
      createNode: (deps) =>
        new TestNode({
          ...deps,
          store: withRecordCheck(deps.store, deps.incarnation, (text) => report('S8', text)),
          ports: {
            ...deps.ports,
            lockManager: locks.port(node, life),
            ...(withWebhooks.has(node) && { webhooks: createWebhooks(deps.ports.commands) }),
          },
          ...(options.hostCheckOf && { hasHostChecks: true, checkHost: options.hostCheckOf(node) }),
          ...inspected,
          checkRequirements: simulatedRequirements(node, (service) => services.isUnitMissing(service, node)),
        }),
    };
  }

  const serviceWitness: ServiceWitness = {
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
    paused(service, node) {
      stops.failed(service, node);
      record(`${service} is paused on ${host(node).name}`);
    },
    stopFailed(service, node) {
      count('stop-failed');
      failedStops.failed(service, node);
    },
    resourceChanged: (resource, node, attributes) => disks.changed(resource, node, attributes),
    migratedManually: (service, node) => views.comesTo(service, node),
    cleanedUp: (service, node) => drbd.demote(service, node),
    isHung: (service, node) => drbd.isHung(service, node),
  };

  const hostWitness = (node: number): HostWitness => ({
    fact(text) {
      log.note('world', text);
      record(text);
    },
    cannotStart: ({ message }) => log.note(host(node).name, `the daemon cannot start: ${message}`),
    began(life) {
      lives.set(node, (lives.get(node) ?? 0) + 1);
      fencing.began(node);
      return daemonHooks(node, life);
    },
    made: (daemon) => requests.watch(host(node), daemon),
    resetMissed: () => invariants.excuse(node),
    bitten() {
      stops.watchdogExpired(node);
      harm.reset(node);
      counter.bitten();
    },
    rebooting() {
      for (const { id } of config.services)
        if (invariants.where(id).includes(node))
          invariants.report('S8', `${host(node).name} is rebooting while ${id} is still running on it`);
    },
    torn() {
      count('tear');
      directives.ledgerLost();
    },
  });

  const factories: Factories = {
    network: (given) => new TestNetwork(given),
    guests: (given) =>
      new TestGuests({
        ...given,
        activity: invariants,
        isHung: (service, node) => drbd.isHung(service, node),
        switched(service, from, to) {
          counter.migrated();
          memory.arrives(service, to);
          stops.migrated(service, from, to);
          views.comesTo(service, to);
          record(`${service} resumes on ${host(to).name} after migrating from ${host(from).name}`);
        },
        torn: () => count('torn-migration'),
      }),
    services: (given) => new TestServices(given, invariants, serviceWitness),
    drbd: (given) =>
      new TestDrbd({
        ...given,
        // A daemon rarely sees the real handshake, so both cases are simulated.
        handshakeMs: seed % 4 === 0 ? 300 : 0,
        report: invariants.report,
        excused: () => invariants.excused.size > 0,
        isBarred(node, resource) {
          const ledger = new Map(readLedger(host(node).disk)?.records.map((one) => [one.key, one]));
          const own = copyRecordOf(ledger, node, resource);
          const mark = copyRecordOf(ledger, 3 - node, resource)?.diverged;
          return (
            own?.needsComparison === true || (mark !== undefined && !own?.supersedes?.includes(mark.since))
          );
        },
      }),
    witness: (given) => new TestWitness(given, config.heartbeat.deadtime),
    host: (deps) => new TestHost(deps, hostWitness(deps.self.id)),
  };

  const observer: Extensions = {
    timeline,
    activity: invariants,
    memory,
    factories,
    keys: initialKeys(0, 'shared'),
    logOf: log.of,
    reachesRouter: (node) => pings.isReachable(node),
    activeChanged(service, node, is) {
      const ledger = counter.active(service, node, is) ? host(node).daemon?.core.state.ledger : undefined;
      if (ledger !== undefined && differingResources(config, ledger, [service]).length > 0)
        exempt('differing-copy');
      record(`${service} is ${is ? 'active' : 'inactive'} on ${host(node).name}`);
    },
    datagrams: {
      sent: (from, to, link) => contact.sent(from, to, link),
      record(node, packet) {
        intruders.record(node, packet);
        falseReadings.sent(node, packet.place);
      },
    },
    sessions: { sent: (node, frame) => frames.sent(node, frame) },
    losesPower(node) {
      counter.lost(node);
      contact.powerLost(node);
    },
    hasLostPower(node) {
      locks.powerLost(node);
      invariants.off(node);
      falseReadings.powerLost(node);
      // The fence method `self` relies on elapsed time, so the check uses the real power loss as proof.
      if (config.nodes.some(({ id, fence }) => id === node && fence.some(({ self }) => self === true)))
        invariants.nodeProven(node);
    },
    check() {
      if (!judged) return;
      views.observe();
      invariants.check();
    },
  };
  const cluster: Cluster = createCluster(
    config,
    seed,
    {
      ...options,
      agents: typeof agents === 'function' ? agents : () => agents,
      simulatesDrbd,
      programs(node) {
        const added = more?.(node);
        if (added?.has(HTTP_PROGRAM)) withWebhooks.add(node);
        return new Map([
          [MOUNT_PROGRAM, (run) => locks.program(node, services.program(node))(run)],
          [PING_PROGRAM, (run) => pings.program(node)(run)],
          [FENCE_PROGRAM, (run) => power.program(node)(run)],
          [STORAGE_FENCE_PROGRAM, (run) => power.program(node)(run)],
          [BACKUP_PROGRAM, backupProgram],
          ...(added ?? []),
        ]);
      },
      timerReader: (by) => (node, answer) => power.timerReader(by)(node, answer),
      heard(node, event, scope) {
        events.push({ at: now(), who: host(node).name, text: `${event.name} ${event.message}`, event });
        peers.onEvent(node, event);
        options.heard?.(node, event, scope);
      },
    },
    observer,
  ) as Cluster;
  const { network, witness, replicates, hosts, host, drbd, services } = cluster;
  const [powerDice, intruderDice, pingDice] = cluster.spareDice;
  const pings = createPingTarget(pingDice, (by, address) => {
    const place = network.find({ host: address, port: 0 });
    return place && answersPing(network, by, host(place.node), place.link);
  });
  const contact = createContact({ config, hosts: () => hosts, network, now });
  const relations = createRelationInvariants(config.services, invariants);
  const disks = createDiskInvariants(invariants.report);
  const falseReadings = createFalseReadings({ config, timeline, network, host, invariants });
  const early = createEarlyFences({ config, network, host, contact, now });
  const power = createPowerWorld({
    timeline,
    dice: powerDice,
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
          record(`the fence device powers off ${host(target).name}, requested by ${host(by).name}`);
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
  const intruders = createIntruders({
    config,
    reveal: cluster.sealers.reveal,
    wires: () => cluster.wires,
    timeline,
    dice: intruderDice,
    lives: (node) => lives.get(node) ?? 0,
  });
  const { report } = invariants;
  const { exempt } = counter;
  const views = createViewInvariants({
    config: () => config,
    hosts,
    now,
    report,
    granted: (view) => witness.granted(view),
  });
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
    witness.reach.includes(node) && (judgesTakeover || network.isReliable);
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
    isDataDiskHung: (node) => drbd.disks.speed(node) === 'hangs',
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
    needsReset: (node) => services.needsReset(node),
    lastFailedStop: failedStops.lastReason,
    reachesWitness: hasWitness,
    reachesPingTarget: pings.isReachable,
  });
  const directives = createDirectiveInvariants({ hosts, now, report });
  const frames = createFrameInvariants(host, report);
  const flight = (): number => network.longestFlight;
  const peers = createPeerInvariants({ config: () => config, hosts, flight, now, report });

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

  const withContext = (text: string): string => `seed ${seed}: ${text}\n${log.tail(LOG_TAIL)}`;

  function failWithContext(error: unknown): never {
    const isViolation = error instanceof Violation;
    const cause =
      error instanceof Error ? (isViolation ? error.message : (error.stack ?? error.message)) : String(error);
    const message = withContext(cause);
    throw isViolation ? new Violation(error.rule, error.at, error.detail, message) : new Error(message);
  }
  const run = (ms: Millis): Promise<void> => cluster.run(ms).catch(failWithContext);

  const world: World = {
    get now() {
      return timeline.now;
    },
    seed,
    config,
    dice: cluster.dice,
    network,
    bridges: cluster.bridges,
    power,
    services,
    hosts,
    pingTarget: outsider(config.heartbeat.ping.length > 0, pings.setUp),
    witness: {
      ...outsider(config.quorum.witness !== undefined, witness.reach.setUp),
      replace: () => witness.replace(),
      restart: () => witness.restart(),
      setDisk: (writes) => witness.setDisk(writes),
    },
    log,
    events,
    faults,
    counts: counter.counts,
    exempt,
    history,
    isEvacuated,
    host,
    powerOnAll: cluster.powerOnAll,
    apply(what) {
      log.note('scenario', JSON.stringify(what));
      if (apply(parts, what)) count(what.kind);
    },
    report: record,
    run,
    until: (...args) => untilOf(world, withContext)(...args),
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
      await Promise.try(cluster.check).catch(failWithContext);
    },
    where: (service) => invariants.where(service),
    drbd,
    lifting: directives.lifting,
    locks,
    memory,
    confirmOff: (node) => invariants.nodeProven(node),
    confirmWrongly: invariants.excuse,
    end: cluster.end,
  };
  const parts = {
    world,
    invariants,
    directives,
    intruders,
    connections: cluster.sessions.connections,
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
