/** Applies actions to a simulated world. */

import { startOrder } from '#src/config/resources/order.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import { RESTART_MS } from '#src/sim/host.ts';
import type { OpenConnection } from '#src/sim/sessions.ts';
import type { TestHost } from '#test/simulator/host.ts';
import { FAIR } from '#test/simulator/network.ts';
import type { World } from '#test/simulator/world-type.ts';
import type { Action } from './action.ts';
import { type AdviceParts, followAdvice } from './advice.ts';
import { startBackup } from './backups.ts';
import { corruptFile } from './corrupt.ts';
import { resolveSplitBrains, useData } from './drbd-operator.ts';
import type { Intruders } from './intruders.ts';
import { asks, type } from './operators.ts';
import { editConfig, rotateKey } from './rolling-changes.ts';

export interface ActionParts extends AdviceParts {
  readonly intruders: Intruders;
  readonly connections: ReadonlySet<OpenConnection>;
}

type Of<K extends Action['kind']> = Extract<Action, { readonly kind: K }>;

/** Returns true if the action had an immediate effect. The world counts `tear` if and when it takes effect. */
export function apply(parts: ActionParts, what: Action): boolean {
  const { world, intruders } = parts;
  const { network, power } = world;
  switch (what.kind) {
    case 'power-on':
      return changes(world.host(what.node), 'powered', (host) => host.powerOn());
    case 'power-off':
      return changes(world.host(what.node), 'powered', (host) => host.powerOff());
    case 'reset':
      return reset(world.host(what.node));
    case 'kill-daemon':
      return changes(world.host(what.node), 'hasDaemon', (host) =>
        host.killDaemon(what.restart ? RESTART_MS : undefined),
      );
    case 'start-daemon':
      return changes(world.host(what.node), 'hasDaemon', (host) => host.startDaemon());
    case 'restart-daemon':
      return withDaemon(world.host(what.node), (host) => host.restartDaemon());
    case 'leave':
      return withDaemon(world.host(what.node), (host) => void host.leaveWhenPossible());
    case 'pause':
      return changes(world.host(what.node), 'paused', (host) => host.pause(what.ms));
    case 'stop-daemon':
      return changes(world.host(what.node), 'still', (host) => host.stopDaemon(what.ms));
    case 'fast-failover':
      world.host(what.node).appliesFastFailover = what.on;
      return true;
    case 'deadtime':
      world.host(what.node).deadtime = what.ms;
      return true;
    case 'flap':
      return flap(parts, what);
    case 'cut':
      return network.cut(what.from, what.to, where(what));
    case 'isolate':
      return isolate(world, what);
    case 'split':
      return split(world, what);
    case 'heal':
      return network.heal();
    case 'interface':
      return notifyNetwork(network, network.interfaces.become(what.node, what.link, what.mode));
    case 'restart-network':
      return world.host(what.node).powered && world.bridges.restart(what.node, what.ms);
    case 'socket':
      return notifyNetwork(network, network.interfaces.answer(what.node, what.link, what.call, what.error));
    case 'mtu':
      return network.setMtu(what.link, what.bytes);
    case 'key':
      return giveKey(world.host(what.node), what);
    case 'reinstall':
      parts.directives.ledgerLost();
      world.host(what.node).reinstall();
      return true;
    case 'loss':
      return setWeather(world, what);
    case 'latency':
      return network.setLatency(what.ms);
    case 'watchdog-resets':
      world.host(what.node).setWatchdogResets(what.by);
      return true;
    case 'watchdog-untested':
      world.host(what.node).skipWatchdogDrill();
      return true;
    case 'watchdog-latency':
      world.host(what.node).setWatchdogLatency(what.ms);
      return true;
    case 'ipmi-latency':
      world.host(what.node).bmcWatchdog.setIpmiLatency(what.ms);
      return true;
    case 'watchdog-clock':
      world.host(what.node).bmcWatchdog.setClock(what.tick, 1 + (what.isFast ? what.drift : -what.drift));
      return true;
    case 'watchdog-lost':
      return world.host(what.node).bmcWatchdog.loseTimer();
    case 'break-sessions':
      return breakSessions(parts, what);
    case 'replay':
      return intruders.replay(what.node);
    case 'unauthenticated-peer':
      return world.host(what.node).hasDaemon && intruders.knock(what.node);
    case 'ping-target':
      return world.pingTarget.setUp(what.up, what.node);
    case 'witness':
      return world.witness.setUp(what.up, what.node);
    case 'device':
      return power.setMode(what.node, what.mode, what.ms);
    case 'device-path':
      return power.setPath(what.node, what.by, what.up);
    case 'disk':
      return world.host(what.node).disk.become(what.mode);
    case 'tear':
      world.host(what.node).disk.tears = true;
      return false;
    case 'corrupt':
      return corrupt(parts, what.node);
    case 'memory':
      world.memory.set(what.node, { capacityMiB: what.mebibytes });
      return true;
    case 'clock':
      world.host(what.node).jump(what.by);
      return what.by !== 0;
    case 'crash':
      return crash(world, what);
    case 'backup':
      return startBackup(world.host(what.node), parts.after, what);
    case 'manual-migration':
      return applyManualMigration(world, what);
    case 'manual-start':
      return (
        world.host(what.node).powered && world.services.startManually(what.service, what.node, what.resource)
      );
    case 'behave':
      return behave(world, what);
    case 'unit':
      return world.services.setUnitMissing(what.service, what.node, what.missing);
    case 'drbd-disk':
      return world.drbd.setDiskDead(what.resource, what.node, what.dead);
    case 'drbd-backing':
      return world.drbd.setDiskMissing(what.resource, what.node, what.missing);
    case 'drbd-outdate':
      return world.drbd.setOutdateFails(what.node, what.fails);
    case 'drbd-timeout':
      world.drbd.setLossTime(what.ms);
      return true;
    case 'operator':
      return operator(parts, what);
    case 'standby':
    case 'reboot':
    case 'reboot-all':
    case 'drill':
    case 'watchdog-drill':
    case 'shutdown':
    case 'cancel-shutdown':
    case 'restrict':
    case 'fence':
      return type(parts, what);
    case 'config-edit':
      return editConfig(parts, what.node);
    case 'key-rotate':
      return rotateKey(parts, what.node);
    case 'confirm-down':
      return confirmDown(parts, what);
    case 'confirm-blindly':
      return type(parts, { ...what, kind: 'confirm-down' });
    case 'kernel':
      return world.locks.install(what.node, what.version);
    case 'mount':
    case 'unmount':
      world.locks[what.kind](what.node, what.resource, () => {});
      return true;
    case 'use-data':
      return useData(world, what.node, what.resource);
    case 'resolve-split-brain':
      return resolveSplitBrains(world, what.node);
    case 'follow-advice':
      return followAdvice(parts, what.node, what.command);
  }
}

function changes(
  host: TestHost,
  what: 'powered' | 'hasDaemon' | 'paused' | 'still',
  act: (host: TestHost) => void,
): boolean {
  const before = host[what];
  act(host);
  return host[what] !== before;
}

function withDaemon(host: TestHost, act: (host: TestHost) => void): boolean {
  if (!host.hasDaemon) return false;
  act(host);
  return true;
}

function reset(host: TestHost): boolean {
  if (!host.powered) return false;
  host.powerOff();
  host.powerOn();
  return true;
}

function where({ oneWay, link }: Of<'cut'>): { readonly oneWay: boolean; readonly link?: number } {
  return link === undefined ? { oneWay } : { oneWay, link };
}

function isolate({ hosts, network }: World, { node, link }: Of<'isolate'>): boolean {
  const others = hosts.filter(({ id }) => id !== node);
  return others.map(({ id }) => network.cut(node, id, link === undefined ? {} : { link })).includes(true);
}

function flap({ world, after }: ActionParts, { node, down, up, times }: Of<'flap'>): boolean {
  for (let cycle = 0; cycle < times; cycle++) {
    after(cycle * (down + up), () => isolate(world, { kind: 'isolate', node }));
    after(cycle * (down + up) + down, () => world.network.heal());
  }
  return times > 0;
}

function split({ hosts, network }: World, { groups }: Of<'split'>): boolean {
  // A node in no group is isolated.
  const groupOf = ({ id }: TestHost): number => {
    const index = groups.findIndex((group) => group.includes(id));
    return index < 0 ? -id : index;
  };
  let cut = false;
  for (const one of hosts)
    for (const other of hosts)
      if (one.id < other.id && groupOf(one) !== groupOf(other)) cut = network.cut(one.id, other.id) || cut;
  return cut;
}

function notifyNetwork(network: World['network'], changed: boolean): boolean {
  network.hostChanged();
  return changed;
}

function giveKey(host: TestHost, { file }: Of<'key'>): boolean {
  const before = host.keyFile;
  host.keyFile = file;
  return before !== file;
}

function setWeather({ network }: World, { lost, doubled, late }: Of<'loss'>): boolean {
  const bad = lost > 0 || doubled > 0 || late > 0;
  return network.setWeather(bad ? { lost, doubled, late } : FAIR);
}

function breakSessions({ connections }: ActionParts, { node }: Of<'break-sessions'>): boolean {
  const mine = [...connections].filter(({ nodes }) => nodes.includes(node));
  for (const connection of mine) connection.reset('the connection was reset');
  return mine.length > 0;
}

function corrupt({ world, directives }: ActionParts, node: number): boolean {
  const done = corruptFile(world.host(node).disk, LEDGER, world.dice);
  if (done) directives.ledgerLost();
  return done;
}

function crash(world: World, { service, resource }: Of<'crash'>): boolean {
  const running = world.where(service);
  // A guest that has migrated runs nowhere until it is resumed, but its QEMU can still crash.
  const nodes = running.length > 0 ? running : world.services.copiesOf(service);
  for (const node of nodes) world.services.crash(service, node, resource);
  return nodes.length > 0;
}

/** Migrates a guest without Picket, if both hosts are running and can reach each other. */
function applyManualMigration(world: World, { service, target }: Of<'manual-migration'>): boolean {
  const config = world.config.services.find(({ id }) => id === service);
  const isGuest = config !== undefined && startOrder(config).every(({ type }) => type === 'simguest');
  const [from] = world.where(service);
  if (!isGuest || from === undefined || from === target) return false;
  const isThere = [from, target].every((id) => world.host(id).powered && !world.host(id).paused);
  const reaches = world.network.passes(from, target, 0) && world.network.passes(target, from, 0);
  return isThere && reaches && world.services.migrateManually(service, from, target);
}

function behave({ services, locks }: World, { service, node, operation, manner }: Of<'behave'>): boolean {
  const before = services.manners(service, node);
  services.behave(service, node, { ...before, [operation]: manner });
  if (operation === 'monitor' && manner === 'withdrawn') locks.withdraw(node, service);
  return (before[operation] ?? 'ok') !== manner;
}

/** Before disabling a service that could not be stopped, the operator stops it manually (S7). */
function operator(parts: ActionParts, what: Of<'operator'>): boolean {
  const { world } = parts;
  const { node, verb, service } = what;
  const state = asks(world.host(node))
    ?.status()
    .services.find(({ id }) => id === service)?.state;
  if (verb === 'disable' && (state === 'failed' || state === 'error'))
    for (const { id } of world.hosts) world.services.cleanUp(service, id);
  return type(parts, what);
}

function confirmDown(parts: ActionParts, what: Of<'confirm-down'>): boolean {
  const { world, invariants } = parts;
  if (asks(world.host(what.node)) === undefined || world.host(what.target).powered) return false;
  invariants.nodeProven(what.target);
  return type(parts, what);
}
