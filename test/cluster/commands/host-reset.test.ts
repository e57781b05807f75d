/** A host whose kernel has withdrawn a file system needs a reset: it is drained, and another node fences it. */
import { describe, expect, test } from 'vitest';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

/** `images` is the file system, in a service of its own; `a` may run anywhere. */
const PLAN = {
  nodes: 2,
  services: [{ name: 'images', domain: 'first' }, { name: 'a', domain: 'first' }, { name: 'b' }],
  domains: [prefers('first', 1, 2)],
};

const PINNED = 'service:pinned';
const WITH_PINNED = {
  ...PLAN,
  services: [...PLAN.services, { name: 'pinned', domain: 'only' }],
  domains: [...PLAN.domains, { ...prefers('only', 1), restricted: true }],
};

async function withdrawn(plan: ClusterPlan): Promise<World> {
  const world = await runningCluster(plan);
  world.services.behave('service:images', 1, { monitor: 'withdrawn' });
  return world;
}

function powerCommands(world: World): readonly string[] {
  return world.power.powerCommands.filter((command) => command.startsWith('off'));
}

function isToBeReset(world: World): boolean {
  return statusOf(world, 2).nodes[0]?.reboot?.reset !== undefined;
}

function waits(world: World): string {
  return world.hosts
    .flatMap(({ daemon }) => daemon?.status().waits ?? [])
    .map(({ what }) => what)
    .join('\n');
}

describe('a host that needs a reset', () => {
  test('is fenced once after it is drained, and accepts services again', async () => {
    const world = await withdrawn(PLAN);
    await world.until('it is emptied', () => isToBeReset(world));
    expect(waits(world)).toContain('reset of node1 is pending: withdrawn by the kernel');
    await world.until('it is off', () => !world.host(1).powered);
    expect(world.where('service:a')).toEqual([2]);
    await world.until('the cluster is healthy again', () => isWhole(world), 90_000);
    await world.until('it accepts services again', () => statusOf(world, 2).nodes[0]?.standby === undefined);
    expect(powerCommands(world)).toEqual(['off node1']);
  });

  test.each([
    ['can run nowhere else', async () => undefined, 'service:pinned cannot move off node1'],
    [
      'an operator has frozen',
      (world: World) => asked(world, world.host(1).daemon?.service({ verb: 'freeze', service: PINNED })),
      'frozen: picket thaw service:pinned',
    ],
  ])('waits for what %s', async (_, prepare, expected) => {
    const world = await runningCluster(WITH_PINNED);
    await prepare(world);
    world.services.behave('service:images', 1, { monitor: 'withdrawn' });
    await world.until('it is emptied', () => isToBeReset(world));
    await world.run(60_000);
    expect(waits(world)).toContain(expected);
    expect(powerCommands(world)).toEqual([]);
  });

  test('keeps running if an operator cancels the reset', async () => {
    const world = await withdrawn(WITH_PINNED);
    await world.until('it is emptied', () => isToBeReset(world));
    expect(
      await asked(world, world.host(2).daemon?.restrict({ verb: 'online', node: 'node1' })),
    ).toMatchObject({
      code: 'SUCCESS',
    });
    await world.run(180_000);
    expect(isToBeReset(world)).toBe(false);
    expect(powerCommands(world)).toEqual([]);
  });

  test('is not reset repeatedly because of a corrupt file system', async () => {
    const world = await runningCluster(PLAN);
    for (let minutes = 0; minutes < 20; minutes++) {
      // It withdraws wherever it is mounted, also after a boot.
      for (const node of [1, 2]) world.services.behave('service:images', node, { monitor: 'withdrawn' });
      await world.run(60_000);
    }
    expect(powerCommands(world).toSorted()).toEqual(['off node1', 'off node2']);
  });

  test('waits for a node that can fence it', async () => {
    const world = await runningCluster(PLAN);
    void world.host(2).leaveWhenPossible();
    await world.until('all runs on the other', () => world.where('service:b').includes(1));
    world.services.behave('service:images', 1, { monitor: 'withdrawn' });
    await world.run(30_000);
    expect(statusOf(world, 1).nodes[0]?.standby).toBeUndefined();
    expect(world.where('service:a')).toEqual([1]);
    world.host(2).startDaemon();
    await world.until('it is reset', () => powerCommands(world).includes('off node1'), 120_000);
  });

  test('is not reset in maintenance mode', async () => {
    const world = await withdrawn(PLAN);
    await world.until('it is emptied', () => isToBeReset(world));
    await asked(world, world.host(2).daemon?.restrict({ verb: 'maintenance-on' }));
    await world.run(60_000);
    expect(powerCommands(world)).toEqual([]);
    await asked(world, world.host(2).daemon?.restrict({ verb: 'maintenance-off' }));
    await world.until('it is reset', () => powerCommands(world).includes('off node1'));
  });

  test('is not drained if it has no fence device', async () => {
    const world = await withdrawn({ ...PLAN, unfenced: [1], fencing: { allowNone: true } });
    await world.run(60_000);
    expect(isToBeReset(world)).toBe(false);
    expect(world.where('service:a')).toEqual([1]);
  });
});
