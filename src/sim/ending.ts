/**
 * The end of a run, and L1: everything is repaired, and within a bounded time all nodes must be in one view and every
 * enabled service that has an eligible node must run exactly once, without an operator. Services that need one (S7) are
 * cleaned up by one afterwards. An operator also resolves each DRBD split brain that status reports.
 */

import type { CommandResult, ServiceVerb } from '#src/api/types/commands.ts';
import type { ServiceStatus } from '#src/api/types/status.ts';
import { type Code, hasCode } from '#src/conditions/catalog.ts';
import type { Millis } from '#src/host/ports.ts';
import { dependentsOf } from '#src/resources/rules/dependents.ts';
import { FAILURE_TIMEOUT } from '#src/resources/rules/failed-starts.ts';
import { mayRunOn } from '#src/resources/rules/service-record.ts';
import type { ServiceEntry } from '#src/resources/service-entry.ts';
import { resolveSplitBrains } from './drbd-operator.ts';
import { MOST_BOOT_MS } from './host.ts';
import type { Invariants } from './invariants.ts';
import { readLedger } from './ledger-file.ts';
import { isWoken, lend, lendToAll } from './lending.ts';
import { letIn, liftDirectives } from './lifting.ts';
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

/** Reason why not everything is as it should be yet; undefined when it is. */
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
