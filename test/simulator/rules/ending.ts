/**
 * Ends a run and checks L1. After all faults are repaired, all nodes must be in one view within a bounded time, and
 * every enabled service with an eligible node must run exactly once without operator help. An operator then cleans up
 * the services that require it (S7), and resolves each DRBD split brain that status reports.
 */
import type { CommandResult, RestrictCommand, ServiceVerb } from '#src/api/types/commands.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import type { Millis } from '#src/base/ports.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { loopLimit } from '#src/cluster/fencing/fence-loop.ts';
import { directive, rebootKey, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { wasPoweringOff } from '#src/cluster/ledger/shutdown-record.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import type { StateCode } from '#src/conditions/states.ts';
import type { FenceDevice } from '#src/config/model.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';
import { FAILURE_TIMEOUT } from '#src/resources/rules/failed-starts.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { MAX_BOOT_MS } from '#src/sim/host.ts';
import { MAX_PACKET_DELAY_MS } from '#src/sim/network.ts';
import { resolveSplitBrains } from '#test/simulator/actions/drbd-operator.ts';
import { FAIR, WHOLE_MTU } from '#test/simulator/network.ts';
import type { Invariants } from '#test/simulator/rules/invariants.ts';
import type { World } from '#test/simulator/world-type.ts';
import { readLedger } from './ledger-file.ts';
import { hasNoEligibleNode } from './obstacles.ts';
import { isServing } from './serving.ts';

const POLL_MS = 1_000;
/** The longest timeout of a simulated agent. Two may occur in sequence. */
const AGENT_MS = 20_000;
/** The maximum retry interval for a fence that keeps failing. */
const FENCE_PAUSE_MS = 60_000;
/** A host that is still off or without a daemon this long after the repair is started manually. */
const MANUAL_START_MS = 20_000;

/**
 * The maximum time from the repair until all services run in one view. It allows for a boot, initdead, ten deadtimes
 * for failure detection and failed views, a restart hold, a pending fence, a watchdog reset, and two consecutive agents
 * that hang until they time out.
 */
function bound({ heartbeat, quorum, watchdog }: World['config']): Millis {
  const selfFence =
    watchdog === undefined
      ? 0
      : Math.max(watchdog.lease ?? 0, heartbeat.deadtime + quorum.noQuorumGrace) + 2 * watchdog.timeout;
  return (
    selfFence +
    MAX_BOOT_MS +
    heartbeat.initdead +
    10 * heartbeat.deadtime +
    heartbeat.restartHold +
    FENCE_PAUSE_MS +
    4 * AGENT_MS
  );
}

/** Repairs all faults and boots hosts that are off. */
export function repair(world: World): void {
  const { network, power, services, config } = world;
  network.heal();
  network.interfaces.repair();
  for (const link of config.heartbeat.links.keys()) network.setMtu(link, WHOLE_MTU);
  network.setWeather(FAIR);
  network.setLatency(MAX_PACKET_DELAY_MS);
  world.pingTarget.setUp(true);
  world.witness.setUp(true);
  for (const host of world.hosts) {
    host.wake();
    host.setWatchdogLatency(0);
    host.setWatchdogResets('both');
    host.bmcWatchdog.setIpmiLatency(0);
    host.disk.become('ok');
    host.disk.tears = false;
    world.drbd.disks.setSpeed(host.id, 'ok');
    power.setMode(host.id, 'ok');
    for (const { id } of world.hosts) power.setPath(host.id, id, true);
    for (const { id } of config.services) {
      services.behave(id, host.id, {});
      services.setUnitMissing(id, host.id, false);
    }
    for (const { name } of world.drbd.devices) {
      world.drbd.setDiskMissing(name, host.id, false);
      world.drbd.setDiskDead(name, host.id, false);
    }
    host.copyKey();
  }
  startHosts(world);
}

/** Runs until all nodes are in one view. Resolves with false on timeout or if an operator had to admit a node. */
export async function meet(world: World): Promise<boolean> {
  let helped = false;
  const help = (): void => {
    helped = admitExcluded(world) || helped;
  };
  const apart = await waitFor(world, bound(world.config), () => findOutsider(world), help);
  return apart === undefined && !helped;
}

/** Waits until L1 holds, or reports a violation. Resolves with the number of services cleaned up by an operator. */
export async function settle(world: World, invariants: Invariants, command: GiveCommand): Promise<number> {
  const wrong = await waitFor(world, bound(world.config), () => clusterProblem(world, 'L1'));
  if (wrong !== undefined && world.config.services.some(({ id }) => isPassedOver(world, id))) {
    // A node on which a service failed to start is retried only after several minutes.
    const later = await waitFor(world, FAILURE_TIMEOUT + bound(world.config), () =>
      clusterProblem(world, 'L1'),
    );
    if (later !== undefined) invariants.report('L1', later);
  } else if (wrong !== undefined) invariants.report('L1', wrong);
  const stuck = world.config.services.filter(({ id }) =>
    NEEDS_OPERATOR.has(statusOf(world, id)?.state ?? ''),
  );
  if (stuck.length === 0) return 0;
  world.exempt('failed-service');
  for (const { id } of stuck) {
    for (const verb of ['thaw', 'disable', 'enable'] as const) await retryCommand(world, command, verb, id);
  }
  const after = await waitFor(world, bound(world.config), () => clusterProblem(world, 'freed'));
  if (after !== undefined) invariants.report('L1', `after operator cleanup: ${after}`);
  return stuck.length;
}

/** Sends an operator command, or returns false if no node accepts it. `disable` first stops the service manually. */
type GiveCommand = (verb: ServiceVerb, service: string, answered: (result: CommandResult) => void) => boolean;

/** Result codes from a daemon that cannot execute the command yet. */
const RETRYABLE: ReadonlySet<string> = new Set(['AGAIN', 'QUORUM', 'FROZEN']);

/** Sends a command and waits for the result, retrying after temporary errors. */
async function retryCommand(
  world: World,
  command: GiveCommand,
  verb: ServiceVerb,
  service: string,
): Promise<void> {
  const end = world.now + bound(world.config);
  let again = true;
  while (again && world.now < end) {
    const answers: CommandResult[] = [];
    const asked = command(verb, service, (result) => answers.push(result));
    liftDirectives(world);
    do await world.run(POLL_MS);
    while (asked && answers.length === 0 && world.now < end);
    again = !asked || RETRYABLE.has(answers[0]?.code ?? '');
  }
}

const NEEDS_OPERATOR: ReadonlySet<string> = new Set(['failed', 'error']);

async function waitFor(
  world: World,
  longest: Millis,
  findProblem: () => string | undefined,
  intervene: () => void = () => {
    liftDirectives(world);
    // S6 allows a split brain only after an operator's choice of a copy or a false report of off.
    resolveSplitBrains(world, 1);
  },
): Promise<string | undefined> {
  const end = world.now + longest;
  for (;;) {
    const wrong = findProblem();
    if (wrong === undefined || world.now >= end) return wrong;
    intervene();
    await world.run(POLL_MS);
    for (const host of world.hosts) {
      const missing = !host.powered || !host.hasDaemon;
      const since = Math.max(host.lastLife, end - longest);
      if (missing && world.now - since > MANUAL_START_MS && !isWoken(world, host.id)) {
        world.exempt('late-start');
        startHost(world, host.id);
      }
    }
  }
}

function statusOf(world: World, service: string): ServiceStatus | undefined {
  return world.hosts[0]?.daemon?.status().services.find(({ id }) => id === service);
}

function entryOf(world: World, service: string): ServiceEntry | undefined {
  const disk = world.hosts[0]?.disk;
  const records = disk === undefined ? undefined : readLedger(disk)?.records;
  return records?.find(({ key }) => key === service)?.value as ServiceEntry | undefined;
}

function isPassedOver(world: World, service: string): boolean {
  return (entryOf(world, service)?.failedOn.length ?? 0) > 0;
}

function findOutsider({ hosts }: World): string | undefined {
  const views = hosts.map(({ daemon }) => daemon?.summary().view ?? undefined);
  return hosts.find((_, at) => {
    const view = views[at];
    return view?.members.length !== hosts.length || view.epoch !== views[0]?.epoch;
  })?.name;
}

function clusterProblem(world: World, phase: 'L1' | 'freed'): string | undefined {
  const { hosts } = world;
  const statuses = hosts.map(({ daemon }) => daemon?.status());
  const [first] = statuses;
  if (first === undefined) return `${hosts[0]?.name} has no daemon`;
  for (const [index, status] of statuses.entries()) {
    const { name } = hosts[index] as (typeof hosts)[number];
    if (status === undefined) return `${name} has no daemon`;
    if (status.view?.members.length !== hosts.length)
      return `${name} is in ${status.view === null ? 'no view' : `a view of ${status.view.members.join(', ')}`}`;
    if (status.view.epoch !== first.view?.epoch) return `${name} and ${first.node} are in different views`;
    for (const [at, { id, state, owner }] of status.services.entries()) {
      const other = first.services[at];
      if (state !== other?.state || owner !== other.owner)
        return `${name} reports ${id} as ${state} on ${owner}, but ${first.node} reports ${other?.state} on ${other?.owner}`;
    }
  }
  for (const service of first.services) {
    const problem = serviceProblem(world, service, phase);
    if (problem !== undefined) return problem;
  }
  const disks = world.drbd.wrong() ?? world.locks.wrong();
  if (disks !== undefined) return disks;
  if (first.rollingReboot?.state === 'running') return 'a rolling reboot is still in progress';
  const rebooting = first.nodes.find(({ reboot }) => reboot?.failed === null);
  return rebooting && `${rebooting.name} still has a pending reboot`;
}

function serviceProblem(world: World, service: ServiceStatus, phase: 'L1' | 'freed'): string | undefined {
  const { id, state, owner } = service;
  const runs = world.where(id).map((node) => world.host(node).name);
  if (mayStayDown(world, service, phase)) return undefined;
  if (state === 'started' && runs.length === 1 && runs[0] === owner)
    return isServing(world, id) ? undefined : `${id} is started on ${owner}, but its I/O is suspended`;
  const isWantedDown = state === 'disabled' || (state === 'stopped' && entryOf(world, id)?.held === true);
  if (isWantedDown && runs.length === 0) return undefined;
  return `${id} is ${state} on ${owner} and is actually running on ${runs.join(', ') || 'no node'}`;
}

/** Whether an operator's freeze, the configuration or a failed service (S7) keeps the service from running. */
function mayStayDown(world: World, { id, state, frozen }: ServiceStatus, phase: 'L1' | 'freed'): boolean {
  if (frozen || (NEEDS_OPERATOR.has(state) && phase === 'L1')) return true;
  if (state === 'disabled') return false;
  if (world.where(id).length === 0 && isKeptOff(world, id)) return true;
  return (state === 'stopping' || state === 'recovering') && waitsForOperator(world, id, phase);
}

/** Whether the service's relations or a lack of memory prevent it from running, and status reports that. */
function isKeptOff(world: World, id: string): boolean {
  const awaitsOperator = (service: string): readonly number[] | undefined => {
    const entry = entryOf(world, service);
    return entry !== undefined && (entry.frozen || NEEDS_OPERATOR.has(entry.state))
      ? mayRunOn(entry)
      : undefined;
  };
  return (
    hasNoNode(world, id) ||
    (hasNoEligibleNode(world, id, awaitsOperator) &&
      isReported(world, id, 'service.no-node', 'service.dependency-off', 'service.yielded'))
  );
}

function isReported({ hosts }: World, service: string, ...codes: readonly (Code | StateCode)[]): boolean {
  const conditions = hosts.flatMap(({ daemon }) => daemon?.status().conditions ?? []);
  return conditions.some((one) => one.service === service && hasCode(one, ...codes));
}

/** Whether the service's stop is blocked by a frozen or failed dependent, and status reports that. */
function waitsForOperator(world: World, id: string, phase: 'L1' | 'freed'): boolean {
  const own = entryOf(world, id);
  const nodes = own === undefined ? [] : mayRunOn(own);
  const isBlocked = dependentsOf(world.config.services, id).some((dependent) => {
    const entry = entryOf(world, dependent);
    if (entry === undefined) return false;
    if (entry.state !== 'error' && !mayRunOn(entry).some((node) => nodes.includes(node))) return false;
    return entry.frozen || (phase === 'L1' && NEEDS_OPERATOR.has(entry.state));
  });
  return isBlocked && isReported(world, id, 'service.stop-delayed');
}

/** Whether the service's failover domain is restricted and empty. */
function hasNoNode({ config }: World, service: string): boolean {
  const name = config.services.find(({ id }) => id === service)?.domain;
  const domain = config.domains.find((one) => one.name === name);
  return domain?.restricted === true && domain.members.length === 0;
}

// After the repair, an operator starts hosts that are off or have no daemon. In a two-node cluster, the running node
// powers on its peer automatically through the fence device if the peer is recorded as a member or as lost (L1).

function startHost(world: World, node: number): void {
  const host = world.host(node);
  if (host.powered) host.startDaemon();
  else host.powerOn();
}

/** Starts all hosts after the repair. If both of two hosts are off and one will wake its peer, starts only that one. */
function startHosts(world: World): void {
  const { hosts, seed } = world;
  const first = hosts[seed % hosts.length];
  const isForOne = hosts.length === 2 && hosts.every(({ powered }) => !powered);
  for (const { id } of hosts) {
    const other = hosts.find((host) => host.id !== id)?.id ?? id;
    if (!isForOne || id === first?.id || !wouldWake(world, other, id)) startHost(world, id);
  }
}

/** Whether `other` is off and its peer will power it on. */
function isWoken(world: World, other: number): boolean {
  const [node] = world.hosts.filter(({ id }) => id !== other);
  if (node === undefined || world.hosts.length !== 2 || world.host(other).powered) return false;
  // A node that has a view, as it may with a witness, does not need its peer.
  const waits = node.daemon?.activeView === undefined;
  return node.powered && waits && wouldWake(world, node.id, other);
}

/** Whether `node` would power on `other`, according to its stored ledger and the devices in cluster.xml. */
function wouldWake({ config, host }: World, node: number, other: number): boolean {
  const state = readLedger(host(node).disk);
  if (state === undefined) return false;
  const ledger = toLedger(state.records);
  if (wasPoweringOff(ledger, node)) return false;
  // A node that was shut down before its peer does not wake it.
  if (nodeRecord(ledger, node).standing === 'left' && directive(ledger, rebootKey(node)) === undefined)
    return false;
  const { standing } = nodeRecord(ledger, other);
  const last = lastFenceOf(ledger, other)?.record;
  // An operator may want the other node to be off.
  if (directive(ledger, standbyKey(other)) !== undefined || last?.asked === true) return false;
  if (standing === 'lost' && last?.staysOff === true) return false;
  const target = config.nodes.find(({ id }) => id === other);
  if (target === undefined) return false;
  // A device that gave a false answer proves nothing.
  const doubted = doubtedDevices(config.nodes, ledger, target);
  // The outlet of a host that has shut down still reads on.
  const canWake = (device: FenceDevice): boolean => !doubted(device) && !('outlet' in device.attributes);
  const hasDevice = target.fence.some(({ devices }) => devices.length > 0 && devices.every(canWake));
  return hasDevice && (standing === 'member' || standing === 'lost');
}

// At the end of a run, the operator lifts all restrictions and admits nodes that were excluded after a fence loop, so
// that all services can run. A node that is excluded without exceeding the loop limit gets no help, which violates L1.

/**
 * Repeats the commands as long as any restriction remains. A standby for a reboot must end automatically. A pending
 * reset is canceled, because it may be waiting for a service that cannot move and is not needed after the repair.
 */
function liftDirectives(world: World): void {
  const [host] = world.hosts;
  const daemon = host?.still === true ? undefined : host?.daemon;
  const status = daemon?.status();
  const commands = status === undefined || status.view === null ? [] : standing(status);
  if (commands.length > 0) world.lifting();
  for (const command of commands) void daemon?.restrict(command);
  // A rolling reboot or a shutdown waits for a frozen or failed service for longer than the run lasts.
  if (status?.services.some(({ frozen, state }) => frozen || NEEDS_OPERATOR.has(state))) {
    if (status.rollingReboot?.state === 'running') void daemon?.reboots.cancel();
    if (status.conditions?.some((one) => hasCode(one, 'shutdown.blocked'))) void daemon?.shutdown.cancel({});
  }
  if (status !== undefined) fenceWithdrawn(world, status);
  admitExcluded(world);
}

/**
 * Fences nodes whose file system has withdrawn and whose reset was canceled or is impossible. On older kernels, such a
 * node blocks the file system until an operator fences it, or resets it manually if status says so.
 */
function fenceWithdrawn(world: World, { conditions = [], nodes }: StatusDocument): void {
  for (const wait of conditions.filter((one) => hasCode(one, 'lockspace.needs-fence'))) {
    for (const name of wait.nodes ?? []) {
      const target = nodes.find((one) => one.name === name && one.reboot === undefined);
      const other = nodes.find((one) => one.name !== name && one.standing === 'member');
      if (target === undefined || other === undefined) continue;
      world.exempt('withdrawn-node');
      if (wait.steps.some(({ command }) => command[1] === 'fence' && command[2] === name))
        world.apply({ kind: 'fence', node: other.id, target: target.id, action: 'reboot' });
      else world.apply({ kind: 'reset', node: target.id });
    }
  }
}

function standing({ locked, maintenance, nodes }: StatusDocument): readonly RestrictCommand[] {
  const standby = nodes.filter(
    ({ standby: is, reboot }) => is !== undefined && (reboot?.failed !== null || reboot.reset !== undefined),
  );
  return [
    ...(locked === undefined ? [] : [{ verb: 'unlock' } as const]),
    ...(maintenance === undefined ? [] : [{ verb: 'maintenance-off' } as const]),
    ...standby.map(({ name }) => ({ verb: 'online', node: name }) as const),
  ];
}

/** Admits nodes that were excluded after a real fence loop. Returns true if there were any. */
function admitExcluded({ hosts, power, config, exempt }: World): boolean {
  let admitted = false;
  for (const { still, daemon } of hosts) {
    if (still || daemon === undefined) continue;
    for (const wait of daemon.status().conditions ?? []) {
      const { node, nodes: [other] = [] } = wait;
      if (!hasCode(wait, 'fence.loop') || node === undefined) continue;
      const powerOffs = power.powerCommands.filter(
        (command) =>
          /^(off|reboot) /.test(command) && [node, other].some((name) => command.endsWith(` ${name}`)),
      );
      if (powerOffs.length <= loopLimit(config)) continue;
      admitted = true;
      exempt('fence-loop');
      void daemon.restrict({ verb: 'online', node });
    }
  }
  return admitted;
}
