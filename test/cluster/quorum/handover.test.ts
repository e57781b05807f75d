/** What a leaving node of the recommended pair checks and hands over. The failure of the witness is in WITNESS_FAULTS. */
import { expect, test } from 'vitest';
import { RECOMMENDED } from '#src/sim/pair/config.ts';
import { stopPicket } from '#src/sim/pair/faults.ts';
import { createPair } from '#src/sim/pair/pair.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';

test.each([1, 2])("node %i stays if its peer's data disk fails during the drain", async (node) => {
  const pair = createPair(RECOMMENDED, node);
  const client = await pair.start();
  const { world } = pair;
  world.services.behave(`service:guest${node}`, node, { migrate: 'slow' });
  world.apply({ kind: 'leave', node });
  await pair.run(6_000);
  for (const { name } of world.drbd.devices)
    world.apply({ kind: 'drbd-disk', resource: name, node: 3 - node, dead: true });
  await pair.run(60_000);
  expect(statusOf(world, node).nodes[node - 1]?.standing).toBe('member');
  expect(client.guests().map(({ boots, gap }) => [boots, gap < 5_000])).toEqual([
    [0, true],
    [0, true],
  ]);
});

test.each([1, 2])('node %i has left, and fences its peer if that has died by its return', async (node) => {
  const pair = createPair(RECOMMENDED, node);
  await pair.start();
  const { world } = pair;
  await stopPicket(pair, node);
  await pair.run(5_000);
  pair.setBootTime(3 - node, 3_600_000);
  world.host(3 - node).powerOff();
  world.apply({ kind: 'start-daemon', node });
  await pair.run(90_000);
  expect(statusOf(world, node).nodes[2 - node]?.standing).toBe('fenced');
});

test.each([1, 2])('node %i also hands over in a view that forms while it leaves', async (node) => {
  const pair = createPair(RECOMMENDED, node);
  await pair.start();
  const { world } = pair;
  world.apply({ kind: 'standby', node, on: true, target: node });
  await pair.run(40_000);
  world.witness.setDisk('read-only');
  world.apply({ kind: 'restart-daemon', node: 3 - node });
  await world.run(100);
  await stopPicket(pair, node);
  await pair.run(30_000);
  expect(world.config.services.map(({ id }) => world.where(id))).toEqual([[3 - node], [3 - node]]);
});
