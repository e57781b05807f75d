/** The warning for a directive that nodes in another partition may not have received. */
import { expect, test } from 'vitest';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const SERVICES = [{ name: 'web' }];

async function freeze(world: World, at: number): Promise<string | undefined> {
  const result = await asked(world, world.host(at).daemon?.service({ verb: 'freeze', service: 'web' }));
  expect(result.code).toBe('SUCCESS');
  return result.message;
}

test('a directive has a warning without quorum, and none with quorum', async () => {
  const world = await runningCluster({ nodes: 3, services: SERVICES });
  world.power.setMode(3, 'fails');
  for (const other of [1, 2]) world.network.cut(other, 3);
  await world.until('node 3 is alone', () => statusOf(world, 3).view?.members.length === 1);
  expect(await freeze(world, 3)).toBe(
    'service:web is frozen; this may not apply on node1, node2 until contact is restored (no quorum here: 1 of 3 votes)',
  );
  const lock = await asked(world, world.host(3).daemon?.restrict({ verb: 'lock' }));
  expect(lock.message).toContain('this may not apply on node1, node2');
  await world.until('node 3 is lost', () => statusOf(world, 1).nodes[2]?.standing === 'lost');
  expect(await freeze(world, 1)).toBe('service:web is frozen');
});

test('in a two-node cluster, the warning appears until the peer is fenced', async () => {
  const world = await runningCluster({ nodes: 2, services: SERVICES });
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  world.network.cut(1, 2);
  await world.until('node 1 is alone', () => statusOf(world, 1).view?.members.length === 1);
  expect(await freeze(world, 1)).toContain('this may not apply on node2');
  world.power.setMode(2, 'ok');
  await world.until('node 2 is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced', 120_000);
  expect(await freeze(world, 1)).toBe('service:web is frozen');
});
