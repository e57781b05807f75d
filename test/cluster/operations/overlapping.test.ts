/** Cluster-wide operations that overlap each other, or whose records return with a node that was away. */
import { expect, test } from 'vitest';
import { configText } from '#src/sim/daemon-run.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asked, isWhole, runningCluster, statusOf } from '../support/cluster.ts';
import { expectNoRestart, guest, guestOnEachNode, places, powerLosses, waitsOn } from '../support/guests.ts';

const shutDown = (world: World, node: number, poweroff = true) =>
  asked(world, world.host(node).daemon?.shutdown.begin({ poweroff }));
const powered = (world: World) => world.hosts.flatMap(({ id, powered }) => (powered ? id : []));
const guestsOn = (nodes: number) => runningCluster({ nodes, services: [guest('a'), guest('b')] });

/** The guest on node 2 fails to stop, so the shutdown stays in progress. */
async function blockedShutdown(nodes: number): Promise<World> {
  const world = await guestsOn(nodes);
  world.services.behave('service:b', 2, { stop: 'fail' });
  await shutDown(world, 1);
  await world.run(10_000);
  return world;
}

test.each([2, 3])(
  'a shutdown that reached no peer does not return with its node (%i nodes)',
  async (nodes) => {
    const world = await guestsOn(nodes);
    world.apply({ kind: 'device', node: 1, mode: 'drops-on', ms: 600_000 });
    world.apply({ kind: 'isolate', node: 1 });
    world.apply({ kind: 'shutdown', node: 1, poweroff: true });
    await world.run(1_000);
    world.host(1).powerOff();
    await world.run(60_000);
    const starts = world.services.starts.length;
    world.apply({ kind: 'heal' });
    world.host(1).powerOn();
    await world.run(60_000);
    expect(powered(world)).toHaveLength(nodes);
    expect([isWhole(world), world.services.starts.length]).toEqual([true, starts]);
  },
);

test('a node that finished the shutdown alone does not end it for the others when it boots', async () => {
  const world = await blockedShutdown(3);
  world.power.setMode(3, 'fails');
  world.apply({ kind: 'isolate', node: 3 });
  await world.until('node 3 is off', () => !world.host(3).powered);
  world.apply({ kind: 'heal' });
  world.host(3).powerOn();
  await world.run(60_000);
  expectNoRestart(world);
  world.apply({ kind: 'operator', node: 1, verb: 'disable', service: 'service:b' });
  await world.until('all hosts are off', () => powered(world).length === 0);
});

test('a canceled shutdown stays canceled when a node that missed the cancellation rejoins', async () => {
  const world = await guestsOn(3);
  for (const [service, node] of [
    ['service:a', 1],
    ['service:b', 2],
  ] as const)
    world.services.behave(service, node, { stop: 'fail' });
  await shutDown(world, 1);
  world.power.setMode(2, 'fails');
  world.apply({ kind: 'isolate', node: 2 });
  await world.run(20_000);
  expect((await asked(world, world.host(1).daemon?.shutdown.cancel({}))).code).toBe('SUCCESS');
  world.apply({ kind: 'heal' });
  await world.run(60_000);
  for (const { id } of world.hosts) expect(waitsOn(world, id)).not.toContain('being powered off');
});

test('a daemon that has just restarted shuts down the cluster, and not only its own node', async () => {
  const world = await guestOnEachNode();
  const host = world.host(2);
  const old = host.daemon;
  world.apply({ kind: 'restart-daemon', node: 2 });
  while (host.daemon === undefined || host.daemon === old) await world.run(1);
  await shutDown(world, 2);
  await world.run(60_000);
  expect(powered(world)).toEqual([]);
});

test.each(['drill', 'reboot'] as const)('a shutdown includes a node that is down for a %s', async (kind) => {
  const world = await guestOnEachNode();
  world.apply({ kind, node: 2, target: 1 });
  await world.until('node 1 boots', () => world.host(1).losses > 0 && world.host(1).powered);
  await shutDown(world, 2);
  await world.run(100_000);
  expect(powered(world)).toEqual([]);
  expectNoRestart(world);
});

test.each([
  { kind: 'shutdown', node: 2, poweroff: true, within: 1_000 },
  { kind: 'standby', node: 2, on: false, target: 1 },
] as const)('the wait for a node that does not boot ends with %o', async (action) => {
  const world = await guestOnEachNode();
  world.apply({ kind: 'reboot', node: 2, target: 1 });
  await world.until('node 1 is down', () => world.host(1).losses > 0);
  world.host(1).powerOff();
  await shutDown(world, 2);
  await world.run(20_000);
  expect((await world.host(2).daemon?.shutdown.plan(true))?.warnings.join()).toContain('picket online node1');
  world.apply(action);
  await world.until('node 2 is off', () => !world.host(2).powered, 10_000);
});

test('a daemon that restarts during a shutdown does not attract the guests of its peer', async () => {
  const world = await guestOnEachNode();
  world.apply({ kind: 'shutdown', node: 2, poweroff: true });
  await world.run(50);
  world.apply({ kind: 'restart-daemon', node: 1 });
  await world.until('all hosts are off', () => powered(world).length === 0);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  expect(places(world)).toBe('1 2');
});

test('a shutdown between two reboots ends the rolling reboot, even if it is canceled', async () => {
  const world = await guestOnEachNode();
  world.apply({ kind: 'reboot-all', node: 2 });
  await world.until('node 1 is back', () => world.host(1).losses > 0 && isWhole(world));
  world.services.behave('service:b', 2, { stop: 'slow' });
  await shutDown(world, 1, false);
  await world.run(1_000);
  await asked(world, world.host(1).daemon?.shutdown.cancel({}));
  await world.run(200_000);
  expect([statusOf(world, 1).rollingReboot?.state, powerLosses(world)]).toEqual(['failed', [1, 0]]);
});

test('a rolling reboot does not resume after the daemons were down for days', async () => {
  const world = await guestOnEachNode();
  world.apply({ kind: 'reboot-all', node: 2 });
  await world.until('node 1 is back', () => world.host(1).losses > 0 && isWhole(world));
  for (const node of [1, 2]) {
    world.apply({ kind: 'kill-daemon', node, restart: true });
    world.apply({ kind: 'clock', node, by: 3 * 86_400_000 });
  }
  await world.run(200_000);
  expect([statusOf(world, 1).rollingReboot?.state, powerLosses(world)]).toEqual(['failed', [1, 0]]);
});

test.each([
  [{ kind: 'shutdown', node: 1, poweroff: true }, 'shutting down'],
  [{ kind: 'reboot-all', node: 1 }, 'rolling reboot'],
  [{ kind: 'drill', node: 1, target: 2 }, 'drill of node2'],
] as const)('daemon restarts and key rotations are refused during %o', async (action, reason) => {
  const world = await guestOnEachNode();
  for (const { disk } of world.hosts) disk.put('/etc/picket/key', Buffer.from('07'.repeat(32)));
  world.services.behave('service:b', 2, { stop: 'slow', migrate: 'slow' });
  world.apply(action);
  await world.until('it has begun', () => statusOf(world, 1).services[1]?.state !== 'started');
  const { rolling } = world.host(1).daemon ?? {};
  const text = configText({ ...world.config, heartbeat: { ...world.config.heartbeat, deadtime: 8_000 } });
  const refusal = { state: 'refused', problems: [expect.stringContaining(reason)] };
  expect(await asked(world, rolling?.applyConfig({ text, who: 'root', why: '' }))).toMatchObject(refusal);
  expect(await asked(world, rolling?.rotateKey({}))).toMatchObject(refusal);
});
