/** With two links, the loss of one only reroutes sessions, and the fault is reported. */
import { expect, test } from 'vitest';
import { eventsOf, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { createWorld } from '#test/simulator/world.ts';

const services = [
  { name: 'web', domain: 'first' },
  { name: 'db', domain: 'second' },
];
const domains = [prefers('first', 1, 2), prefers('second', 2, 1)];

test.each([0, 1])('link %i is cut and stays cut: commands work, nothing is fenced', async (link) => {
  const world = await runningCluster({ nodes: 2, services, domains }, 5);
  const { warntime, keepalive } = world.config.heartbeat;
  const epoch = statusOf(world, 1).view?.epoch;
  world.network.cut(1, 2, { link });
  // The wait is between warntime and deadtime, so no kernel has detected yet that a session has lost its route.
  await world.run(warntime + 2 * keepalive);
  const moved = world.host(1).daemon?.service({ verb: 'relocate', service: 'web', node: 'node2' });
  await world.until('web runs on node2', () => world.where('service:web').includes(2));
  expect(await moved).toMatchObject({ code: 'SUCCESS' });
  await world.run(60_000);
  expect(world.power.powerCommands).toEqual([]);
  expect(statusOf(world, 1).view?.epoch).toBe(epoch);
  expect(statusOf(world, 1).nodes[1]?.links[link]?.up).toBe(false);
});

test('a daemon that is killed every second causes no MTU fault', async () => {
  const world = await runningCluster({ nodes: 2, services, domains });
  // The simulated hosts measure the path MTU only once a link has one.
  world.network.setMtu(0, 1_500);
  await world.run(10_000);
  for (let kill = 0; kill < 20; kill++) {
    world.host(2).killDaemon(900);
    await world.run(1_000);
  }
  await world.run(60_000);
  const messages = [1, 2].flatMap((node) => eventsOf(world, node).map(({ message }) => message));
  expect(messages.filter((message) => message.includes('MTU'))).toEqual([]);
});

test('a link that begins to drop large packets in a quiet cluster is reported', async () => {
  const world = await runningCluster({ nodes: 2, services, domains });
  world.network.setMtu(1, 1_500);
  await world.run(60_000);
  world.network.setMtu(1, 1_400);
  const hasFault = () => statusOf(world, 1).conditions?.some(({ code }) => code === 'link.mtu') === true;
  await world.until('the fault is reported', hasFault, 20 * world.config.heartbeat.keepalive);
});

const THREE = { nodes: 3, services: [{ name: 'a' }] };

test('all nodes report a node that loses one link, and its recovery', async () => {
  const world = await runningCluster(THREE);
  const { deadtime, keepalive } = world.config.heartbeat;
  const epoch = statusOf(world, 1).view?.epoch;
  for (const other of [1, 3]) world.network.cut(2, other, { link: 1 });
  await world.run(deadtime + 4 * keepalive);
  for (const id of [1, 2, 3]) {
    expect(statusOf(world, id).warnings, `node ${id}`).toEqual([
      expect.stringMatching(/^link link1: node2 receives no heartbeats; link0 is fine\. Check .*: ping /),
    ]);
  }
  world.network.heal();
  await world.run(4 * keepalive);
  expect(statusOf(world, 1).warnings).toEqual([]);
  const linkEvents = eventsOf(world, 1).filter(({ name }) => name.startsWith('link.'));
  expect(linkEvents.map(({ name, node, message }) => [name, node ?? '', message])).toEqual([
    ['link.down', 'node2', 'link link1 to node2 is down: no heartbeat'],
    ['link.fault', '', 'link link1: node2 receives no heartbeats; link0 is fine'],
    ['link.up', 'node2', 'link link1 to node2 is up'],
    ['link.ok', '', 'link link1 has recovered'],
  ]);
  expect(statusOf(world, 1).view?.epoch).toBe(epoch);
});

test('a link whose peer dies is not reported as recovered before it carries heartbeats again', async () => {
  const world = await runningCluster({ nodes: 2, services, domains }, 5);
  const { deadtime, keepalive } = world.config.heartbeat;
  const linkEvents = (): readonly string[] =>
    eventsOf(world, 1).flatMap(({ name }) => (name === 'link.ok' ? name : []));
  world.network.cut(1, 2, { link: 1 });
  await world.run(deadtime + 4 * keepalive);
  world.host(2).powerOff();
  await world.run(3 * deadtime);
  expect(linkEvents()).toEqual([]);
  world.network.heal();
  world.host(2).powerOn();
  await world.until('the link is fine', () => linkEvents().length === 1);
});

test('a one-way link is reported as such', async () => {
  const world = await runningCluster(THREE);
  const { deadtime, keepalive } = world.config.heartbeat;
  world.network.cut(1, 2, { link: 0, oneWay: true });
  await world.run(deadtime + 5 * keepalive);
  expect(statusOf(world, 1).warnings).toEqual([
    expect.stringContaining('link link0: node2 receives no heartbeats from node1; link1 is fine'),
  ]);
  expect(statusOf(world, 2).warnings).toEqual([
    expect.stringContaining('link link0: node2 receives no heartbeats from node1; link1 is fine'),
  ]);
});

test('a node that boots without the address of one link joins over the other, and adds the first later', async () => {
  const world = createWorld(3, THREE);
  world.network.interfaces.become(2, 0, 'no-address');
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  const { keepalive } = world.config.heartbeat;
  await world.run(4 * keepalive);
  expect(statusOf(world, 2).warnings).toEqual([
    expect.stringMatching(/^link link0: node2 is not using it yet: .*EADDRNOTAVAIL; link1 is fine\. /),
  ]);
  expect(statusOf(world, 2).nodes[1]?.links.map(({ up }) => up)).toEqual([false, true]);
  expect(statusOf(world, 1).warnings).toEqual([
    expect.stringContaining('link link0: node2 receives no heartbeats; link1 is fine'),
  ]);
  world.network.interfaces.become(2, 0, 'up');
  await world.run(10_000);
  for (const id of [1, 2, 3]) expect(statusOf(world, id).warnings).toEqual([]);
  expect(statusOf(world, 1).nodes[1]?.links.map(({ up }) => up)).toEqual([true, true]);
});

test('an outage shorter than two keepalives is not reported', async () => {
  const world = await runningCluster(THREE);
  const { keepalive } = world.config.heartbeat;
  for (let round = 0; round < 5; round++) {
    world.network.cut(1, 2, { link: 0 });
    await world.run(2 * keepalive);
    world.network.heal();
    await world.run(2 * keepalive);
  }
  expect(eventsOf(world, 1).filter(({ name }) => name.startsWith('link.'))).toEqual([]);
});

test('the fence device of a late node is checked, so a fault is known before the device is needed', async () => {
  const world = await runningCluster(THREE);
  await world.run(20_000);
  world.power.setMode(2, 'fails');
  world.host(2).stopDaemon(3_000);
  await world.until('node 1 warns', () =>
    statusOf(world, 1).warnings.some((text) => text.startsWith('fence device bmc2 of node2 does not work')),
  );
  expect(eventsOf(world, 1).map(({ name }) => name)).not.toContain('peer.dead');
  // Only the coordinator would use the device, but its result is shared with all nodes.
  await world.until('node 3 knows', () => statusOf(world, 3).warnings.length > 0);
  expect(statusOf(world, 3).warnings).toEqual([
    expect.stringContaining('fence device bmc2 of node2 does not work from node1: Connection timed out'),
  ]);
});
