/**
 * The end of a run, and L1: everything is repaired, and within a bounded time all nodes must be in one view and every
 * enabled service that has an eligible node must run exactly once, without an operator. Services that need one (S7) are
 * cleaned up by one afterwards. An operator also resolves each DRBD split brain that status reports.
 */

import type { CommandResult, RestrictCommand, ServiceVerb } from '#src/api/types/commands.ts';
import type { ServiceStatus, StatusDocument } from '#src/api/types/status.ts';
import { doubtedDevices } from '#src/cluster/fence-devices/doubted-devices.ts';
import { loopLimit } from '#src/cluster/fencing/fence-loop.ts';
import { directive, rebootKey, standbyKey } from '#src/cluster/ledger/directive-records.ts';
import { lastFenceOf } from '#src/cluster/ledger/records.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import type { Millis } from '#src/host/ports.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';
import { FAILURE_TIMEOUT } from '#src/resources/rules/failed-starts.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { resolveSplitBrains } from './drbd-operator.ts';
import { MOST_BOOT_MS } from './host.ts';
import type { Invariants } from './invariants.ts';
import { readLedger } from './ledger-file.ts';
import { FAIR, MOST_DELAY_MS, WHOLE_MTU } from './network.ts';
import type { World } from './world-type.ts';

const LOOK_MS = 1_000;
/** The longest deadline of an agent of this world; two may follow each other. */
const AGENT_MS = 20_000;
/** A fence that failed again and again is tried again after this time at the latest. */
const FENCE_PAUSE_MS = 60_000;
/** A host that is off or has no daemon for so long after the repair is started by hand: it was switched off or left. */
const PATIENCE_MS = 20_000;

/**
 * Longest time from the repair to one view with everything running: a boot, initdead, ten deadtimes for verdicts and
 * views that fail, a restart hold, a fence that was waiting, a watchdog that has to bite, and two agents in a row that
 * hang until their deadlines.
 */
function bound({ heartbeat, quorum, watchdog }: World['config']): Millis {
  const selfFence =
    watchdog === undefined ? 0 : heartbeat.deadtime + quorum.noQuorumGrace + 2 * watchdog.timeout;
  return (
    selfFence +
    MOST_BOOT_MS +
    heartbeat.initdead +
    10 * heartbeat.deadtime +
    heartbeat.restartHold +
    FENCE_PAUSE_MS +
    4 * AGENT_MS
  );
}

/** Repairs everything, and boots hosts that are off. A host whose device lied undetectably is switched off first. */
export function repair(world: World, invariants: Invariants): void {
  const { network, power, services, config } = world;
  network.heal();
  network.interfaces.repair();
  for (const link of config.heartbeat.links.keys()) network.setMtu(link, WHOLE_MTU);
  network.setWeather(FAIR);
  network.setLatency(MOST_DELAY_MS);
  world.pingTarget.setUp(true);
  world.witness.setUp(true);
  for (const host of world.hosts) {
    host.wake();
    host.disk.become('ok');
    host.disk.tears = false;
    power.setMode(host.id, 'ok');
    for (const { id } of world.hosts) power.setPath(host.id, id, true);
    for (const { id } of config.services) services.behave(id, host.id, {});
    host.copyKey();
    if (invariants.excused.has(host.id)) host.powerOff();
  }
  lendToAll(world);
}

/** Lets time pass until all are in one view; false when they are not in time, or an operator had to let a node in. */
export async function meet(world: World): Promise<boolean> {
  let helped = false;
  const help = (): void => {
    helped = letIn(world) || helped;
  };
  const apart = await waitFor(world, bound(world.config), () => whoIsApart(world), help);
  return apart === undefined && !helped;
}

/** Waits until L1 holds; reports when it does not in time. Resolves with how many services an operator had to free. */
export async function settle(world: World, invariants: Invariants, command: GiveCommand): Promise<number> {
  const wrong = await waitFor(world, bound(world.config), () => whatIsWrong(world, 'L1'));
  if (wrong !== undefined && world.config.services.some(({ id }) => isPassedOver(world, id))) {
    // A node on which a service failed to start is tried again after pauses of minutes.
    const later = await waitFor(world, FAILURE_TIMEOUT + bound(world.config), () => whatIsWrong(world, 'L1'));
    if (later !== undefined) invariants.report('L1', later);
  } else if (wrong !== undefined) invariants.report('L1', wrong);
  const stuck = world.config.services.filter(({ id }) =>
    NEEDS_OPERATOR.has(statusOf(world, id)?.state ?? ''),
  );
  if (stuck.length === 0) return 0;
  for (const { id } of stuck) {
    for (const verb of ['thaw', 'disable', 'enable'] as const) await insist(world, command, verb, id);
  }
  const after = await waitFor(world, bound(world.config), () => whatIsWrong(world, 'freed'));
  if (after !== undefined) invariants.report('L1', `after an operator has cleaned up: ${after}`);
  return stuck.length;
}

/** Gives an operator's command to a node; false when none takes it. Before `disable` a failed stop is done by hand. */
type GiveCommand = (verb: ServiceVerb, service: string, answered: (result: CommandResult) => void) => boolean;

/** Answers of a daemon that can't carry out the command yet. */
const NOT_NOW: ReadonlySet<string> = new Set(['AGAIN', 'QUORUM', 'FROZEN']);

/** Gives a command and waits for the answer; tries again where that may help. */
async function insist(world: World, command: GiveCommand, verb: ServiceVerb, service: string): Promise<void> {
  const end = world.now + bound(world.config);
  let again = true;
  while (again && world.now < end) {
    const answers: CommandResult[] = [];
    const asked = command(verb, service, (result) => answers.push(result));
    liftDirectives(world);
    do await world.run(LOOK_MS);
    while (asked && answers.length === 0 && world.now < end);
    again = !asked || NOT_NOW.has(answers[0]?.code ?? '');
  }
}

const NEEDS_OPERATOR: ReadonlySet<string> = new Set(['failed', 'error']);

async function waitFor(
  world: World,
  longest: Millis,
  look: () => string | undefined,
  meanwhile: () => void = () => {
    liftDirectives(world);
    resolveSplitBrains(world, 1);
  },
): Promise<string | undefined> {
  const end = world.now + longest;
  for (;;) {
    const wrong = look();
    if (wrong === undefined || world.now >= end) return wrong;
    meanwhile();
    await world.run(LOOK_MS);
    for (const host of world.hosts) {
      const missing = !host.powered || !host.hasDaemon;
      const since = Math.max(host.lastLife, end - longest);
      if (missing && world.now - since > PATIENCE_MS && !isWoken(world, host.id)) lend(world, host.id);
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

function whoIsApart({ hosts }: World): string | undefined {
  const views = hosts.map(({ daemon }) => daemon?.status().view ?? undefined);
  return hosts.find((_, at) => {
    const view = views[at];
    return view?.members.length !== hosts.length || view.epoch !== views[0]?.epoch;
  })?.name;
}

function whatIsWrong(world: World, phase: 'L1' | 'freed'): string | undefined {
  const { hosts } = world;
  const statuses = hosts.map(({ daemon }) => daemon?.status());
  const [first] = statuses;
  if (first === undefined) return `${hosts[0]?.name} has no daemon`;
  for (const [index, status] of statuses.entries()) {
    const { name } = hosts[index] as (typeof hosts)[number];
    if (status === undefined) return `${name} has no daemon`;
    if (status.view?.members.length !== hosts.length)
      return `${name} is in ${status.view === null ? 'no view' : `a view of ${status.view.members.join(', ')}`}`;
    if (status.view.epoch !== first.view?.epoch) return `${name} is in another view than ${first.node}`;
    for (const [at, { id, state, owner }] of status.services.entries()) {
      const other = first.services[at];
      if (state !== other?.state || owner !== other.owner)
        return `${name} has ${id} ${state} on ${owner}, ${first.node} has it ${other?.state} on ${other?.owner}`;
    }
  }
  for (const service of first.services) {
    const words = wrongWith(world, service, phase);
    if (words !== undefined) return words;
  }
  const disks = world.drbd.wrong() ?? world.locks.wrong();
  if (disks !== undefined) return disks;
  const rebooting = first.nodes.find(({ reboot }) => reboot?.failed === null);
  return rebooting && `${rebooting.name} is still to reboot`;
}

function wrongWith(
  world: World,
  { id, state, owner, frozen }: ServiceStatus,
  phase: 'L1' | 'freed',
): string | undefined {
  const runs = world.where(id).map((node) => world.host(node).name);
  const shown = `${id} is ${state} on ${owner}, it runs on ${runs.join(', ') || 'no node'}`;
  if (frozen || (NEEDS_OPERATOR.has(state) && phase === 'L1')) return undefined;
  if (state === 'disabled') return runs.length === 0 ? undefined : shown;
  if (state === 'started' && runs.length === 1 && runs[0] === owner) return undefined;
  if (state === 'stopped' && runs.length === 0 && (hasNoNode(world, id) || entryOf(world, id)?.held === true))
    return undefined;
  if (runs.length === 0 && isKeptOff(world, id)) return undefined;
  if ((state === 'stopping' || state === 'recovering') && waitsForOperator(world, id, phase))
    return undefined;
  return shown;
}

/** The service does not run because of its relations to others, and the status says so. */
function isKeptOff(world: World, id: string): boolean {
  const { config } = world;
  const service = config.services.find((one) => one.id === id);
  if (service === undefined) return false;
  const { depend, keepApart, keepTogether, needs } = service;
  const wants =
    depend.length > 0 || keepApart !== undefined || keepTogether !== undefined || needs.length > 0;
  if (!wants && config.services.every(({ exclusive }) => exclusive !== 1)) return false;
  return isReported(world, id, 'service.no-node', 'service.dependency-off');
}

function isReported({ hosts }: World, service: string, ...codes: readonly Code[]): boolean {
  const conditions = hosts.flatMap(({ daemon }) => daemon?.status().conditions ?? []);
  return conditions.some((one) => one.service === service && hasCode(one, ...codes));
}

/** The service has to stop, but waits for a service that is frozen or has to be cleaned up, and the status says so. */
function waitsForOperator(world: World, id: string, phase: 'L1' | 'freed'): boolean {
  const own = entryOf(world, id);
  const nodes = own === undefined ? [] : mayRunOn(own);
  const isBlocked = dependentsOf(world.config.services, id).some((dependent) => {
    const entry = entryOf(world, dependent);
    if (entry === undefined || !mayRunOn(entry).some((node) => nodes.includes(node))) return false;
    return entry.frozen || (phase === 'L1' && NEEDS_OPERATOR.has(entry.state));
  });
  return isBlocked && isReported(world, id, 'service.stop-delayed');
}

/** The failover domain of the service is restricted, and empty. */
function hasNoNode({ config }: World, service: string): boolean {
  const name = config.services.find(({ id }) => id === service)?.domain;
  const domain = config.domains.find((one) => one.name === name);
  return domain?.restricted === true && domain.members.length === 0;
}

// * Starts hosts that are off, or have no daemon, after everything was repaired: somebody presses the button. Of two nodes
// the one that is up starts the other by itself, by the fence device, when it knows it as a member or lost (L1).

function lend(world: World, node: number): void {
  const host = world.host(node);
  if (host.powered) host.startDaemon();
  else host.powerOn();
}

/** Starts hosts after the repair: all that need it, or one of two that are both off if it will wake the other. */
function lendToAll(world: World): void {
  const { hosts, seed } = world;
  const first = hosts[seed % hosts.length];
  const isForOne = hosts.length === 2 && hosts.every(({ powered }) => !powered);
  for (const { id } of hosts) {
    const other = hosts.find((host) => host.id !== id)?.id ?? id;
    if (!isForOne || id === first?.id || !wouldWake(world, other, id)) lend(world, id);
  }
}

/** `other` is off, and the second node will switch it on. */
function isWoken(world: World, other: number): boolean {
  const [node] = world.hosts.filter(({ id }) => id !== other);
  if (node === undefined || world.hosts.length !== 2 || world.host(other).powered) return false;
  // A node that has a view, as it may with a witness, needs nobody.
  const waits = node.daemon?.activeView === undefined;
  return node.powered && waits && wouldWake(world, node.id, other);
}

/** Whether `node` would switch `other` on, by its stored ledger and the devices in cluster.xml. */
function wouldWake({ config, host }: World, node: number, other: number): boolean {
  const state = readLedger(host(node).disk);
  if (state === undefined) return false;
  const ledger = toLedger(state.records);
  // A node that was shut down before the others wakes nobody.
  if (nodeRecord(ledger, node).standing === 'left' && directive(ledger, rebootKey(node)) === undefined)
    return false;
  const { standing } = nodeRecord(ledger, other);
  const last = lastFenceOf(ledger, other)?.record;
  // An operator may want the other node to be off.
  if (directive(ledger, standbyKey(other)) !== undefined || last?.asked === true) return false;
  const target = config.nodes.find(({ id }) => id === other);
  if (target === undefined) return false;
  // A device that gave a false answer proves nothing.
  const doubted = doubtedDevices(config.nodes, ledger, target);
  const hasDevice = target.fence.some(({ devices }) => devices.length > 0 && !devices.some(doubted));
  return hasDevice && (standing === 'member' || standing === 'lost');
}

// * The operator at the end of a run: he lifts all restrictions, and lets in nodes that stay out after a fence loop, so
// that everything can run. A node that stays out although the devices were used less often than the limit of the loop
// gets no help: L1 reports then.

/**
 * Gives the commands once more as long as a restriction stands. A standby until a reboot has to end by itself; a reset may wait for
 * what can't go anywhere else, and is not needed any more after the repair.
 */
function liftDirectives(world: World): void {
  const [host] = world.hosts;
  const daemon = host?.still === true ? undefined : host?.daemon;
  const status = daemon?.status();
  const commands = status === undefined || status.view === null ? [] : standing(status);
  if (commands.length > 0) world.lifting();
  for (const command of commands) void daemon?.restrict(command);
  if (status !== undefined) fenceWithdrawn(world, status);
  letIn(world);
}

/** After its reset was canceled, a withdrawn node blocks a file system on older kernels until an operator fences it. */
function fenceWithdrawn(world: World, { conditions = [], nodes }: StatusDocument): void {
  for (const wait of conditions.filter((one) => hasCode(one, 'lockspace.needs-fence'))) {
    for (const name of wait.nodes ?? []) {
      const target = nodes.find((one) => one.name === name && one.reboot === undefined);
      const other = nodes.find((one) => one.name !== name && one.standing === 'member');
      if (target === undefined || other === undefined) continue;
      world.apply({ kind: 'fence', node: other.id, target: target.id, action: 'reboot' });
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

/** Lets in nodes that stay out after a real fence loop; true if there was one. */
function letIn({ hosts, power, config }: World): boolean {
  let said = false;
  for (const { still, daemon } of hosts) {
    if (still || daemon === undefined) continue;
    for (const wait of daemon.status().conditions ?? []) {
      const { node, nodes: [other] = [] } = wait;
      if (!hasCode(wait, 'fence.loop') || node === undefined) continue;
      const shots = power.shots.filter(
        (shot) => /^(off|reboot) /.test(shot) && [node, other].some((name) => shot.endsWith(` ${name}`)),
      );
      if (shots.length <= loopLimit(config)) continue;
      said = true;
      void daemon.restrict({ verb: 'online', node });
    }
  }
  return said;
}
