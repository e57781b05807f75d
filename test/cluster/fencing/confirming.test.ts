/** confirm-down is refused while heartbeats arrive from the node, and is void if the node reappears. */
import { describe, expect, test } from 'vitest';
import { confirmDown, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { createWorld } from '#test/simulator/world.ts';

/** initdead is long enough that no node continues without the missing ones during these tests. */
const TOLERANT = { nodes: 3, services: [{ name: 'a' }], heartbeat: { initdead: 60_000 } };

const peerOf = (document: ReturnType<typeof statusOf>, name: string) =>
  document.nodes.find((node) => node.name === name);

describe('confirm-down is refused', () => {
  test('while a restarted node sends heartbeats but receives none', async () => {
    const world = createWorld(1, { nodes: 2, services: [{ name: 'a' }] });
    // Packets from node 2 arrive, but packets to it do not.
    world.network.cut(1, 2, { oneWay: true });
    world.powerOnAll();
    await world.until('both beat', () => world.hosts.every(({ daemon }) => daemon !== undefined));
    await world.run(25_000);
    expect(peerOf(statusOf(world, 1), 'node2')?.peer).not.toBe('up');
    const result = await confirmDown(world, 1, 'node2');
    expect(result).toMatchObject({ code: 'INVAL', message: expect.stringContaining('node2 is alive') });
    await world.run(20_000);
    expect(world.services.starts).toEqual([]);
    expect(world.power.powerCommands).toEqual([]);
  });

  test('while heartbeats from a lost member arrive over a one-way link', async () => {
    const plan = { nodes: 2, services: [{ name: 'a', domain: 'first' }], domains: [prefers('first', 1, 2)] };
    const world = await runningCluster(plan);
    for (const { id } of world.hosts) world.power.setMode(id, 'fails');
    world.network.cut(1, 2, { oneWay: true });
    await world.until('it is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
    const result = await confirmDown(world, 1, 'node2');
    expect(result).toMatchObject({ code: 'INVAL', message: expect.stringContaining('node2 is alive') });
    expect(statusOf(world, 1).nodes[1]?.standing).toBe('lost');
  });
});

test('a node that shows up after an operator confirmed it is waited for, not fenced', async () => {
  const world = createWorld(1, TOLERANT);
  world.network.cut(1, 3);
  world.network.cut(2, 3);
  world.host(1).powerOn();
  world.host(3).powerOn();
  await world.until('node 1 waits', () => world.host(1).daemon !== undefined);
  await world.run(2_000);
  world.confirmOff(2);
  const confirmation = await confirmDown(world, 1, 'node2');
  expect(confirmation.code).toBe('AGAIN');
  // The node is up but slow to probe its services. Node 3 starts at the same time.
  world.services.behave('service:a', 2, { monitor: 'hang' });
  world.host(2).powerOn();
  await world.until('node 2 is heard', () => peerOf(statusOf(world, 1), 'node2')?.peer === 'up');
  world.network.heal();
  await world.until('all are members', () => isWhole(world));
  expect(world.power.powerCommands).toEqual([]);
  expect(statusOf(world, 1).nodes.map(({ standing }) => standing)).toEqual(['member', 'member', 'member']);
});

test('an old confirmation does not apply to a node that reappears and is lost again', async () => {
  const world = createWorld(1, TOLERANT);
  world.host(1).powerOn();
  await world.until('node 1 waits', () => world.host(1).daemon !== undefined);
  world.confirmOff(2);
  await confirmDown(world, 1, 'node2');
  world.network.cut(2, 3);
  world.services.behave('service:a', 2, { monitor: 'hang' });
  world.host(2).powerOn();
  await world.until('node 2 is heard', () => peerOf(statusOf(world, 1), 'node2')?.peer === 'up');
  world.network.cut(1, 2);
  world.power.setMode(2, 'fails');
  world.host(3).powerOn();
  await world.until('two have a view', () => statusOf(world, 1).view?.members.length === 2, 90_000);
  await world.run(5_000);
  expect(statusOf(world, 1).nodes[1]?.standing).toBe('lost');
  expect(world.services.starts).toEqual([]);
});
