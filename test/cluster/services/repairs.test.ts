/** The retry of a failed start when its obstacle is gone. */
import { expect, test } from 'vitest';
import { eventsOf, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';

const service = 'service:web';

/** The service has failed four times on both nodes, so its next retry is more than seven minutes away. */
async function outage() {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web' }] });
  const unit = (node: number, missing: boolean) => world.apply({ kind: 'unit', service, node, missing });
  const behave = (node: number, operation: 'start' | 'stop' | 'monitor', manner: 'ok' | 'fail') =>
    world.apply({ kind: 'behave', service, node, operation, manner });
  for (const node of [1, 2]) {
    unit(node, true);
    behave(node, 'start', 'fail');
  }
  world.apply({ kind: 'operator', node: 1, verb: 'restart', service });
  await world.run(440_000);
  const failures = (node: number): number =>
    eventsOf(world, node).filter(({ name }) => name === 'resource.start-failed').length;
  return { world, unit, behave, failures };
}

test('status names the obstacle, and the service starts on the node that is repaired', async () => {
  const { world, unit, behave, failures } = await outage();
  expect([failures(1), failures(2)]).toEqual([4, 4]);
  expect(JSON.stringify(statusOf(world, 1))).toContain('cannot start on node2: unit web.service');
  unit(2, false);
  behave(2, 'start', 'ok');
  await world.run(30_000);
  expect(world.where(service)).toEqual([2]);
  expect(failures(1)).toBe(4);
});

test('an obstacle that flaps causes only three early retries', async () => {
  const { world, unit, failures } = await outage();
  for (let round = 0; round < 12; round += 1) {
    unit(2, round % 2 === 1);
    await world.run(30_000);
  }
  expect([failures(1), failures(2)]).toEqual([4, 7]);
});

test('a repair starts nothing after a failed stop', async () => {
  const { world, unit, behave } = await outage();
  behave(1, 'stop', 'fail');
  // The monitor could otherwise prove that the service is stopped.
  behave(1, 'monitor', 'fail');
  unit(1, false);
  await world.run(30_000);
  unit(2, false);
  behave(2, 'start', 'ok');
  await world.run(60_000);
  expect(statusOf(world, 1).services[0]?.state).toBe('failed');
  expect(world.where(service)).not.toContain(2);
});
