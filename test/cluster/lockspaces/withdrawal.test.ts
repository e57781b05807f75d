/** GFS2 withdraws on Linux 6.19. The simulator fails a test in which a lockspace continues without the dirty journal. */

import { expect, test } from 'vitest';
import { isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { res } from '#test/cluster/support/configs.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Three nodes share a file system, which withdraws on node 1, the coordinator. No monitor notices, so no reset follows. */
async function withdrawn(newKernels: readonly number[]): Promise<World> {
  const files = { ...res('images'), type: 'simfs', id: 'simfs:images' };
  const services = [1, 2, 3].map((node) => ({ name: `files@${node}`, only: node, resources: [files] }));
  const world = createWorld(1, { nodes: 3, services });
  for (const node of newKernels) world.locks.install(node, '6.19');
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  world.locks.withdraw(1, 'service:files@1');
  return world;
}

function lockspace(world: World): string {
  const [images] = statusOf(world, 3).lockspaces ?? [];
  return `${images?.state}: ${images?.nodes.join(', ')}`;
}

test('the other nodes replay the journal and continue without a fence', async () => {
  const world = await withdrawn([1, 2, 3]);
  await world.until('the lockspace runs without node 1', () => lockspace(world) === 'running: node2, node3');
  expect(world.power.powerCommands).toEqual([]);
});

test('a node with an older kernel waits for the fence, also under another coordinator', async () => {
  const world = await withdrawn([1, 2]);
  await world.run(30_000);
  world.host(1).restartDaemon();
  await world.run(30_000);
  expect(statusOf(world, 3).view?.coordinator).not.toBe('node1');
  expect(lockspace(world)).toBe('blocked: node2, node3');
  expect(statusOf(world, 3).waits).toMatchObject([
    {
      what: expect.stringContaining(
        'GFS2 has withdrawn on node1, and the kernel or Picket on node3 is too old',
      ),
      ends: expect.stringContaining('picket fence node1 --reboot'),
      steps: [{ command: ['picket', 'fence', 'node1', '--reboot'], on: 'node2' }],
    },
  ]);
  world.apply({ kind: 'fence', node: 2, target: 1, action: 'reboot' });
  await world.until(
    'node 1 has mounted again',
    () => lockspace(world) === 'running: node1, node2, node3',
    120_000,
  );
});
