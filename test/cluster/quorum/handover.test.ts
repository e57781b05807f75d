/** What a leaving node of the recommended pair checks and hands over. The failure of the witness is in WITNESS_FAULTS. */
import { expect, test } from 'vitest';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { CABLE, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { pullCords, stopPicket } from '#test/simulator/pair/faults.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

test.each([1, 2])("node %i stays if its peer's data disk fails during the drain", async (node) => {
  const pair = createPair(RECOMMENDED, node);
  const client = await pair.start();
  const { world } = pair;
  world.services.behave(`service:guest${node}`, node, { migrate: 'slow' });
  world.apply({ kind: 'leave', node });
  await pair.run(6_000);
  for (const { name } of world.drbd.devices)
    world.apply({ kind: 'drbd-disk', resource: name, node: 3 - node, dead: true });
  await pair.run(60_000);
  expect(statusOf(world, node).nodes[node - 1]?.standing).toBe('member');
  expect(client.guests().map(({ boots, gap }) => [boots, gap < 5_000])).toEqual([
    [0, true],
    [0, true],
  ]);
});

test.each([1, 2])('node %i has left, and fences its peer if that has died by its return', async (node) => {
  const pair = createPair(RECOMMENDED, node);
  await pair.start();
  const { world } = pair;
  await stopPicket(pair, node);
  await pair.run(5_000);
  pair.setBootTime(3 - node, 3_600_000);
  world.host(3 - node).powerOff();
  world.apply({ kind: 'start-daemon', node });
  await pair.run(90_000);
  expect(statusOf(world, node).nodes[2 - node]?.standing).toBe('fenced');
});

test.each([1, 2])('node %i also hands over in a view that forms while it leaves', async (node) => {
  const pair = createPair(RECOMMENDED, node);
  await pair.start();
  const { world } = pair;
  world.apply({ kind: 'standby', node, on: true, target: node });
  await pair.run(40_000);
  world.witness.setDisk('read-only');
  world.apply({ kind: 'restart-daemon', node: 3 - node });
  await world.run(100);
  await stopPicket(pair, node);
  await pair.run(30_000);
  expect(world.config.services.map(({ id }) => world.where(id))).toEqual([[3 - node], [3 - node]]);
});

/** Returns as soon as the departure is recorded, while the node's DRBD devices are still connected. */
async function recordDeparture({ world }: Pair, node: number): Promise<void> {
  world.apply({ kind: 'leave', node });
  const hasLeft = (): boolean => world.events.some(({ text }) => text.startsWith('node.left'));
  for (const end = world.now + 60_000; !hasLeft() && world.now < end;) await world.run(10);
  expect(hasLeft()).toBe(true);
}

test.each([1, 2])("node %i stays until its peer's system disk is writable again", async (node) => {
  const pair = createPair(RECOMMENDED, node);
  const client = await pair.start();
  const { world } = pair;
  world.apply({ kind: 'standby', node, on: true, target: node });
  await pair.run(40_000);
  world.apply({ kind: 'disk', node: 3 - node, mode: 'read-only' });
  world.apply({ kind: 'leave', node });
  await pair.run(60_000);
  expect(JSON.stringify(statusOf(world, node))).toContain('would stop its services');
  world.apply({ kind: 'disk', node: 3 - node, mode: 'ok' });
  await pair.until('picketd to stop', () => !world.host(node).hasDaemon, 60_000);
  expect(client.guests()).toMatchObject(Array(2).fill({ servedBy: 3 - node, boots: 0 }));
});

test.each([1, 2])(
  "the guests keep running if node %i has left, and its peer's system disk fails",
  async (node) => {
    const pair = createPair(RECOMMENDED, node);
    const client = await pair.start();
    await recordDeparture(pair, node);
    pair.world.apply({ kind: 'disk', node: 3 - node, mode: 'read-only' });
    await pair.run(60_000);
    // The node has only outdated copies, so it must not fence the peer that cannot admit it.
    pair.world.apply({ kind: 'start-daemon', node });
    await pair.run(80_000);
    expect(client.guests()).toMatchObject(Array(2).fill({ servedBy: 3 - node, boots: 0 }));
  },
);

test.each([1, 2])('the guests resume if node %i is unplugged as soon as it has left', async (node) => {
  const pair = createPair(RECOMMENDED, node);
  const client = await pair.start();
  await recordDeparture(pair, node);
  pullCords(pair, node);
  await pair.run(20_000);
  // A host that is only cut off could still have its copies up.
  expect(client.guests().map(({ servedBy }) => servedBy)).toEqual([undefined, undefined]);
  await pair.run(8_000);
  expect(client.guests()).toMatchObject(Array(2).fill({ servedBy: 3 - node, boots: 0 }));
});

test.each([
  ['has left', stopPicket],
  ['was fenced', async ({ world }: Pair, node: number) => world.apply({ kind: 'reset', node })],
])(
  'a node that %s allows a boot time for a peer that runs everything behind a partition',
  async (_, remove) => {
    const pair = createPair(RECOMMENDED, 1);
    const client = await pair.start();
    const { world, lan } = pair;
    pair.setBootTime(1, 60_000);
    await remove(pair, 1);
    await pair.run(40_000);
    world.apply({ kind: 'interface', node: 2, link: CABLE, mode: 'no-carrier' });
    lan.set('host2', 'down');
    if (remove === stopPicket) world.apply({ kind: 'start-daemon', node: 1 });
    await pair.run(300_000);
    expect(world.host(2).losses).toBe(0);
    world.apply({ kind: 'interface', node: 2, link: CABLE, mode: 'up' });
    lan.set('host2', 'forwarding');
    await pair.until('failover readiness', pair.isReady, 300_000);
    expect(client.guests()[1]?.boots).toBe(0);
  },
);

test.each([
  [1, 'reset'],
  [2, 'reboot'],
] as const)(
  'node %i has left, and keeps its power through a %s of its peer',
  async (node, how) => {
    const pair = createPair(RECOMMENDED, node);
    const client = await pair.start();
    const { world } = pair;
    await stopPicket(pair, node);
    // A host in a firmware update has power, but does not reply to ping.
    pair.setBootTime(node, 3_600_000);
    world.host(node).powerOff();
    world.host(node).powerOn();
    await pair.run(20_000);
    if (how === 'reset') world.apply({ kind: 'reset', node: 3 - node });
    else void world.host(3 - node).reboot();
    await pair.run(480_000);
    expect(client.guests().map(({ servedBy }) => servedBy)).toEqual([3 - node, 3 - node]);
    expect(world.host(node).losses).toBe(1);
    expect(statusOf(world, 3 - node).nodes[node - 1]?.standing).toBe('left');
  },
  60_000,
);
