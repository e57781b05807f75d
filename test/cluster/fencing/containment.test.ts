/** A running node is recorded as off during a partition, so its services run twice until the contact returns. */
import { expect, test } from 'vitest';
import type { World } from '#src/sim/world-type.ts';
import { check } from '#src/views/status/check.ts';
import {
  confirmDown,
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { guest } from '#test/cluster/support/guests.ts';

const GUEST = 'service:g';
const PLAIN = 'service:web';

async function cluster(victim: number, nodes = 2, seed = 1): Promise<World> {
  const services = [
    { ...guest('g'), domain: 'home' },
    { name: 'web', domain: 'home' },
  ];
  const quorum = { noQuorumPolicy: 'freeze' } as const;
  const world = await runningCluster({ nodes, services, domains: [prefers('home', victim)], quorum }, seed);
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  return world;
}

function isolate(world: World, node: number): void {
  for (const { id } of world.hosts) if (id !== node) world.network.cut(id, node);
}

function runsTwice(world: World): Promise<void> {
  return world.until('both run twice', () => [GUEST, PLAIN].every((id) => world.where(id).length === 2));
}

async function falselyFenced(victim: number, nodes = 2): Promise<World> {
  const world = await cluster(victim, nodes);
  world.power.setMode(victim, 'lies');
  isolate(world, victim);
  await runsTwice(world);
  return world;
}

async function expectContained(world: World, victim: number): Promise<void> {
  await world.run(60_000);
  const pauses = world.events.flatMap(({ text }) => (text.includes(' is paused on ') ? text : []));
  expect(pauses).toEqual([`${GUEST} is paused on node${victim}`]);
  expect(world.where(PLAIN)).toHaveLength(1);
  expect(world.where(PLAIN)).not.toContain(victim);
  for (const { id } of world.hosts) {
    const { state, reasons } = check(statusOf(world, id));
    expect([state, reasons[0]]).toEqual([
      'CRITICAL',
      expect.stringContaining(`node${victim} is recorded as off`),
    ]);
  }
}

async function expectFencedAgain(world: World, victim: number): Promise<void> {
  for (const { id } of world.hosts) world.power.setMode(id, 'ok');
  await world.until('the node rejoins', () => isWhole(world), 180_000);
  expect(world.hosts.map(({ losses }) => losses)).toEqual(world.hosts.map(({ id }) => Number(id === victim)));
  await world.repair();
  for (const { id } of world.hosts)
    expect(statusOf(world, id).warnings.join()).not.toContain('recorded as off');
}

test.each([
  [1, 2],
  [2, 2],
  [1, 3],
  [3, 3],
])('node %d of %d is contained while its BMC keeps reporting off', async (victim, nodes) => {
  const world = await falselyFenced(victim, nodes);
  world.network.heal();
  await expectContained(world, victim);
  await expectFencedAgain(world, victim);
});

test.each([1, 2])('the containment of node 2 outlasts a daemon crash on node %d', async (node) => {
  const world = await falselyFenced(2);
  world.network.heal();
  await expectContained(world, 2);
  world.apply({ kind: 'kill-daemon', node, restart: true });
  await expectContained(world, 2);
  await expectFencedAgain(world, 2);
});

test.each([1, 2])(
  'a daemon crash on node %d just before the contact returns does not prevent the containment',
  async (node) => {
    const world = await falselyFenced(2);
    world.apply({ kind: 'kill-daemon', node, restart: true });
    world.network.heal();
    await expectContained(world, 2);
    await expectFencedAgain(world, 2);
  },
);

test('a contained node does not fence its peer when the contact is lost again', async () => {
  const world = await falselyFenced(2);
  world.network.heal();
  await expectContained(world, 2);
  world.power.setMode(1, 'ok');
  isolate(world, 2);
  await world.run(120_000);
  world.network.heal();
  await expectFencedAgain(world, 2);
});

test.each([1, 2, 3, 4])(
  'only one of two nodes that were both confirmed down yields (seed %d)',
  async (seed) => {
    const world = await cluster(2, 2, seed);
    isolate(world, 2);
    await world.run(20_000);
    for (const node of [1, 2]) {
      world.confirmWrongly(node);
      expect((await confirmDown(world, 3 - node, `node${node}`)).code).toBe('SUCCESS');
    }
    await runsTwice(world);
    world.network.heal();
    await expectFencedAgain(world, 2);
  },
);

test('a host that was confirmed down while it ran nothing rejoins without a reboot', async () => {
  const world = await cluster(1);
  world.apply({ kind: 'kill-daemon', node: 2, restart: false });
  isolate(world, 2);
  await world.run(20_000);
  expect((await confirmDown(world, 1, 'node2')).code).toBe('SUCCESS');
  await world.repair();
  expect(world.host(2).losses).toBe(0);
});

test('a service that cannot be stopped is named', async () => {
  const world = await falselyFenced(2);
  world.services.behave(PLAIN, 2, { stop: 'fail' });
  world.network.heal();
  await world.run(10_000);
  expect(statusOf(world, 2).warnings.join()).toContain(`${PLAIN} could not be stopped`);
  await expectFencedAgain(world, 2);
});

test('heartbeats that arrive after a real power-off do not refute it', async () => {
  const world = await runningCluster({
    nodes: 2,
    services: [{ name: 'web' }],
    heartbeat: { fastFailover: true },
  });
  isolate(world, 2);
  await world.run(600);
  world.host(2).powerOff();
  await world.until('it is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
  world.network.heal();
  world.apply({ kind: 'replay', node: 2 });
  await world.repair();
  expect(eventsOf(world, 1).filter(({ name }) => name === 'node.lost')).toHaveLength(1);
});
