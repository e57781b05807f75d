/** When nodes start together, a slow node is waited for instead of fenced. */
import { expect, test } from 'vitest';
import { isWhole, runningCluster } from '../support/cluster.ts';

test('a node that sends heartbeats but is still probing its services when initdead expires is not fenced', async () => {
  const heartbeat = { keepalive: 500, warntime: 1_000, deadtime: 2_000, initdead: 3_000 };
  const world = await runningCluster({ nodes: 3, services: [{ name: 'a' }, { name: 'b' }], heartbeat });
  // The daemons restart on all nodes, and each probe on node 3 takes 5 s.
  for (const service of ['service:a', 'service:b']) world.services.behave(service, 3, { monitor: 'hang' });
  const before = world.power.powerCommands.length;
  for (const host of world.hosts) host.killDaemon();
  for (const host of world.hosts) host.startDaemon();
  await world.run(6_000);
  for (const service of ['service:a', 'service:b']) world.services.behave(service, 3, {});
  await world.until('all nodes are in one view', () => isWhole(world), 60_000);
  expect(world.power.powerCommands.slice(before)).toEqual([]);
});
