/** Every member shows the same lockspace status, although only the coordinator sees all nodes. */
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { confirmDown, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { res } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Five nodes, of which 1, 2 and 4 have mounted a file system. */
function sharedByThree(): Promise<World> {
  const files = { ...res('images'), type: 'simfs', id: 'simfs:images' };
  const services = [1, 2, 4].map((node) => ({ name: `files@${node}`, only: node, resources: [files] }));
  return runningCluster({ nodes: 5, services });
}

/** `images running: node1, node2` */
function summary({ lockspaces = [] }: StatusDocument): string {
  return lockspaces.map(({ name, state, nodes }) => `${name} ${state}: ${nodes.join(', ')}`).join();
}

async function allShow(world: World, expected: string): Promise<void> {
  const members = world.hosts.filter(({ daemon }) => daemon !== undefined);
  await world.until(`all say "${expected}"`, () =>
    members.every(({ id }) => summary(statusOf(world, id)) === expected),
  );
}

test('a lockspace is blocked by a coordinator that cannot be fenced, and resumes after confirm-down', async () => {
  const world = await sharedByThree();
  await allShow(world, 'images running: node1, node2, node4');
  world.power.setMode(1, 'fails');
  world.host(1).powerOff();
  await allShow(world, 'images blocked: node2, node4');
  const blocked = [2, 5].map((node) => statusOf(world, node));
  const since = blocked[0]?.lockspaces?.[0]?.since;
  for (const { lockspaces, waits } of blocked) {
    expect(lockspaces).toMatchObject([{ waitsFor: ['node1'], since, why: 'node1 may still be using it' }]);
    expect(waits).toContainEqual(
      expect.objectContaining({ what: 'lockspace images is blocked: node1 may still be using it', since }),
    );
  }
  await world.run(30_000);
  // The start of the wait is preserved in a new view with another coordinator.
  world.host(2).powerOff();
  await world.until('node 2 is lost', () => statusOf(world, 3).view?.members.includes('node2') === false);
  await allShow(world, 'images blocked: node4');
  expect(statusOf(world, 5).lockspaces).toMatchObject([{ since }]);
  await confirmDown(world, 5, 'node1');
  await allShow(world, 'images running: node4');
  expect(statusOf(world, 5).waits.filter(({ what }) => what.includes('images'))).toEqual([]);
});

test('a lockspace keeps running while a daemon restarts, even if the other nodes form a view', async () => {
  const world = await sharedByThree();
  await allShow(world, 'images running: node1, node2, node4');
  world.host(3).powerOff();
  await world.run(4_000);
  world.host(2).restartDaemon();
  await world.until('its daemon has ended', () => world.host(2).daemon === undefined);
  const others = [1, 4, 5];
  await world.until('the others are among themselves', () =>
    others.every((node) => statusOf(world, node).view?.members.length === 3),
  );
  await allShow(world, 'images running: node1, node2, node4');
});
