/** A dependent moves the dependency in its keep_together group only when that can help, and without a restart. */
import { expect, test } from 'vitest';
import { asked, prefers, runningCluster } from '#test/cluster/support/cluster.ts';
import { guest, places } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

type Service = ClusterPlan['services'][number];

const [DB, APP, WEB] = ['service:db', 'service:app', 'service:web'];
const DEPENDENT = { depend: [DB], dependMode: 'hard', keepTogether: 'g', recovery: 'relocate' } as const;

function group(...dependents: readonly Service[]): Promise<World> {
  const db = { ...guest('db'), domain: 'ordered', keepTogether: 'g', autoFailback: 'on' } as const;
  const services = [...dependents.map((one) => ({ ...DEPENDENT, ...one })), db];
  return runningCluster({ nodes: 2, services, domains: [prefers('ordered', 1, 2)] });
}

function fail(world: World, service: string, node: number, operation: 'start' | 'monitor'): void {
  world.apply({ kind: 'behave', service, node, operation, manner: 'fail' });
  if (world.where(service).includes(node)) world.apply({ kind: 'crash', service });
}

/** The nodes on which db runs during the given time, in order. */
async function routeOfDb(world: World, minutes: number): Promise<string> {
  const route = [world.where(DB).join()];
  for (let step = 0; step < minutes * 12; step++) {
    await world.run(5_000);
    const node = world.where(DB).join();
    if (node !== '' && node !== route.at(-1)) route.push(node);
  }
  return route.join(' ');
}

const bootsOfDb = (world: World): number => world.services.starts.filter((one) => one.startsWith(DB)).length;

test('a failed start migrates the group, explains why it stays, and does not affect a later outage', async () => {
  const world = await group({ name: 'app', recovery: 'restart' });
  fail(world, APP, 1, 'start');
  expect(await routeOfDb(world, 11)).toBe('1 2');
  expect((await asked(world, world.host(2).daemon?.why(DB))).answers[0]?.because.join()).toContain(
    `prefers node1, but ${APP} in its keep_together group has failed there`,
  );
  world.apply({ kind: 'behave', service: APP, node: 1, operation: 'start', manner: 'ok' });
  fail(world, APP, 2, 'start');
  await world.run(30_000);
  expect(places(world)).toBe('1 1');
  expect(bootsOfDb(world)).toBe(1);
});

test('a dependent that fails everywhere moves the group once, and once more after enable', async () => {
  const world = await group({ name: 'app' });
  for (const node of [2, 1]) fail(world, APP, node, 'monitor');
  expect(await routeOfDb(world, 13)).toBe('1 2');
  fail(world, APP, 2, 'start');
  await world.run(30_000);
  world.apply({ kind: 'behave', service: APP, node: 1, operation: 'monitor', manner: 'ok' });
  await asked(world, world.host(2).daemon?.service({ verb: 'enable', service: APP }));
  await world.run(30_000);
  expect(places(world)).toBe('1 1');
});

test('two dependents that fail on different nodes do not move the group back and forth', async () => {
  const world = await group({ name: 'app' }, { name: 'web' });
  fail(world, WEB, 2, 'start');
  fail(world, APP, 1, 'start');
  expect(await routeOfDb(world, 4)).toBe('1 2');
});

test('a move that begins with the dependent migrates the guest', async () => {
  const world = await group({ name: 'app' });
  await asked(
    world,
    world.host(2).daemon?.restrict({ verb: 'standby', node: 'node1', who: 'root', wait: true }),
  );
  await world.run(10_000);
  expect(places(world)).toBe('2 2');
  expect(bootsOfDb(world)).toBe(1);
});
