/** Whether a copy is current while its peer has no disk. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Program } from '#src/sim/processes.ts';
import { asked, statusOf } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { readScenarioConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

/** This service runs on node 2, and uses r1. */
const MAIL = 'service:mail';

async function cluster(programs: Readonly<Record<string, Program>> = {}): Promise<World> {
  const path = 'test/scenarios/clusters/two-node-drbd.xml';
  const world = createWorldFrom(
    readScenarioConfig(readFileSync(path, 'utf8'), path).config,
    1,
    () => new Map(Object.entries(programs)),
  );
  world.powerOnAll();
  await world.run(60_000);
  expect(world.where(MAIL)).toEqual([2]);
  return world;
}

async function play(world: World, ...actions: readonly Action[]): Promise<void> {
  for (const action of actions) {
    world.apply(action);
    await world.run(60_000);
  }
}

async function storageReady(world: World): Promise<readonly (boolean | undefined)[]> {
  const { explanations } = (await asked(world, Promise.resolve(world.host(1).daemon?.explain(MAIL)))) ?? {};
  return world.hosts.map(
    ({ name }) => explanations?.[0]?.nodes.find(({ node }) => node === name)?.storageReady,
  );
}

test('storageReady depends only on the storage, and is absent for a node that is not a member', async () => {
  const world = await cluster();
  await play(
    world,
    { kind: 'operator', node: 1, verb: 'disable', service: MAIL },
    { kind: 'standby', node: 1, on: true, target: 1 },
  );
  expect(await storageReady(world)).toEqual([true, true]);
  await play(world, { kind: 'drbd-disk', resource: 'r1', node: 2, dead: true });
  expect(await storageReady(world)).toEqual([true, false]);
  world.power.setMode(2, 'fails');
  await play(world, { kind: 'power-off', node: 2 });
  expect(await storageReady(world)).toEqual([true, undefined]);
});

const DISABLE = { kind: 'operator', node: 2, verb: 'disable', service: MAIL } as const;
const ENABLE = { kind: 'operator', node: 1, verb: 'enable', service: MAIL } as const;
const DISK = { resource: 'r1', node: 2 } as const;

/** Node 1 becomes Outdated while its daemon is stopped, so it never sees the record of node 2, which is then reinstalled. */
async function outdatedWithoutReboot(...beforeStart: readonly Action[]): Promise<World> {
  const world = await cluster();
  const device = world.drbd.devices.find(({ name }) => name === 'r1');
  if (device === undefined) throw new Error('there is no r1');
  await play(world, { kind: 'leave', node: 1 });
  // An operator brings the device up again.
  world.drbd.side(device, 1).up = true;
  world.drbd.disconnect(device, 1);
  world.drbd.changed();
  await world.run(10_000);
  expect(world.drbd.side(device, 1).disk).toBe('Outdated');
  world.host(2).powerOff();
  world.apply({ kind: 'reinstall', node: 2 });
  world.host(2).copyKey();
  world.apply({ kind: 'drbd-backing', ...DISK, missing: true });
  world.drbd.side(device, 1).standAlone = false;
  world.host(2).powerOn();
  await world.until('DRBD connects', () => device.connected);
  await play(world, ...beforeStart, { kind: 'start-daemon', node: 1 });
  expect(world.host(1).losses).toBe(0);
  expect(world.drbd.side(device, 1).disk).toBe('UpToDate');
  expect(world.where(MAIL)).toEqual([]);
  return world;
}

const useData = (world: World) =>
  asked(world, world.host(1).daemon?.drbd.useData({ resource: 'r1', node: 'node1', who: 'root' }));

test.each([
  ['reattached', { kind: 'drbd-backing', ...DISK, missing: false }],
  ['replaced', { kind: 'drbd-disk', ...DISK, dead: false }],
] as const)('an Outdated copy is not used until the disk of its peer is %s', async (_, repair) => {
  const world = await outdatedWithoutReboot();
  const rebuild = 'picket node rebuild node2 --accept-outdated r1';
  expect(await storageReady(world)).toEqual([false, false]);
  expect(JSON.stringify(statusOf(world, 1))).toContain(rebuild);
  expect(await useData(world)).toMatchObject({ code: 'FAIL', message: expect.stringContaining(rebuild) });
  await play(world, repair);
  expect(world.where(MAIL)).toHaveLength(1);
  expect(await storageReady(world)).toEqual([true, true]);
});

test('once the diskless peer is off, only an operator can choose the copy, even after a daemon restart', async () => {
  const world = await outdatedWithoutReboot();
  await play(
    world,
    { kind: 'leave', node: 2 },
    { kind: 'power-off', node: 2 },
    { kind: 'restart-daemon', node: 1 },
  );
  expect(world.where(MAIL)).toEqual([]);
  await play(world, { kind: 'use-data', node: 1, resource: 'r1' });
  expect(world.where(MAIL)).toEqual([1]);
});

test('a copy is not used if its whole connection to the diskless peer occurred after the node had left', async () => {
  const world = await outdatedWithoutReboot(
    { kind: 'kill-daemon', node: 2, restart: false },
    { kind: 'power-off', node: 2 },
  );
  await play(world, { kind: 'confirm-down', node: 1, target: 2 });
  expect(world.where(MAIL)).toEqual([]);
  expect(await storageReady(world)).toEqual([false, undefined]);
});

const FAILS = { kind: 'drbd-disk', ...DISK, dead: true } as const;
const DIES = { kind: 'power-off', node: 2 } as const;

test.each([
  ['the peer dies', [FAILS, DIES]],
  ['the peer reboots', [DISABLE, FAILS, { kind: 'reset', node: 2 }, ENABLE]],
  ['the daemon restarts', [DISABLE, FAILS, { kind: 'restart-daemon', node: 1 }, ENABLE]],
  ['the node reboots', [DISABLE, FAILS, { kind: 'reset', node: 1 }, ENABLE]],
  [
    'the daemon missed the failure',
    [{ kind: 'leave', node: 1 }, FAILS, { kind: 'start-daemon', node: 1 }, DIES],
  ],
] as const)('a copy that was in sync when its peer lost its disk is used after %s', async (_, actions) => {
  const world = await cluster();
  await play(world, ...actions);
  expect(world.where(MAIL)).toEqual([1]);
});

test.each<[string, Record<string, Program>]>([
  ['is complete', {}],
  ['has been overwritten', { dmesg: (run) => run.exit(0) }],
  ['cannot be read in time', { dmesg: () => {} }],
])(
  'a copy that met a diskless peer after a daemon crash is not used if the kernel log %s',
  async (_, programs) => {
    const world = await cluster(programs);
    const device = world.drbd.devices.find(({ name }) => name === 'r1');
    if (device === undefined) throw new Error('there is no r1');
    world.power.setMode(1, 'fails');
    world.apply({ kind: 'kill-daemon', node: 1, restart: false });
    world.drbd.disconnect(device, 1);
    await world.run(1_000);
    world.host(2).powerOff();
    world.apply({ kind: 'drbd-backing', ...DISK, missing: true });
    world.drbd.side(device, 1).standAlone = false;
    world.host(2).powerOn();
    await world.until('DRBD connects', () => device.connected);
    await play(world, DIES, { kind: 'start-daemon', node: 1 });
    expect(world.host(1).losses).toBe(0);
    expect(world.drbd.side(device, 1).disk).toBe('UpToDate');
    expect(world.where(MAIL)).toEqual([]);
    // The fence has rebooted node 2.
    expect(world.host(2).powered).toBe(true);
    await play(world, { kind: 'leave', node: 2 }, DIES);
    await play(world, { kind: 'use-data', node: 1, resource: 'r1' }, { ...DISABLE, node: 1 });
    await play(world, { kind: 'restart-daemon', node: 1 }, ENABLE);
    expect(world.where(MAIL)).toEqual([1]);
  },
);

test.each([-2_000, -500, 0, 5_000, 10_500])(
  'a failover is automatic if the daemon crashes %i ms after its peer dies',
  async (delay) => {
    const world = await cluster();
    const crash = { kind: 'kill-daemon', node: 1, restart: false } as const;
    // The fence reboots node 2, and a new connection would remove any doubt.
    const withoutPeer = async (ms: number): Promise<void> => {
      for (let elapsed = 0; elapsed < ms; elapsed += 500) {
        world.apply(DIES);
        await world.run(500);
      }
    };
    world.apply({ kind: 'drbd-timeout', ms: 2_000 });
    await withoutPeer(delay);
    world.apply(crash);
    if (delay < 0) await world.run(-delay);
    await withoutPeer(5_000);
    world.apply({ kind: 'start-daemon', node: 1 });
    await withoutPeer(90_000);
    expect(world.host(1).losses).toBe(0);
    expect(world.where(MAIL)).toEqual([1]);
  },
);
