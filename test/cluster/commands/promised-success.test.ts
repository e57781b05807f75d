/** SUCCESS is durable (S8): a directive survives a power failure at the instant at which it is acknowledged. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { storedOn } from '#test/cluster/support/stored.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN = {
  nodes: 2,
  services: [{ name: 'web', domain: 'first' }, { name: 'db' }],
  domains: [prefers('first', 1, 2)],
};

/** Cuts the power of all nodes at the instant at which the command returns, and returns its result. */
async function cutAtResult(world: World, command: Promise<CommandResult>): Promise<CommandResult> {
  const cut = command.then((result) => {
    for (const host of world.hosts) host.powerOff();
    return result;
  });
  return asked(world, cut);
}

async function bothReturn(world: World): Promise<void> {
  world.powerOnAll();
  const isBack = (node: number): boolean =>
    world.host(node).daemon?.status().view?.members.length === 2 &&
    serviceOn(world, node, 'service:db').state === 'started';
  await world.until('both are members', () => isBack(1) && isBack(2), 90_000);
}

describe.each(['freeze', 'disable'] as const)('%s', (verb) => {
  const command: ServiceCommand = { verb, service: 'web' };
  const holds = (world: World): boolean =>
    [1, 2].every((node) => {
      const { frozen, state } = serviceOn(world, node, 'service:web');
      return verb === 'freeze' ? frozen : state === 'disabled';
    });

  test.each([1, 2])('on node %i survives a power failure at the instant of SUCCESS', async (node) => {
    for (const seed of [1, 2, 3]) {
      const world = await runningCluster(PLAN, seed);
      const { daemon } = world.host(node);
      const result = await cutAtResult(world, daemon?.service(command) as Promise<CommandResult>);
      expect(result.code).toBe('SUCCESS');
      await bothReturn(world);
      expect(holds(world), `seed ${seed}`).toBe(true);
    }
  });

  test('does not return SUCCESS if the power fails before it is stored', async () => {
    const seen = new Set<boolean>();
    for (const [seed, delay] of [0, 0, 0, 0, 0.5, 1, 1.5, 2, 3, 4, 5].entries()) {
      const world = await runningCluster(PLAN, seed);
      let result: CommandResult | undefined;
      void world
        .host(1)
        .daemon?.service(command)
        .then((value) => {
          result = value;
        });
      await world.run(delay);
      for (const host of world.hosts) host.powerOff();
      await bothReturn(world);
      seen.add(holds(world));
      if (!holds(world)) expect(result?.code, `cut after ${delay} ms`).not.toBe('SUCCESS');
    }
    // The test is meaningful only if some power failures came early enough.
    expect(seen).toContain(false);
  });
});

test('a command returns AGAIN if the view ends before it is stored', async () => {
  const world = await runningCluster(PLAN);
  const coordinator = statusOf(world, 1).view?.coordinator === 'node1' ? 1 : 2;
  world.network.cut(1, 2);
  const command = world.host(coordinator).daemon?.service({ verb: 'freeze', service: 'web' });
  expect(await asked(world, command)).toMatchObject({ code: 'AGAIN' });
});

describe('confirm-down', () => {
  const standingOnDisk = (world: World, node: number, of: number) =>
    nodeRecord(toLedger(storedOn(world, node).records), of);

  // A write in progress may survive a power failure by chance, but not with every seed.
  const seeds = [1, 2, 3, 4, 5, 6, 7, 8];

  test.each(seeds)('for a lost node is on disk when it returns SUCCESS (seed %i)', async (seed) => {
    const world = await runningCluster({ ...PLAN, unfenced: [1], fencing: { allowNone: true } }, seed);
    world.host(1).powerOff();
    await world.until('it is lost', () => statusOf(world, 2).nodes[0]?.standing === 'lost');
    await world.run(1_000);
    const confirmation = world.host(2).daemon?.confirmDown({ node: 'node1', who: 'root' });
    const result = await cutAtResult(world, confirmation as Promise<CommandResult>);
    expect(result.code).toBe('SUCCESS');
    expect(standingOnDisk(world, 2, 1)).toMatchObject({ standing: 'fenced', why: 'confirmed down by root' });
  });

  test.each(seeds)('at startup is on disk when it returns SUCCESS (seed %i)', async (seed) => {
    const world = await runningCluster(PLAN, seed);
    for (const host of world.hosts) host.powerOff();
    world.host(1).powerOn();
    await world.until('it waits', () => world.host(1).daemon !== undefined);
    await world.run(5_000);
    const confirmation = world.host(1).daemon?.confirmDown({ node: 'node2', who: 'root' });
    const result = await cutAtResult(world, confirmation as Promise<CommandResult>);
    expect(result.code).toBe('SUCCESS');
    expect(standingOnDisk(world, 1, 2)).toMatchObject({ standing: 'fenced', why: 'confirmed down by root' });
  });

  test('at startup reports that it is not stored yet if it does not end the wait', async () => {
    const world = createWorld(1, { ...PLAN, nodes: 3 });
    world.host(1).powerOn();
    await world.until('it waits', () => world.host(1).daemon !== undefined);
    await world.run(2_000);
    const confirmation = world.host(1).daemon?.confirmDown({ node: 'node2', who: 'root' });
    expect(await asked(world, confirmation)).toMatchObject({
      code: 'AGAIN',
      message: expect.stringContaining('not stored yet'),
    });
  });
});
