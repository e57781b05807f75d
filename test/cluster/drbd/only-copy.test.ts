/** A DRBD resource that is created while the peer is fenced or has left, and that the returning peer does not have. */
import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { DrbdUseDataCommand } from '#src/api/types/commands.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Device } from '#src/sim/drbd-device.ts';
import { asked, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { nextVersion, push } from '#test/cluster/support/configs.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { readScenarioConfig } from '#test/simulator/scenario/config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

/** This service uses r0, and prefers node 1, which is the absent node. */
const WEB = 'service:web';
const MAIL = 'service:mail';

const MISSING = {
  code: 'drbd.copy-unusable',
  node: 'node1',
  service: WEB,
  steps: [{ command: ['picket', 'node', 'rebuild', 'node1'] }],
};

type Absence = 'is fenced' | 'has left';

async function simulate(world: World, ...actions: readonly Action[]): Promise<void> {
  for (const action of actions) {
    world.apply(action);
    await world.run(60_000);
  }
}

function deviceOf({ drbd }: World): Device {
  const device = drbd.devices.find(({ name }) => name === 'r0');
  if (device === undefined) throw new Error('there is no r0');
  return device;
}

/** With `existed`, the ledger still has the records of a removed resource of the same name. */
async function withoutNode1(absence: Absence, existed = false): Promise<World> {
  const path = 'test/scenarios/clusters/two-node-drbd.xml';
  const world = createWorldFrom(readScenarioConfig(readFileSync(path, 'utf8'), path).config, 1);
  const device = deviceOf(world);
  for (const side of device.sides) side.isDefined = existed;
  world.powerOnAll();
  await world.run(60_000);
  if (existed) {
    world.drbd.disconnect(device, 2);
    world.drbd.side(device, 2).isDefined = false;
    world.drbd.changed();
    await world.run(20_000);
  }
  const others = world.config.services.filter(({ id }) => id !== WEB);
  expect(await push(world, 2, nextVersion(world.config, 2, others))).toMatchObject({ ok: true });
  for (const node of [1, 2]) {
    world.drbd.down(device, node);
    Object.assign(world.drbd.side(device, node), { isDefined: false, disk: 'Inconsistent', diverged: false });
  }
  await simulate(
    world,
    absence === 'has left'
      ? { kind: 'leave', node: 1 }
      : { kind: 'fence', node: 2, target: 1, action: 'off' },
  );
  expect(statusOf(world, 2).nodes[0]?.standing).toBe(absence === 'has left' ? 'left' : 'fenced');
  return world;
}

const record = (world: World, more: Partial<DrbdUseDataCommand> = {}) =>
  asked(
    world,
    world
      .host(2)
      .daemon?.drbd.useData({ resource: 'r0', node: 'node2', who: 'root', missingOn: 'node1', ...more }),
  );

/** Leaves the device as `drbdadm primary --force` and `drbdadm secondary` do. */
function createDisk(world: World): void {
  const device = deviceOf(world);
  const side = { isDefined: true, up: true, disk: 'UpToDate', peerOutdated: true, diverged: true };
  device.written += 1;
  Object.assign(world.drbd.side(device, 2), side, { data: device.written });
  world.drbd.changed();
}

async function addService(world: World): Promise<void> {
  await push(world, 2, nextVersion(world.config, 3, world.config.services));
  await world.run(30_000);
}

async function created(absence: Absence, existed = false): Promise<World> {
  const world = await withoutNode1(absence, existed);
  createDisk(world);
  expect(await record(world)).toMatchObject({ code: 'SUCCESS' });
  await addService(world);
  expect(world.where(WEB)).toEqual([2]);
  return world;
}

async function rejoin(world: World, absence: Absence): Promise<void> {
  await simulate(world, { kind: absence === 'has left' ? 'start-daemon' : 'power-on', node: 1 });
  expect(statusOf(world, 2).view?.members).toEqual(['node1', 'node2']);
}

const copyWarnings = (world: World, node: number) =>
  (statusOf(world, node).conditions ?? []).filter((one) =>
    hasCode(one, 'drbd.copy-unusable', 'drbd.split-brain'),
  );

/** Does what `picket node rebuild node1` does. */
async function rebuild(world: World): Promise<void> {
  Object.assign(world.drbd.side(deviceOf(world), 1), { isDefined: true, up: true });
  world.drbd.changed();
  await world.run(90_000);
}

describe.each<[Absence, boolean]>([
  ['is fenced', false],
  ['has left', false],
  ['has left', true],
])('the peer %s (the name was used before: %s)', (absence, existed) => {
  test('the returning node runs its other services, and gets this one only after the rebuild', async () => {
    const world = await created(absence, existed);
    expect(copyWarnings(world, 2)).toMatchObject([MISSING]);
    await rejoin(world, absence);
    const losses = world.hosts.map((host) => host.losses);
    await simulate(
      world,
      { kind: 'operator', node: 1, verb: 'relocate', service: MAIL, target: 1 },
      { kind: 'operator', node: 1, verb: 'relocate', service: WEB, target: 1 },
      { kind: 'operator', node: 1, verb: 'restart', service: WEB },
      { kind: 'restart-daemon', node: 2 },
    );
    expect([world.where(MAIL), world.where(WEB)]).toEqual([[1], [2]]);
    for (const node of [1, 2]) expect(copyWarnings(world, node)).toMatchObject([MISSING]);
    await rebuild(world);
    expect(world.where(WEB)).toEqual([1]);
    expect([...copyWarnings(world, 1), ...copyWarnings(world, 2)]).toEqual([]);
    expect(world.hosts.map((host) => host.losses)).toEqual(losses);
  });
});

test('the service does not start from a copy that has not been recorded', async () => {
  const world = await withoutNode1('has left');
  createDisk(world);
  await addService(world);
  expect(world.where(WEB)).toEqual([]);
  expect(await record(world)).toMatchObject({ code: 'FAIL', message: expect.stringContaining('is not new') });
});

test('only a complete local copy of a resource is recorded', async () => {
  const world = await withoutNode1('has left');
  expect((await record(world)).message).toBe('node2 has no up-to-date copy of DRBD r0');
  createDisk(world);
  for (const wrong of [{ node: 'node1' }, { missingOn: 'node2' }, { missingOn: 'node3' }])
    expect(await record(world, wrong)).toMatchObject({ code: 'INVAL' });
  expect(await record(world, { dryRun: true })).toMatchObject({ code: 'SUCCESS' });
  await addService(world);
  expect(world.where(WEB)).toEqual([]);
});

test('if the node with the only copy fails, the service waits for it, and starts when it is back', async () => {
  const world = await created('has left');
  await rejoin(world, 'has left');
  world.apply({ kind: 'power-off', node: 2 });
  await world.until('the other service has failed over', () => world.where(MAIL).includes(1));
  expect(world.where(WEB)).toEqual([]);
  expect(serviceOn(world, 1, WEB).state).not.toBe('starting');
  await simulate(world, { kind: 'power-on', node: 2 });
  await world.until('it runs again', () => world.where(WEB).includes(2));
  expect(world.host(1).losses).toBe(0);
});

test.each(['UpToDate', 'Consistent'])(
  'another disk of the same name on the returning node (%s) is neither used nor offered, and does not block the service',
  async (disk) => {
    const world = await created('has left');
    const other = { isDefined: true, disk, peerOutdated: disk === 'UpToDate', diverged: true, data: 0 };
    Object.assign(world.drbd.side(deviceOf(world), 1), other);
    // The shared secrets differ, so the two disks never connect.
    world.drbd.historyOf(deviceOf(world)).decided = true;
    await rejoin(world, 'has left');
    await simulate(world, { kind: 'operator', node: 1, verb: 'restart', service: WEB });
    expect(world.where(WEB)).toEqual([2]);
    expect(copyWarnings(world, 1)).toMatchObject([MISSING]);

    await simulate(world, { kind: 'fence', node: 1, target: 2, action: 'off' });
    expect(JSON.stringify(statusOf(world, 1))).not.toContain('use-data');
    const choice = world.host(1).daemon?.drbd.useAllData({ node: 'node1', who: 'root' });
    expect(await asked(world, choice)).toMatchObject({ code: 'FAIL' });
    expect(world.events.filter(({ text }) => text === `${WEB} is active on node1`)).toEqual([]);
  },
);
