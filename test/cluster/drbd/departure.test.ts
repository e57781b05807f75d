/** A node that leaves also leaves the write path of DRBD. */
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { asked, statusOf } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { readScenarioConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const [WEB, MAIL] = ['service:web', 'service:mail'];

/** The guest web runs on node 1 and uses r0. The guest mail runs on node 2 and uses r1. */
async function cluster(edit = (text: string) => text): Promise<World> {
  const path = 'test/scenarios/clusters/two-node-drbd.xml';
  const world = createWorldFrom(readScenarioConfig(edit(readFileSync(path, 'utf8')), path).config, 1);
  onTestFinished(() => world.end());
  world.powerOnAll();
  await world.run(20_000);
  expect([world.where(WEB), world.where(MAIL)]).toEqual([[1], [2]]);
  return world;
}

async function apply(world: World, ...actions: readonly Action[]): Promise<void> {
  for (const action of actions) {
    world.apply(action);
    await world.run(20_000);
  }
}

function upOn(world: World, node: number): readonly string[] {
  return world.drbd.devices.filter((device) => world.drbd.side(device, node).up).map(({ name }) => name);
}

/** The devices that acknowledge writes in each of the next seconds. */
async function writing(world: World, seconds = 3): Promise<readonly string[]> {
  let devices = world.drbd.devices;
  for (let second = 0; second < seconds; second += 1) {
    const before = devices.map(({ written }) => written);
    await world.run(1_000);
    devices = devices.filter(({ written }, index) => written !== before[index]);
  }
  return devices.map(({ name }) => name);
}

function unplug(world: World, node: number): void {
  world.power.setMode(node, 'shares-power');
  world.host(node).powerOff();
}

test.each([1, 2])(
  'unplugging node %i after it has left affects no guest, and it resyncs later',
  async (node) => {
    const world = await cluster();
    await asked(world, world.host(node).leave());
    expect(upOn(world, node)).toEqual([]);
    unplug(world, node);
    expect(await writing(world, 30)).toEqual(['r0', 'r1']);
    await apply(world, { kind: 'power-on', node });
    await world.until('a failover is possible', () => statusOf(world, 1).readiness?.state === 'ready');
    expect(world.power.powerCommands).toEqual([]);
  },
);

test('a daemon restart keeps the devices connected', async () => {
  const world = await cluster();
  const eras = world.drbd.devices.map(({ era }) => era);
  await apply(world, { kind: 'restart-daemon', node: 2 });
  expect(world.drbd.devices.map(({ era, connected }) => connected && era)).toEqual(eras);
});

test.each([1, 2])('a service that cannot migrate starts without delay when node %i leaves', async (node) => {
  const world = await cluster((text) => text.replaceAll('<simguest', '<sim').replace('"live"', '"off"'));
  world.apply({ kind: 'leave', node });
  await world.run(2_000);
  expect([world.where(WEB), world.where(MAIL)]).toEqual([[3 - node], [3 - node]]);
});

describe('a guest that was disabled when the peer left', () => {
  const DISABLE = { kind: 'operator', node: 1, verb: 'disable', service: MAIL } as const;
  const ENABLE = { ...DISABLE, verb: 'enable' } as const;

  test('starts although the peer is still powered on', async () => {
    const world = await cluster();
    await apply(world, DISABLE, { kind: 'leave', node: 2 }, ENABLE);
    expect(await writing(world)).toEqual(['r0', 'r1']);
    expect(world.power.powerCommands).toEqual([]);
  });

  test.each([
    ['r0', [1]],
    ['r1', []],
  ])('if %s could not be taken down before the link failed, runs on %j', async (held, where) => {
    const world = await cluster();
    await apply(world, DISABLE);
    const isUsed = world.drbd.isUsed.bind(world.drbd);
    world.drbd.isUsed = (device, node) => (node === 2 ? device.name === held : isUsed(device, node));
    await apply(world, { kind: 'leave', node: 2 });
    expect(upOn(world, 2)).toEqual([held]);
    await apply(world, { kind: 'isolate', node: 2 }, ENABLE);
    await world.run(30_000);
    expect(world.where(MAIL)).toEqual(where);
  });

  test('does not start if the device of the peer has been connected since', async () => {
    const world = await cluster();
    await apply(world, DISABLE, { kind: 'leave', node: 2 });
    for (const device of world.drbd.devices) world.drbd.side(device, 2).up = device.name === 'r1';
    await world.run(10_000);
    await apply(world, { kind: 'isolate', node: 2 }, ENABLE);
    await world.run(30_000);
    expect(world.where(MAIL)).toEqual([]);
  });
});

test.each([
  [1, 2],
  [2, 1],
])(
  'after node 2 and then node 1 have left, all guests start if node %i returns before node %i',
  async (...order) => {
    const world = await cluster();
    await apply(world, { kind: 'leave', node: 2 }, { kind: 'leave', node: 1 });
    expect([upOn(world, 1), upOn(world, 2)]).toEqual([[], []]);
    for (const node of order) {
      world.apply({ kind: 'start-daemon', node });
      await world.run(10_000);
    }
    await world.run(20_000);
    expect(await writing(world)).toEqual(['r0', 'r1']);
    expect(world.power.powerCommands).toEqual([]);
  },
);

test('a node can leave while its copy is being resynced', async () => {
  const world = await cluster();
  await apply(world, { kind: 'leave', node: 2 });
  world.apply({ kind: 'start-daemon', node: 2 });
  await world.until('a resync', () => world.drbd.devices.some(({ resync }) => resync !== undefined));
  await asked(world, world.host(2).leave());
  unplug(world, 2);
  expect(await writing(world, 20)).toEqual(['r0', 'r1']);
});

test('a node stays as long as a guest on its peer depends on its copy', async () => {
  const world = await cluster();
  const disk = { kind: 'drbd-disk', resource: 'r0', node: 1 } as const;
  // A frozen guest stays on the node without a disk.
  await apply(world, { kind: 'operator', node: 1, verb: 'freeze', service: WEB }, { ...disk, dead: true });
  await apply(world, { kind: 'leave', node: 2 });
  expect(upOn(world, 2)).toEqual(['r0', 'r1']);
  expect(statusOf(world, 1).waits).toContainEqual(
    expect.objectContaining({
      what: expect.stringContaining('node2 cannot leave the cluster because service:web'),
      steps: [{ command: ['picket', 'disable', WEB] }],
    }),
  );
  await apply(world, { ...disk, dead: false });
  expect(world.host(2).hasDaemon).toBe(false);
  expect(upOn(world, 2)).toEqual([]);
  expect(await writing(world)).toEqual(['r0', 'r1']);
});
