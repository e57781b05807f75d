/**
 * A daemon that stalls for longer than deadtime confirms its view before it resumes pending work, or drops that work.
 */
import { expect, test } from 'vitest';
import { isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const services = [1, 2, 3, 4, 5].map((id) => ({ name: `s${id}` }));
const FIVE = { nodes: 5, services };

function hasLogged(world: World, by: number, text: string): boolean {
  return world.log.lines.some((line) => line.includes(` node${by} `) && line.includes(text));
}

test('when all daemons stall (a suspended host), they confirm each other and the view continues', async () => {
  const world = await runningCluster(FIVE);
  const epoch = statusOf(world, 2).view?.epoch;
  for (const host of world.hosts) host.stopDaemon(12_000);
  await world.run(30_000);
  for (const { id } of world.hosts) {
    expect(hasLogged(world, id, 'suspending operations until its view is confirmed'), `node ${id}`).toBe(
      true,
    );
    expect(hasLogged(world, id, 'view confirmed; resuming operations'), `node ${id}`).toBe(true);
    expect(statusOf(world, id).view?.epoch).toBe(epoch);
  }
  expect(world.power.powerCommands).toEqual([]);
  expect([world.services.starts.length, world.services.stops]).toEqual([services.length, []]);
});

test('a member that was removed during its stall executes nothing in its old view', async () => {
  const world = await runningCluster(FIVE);
  // The node cannot be fenced during the stall.
  world.power.setMode(5, 'hangs');
  world.host(5).stopDaemon(15_000);
  await world.until('there is a view without it', () => statusOf(world, 1).view?.members.length === 4);
  await world.run(12_000);
  expect(hasLogged(world, 5, 'suspending operations until its view is confirmed')).toBe(true);
  expect(hasLogged(world, 5, 'view confirmed; resuming operations')).toBe(false);
  world.power.setMode(5, 'ok');
  await world.until('all are whole again', () => isWhole(world));
});

test('a coordinator that was removed during its stall does not execute its pending fence', async () => {
  const world = await runningCluster({ ...FIVE, fencing: { postFailDelay: 6_000 } });
  world.power.setMode(1, 'hangs');
  for (const other of [1, 2, 3, 4]) world.network.cut(5, other);
  // The coordinator stalls during post_fail_delay for node 5, and the other nodes continue without it.
  await world.until('node 1 is about to fence', () =>
    statusOf(world, 1).fences.some(({ state }) => state === 'waiting'),
  );
  world.host(1).stopDaemon(30_000);
  await world.until('node 5 is off by the hand of another', () =>
    world.power.powerCommands.some((command) => command === 'off node5'),
  );
  await world.run(1_000);
  const attempts = world.power.powerCommands.filter((command) => command === 'off node5').length;
  await world.until('node 1 wakes up', () =>
    hasLogged(world, 1, 'suspending operations until its view is confirmed'),
  );
  await world.run(10_000);
  expect(hasLogged(world, 1, 'view confirmed; resuming operations')).toBe(false);
  expect(world.power.powerCommands.filter((command) => command === 'off node5')).toHaveLength(attempts);
});

test('a command queued in the socket of a stalled member is executed only if its view is still active', async () => {
  const world = await runningCluster({ ...FIVE, domains: [prefers('all', 1, 2, 3, 4, 5)] });
  const target = 5;
  const moved = world.where('service:s1').includes(target) ? 's2' : 's1';
  world.power.setMode(target, 'hangs');
  world.host(target).stopDaemon(15_000);
  void world.host(1).daemon?.service({ verb: 'relocate', service: moved, node: `node${target}` });
  await world.run(14_000);
  const before = world.services.starts.filter((start) => start === `service:${moved}@${target}`).length;
  await world.run(8_000);
  expect(world.services.starts.filter((start) => start === `service:${moved}@${target}`)).toHaveLength(
    before,
  );
  world.power.setMode(target, 'ok');
  await world.until('all are whole again', () => isWhole(world));
});
