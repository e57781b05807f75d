/** Important services start first after a failover, even if their commands reach the node last. */
import { expect, test } from 'vitest';
import { prefers, runningCluster, serviceOn } from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';

const OTHERS = ['a', 'b', 'c', 'd', 'e'].map((name) => ({ name }));

/** Returns the names in the order in which the survivor starts them, one at a time. */
async function takeover(services: NonNullable<ClusterPlan['services']>): Promise<string> {
  const world = await runningCluster({
    nodes: 2,
    maxParallel: 1,
    domains: [{ ...prefers('first', 1, 2), nofailback: true }],
    services: services.map((service) => ({ ...service, domain: 'first' })),
  });
  const ids = world.config.services.map(({ id }) => id);
  for (const id of ids) world.services.behave(id, 2, { start: 'slow' });
  world.power.setMode(1, 'drops-on', 3_600_000);
  world.host(1).powerOff();
  const hasMoved = (id: string): boolean =>
    world.where(id).includes(2) && serviceOn(world, 2, id).state === 'started';
  await world.until('all have moved', () => ids.every(hasMoved), 300_000, 1_000);
  return world.services.starts.flatMap((start) => /:(\w+)@2$/.exec(start)?.[1] ?? []).join(' ');
}

test('services start by descending priority, and otherwise in the order of cluster.xml', async () => {
  const important = [
    { name: 'web', priority: 5 },
    { name: 'db', priority: 10 },
  ];
  expect(await takeover([...OTHERS, ...important])).toBe('db web a b c d e');
});

test('an important service and its dependencies overtake the queued starts', async () => {
  const chain = [
    { name: 'disk' },
    { name: 'files', depend: ['service:disk'] },
    { name: 'db', priority: 10, depend: ['service:files'] },
  ];
  // The slot is not left unused while the coordinator records the start of a dependency.
  expect(await takeover([...OTHERS, ...chain])).toBe('a disk b files c db d e');
});
