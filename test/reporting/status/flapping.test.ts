/** Flapping services and old failures: when and where the cluster retries, and what it reports. */
import { expect, test } from 'vitest';
import {
  asked,
  prefers,
  runningCluster,
  serviceOn,
  simulation,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { guest } from '#test/cluster/support/guests.ts';
import type { World } from '#test/simulator/world-type.ts';

const WEB = 'service:web';
const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'order' }], domains: [prefers('order', 1, 2)] };

/** For the given time, the service dies 0.3 s after each start on these nodes. */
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

test('failures on a previous node are no longer reported after the service has moved', async () => {
  const world = await runningCluster(PLAN);
  let wasReported = false;
  while (!world.where(WEB).includes(2)) {
    await dies(world, [1], 300);
    wasReported ||= statusOf(world, 2).waits.some(({ what }) =>
      /keeps failing: .* times on node1/.test(what),
    );
  }
  expect(wasReported).toBe(true);
  await world.until('node 1 has heard', () => serviceOn(world, 1, WEB).owner === 'node2');
  expect([1, 2].map((node) => statusOf(world, node).waits)).toEqual([[], []]);
  expect(serviceOn(world, 1, WEB).unsteady).toBeUndefined();
});

test('the advice for a flapping guest migrates it instead of rebooting it', async () => {
  const world = await runningCluster({ ...PLAN, services: [{ ...guest('web'), domain: 'order' }] });
  const advised = async (): Promise<readonly (readonly string[])[]> => {
    const { answers } = await asked(world, world.host(2).daemon?.why(WEB));
    const lists = [statusOf(world, 2).waits, answers[0]?.next ?? []];
    return lists.map((list) =>
      list.flatMap(({ steps = [] }) => steps.map(({ command }) => command.join(' '))),
    );
  };
  for (let crash = 0; crash < 3; crash += 1) {
    world.services.crash(WEB, 1);
    await world.until('that is noticed', () => serviceOn(world, 2, WEB).state !== 'started');
    expect((await advised()).join()).not.toMatch(/relocate|migrate/);
    await world.until('it runs', () => serviceOn(world, 2, WEB).state === 'started');
  }
  expect(await advised()).toEqual(Array(2).fill([`picket migrate ${WEB} node2`, `picket disable ${WEB}`]));
  const starts = world.services.starts.length;
  await asked(world, world.host(2).daemon?.service({ verb: 'migrate', service: WEB, node: 'node2' }));
  expect([world.where(WEB), world.services.starts.length]).toEqual([[2], starts]);
});

test('relocate without a target moves the service, even to a node where it failed recently', async () => {
  const world = await runningCluster(PLAN);
  await dies(world, [1], 60_000);
  expect(
    await asked(world, world.host(1).daemon?.service({ verb: 'relocate', service: 'web' })),
  ).toMatchObject({ code: 'SUCCESS', owner: 'node1' });
  expect(world.where(WEB)).toEqual([1]);
});

test('a service that keeps failing everywhere is restarted once a minute, and every node reports it', async () => {
  const world = await runningCluster(PLAN);
  await dies(world, [1, 2], 600_000);
  const starts = world.services.starts.length;
  expect(starts).toBeGreaterThan(12);
  expect(starts).toBeLessThan(30);
  for (const node of [1, 2]) {
    expect(serviceOn(world, node, WEB)).toMatchObject({ unsteady: { count: expect.any(Number) } });
    const [wait] = statusOf(world, node).waits;
    expect(wait?.what).toMatch(
      /service:web keeps failing: sim:web: .* \(failed \d+ times on every node, most recently/,
    );
    expect(wait?.steps).toMatchObject([{ command: ['picket', 'disable', WEB] }]);
  }
  await world.until('it runs again', () => world.where(WEB).length === 1);
  await world.run(61_000);
  expect(statusOf(world, 1).waits).toEqual([]);
  expect(serviceOn(world, 1, WEB).unsteady).toBeUndefined();
});

test('a locked cluster restarts the service in place, also after the backoff', async () => {
  const world = await runningCluster(PLAN);
  await asked(world, world.host(1).daemon?.restrict({ verb: 'lock' }));
  await dies(world, [1], 90_000);
  await world.run(60_000);
  expect(world.where(WEB)).toEqual([1]);
  expect(world.services.starts.length).toBeGreaterThan(5);
});

test('a service that failed earlier on the last remaining node is tried there immediately when its owner is lost', async () => {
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

test('a service that failed on all eligible nodes shows when it is retried', async () => {
  const world = await runningCluster(PLAN);
  for (const node of [1, 2]) world.services.behave(WEB, node, { start: 'fail' });
  world.services.crash(WEB, 1);
  await world.run(20_000);
  const waits = [1, 2].flatMap((node) => statusOf(world, node).waits);
  const what = 'service:web failed to start: sim:web: simulated start failure (on node1 and node2)';
  const correct =
    'if the settings for the service in cluster.xml are wrong, correct them with: picket config edit';
  const remedies = `correct the cause, then retry immediately with: picket enable service:web; or, ${correct}; or, to stop retrying, run: picket disable service:web`;
  expect(waits).toMatchObject([
    {
      what,
      until: expect.any(Number),
      retries: true,
      ends: `the next attempt on node1 succeeds; or, ${remedies}`,
    },
    { what, ends: `the next attempt succeeds; or, ${remedies}` },
  ]);
});
