/**
 * Runs a sequence on the reference pair. The world checks the safety rules, L2 and L3 throughout. While the lasting faults
 * remain, every guest must then work again, automatically or after one command (L1). If status reports "Failover ready",
 * the pair must also survive the loss of a host (L4). Finally, everything is repaired.
 */
import type { Millis } from '#src/base/ports.ts';
import { commandLine } from '#src/conditions/step.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import { createDice } from '#src/sim/random.ts';
import { Violation } from '#test/simulator/rules/invariants.ts';
import { isManaged, works } from '#test/simulator/rules/pair-history.ts';
import { type Outcome, outcomeOf } from '#test/simulator/scenario/run.ts';
import type { Client } from '../client.ts';
import { NODES, type Wiring } from '../config.ts';
import { createPair } from '../pair.ts';
import { BOOT_MS, EVENTS, type EventName, type PairEvent, type Site } from './events.ts';
import { hasFenceDevice, judgeOutage } from './outages.ts';
import { applyRemedy, findRemedy, repairHost, unplugPeer, warnsOfLoss } from './remedy.ts';
import { labelOf, SETUPS, type Sequence, type SequenceStep } from './sequence.ts';

/** Status must reflect a change within this time. */
const DETECTION_MS: Millis = 60_000;
/** This allows for the six minutes for which a node waits for a peer that may be booting, and then for a fence. */
const RECOVERY_MS: Millis = 420_000;
const FAILOVER_MS: Millis = 60_000;
const REMEDY_MS: Millis = 150_000;
/** A reset or a stop without quorum follows its cause within this time. */
const AFTERMATH_MS: Millis = 25_000;
/** Each host may need both a daemon and a system disk. */
const MAX_REPAIRS = 4;
const POLL_MS: Millis = 2_000;

/** `generate` returns the cluster.xml for a wiring. */
export async function runSequence(
  { setup, seed, steps }: Sequence,
  generate: (wiring: Wiring) => string,
): Promise<Outcome> {
  const pair = createPair(SETUPS[setup], seed, { generate, judgesTakeover: true });
  const site: Site = { ...pair, active: new Set() };
  const faults: Record<string, number> = {};
  const count = (name: string): void => {
    faults[name] = (faults[name] ?? 0) + 1;
  };
  const outcome = await outcomeOf(site.world, async () => {
    const client = await site.start();
    for (const { id } of site.world.hosts) site.setBootTime(id, BOOT_MS);
    await runSteps(site, steps);
    for (const { event } of steps) count(event);
    await site.run(DETECTION_MS);
    if (await checkRecovery(site, client)) count('remedy');
    else if (await checkReadiness(site, client)) count('loss-when-ready');
    await repair(site);
  });
  return { ...outcome, faults };
}

function begin(site: Site, step: Pick<SequenceStep, 'event' | 'node'>): void {
  site.world.report(`EVENT ${labelOf(step)}`);
  site.active.add(labelOf(step));
  EVENTS[step.event].begin(site, step.node ?? 1);
}

function undo(site: Site, label: string): void {
  const [name, node = 1] = label.split(':');
  const event: PairEvent = EVENTS[name as EventName];
  if (event.undo === undefined || !site.active.delete(label)) return;
  site.world.report(`EVENT ${label} is undone`);
  event.undo(site, Number(node));
}

async function runSteps(site: Site, steps: readonly SequenceStep[]): Promise<void> {
  const changes: { readonly at: Millis; readonly apply: () => void }[] = [];
  let at = site.world.now;
  for (const step of steps) {
    at += step.after;
    changes.push({ at, apply: () => begin(site, step) });
    if (step.lasts !== undefined)
      changes.push({ at: at + step.lasts, apply: () => undo(site, labelOf(step)) });
  }
  for (const change of changes.toSorted((a, b) => a.at - b.at)) {
    await site.run(change.at - site.world.now);
    change.apply();
  }
}

/** The disks of the guests that do not acknowledge the client's writes. */
function unserved({ world }: Site, client: Client): readonly Device[] {
  const down = client.guests().filter(({ servedBy }) => servedBy === undefined);
  return world.drbd.devices.filter(({ services }) => down.some(({ service }) => services.includes(service)));
}

/** Creates a violation, and logs the state that is needed to analyze it. */
function withStatus({ world }: Site, rule: string, detail: string): Violation {
  for (const { name, daemon } of world.hosts.filter(isManaged))
    for (const { code, text, steps } of daemon?.status().conditions ?? [])
      world.report(`${name} reports ${code} [${steps.map(commandLine).join('; ')}]: ${text}`);
  for (const { name, sides } of world.drbd.devices)
    world.report(`${name} is ${sides.map(({ role, disk }) => `${role}/${disk}`).join(' and ')}`);
  return new Violation(rule, world.now, detail);
}

/** Resolves with false on timeout. */
async function waitFor({ world, run }: Site, within: Millis, holds: () => boolean): Promise<boolean> {
  for (const end = world.now + within; !holds(); await run(POLL_MS)) if (world.now >= end) return false;
  return true;
}

/** Waits until no outage is left that would end automatically. */
async function settle(site: Site, client: Client): Promise<void> {
  const { world, active } = site;
  let changedAt = world.now;
  await waitFor(site, RECOVERY_MS, () => {
    const isBooting = world.hosts.some(
      ({ id, powered, answers, paused }) => powered && !answers && !paused && !active.has(`mainboard:${id}`),
    );
    const isWaiting = unserved(site, client).some((device) => {
      const { node, obstacle } = judgeOutage(site, device) ?? {};
      if (node === undefined || !works(world.host(node))) return false;
      return obstacle === undefined || findRemedy(site, node, device) === undefined;
    });
    if (isBooting || isWaiting || world.drbd.devices.some(({ resync }) => resync !== undefined))
      changedAt = world.now;
    return unserved(site, client).length === 0 || world.now - changedAt > DETECTION_MS;
  });
}

/** Whether a hung disk has made a stop fail. S7 leaves that to the operator, who cleans it up after the repair. */
function hasFailedStop({ world }: Site, node: number, device: Device): boolean {
  const { services = [] } = world.host(node).daemon?.status() ?? {};
  const failed = services.find(({ id, state }) => state === 'failed' && device.services.includes(id));
  return world.hosts.some(({ id, name }) => name === failed?.owner && world.history.hasHadHungDisk(id));
}

/** Resolves with true if a guest needed an operator. `repairs` counts the hosts that the operator has made usable. */
async function checkRecovery(site: Site, client: Client, repairs = 0): Promise<boolean> {
  const { world } = site;
  const violation = (detail: string): Violation => withStatus(site, 'L1', detail);
  let isHelped = repairs > 0;
  await settle(site, client);
  for (const device of world.drbd.devices) {
    const isServed = (): boolean => !unserved(site, client).includes(device);
    if (isServed() || (isHelped && (await waitFor(site, AFTERMATH_MS, isServed)))) continue;
    const { node, obstacle } = judgeOutage(site, device) ?? {};
    if (node === undefined) continue;
    if (obstacle === undefined && hasFailedStop(site, node, device)) {
      isHelped = true;
      continue;
    }
    if (obstacle === undefined)
      throw violation(`needless wait: ${device.name} is down although a usable host can safely run it`);
    const outage = `dead end: ${device.name} is down (${obstacle})`;
    const remedy = works(world.host(node)) ? findRemedy(site, node, device) : undefined;
    const isUnplugged = unplugPeer(site, { node, obstacle }, remedy);
    if (remedy === undefined || isUnplugged) {
      if (!isUnplugged && (repairs >= MAX_REPAIRS || !repairHost(site, node)))
        throw violation(`${outage}, and node${node} prints no command that starts it`);
      await site.run(AFTERMATH_MS);
      return checkRecovery(site, client, repairs + 1);
    }
    world.exempt(obstacle === 'standby' ? obstacle : 'no-proof');
    isHelped = true;
    const { step, text } = remedy;
    if (obstacle === 'stale-copy' && step.command.includes('use-data') && !warnsOfLoss(text, device, node))
      throw violation(`${outage}, and node${node} does not report which writes would be lost`);
    const { losses } = world.host(node);
    applyRemedy(site, remedy);
    if (await waitFor(site, REMEDY_MS, isServed)) continue;
    // Unplugging the peer can isolate the host. L3 judges its reset, and the operator repeats the interrupted command.
    if (world.host(node).losses > losses && repairs < MAX_REPAIRS)
      return checkRecovery(site, client, repairs + 1);
    // The remedy also completes a departure that the operator had requested.
    if ((site.active.has(`leave:${node}`) || world.isEvacuated(node)) && !world.host(node).hasDaemon)
      return checkRecovery(site, client, repairs);
    // A standby is the operator's own decision, so lifting it takes a command of its own.
    const second = findRemedy(site, node, device);
    if (second !== undefined && [step, second.step].some(({ command }) => command[1] === 'online')) {
      world.exempt('standby');
      applyRemedy(site, second);
    }
    // A start that has failed is retried after a delay.
    if (!(await waitFor(site, RECOVERY_MS, isServed)))
      throw violation(`${outage}, even after "${commandLine(step)}" on node${node}`);
  }
  return isHelped;
}

/** Removes one host if a node reports "Failover ready". Resolves with false if none does. */
async function checkReadiness(site: Site, client: Client): Promise<boolean> {
  const { world } = site;
  const status = world.hosts
    .filter(isManaged)
    .map(({ daemon }) => daemon?.status())
    .find((one) => one?.readiness?.state === 'ready');
  if (status === undefined) return false;
  const dice = createDice(world.seed);
  const loss = {
    event: dice.pick(['mainboard', 'crash', 'cords', 'leave'] as const),
    node: dice.pick(NODES),
  };
  const before = client.guests();
  world.report('status reports "Failover ready"');
  begin(site, loss);
  await site.run(AFTERMATH_MS);
  await waitFor(site, FAILOVER_MS, () => unserved(site, client).length === 0);
  if (
    loss.event === 'cords' &&
    !hasFenceDevice(site, loss.node) &&
    status.nodes[loss.node - 1]?.fencing?.powerLoss?.survives !== 'yes' &&
    unserved(site, client).length > 0
  ) {
    world.exempt('reported-limit');
    await checkRecovery(site, client);
    return true;
  }
  for (const [index, { service, servedBy, boots }] of client.guests().entries()) {
    const mayBoot = loss.event !== 'leave' && before[index]?.servedBy !== 3 - loss.node;
    const hasRebooted = boots > (before[index]?.boots ?? 0) + Number(mayBoot);
    if (servedBy !== undefined && !hasRebooted) continue;
    const result = `${service} ${hasRebooted ? 'has rebooted' : 'is down'} after ${labelOf(loss)}`;
    throw withStatus(site, 'L4', `surprise: ${result}, although status reported "Failover ready"`);
  }
  return true;
}

async function repair(site: Site): Promise<void> {
  const { world } = site;
  // A crashed kernel never resumes.
  for (const { id, paused } of world.hosts) if (paused) world.apply({ kind: 'reset', node: id });
  for (const label of [...site.active]) undo(site, label);
  world.powerOnAll();
  // The general check allows only for short boots.
  await waitFor(site, BOOT_MS, () => world.hosts.every(({ answers }) => answers));
  await world.repair();
}
