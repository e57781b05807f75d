/** `picket fence --test`: every member tests every device without switching the power. */
import { expect, test } from 'vitest';
import { asked, eventsOf, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';

const THREE = { nodes: 3, services: [{ name: 'web' }] };

const tried = (world: Awaited<ReturnType<typeof runningCluster>>, at: number, node: string) =>
  asked(world, world.host(at).daemon?.fenceTest({ node, who: 'erika' }), 600_000);

test('succeeds if all devices respond to all members, is recorded, and does not switch the power', async () => {
  const world = await runningCluster(THREE);
  const result = await tried(world, 3, 'node2');
  expect(result).toMatchObject({
    code: 'SUCCESS',
    message: 'node2 can be fenced: every device works from every node',
    paths: [
      { from: 'node1', device: 'bmc2', method: 'power', ok: true },
      { from: 'node3', device: 'bmc2', method: 'power', ok: true },
    ],
  });
  expect(result.paths[0]?.result).toBe(
    'reports on; cannot verify that power control is allowed; cannot verify that it belongs to node2 (the device reports no GUID or serial number)',
  );
  await world.run(5_000);
  for (const at of [1, 2, 3])
    expect(statusOf(world, at).nodes[1]?.fencing?.proven).toMatchObject({ by: 'test' });
  expect(world.host(2).daemon).toBeDefined();
  expect(eventsOf(world, 1).map(({ name }) => name)).not.toContain('fence.shot');
});

test('a failing device is listed with the node from which it fails, and the test does not pass', async () => {
  const world = await runningCluster(THREE);
  world.power.setMode(2, 'wrong-password');
  const result = await tried(world, 1, 'node2');
  expect(result.code).toBe('FAIL');
  expect(result.message).toBe('2 of 2 paths to fence node2 failed the test');
  expect(result.paths.map(({ ok }) => ok)).toEqual([false, false]);
  expect(result.paths[1]?.result).toContain('Unable to connect/login');
  expect(statusOf(world, 1).nodes[1]?.fencing?.proven).toBeNull();
});

test('the result immediately raises or clears the warning about a device', async () => {
  const world = await runningCluster(THREE);
  const warnings = () => [1, 2, 3].map((at) => statusOf(world, at).warnings.length);
  world.power.setMode(2, 'wrong-password');
  await tried(world, 1, 'node2');
  await world.run(2_000);
  expect(warnings()).toEqual([1, 1, 1]);
  expect(statusOf(world, 2).warnings[0]).toContain(
    'fence device bmc2 of node2 does not work from node1 and node3',
  );
  world.power.setMode(2, 'ok');
  await tried(world, 1, 'node2');
  await world.run(2_000);
  expect(warnings()).toEqual([0, 0, 0]);
});

test('the wait for a hanging device is shown on all nodes, and the test finishes', async () => {
  const world = await runningCluster(THREE);
  world.power.setMode(2, 'hangs');
  const command = world.host(3).daemon?.fenceTest({ node: 'node2', who: 'erika' });
  await world.run(2_000);
  for (const at of [1, 3])
    expect(statusOf(world, at).waits.map(({ what }) => what)).toContain(
      'testing the fence devices of node2 (requested by erika); its power is not affected',
    );
  const result = await asked(world, command, 600_000);
  expect(result.paths.map(({ ok }) => ok)).toEqual([false, false]);
  expect(statusOf(world, 1).waits).toEqual([]);
});

test('an offline member is listed as not tested, which fails the test', async () => {
  const world = await runningCluster(THREE);
  await asked(world, world.host(1).daemon?.fence({ node: 'node3', action: 'off' }));
  const result = await tried(world, 1, 'node2');
  expect(result.code).toBe('FAIL');
  expect(result.paths[1]).toMatchObject({
    from: 'node3',
    ok: false,
    result: 'not tested: node3 is offline',
  });
  // The devices of the offline node can also be tested.
  expect((await tried(world, 1, 'node3')).paths[0]).toMatchObject({ from: 'node1', ok: true });
});

test('a node that is not in cluster.xml is refused', async () => {
  const world = await runningCluster(THREE);
  expect(await tried(world, 2, 'node9')).toMatchObject({ code: 'NODE', paths: [] });
});
