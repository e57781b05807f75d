/** The responses of simulated nodes match the schemas during a failure. test/daemon/api.loopback.test.ts covers every route. */
import { expect, test } from 'vitest';
import { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { eventsOf, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { healthy } from './sample-status.ts';
import { schemaErrors } from './schema-errors.ts';

const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'first' }], domains: [prefers('first', 2, 1)] };

test('an undocumented field is an error', () => {
  const status = healthy();
  const nodes = status.nodes.slice(0, 1).map((node) => ({ ...node, extra: 1 }));
  expect(schemaErrors(StatusDocument, { ...status, nodes })).toEqual([
    expect.stringMatching(/^nodes\.0\.extra: /),
  ]);
});

test('every status during a failover is documented', async () => {
  const world = await runningCluster(PLAN);
  world.host(2).powerOff();
  await world.until('web runs on node 1', () => {
    const status = statusOf(world, 1);
    expect(schemaErrors(StatusDocument, status)).toEqual([]);
    return status.lastFailover?.start != null;
  });
  expect(eventsOf(world, 1).flatMap((event) => schemaErrors(ClusterEvent, event))).toEqual([]);
});

test('the status after a node rebooted before it could be fenced is documented', async () => {
  const world = await runningCluster(PLAN);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  await world.until('the fence is retried', () => statusOf(world, 1).fences[0]?.state === 'retrying');
  expect(schemaErrors(StatusDocument, statusOf(world, 1))).toEqual([]);
  world.host(2).powerOn();
  await world.until('node 2 is back', () => isWhole(world));
  const status = statusOf(world, 1);
  expect(status.lastFailover).toHaveProperty('back');
  expect(schemaErrors(StatusDocument, status)).toEqual([]);
});
