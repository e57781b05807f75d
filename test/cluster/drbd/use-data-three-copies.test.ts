/** `picket drbd use-data` after a blackout from which only two of three hosts return. */
import { expect, test } from 'vitest';
import type { CommandResult } from '#src/api/types/commands.ts';
import { asked, confirmDown, statusOf } from '#test/cluster/support/cluster.ts';
import { clusterWithDrbd9, type Drbd9 } from '#test/cluster/support/drbd9.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Node 1 stays dead, and so does its BMC. */
async function blackout(): Promise<Drbd9> {
  const drbd = await clusterWithDrbd9(3);
  const { world } = drbd;
  for (const host of world.hosts) host.powerOff();
  world.power.setMode(1, 'fails');
  for (const node of [2, 3]) world.host(node).powerOn();
  await world.until('a view', () => world.host(2).daemon !== undefined && statusOf(world, 2).view !== null);
  await world.run(40_000);
  return drbd;
}

async function confirmNode1(world: World): Promise<void> {
  world.confirmOff(1);
  expect((await confirmDown(world, 2, 'node1')).code).toBe('SUCCESS');
}

function useData(world: World, node = 'node2'): Promise<CommandResult> {
  return asked(world, world.host(2).daemon?.drbd.useData({ resource: 'r0', node, who: 'root' }));
}

test('only the host that is not connected must be confirmed off', async () => {
  const { world, copy } = await blackout();
  expect([copy(2).disk, copy(3).disk]).toEqual(['Consistent', 'Consistent']);
  expect((await useData(world)).message).toContain('node1 may be powered on');
  await confirmNode1(world);
  expect(await useData(world)).toMatchObject({ code: 'SUCCESS' });
  await world.until('web runs on node2', () => world.where('service:web').includes(2));
  expect(world.host(3).powered).toBe(true);

  const other = await useData(world, 'node3');
  expect(other).toMatchObject({ code: 'FAIL', message: expect.stringContaining('Primary on node2') });
});

test('a live host that is not connected prevents the choice', async () => {
  const { world, cut } = await blackout();
  await confirmNode1(world);
  cut(2, 3);
  expect((await useData(world)).message).toContain('node3 may be powered on');
});

test('a connected host with a detached disk prevents the choice, because its data has not been compared', async () => {
  const { world, copy } = await blackout();
  await confirmNode1(world);
  copy(3).disk = 'Diskless';
  expect((await useData(world)).message).toContain('the disk of node3 is not attached');
});
