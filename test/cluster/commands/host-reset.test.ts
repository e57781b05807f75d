/** A host that only a reset mends, as its kernel has given a file system up: it is emptied, and another node fences it. */
import { describe, expect, test } from 'vitest';
import type { ClusterPlan } from '#src/sim/cluster-config.ts';
import type { World } from '#src/sim/world-type.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';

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

function shots(world: World): readonly string[] {
  return world.power.shots.filter((shot) => shot.startsWith('off'));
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
  test('is fenced once when it is empty, and takes services again', async () => {
    const world = await withdrawn(PLAN);
    await world.until('it is emptied', () => isToBeReset(world));
    expect(waits(world)).toContain('node1 is to be reset: the kernel has given it up');
    await world.until('it is off', () => !world.host(1).powered);
    expect(world.where('service:a')).toEqual([2]);
    await world.until('all is well again', () => isWhole(world), 90_000);
    await world.until('it takes services again', () => statusOf(world, 2).nodes[0]?.standby === undefined);
    expect(shots(world)).toEqual(['off node1']);
  });

  test.each([
    ['can run nowhere else', async () => undefined, 'service:pinned stays on node1'],
    [
      'an operator looks after',
      (world: World) => asked(world, world.host(1).daemon?.service({ verb: 'freeze', service: PINNED })),
      'frozen: picket thaw service:pinned',
    ],
  ])('waits for what %s', async (_, prepare, said) => {
    const world = await runningCluster(WITH_PINNED);
    await prepare(world);
    world.services.behave('service:images', 1, { monitor: 'withdrawn' });
    await world.until('it is emptied', () => isToBeReset(world));
    await world.run(60_000);
    expect(waits(world)).toContain(said);
    expect(shots(world)).toEqual([]);
  });

  test('goes on as it is when an operator says so', async () => {
    const world = await withdrawn(WITH_PINNED);
    await world.until('it is emptied', () => isToBeReset(world));
    expect(
      await asked(world, world.host(2).daemon?.restrict({ verb: 'online', node: 'node1' })),
    ).toMatchObject({
      code: 'SUCCESS',
    });
    await world.run(180_000);
    expect(isToBeReset(world)).toBe(false);
    expect(shots(world)).toEqual([]);
  });

  test('is not reset again and again for a file system that is damaged', async () => {
    const world = await runningCluster(PLAN);
    for (let minutes = 0; minutes < 20; minutes++) {
      // It withdraws wherever it is mounted, also after a boot.
      for (const node of [1, 2]) world.services.behave('service:images', node, { monitor: 'withdrawn' });
      await world.run(60_000);
    }
    expect(shots(world).toSorted()).toEqual(['off node1', 'off node2']);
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
    await world.until('it is reset', () => shots(world).includes('off node1'), 120_000);
  });

  test('is left alone in maintenance', async () => {
    const world = await withdrawn(PLAN);
    await world.until('it is emptied', () => isToBeReset(world));
    await asked(world, world.host(2).daemon?.restrict({ verb: 'maintenance-on' }));
    await world.run(60_000);
    expect(shots(world)).toEqual([]);
    await asked(world, world.host(2).daemon?.restrict({ verb: 'maintenance-off' }));
    await world.until('it is reset', () => shots(world).includes('off node1'));
  });

  test('is not emptied without a fence device', async () => {
    const world = await withdrawn({ ...PLAN, unfenced: [1], fencing: { allowNone: true } });
    await world.run(60_000);
    expect(isToBeReset(world)).toBe(false);
    expect(world.where('service:a')).toEqual([1]);
  });
});
