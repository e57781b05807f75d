/** The single faults of the reference pair, and what a client may see after each. */
import type { Millis } from '#src/base/ports.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { DiskSpeed } from '#test/simulator/data-disks.ts';
import { CABLE } from './config.ts';
import type { Pair } from './pair.ts';
import { PORTS, type Port } from './switch.ts';
import { type Limit, type Trial, UNAFFECTED } from './trial.ts';

/** The time that the simulated BMC and the start of a simulated guest add to a failover. */
const HARDWARE_MS: Millis = 2_500;
/** The time for copying a simulated guest's memory. */
const COPY_MS: Millis = 4_000;
const OUTAGE_MS: Millis = 100_000;
const SPANNING_TREE_MS: Millis = 30_000;
const RECONNECT_MS: Millis = 10_000;
const DEADTIME_MS: Millis = 10_000;
const STALL_MS: Millis = 8_000;
/** The lease and three timeouts of the watchdog take 23 s. */
const SELF_FENCE_MS: Millis = 25_000;
/** The deadtime, the failed attempt with the BMC, and the fence delay. */
const PDU_MS: Millis = 25_000;
const ALERT_MS: Millis = 35_000;
const FOREVER: Millis = 3_600_000;

const HARMLESS = { own: UNAFFECTED, others: UNAFFECTED } as const;
const MIGRATES: Limit = { ...UNAFFECTED, moves: true };

function restartsWithin(ms: Millis): Limit {
  return { gap: ms + HARDWARE_MS, boots: true, moves: true };
}

function applies(...actions: readonly ((node: number) => Action)[]): Trial['inject'] {
  return ({ world }, node) => {
    for (const action of actions) world.apply(action(node));
  };
}

function unplugs(port: (node: number) => Port): Pick<Trial, 'inject' | 'undo'> {
  return {
    inject: ({ lan }, node) => lan.set(port(node), 'down'),
    undo: ({ lan }, node) => lan.set(port(node), 'forwarding'),
  };
}

export const pullCords = applies(
  (node) => ({ kind: 'device', node, mode: 'shares-power' }),
  (node) => ({ kind: 'power-off', node }),
);
const powerOn = applies((node) => ({ kind: 'power-on', node }));

export function setCable({ world }: Pair, mode: 'up' | 'no-carrier'): void {
  for (const { id: node } of world.hosts) world.apply({ kind: 'interface', node, link: CABLE, mode });
}

/** The port of `node` returns first, and that of its peer last. */
async function restartSwitch({ world, lan, run }: Pair, node: number): Promise<void> {
  for (const port of PORTS) lan.set(port, 'down');
  await run(OUTAGE_MS);
  const began = world.now;
  const delayOf = (port: Port): Millis =>
    port.startsWith('host')
      ? Number(port !== `host${node}`) * SPANNING_TREE_MS
      : world.dice.below(SPANNING_TREE_MS);
  for (const port of PORTS) lan.set(port, 'blocking');
  const returns = PORTS.map((port) => ({ port, at: began + delayOf(port) }));
  for (const { port, at } of returns.toSorted((a, b) => a.at - b.at)) {
    await run(at - world.now);
    lan.set(port, 'forwarding');
  }
}

const SWITCH_OUTAGE: Limit = { gap: OUTAGE_MS + SPANNING_TREE_MS + RECONNECT_MS };

async function stallLibvirt({ world, run }: Pair, node: number): Promise<void> {
  const monitors = (manner: 'hang' | 'ok'): void => {
    for (const { id: service } of world.config.services)
      world.apply({ kind: 'behave', service, node, operation: 'monitor', manner });
  };
  monitors('hang');
  await run(STALL_MS);
  monitors('ok');
}

export async function stopPicket(pair: Pair, node: number): Promise<void> {
  pair.world.apply({ kind: 'leave', node });
  await pair.until('picketd to stop', () => !pair.world.host(node).hasDaemon, 120_000);
}

async function stopAndUnplug(pair: Pair, node: number): Promise<void> {
  await stopPicket(pair, node);
  pullCords(pair, node);
}

async function pullCordsAndConfirm(pair: Pair, node: number): Promise<void> {
  const { world } = pair;
  pullCords(pair, node);
  const advice = `picket confirm-down ${world.host(node).name}`;
  const isAdvised = (): boolean => JSON.stringify(world.host(3 - node).daemon?.status()).includes(advice);
  await pair.until(`status to advise "${advice}"`, isAdvised, ALERT_MS);
  world.apply({ kind: 'confirm-down', node: 3 - node, target: node });
}

/** The trial continues after `ms`, because Picket gives a disk minutes to recover. */
function delaysDisk(speed: DiskSpeed, ms: Millis): Required<Pick<Trial, 'inject' | 'undo'>> {
  return {
    inject({ world, run }, node) {
      world.drbd.disks.setSpeed(node, speed);
      return run(ms);
    },
    undo: repairDataDisk,
  };
}

export function repairDataDisk(pair: Pair, node: number): void {
  pair.world.drbd.disks.setSpeed(node, 'ok');
  setDataDisk(pair, node, false);
}

export const FAULTS: readonly Trial[] = [
  {
    name: 'a host is powered off',
    inject: applies((node) => ({ kind: 'power-off', node })),
    undo: powerOn,
    own: restartsWithin(2_000),
    others: { gap: 5_000 },
    off: 'own',
  },
  {
    name: 'a kernel crashes',
    needs: { watchdog: 'bmc' },
    inject: applies((node) => ({ kind: 'pause', node, ms: FOREVER })),
    own: restartsWithin(3_000),
    others: { gap: 3_000 + HARDWARE_MS },
    off: 'own',
  },
  {
    name: 'a kernel crashes without evidence',
    needs: { witness: true, watchdog: 'none' },
    inject: applies((node) => ({ kind: 'pause', node, ms: FOREVER })),
    own: restartsWithin(DEADTIME_MS + 500),
    others: { gap: DEADTIME_MS + 500 + HARDWARE_MS },
    off: 'own',
  },
  {
    name: 'all cords of a host are pulled, and there is a witness',
    needs: { witness: true, watchdog: 'fallback', withoutLease: false },
    inject: pullCords,
    undo: powerOn,
    own: { gap: SELF_FENCE_MS, boots: true, moves: true },
    others: { gap: SELF_FENCE_MS },
    off: 'own',
  },
  {
    name: 'all cords of a host are pulled, and there is a PDU',
    needs: { pdu: true },
    inject: pullCords,
    undo: powerOn,
    own: restartsWithin(PDU_MS),
    others: { gap: PDU_MS + HARDWARE_MS },
    off: 'own',
  },
  {
    name: 'all cords of a host are pulled, and an operator confirms it',
    needs: { witness: false, watchdog: 'none' },
    inject: pullCordsAndConfirm,
    undo: powerOn,
    own: restartsWithin(ALERT_MS),
    others: { gap: ALERT_MS + HARDWARE_MS },
    off: 'own',
  },
  {
    name: 'the replication cable fails',
    needs: { cable: true },
    inject: (pair) => setCable(pair, 'no-carrier'),
    undo: (pair) => setCable(pair, 'up'),
    own: { gap: 10_000 },
    others: { gap: 10_000 },
  },
  {
    name: "a host's LAN cable fails",
    needs: { cable: true },
    ...unplugs((node) => `host${node}`),
    own: { gap: 20_000 + COPY_MS, moves: true },
    others: UNAFFECTED,
  },
  {
    name: "a host's LAN card passes nothing, but has carrier",
    needs: { cable: true },
    inject: ({ lan }, node) => lan.set(`host${node}`, 'blocking'),
    undo: ({ lan }, node) => lan.set(`host${node}`, 'forwarding'),
    own: { gap: 45_000 + COPY_MS, moves: true },
    others: UNAFFECTED,
  },
  {
    name: "a host's firewall drops bridged packets",
    inject: ({ world }, node) => world.bridges.setFiltering(node, true),
    undo: ({ world }, node) => world.bridges.setFiltering(node, false),
    own: { gap: 45_000 + COPY_MS, moves: true },
    others: UNAFFECTED,
  },
  {
    name: 'the switch restarts',
    needs: { cable: true },
    inject: restartSwitch,
    own: SWITCH_OUTAGE,
    others: SWITCH_OUTAGE,
  },
  {
    name: 'the switch restarts, and there is no direct cable',
    // With self-fencing, hosts that lose each other and the witness must stop their guests.
    needs: { cable: false, watchdog: 'bmc' },
    inject: restartSwitch,
    own: SWITCH_OUTAGE,
    others: SWITCH_OUTAGE,
  },
  {
    name: 'a BMC restarts',
    inject: applies(
      (node) => ({ kind: 'device', node, mode: 'restarts', ms: 40_000 }),
      (node) => ({ kind: 'watchdog-lost', node }),
    ),
    ...HARMLESS,
  },
  {
    name: 'a BMC hangs',
    inject: applies(
      (node) => ({ kind: 'device', node, mode: 'hangs' }),
      (node) => ({ kind: 'ipmi-latency', node, ms: FOREVER }),
    ),
    undo: applies(
      (node) => ({ kind: 'device', node, mode: 'ok' }),
      (node) => ({ kind: 'ipmi-latency', node, ms: 0 }),
    ),
    ...HARMLESS,
  },
  { name: 'a BMC loses its cable', ...unplugs((node) => `bmc${node}`), ...HARMLESS },
  {
    name: 'a data disk fails',
    inject: (pair, node) => setDataDisk(pair, node, true),
    undo: (pair, node) => setDataDisk(pair, node, false),
    own: MIGRATES,
    others: UNAFFECTED,
  },
  {
    name: 'a system disk is read-only',
    inject: applies((node) => ({ kind: 'disk', node, mode: 'read-only' })),
    undo: applies((node) => ({ kind: 'disk', node, mode: 'ok' })),
    ...HARMLESS,
  },
  {
    name: 'a system disk is full',
    inject: applies((node) => ({ kind: 'disk', node, mode: 'full' })),
    undo: applies((node) => ({ kind: 'disk', node, mode: 'ok' })),
    ...HARMLESS,
  },
  {
    name: "a host's networking is restarted",
    needs: { cable: true },
    inject: applies((node) => ({ kind: 'restart-network', node, ms: 3_000 })),
    own: { gap: 30_000 },
    others: UNAFFECTED,
  },
  {
    name: 'picketd is killed',
    inject: applies((node) => ({ kind: 'kill-daemon', node, restart: true })),
    ...HARMLESS,
  },
  {
    name: 'picketd stalls',
    inject: applies((node) => ({ kind: 'stop-daemon', node, ms: STALL_MS })),
    ...HARMLESS,
  },
  { name: 'libvirtd stalls', inject: stallLibvirt, ...HARMLESS },
  {
    name: 'Picket is stopped on a host, which is then unplugged',
    inject: stopAndUnplug,
    undo: powerOn,
    own: MIGRATES,
    others: UNAFFECTED,
    off: 'own',
  },
  { name: 'the witness fails', needs: { witness: true }, ...unplugs(() => 'witness'), ...HARMLESS },
  { name: 'the router fails', ...unplugs(() => 'router'), ...HARMLESS },
  {
    name: 'a data disk hangs',
    ...delaysDisk('hangs', OUTAGE_MS),
    own: restartsWithin(130_000),
    others: { gap: 15_000 },
    off: 'own',
  },
  {
    name: 'a data disk stalls for 90 s',
    async inject(pair, node) {
      await delaysDisk('hangs', 90_000).inject(pair, node);
      repairDataDisk(pair, node);
    },
    own: { gap: 91_000 },
    others: { gap: 15_000 },
  },
  {
    name: 'a data disk crawls',
    ...delaysDisk('crawls', OUTAGE_MS),
    own: { gap: 4_000, moves: true },
    others: { gap: 4_000 },
  },
  {
    name: 'picketd stays down',
    inject: applies((node) => ({ kind: 'kill-daemon', node, restart: false })),
    undo: applies((node) => ({ kind: 'start-daemon', node })),
    ...HARMLESS,
  },
  {
    name: 'picketd hangs',
    needs: { witness: true, watchdog: 'fallback', withoutLease: false },
    inject: applies((node) => ({ kind: 'stop-daemon', node, ms: FOREVER })),
    undo: ({ world }, node) => world.host(node).killDaemon(1_000),
    ...HARMLESS,
  },
];

export function setDataDisk({ world }: Pair, node: number, dead: boolean): void {
  // DRBD can detach a disk only after its requests in flight have failed.
  if (dead) world.drbd.disks.setSpeed(node, 'ok');
  for (const { name: resource } of world.drbd.devices)
    world.apply({ kind: 'drbd-disk', resource, node, dead });
}
