/**
 * post_fail_delay gives a lost node time. In a two-node partition it is added to the fence delay, or both would fence.
 */
import { expect, test } from 'vitest';
import { prefers, runningCluster } from '#test/cluster/support/cluster.ts';

const DELAY_MS = 20_000;

test.each([
  [1, 1],
  [1, 2],
  [2, 3],
  [2, 4],
])(
  'only node %i, which has the higher priority, fences in a two-node partition (seed %i)',
  async (heavy, seed) => {
    const light = 3 - heavy;
    const world = await runningCluster(
      {
        nodes: 2,
        services: [{ name: 'big', priority: 10, domain: 'heavy' }],
        domains: [prefers('heavy', heavy, light)],
        fencing: { postFailDelay: DELAY_MS },
      },
      seed,
    );
    world.network.cut(1, 2);
    const cut = world.now;
    await world.until('a fence starts', () => world.power.powerCommands.length > 0);
    expect(world.now - cut).toBeGreaterThanOrEqual(DELAY_MS);
    await world.run(60_000);
    expect(world.power.powerCommands.filter((command) => command.startsWith('off'))).toEqual([
      `off node${light}`,
    ]);
    expect(world.where('service:big')).toEqual([heavy]);
  },
);
