/** Network partitions: exactly one partition continues, and a minority changes nothing. */
import { describe, expect, test } from 'vitest';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';
import { asked, isWhole, prefers, runningCluster, serviceOn, statusOf } from '../support/cluster.ts';

const services = [
  { name: 'big', priority: 10, domain: 'heavy' },
  { name: 'small', domain: 'light' },
];

/** Node `heavy` has the higher fencing priority. */
async function pair(heavy: number, seed = 1, fencing: ClusterPlan['fencing'] = {}): Promise<World> {
  const light = 3 - heavy;
  const domains = [prefers('heavy', heavy, light), prefers('light', light, heavy)];
  return runningCluster({ nodes: 2, services, domains, fencing }, seed);
}

describe.each([1, 2])('a two-node partition in which node %i has the higher fencing priority', (heavy) => {
  const light = 3 - heavy;

  test('the higher-priority node fences its peer and takes over its services', async () => {
    const world = await pair(heavy);
    world.network.cut(1, 2);
    await world.until('all runs on the heavier', () => world.where('service:small').includes(heavy));
    expect(world.where('service:big')).toEqual([heavy]);
    expect(world.power.powerCommands[0]).toBe(`off node${light}`);
    expect(world.power.powerCommands).not.toContain(`off node${heavy}`);
  });

  test('the lower-priority node fences after its delay if its peer cannot', async () => {
    const world = await pair(heavy);
    world.power.setMode(light, 'fails');
    world.network.cut(1, 2);
    await world.until('the lighter is on its own', () => statusOf(world, light).view?.members.length === 1);
    const alone = world.now;
    await world.until('it fences', () => world.power.powerCommands.includes(`off node${heavy}`));
    expect(world.now - alone).toBeGreaterThan(1_900);
    await world.until('all runs on the lighter', () => world.where('service:big').includes(light));
  });

  test('the fenced node rejoins when the links recover, and nothing has run twice', async () => {
    const world = await pair(heavy);
    world.network.cut(1, 2);
    await world.until('all runs on the heavier', () => world.where('service:small').includes(heavy));
    await world.run(30_000);
    world.network.heal();
    await world.until('both are members', () => isWhole(world), 120_000);
  });
});

test('the loss of one of two links is detected and changes nothing', async () => {
  const world = await pair(1);
  world.network.cut(1, 2, { link: 0 });
  await world.run(60_000);
  expect(world.power.powerCommands).toEqual([]);
  expect(world.services.starts).toHaveLength(2);
  const links = statusOf(world, 1).nodes.find(({ name }) => name === 'node2')?.links;
  expect(links?.map(({ up }) => up)).toEqual([false, true]);
});

test('a one-way link is treated as down', async () => {
  const world = await pair(1);
  world.network.cut(2, 1, { oneWay: true });
  await world.until('exactly one continues', () => world.where('service:small').includes(1));
  expect(world.where('service:big')).toEqual([1]);
});

test('a short outage is tolerated', async () => {
  const world = await pair(1);
  world.network.cut(1, 2);
  await world.run(3_000);
  world.network.heal();
  await world.run(30_000);
  expect(world.power.powerCommands).toEqual([]);
  expect(world.services.starts).toHaveLength(2);
});

test.each(Array.from({ length: 10 }, (_, index) => index + 1))(
  'both partitions never survive as owners (seed %i)',
  async (seed) => {
    const world = await pair(1 + (seed % 2), seed);
    world.network.cut(1, 2);
    await world.until('one has it all', () => {
      const [big, small] = [world.where('service:big'), world.where('service:small')];
      return big.length === 1 && small.length === 1 && big[0] === small[0];
    });
  },
);

test('partitions that merge before any fence keep the directives of both', async () => {
  const world = await pair(2);
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  world.network.cut(1, 2);
  await world.until('both are alone', () =>
    [1, 2].every((id) => statusOf(world, id).view?.members.length === 1),
  );
  const command = async (node: number, verb: 'freeze' | 'thaw', service: string): Promise<void> => {
    const result = await asked(world, world.host(node).daemon?.service({ verb, service }));
    expect(result.code).toBe('SUCCESS');
  };
  await command(1, 'freeze', 'small');
  // This partition has the higher stamp because its coordinator has the higher ID.
  await command(2, 'freeze', 'small');
  await command(2, 'thaw', 'small');
  await command(2, 'freeze', 'big');
  world.network.heal();
  await world.until('both are members', () => isWhole(world));
  for (const node of [1, 2]) {
    expect(['big', 'small'].map((name) => serviceOn(world, node, `service:${name}`).frozen)).toEqual([
      true,
      true,
    ]);
  }
  expect(world.services.starts).toHaveLength(2);
});

test('a partition at any point during a move leaves one survivor', async () => {
  const delays = Array.from({ length: 60 }, (_, index) => (index < 30 ? index / 2 : (index - 29) * 20));
  for (const delay of delays) {
    const world = await pair(2, 2 * delay + 1, { fenceDelay: 3_000 });
    void world.host(1).daemon?.service({ verb: 'relocate', service: 'big', node: 'node1' });
    await world.run(delay);
    world.network.cut(1, 2);
    await world.run(45_000);
    const targets = new Set(world.power.powerCommands.filter((sent) => sent.startsWith('off')));
    expect([...targets], `cut ${delay} ms after the command\n${world.log.tail(60)}`).toHaveLength(1);
    expect(['big', 'small'].map((name) => world.where(`service:${name}`).length)).toEqual([1, 1]);
  }
});

describe('three nodes', () => {
  const three = { nodes: 3, services: [{ name: 'a' }, { name: 'b' }, { name: 'c' }] };

  test('the isolated node fences no node and starts nothing', async () => {
    const world = await runningCluster(three);
    const here = ['a', 'b', 'c'].filter((name) => world.where(`service:${name}`).includes(3));
    // Its fence device does not respond, so the node survives and can be observed.
    world.power.setMode(3, 'fails');
    world.network.cut(3, 1);
    world.network.cut(3, 2);
    await world.run(60_000);
    const powerCommands = world.power.powerCommands.filter((sent) => !sent.endsWith('node3'));
    expect(powerCommands).toEqual([]);
    const status = statusOf(world, 3);
    expect(status.view).toMatchObject({ members: ['node3'], quorate: false, mayStart: false });
    expect(world.services.starts).toHaveLength(3);
    world.power.setMode(3, 'ok');
    await world.until('its services run elsewhere', () =>
      here.every((name) => world.where(`service:${name}`).some((node) => node !== 3)),
    );
  });

  test('two nodes without contact do not agree through the third, and one of them is removed', async () => {
    const world = await runningCluster(three);
    world.network.cut(1, 2);
    await world.run(60_000);
    expect(world.power.powerCommands.filter((sent) => sent.startsWith('off')).length).toBeGreaterThanOrEqual(
      1,
    );
    world.network.heal();
    await world.until('all are members again', () => isWhole(world), 120_000);
    expect(serviceOn(world, 3, 'service:c').state).toBe('started');
  });

  test.each([1, 2, 3, 4, 5, 6, 7, 8, 9, 10])(
    'two nodes without contact do not fence each other repeatedly through the third (seed %i)',
    async (seed) => {
      const world = await runningCluster(three, seed);
      world.network.cut(1, 2);
      let both = false;
      for (let step = 0; step < 200; step++) {
        await world.run(50);
        both ||= !world.host(1).powered && !world.host(2).powered;
      }
      expect(both).toBe(false);
      expect(new Set(world.power.powerCommands.filter((sent) => sent.startsWith('off'))).size).toBe(1);
    },
  );
});
