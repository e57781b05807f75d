/** A Primary that has lost most of the copies must not fence the healthy nodes that have them. */
import { expect, test } from 'vitest';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { clusterWithDrbd9 } from '#test/cluster/support/drbd9.ts';

test.each([1, 3])(
  'node%i loses its replication link, is fenced, and its service fails over',
  async (primary) => {
    const { world, cut } = await clusterWithDrbd9(3, primary);
    const others = [1, 2, 3].filter((id) => id !== primary);
    cut(primary, ...others);
    await world.run(14_000);
    expect(world.power.powerCommands).toEqual([]);
    await world.run(120_000);
    expect(world.power.powerCommands).toEqual([`off node${primary}`, `on node${primary}`]);
    expect(world.where('service:web')).toEqual([others[0]]);
  },
);

test('no node is fenced if the link recovers within the grace period', async () => {
  const { world, cut, heal } = await clusterWithDrbd9(3);
  cut(1, 2, 3);
  await world.run(12_000);
  heal();
  await world.run(60_000);
  expect(world.power.powerCommands).toEqual([]);
  expect(world.where('service:web')).toEqual([1]);
});

test('a Primary that has lost only one of three copies has that peer fenced', async () => {
  const { world, cut, copy } = await clusterWithDrbd9(3);
  cut(1, 3);
  await world.run(60_000);
  expect(world.power.powerCommands).toEqual(['off node3', 'on node3']);
  expect(copy(1).frozenFor.size).toBe(0);
});

test('the Primary continues if the other copies have lost each other too, because neither could be promoted', async () => {
  const { world, cut, copy } = await clusterWithDrbd9(3);
  cut(2, 3);
  cut(1, 2, 3);
  await world.run(120_000);
  expect(world.power.powerCommands).not.toContain('off node1');
  expect(copy(1)).toMatchObject({ role: 'Primary', frozenFor: new Set() });
});

test('no node is fenced if the other copies cannot take over', async () => {
  const { world, cut, copy } = await clusterWithDrbd9(3);
  cut(1, 2, 3);
  for (const node of [2, 3]) copy(node).disk = 'Outdated';
  await world.run(120_000);
  expect(world.power.powerCommands).toEqual([]);
  expect(copy(1).frozenFor.size).toBe(2);
  expect(JSON.stringify(statusOf(world, 1).waits)).toContain('has lost 2 of 3 copies');
});
