/** The estimates of `status --timing` follow the response times that the device checks measure. */
import { expect, test } from 'vitest';
import { createLatencies } from '#src/cluster/fence-devices/latencies.ts';
import { runningCluster, statusOf } from '#test/cluster/support/cluster.ts';

test('every node includes a slow device in its estimate, until the device is fast again', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web' }] });
  const fenceTimes = (): readonly (number | undefined)[] =>
    [1, 2].map((at) => statusOf(world, at).timing?.failover?.[1]?.failures[0]?.time?.fence);
  expect(fenceTimes()).toEqual([1_000, 1_000]);
  // Each call then takes at least 2 s, and a fence makes three.
  world.power.setMode(2, 'slow');
  await world.run(320_000);
  for (const time of fenceTimes()) expect(time).toBeGreaterThanOrEqual(6_000);
  world.power.setMode(2, 'ok');
  await world.run(320_000);
  expect(fenceTimes()).toEqual([1_000, 1_000]);
});

test('only a noticeable change is published', () => {
  const latencies = createLatencies();
  const changes = [200, 900, 1_000, 800, 1_500].map((readingMs) =>
    latencies.measured(2, { ms: 0, latency: { readingMs, fenceMs: 510 } }),
  );
  expect(changes).toEqual([false, true, false, false, true]);
  expect(latencies.all()).toEqual([{ node: 2, readingMs: 1_500, fenceMs: 500 }]);
});
