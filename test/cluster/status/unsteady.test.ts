/** Services that start and do not stay up, and failures of long ago: when and where the cluster tries again, and what it says. */
import { expect, test } from 'vitest';
import type { World } from '#src/sim/world-type.ts';
import {
  asked,
  prefers,
  runningCluster,
  serviceOn,
  simulation,
  statusOf,
} from '#test/cluster/support/cluster.ts';

const WEB = 'service:web';
const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'order' }], domains: [prefers('order', 1, 2)] };

/** It dies 0.3 s after each start on these nodes, for so long. */
async function dies(world: World, nodes: readonly number[], ms: number): Promise<void> {
  const end = world.now + ms;
  while (world.now < end) {
    await world.run(300);
    for (const node of nodes) if (world.where(WEB).includes(node)) world.services.crash(WEB, node);
  }
}

test('a crash loop is tried on the other node, and stays where it works', async () => {
  const world = await runningCluster(PLAN);
  await dies(world, [1], 60_000);
  expect(world.where(WEB)).toEqual([2]);
  expect(world.services.starts.filter((start) => start === `${WEB}@1`)).toHaveLength(5);
});

test('what kept it from staying up on a node that it has left is no advice any more', async () => {
  const world = await runningCluster(PLAN);
  let said = false;
  while (!world.where(WEB).includes(2)) {
    await dies(world, [1], 300);
    said ||= statusOf(world, 2).waits.some(({ what }) => what.includes('does not stay up on node1'));
  }
  expect(said).toBe(true);
  await world.until('node 1 has heard', () => serviceOn(world, 1, WEB).owner === 'node2');
  expect([1, 2].map((node) => statusOf(world, node).waits)).toEqual([[], []]);
  expect(serviceOn(world, 1, WEB).unsteady).toBeUndefined();
});

test('relocate without a node moves it, also to where it has failed lately', async () => {
  const world = await runningCluster(PLAN);
  await dies(world, [1], 60_000);
  expect(
    await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'web' })),
  ).toMatchObject({ code: 'SUCCESS', owner: 'node1' });
  expect(world.where(WEB)).toEqual([1]);
});

test('a service that runs nowhere for long is restarted once a minute, and status says so on every node', async () => {
  const world = await runningCluster(PLAN);
  await dies(world, [1, 2], 600_000);
  const starts = world.services.starts.length;
  expect(starts).toBeGreaterThan(12);
  expect(starts).toBeLessThan(30);
  for (const node of [1, 2]) {
    expect(serviceOn(world, node, WEB)).toMatchObject({ unsteady: { count: expect.any(Number) } });
    const [wait] = statusOf(world, node).waits;
    expect(wait?.what).toMatch(
      /service:web does not stay up on any node: it has failed \d+ times, the last time/,
    );
    expect(wait?.steps).toMatchObject([{ command: ['picket', 'disable', WEB] }]);
  }
  await world.until('it runs again', () => world.where(WEB).length === 1);
  await world.run(61_000);
  expect(statusOf(world, 1).waits).toEqual([]);
  expect(serviceOn(world, 1, WEB).unsteady).toBeUndefined();
});

test('a locked cluster restarts it where it was, after the pauses as well', async () => {
  const world = await runningCluster(PLAN);
  await asked(world, world.host(1).daemon?.restrict({ verb: 'lock' }));
  await dies(world, [1], 90_000);
  await world.run(60_000);
  expect(world.where(WEB)).toEqual([1]);
  expect(world.services.starts.length).toBeGreaterThan(5);
});

test('what failed on the last node left some time before is tried there at once when the owner is lost', async () => {
  const world = await runningCluster(PLAN);
  world.services.behave(WEB, 2, { start: 'fail' });
  await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'web', node: 'node2' }));
  await world.until('it is back', () => world.where(WEB).includes(1));
  world.services.behave(WEB, 2, {});
  world.host(1).powerOff();
  await world.until('it is fenced', () => simulation(world, 2, { node: 'node1' }).includes('node.fenced'));
  await world.run(5_000);
  expect(world.where(WEB)).toEqual([2]);
});

test('a service that failed wherever it could run says when it is tried again', async () => {
  const world = await runningCluster(PLAN);
  for (const node of [1, 2]) world.services.behave(WEB, node, { start: 'fail' });
  world.services.crash(WEB, 1);
  await world.run(20_000);
  const waits = [1, 2].flatMap((node) => statusOf(world, node).waits);
  const what = 'service:web does not start on node1 and node2: start of sim:web failed: it does not start';
  const correct =
    'where /etc/picket/cluster.xml is wrong about the service, correct that, raise config_version, then: picket config push /etc/picket/cluster.xml';
  const wayOut = `at once: picket enable service:web; or, ${correct}; or, to stop trying, run: picket disable service:web`;
  expect(waits).toMatchObject([
    {
      what,
      until: expect.any(Number),
      retries: true,
      ends: `the next try, on node1, succeeds; once the cause is mended, ${wayOut}`,
    },
    { what, ends: `the next try succeeds; once the cause is mended, ${wayOut}` },
  ]);
});
