/** The plans of `picket move` and `picket standby` must change nothing, and must match what the command then does. */
import { expect, test } from 'vitest';
import type { CommandResult } from '#src/api/types/commands.ts';
import type { MovePlan } from '#src/api/types/move-plans.ts';
import { movePlanText } from '#src/views/plans.ts';
import { asked, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { guest, guestOnDrbd } from '#test/cluster/support/guests.ts';
import type { World } from '#test/simulator/world-type.ts';

function mixedCluster(): Promise<World> {
  const services = [
    { ...guestOnDrbd('a'), keepTogether: 'pair' },
    { ...guest('b'), keepTogether: 'pair' },
    guest('db'),
    { name: 'app', depend: ['service:db'] },
    guest('cold', { migrate: 'never' }),
    { name: 'bound', domain: 'only' },
    { ...guest('test'), yieldsTo: ['service:db'] },
  ];
  return runningCluster({
    nodes: 2,
    domains: [prefers('first', 1, 2), { ...prefers('only', 1), restricted: true }],
    services: services.map((service) => ({ domain: 'first', ...service })),
  });
}

/** Returns the text of the plan. */
async function verified(
  world: World,
  predict: () => Promise<MovePlan> | undefined,
  execute: () => Promise<CommandResult> | undefined,
): Promise<string> {
  await world.run(5_000);
  const { services: before } = statusOf(world, 1);
  const starts = world.services.starts.length;
  const plan = await asked(world, predict());
  await world.run(10_000);
  expect(statusOf(world, 1).services).toEqual(before);
  await asked(world, execute());
  await world.run(30_000);
  const restarted = world.services.starts.slice(starts).map((start) => start.split('@')[0]);
  const actual = before.flatMap(({ id: service, owner: from }) => {
    const [to = null] = world.where(service).map((node) => `node${node}`);
    if (to === from && !restarted.includes(service)) return [];
    return {
      service,
      from,
      to,
      action: to === null ? 'stop' : restarted.includes(service) ? 'restart' : 'migrate',
    };
  });
  expect(new Set(plan.moves.map(({ why: _, ...move }) => move))).toEqual(new Set(actual));
  return movePlanText(plan);
}

test.each([false, true])('standby with stop=%s', async (stop) => {
  const world = await mixedCluster();
  const { daemon } = world.host(2);
  const text = await verified(
    world,
    () => daemon?.plans.standby({ node: 'node1', stop }),
    () => daemon?.restrict({ verb: 'standby', node: 'node1', stop, wait: true }),
  );
  expect(text).toContain('service:cold from node1 to node2: it cannot migrate live');
  expect(text).toMatch(stop ? /Stop:.*service:bound/s : /Stay:\n.*service:bound on node1: no other node/);
});

test('a move with a group, a dependent and a yielder', async () => {
  const world = await mixedCluster();
  const { daemon } = world.host(2);
  const move = (service: string) => daemon?.service({ verb: 'migrate', service, node: 'node2' });
  const text = await verified(
    world,
    () => daemon?.plans.move({ services: ['a', 'b', 'app', 'db'], node: 'node2' }),
    () => move('a')?.then(() => move('db') ?? Promise.reject()),
  );
  expect(text).toMatchInlineSnapshot(`
    "Migrate live:
      service:a, service:db from node1 to node2
      service:b from node1 to node2: kept together with service:a
    Stop and start again:
      service:test from node2 to node1: yields to service:db on node2
      service:app from node1 to node2: dependency service:db is on another node"
  `);
});

test('a guest that is migrating has no plan', async () => {
  const world = await mixedCluster();
  const { daemon } = world.host(1);
  void daemon?.service({ verb: 'migrate', service: 'db', node: 'node2' });
  while (statusOf(world, 1).services.find(({ id }) => id === 'service:db')?.state !== 'migrating')
    await world.run(1);
  expect(await asked(world, daemon?.plans.move({ services: ['db'] }))).toMatchObject({
    code: 'AGAIN',
    moves: [],
  });
});

test('a refused move has the result of the real command', async () => {
  const world = await mixedCluster();
  const { daemon } = world.host(2);
  for (const [verb, service, node] of [
    ['migrate', 'cold', 'node2'],
    ['relocate', 'bound', 'node2'],
    ['migrate', 'a', 'node9'],
    ['relocate', 'unknown', 'node2'],
  ] as const) {
    const plan = await asked(world, daemon?.plans.move({ services: [service], node }));
    expect(plan).toMatchObject({
      ...(await asked(world, daemon?.service({ verb, service, node }))),
      moves: [],
    });
    expect(plan.code).not.toBe('SUCCESS');
  }
});
