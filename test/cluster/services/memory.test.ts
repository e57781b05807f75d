/** With `overcommit`, a guest starts or moves only where there is memory for it. */
import { expect, test } from 'vitest';
import type { ServiceVerb } from '#src/api/types/commands.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import { waitsOf } from '#src/views/conditions.ts';
import { asked, prefers, statusOf } from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

type Service = ClusterPlan['services'][number];

/** A guest of 1 GiB that prefers node 1. */
function guest(name: string, priority: number, more: Partial<Service> = {}, migrate = 'live'): Service {
  const attributes = { memory: '1024', migrate };
  const resources = [{ ...RESOURCE_DEFAULTS, type: 'simguest', name, id: `simguest:${name}`, attributes }];
  return { name, priority, domain: 'first', resources, ...more };
}

const THREE = [guest('low', 1), guest('mid', 2), guest('top', 3)];

/** `sizes` is the number of guests that fit on each node, or undefined if the node reports no size. */
async function cluster(
  services: readonly Service[],
  sizes: readonly (number | undefined)[],
  settings: Pick<ClusterPlan, 'overcommit'> = { overcommit: 1 },
): Promise<World> {
  const domains = [prefers('first', 1, 2), prefers('second', 2, 1)];
  const world = createWorld(1, { nodes: 2, services, domains, ...settings });
  for (const [at, size] of sizes.entries())
    if (size !== undefined) world.memory.set(at + 1, { capacityMiB: size * 1024 });
  world.powerOnAll();
  await world.run(40_000);
  return world;
}

/** The node of each service in file order, or 0. */
function places(world: World): readonly number[] {
  return world.config.services.map(({ id }) => world.where(id)[0] ?? 0);
}

async function loseFirst(world: World): Promise<readonly number[]> {
  world.apply({ kind: 'fence', node: 2, target: 1, action: 'off' });
  await world.run(30_000);
  return places(world);
}

function command(world: World, verb: ServiceVerb, service: string, node?: string) {
  return asked(world, world.host(1).daemon?.service({ verb, service, ...(node && { node }) }));
}

test('the first start waits for the figures, and both nodes report why a guest stays down', async () => {
  const world = await cluster(THREE, [1, 1]);
  expect(places(world)).toEqual([0, 2, 1]);
  for (const node of [1, 2]) {
    const waits = waitsOf(statusOf(world, node)).filter(({ service }) => service === 'service:low');
    expect(waits).toMatchObject([{ code: 'service.no-node' }]);
    expect(JSON.stringify(waits)).toContain('not enough memory (1 GiB needed, 0 MiB available)');
    const why = await asked(world, world.host(node).daemon?.why('low'));
    expect(JSON.stringify(why)).toContain('1 GiB needed');
  }
  world.memory.set(2, { capacityMiB: 2048 });
  await world.until('the guest starts', () => places(world)[0] === 2);
});

test.each([
  ['starts guests by priority', [3, 2], { overcommit: 1 }, [0, 2, 2]],
  ['uses the overcommit factor', [3, 2], { overcommit: 1.5 }, [2, 2, 2]],
  ['ignores memory without overcommit', [3, 1], {}, [2, 2, 2]],
  ['ignores unknown figures', [3, undefined], { overcommit: 1 }, [2, 2, 2]],
])('a failover %s', async (_, sizes, settings, expected) => {
  expect(await loseFirst(await cluster(THREE, sizes, settings))).toEqual(expected);
});

test('a running guest is not stopped for a guest of a higher priority', async () => {
  const world = await cluster([guest('low', 1, { domain: 'second' }), guest('top', 3)], [1, 1]);
  expect(await loseFirst(world)).toEqual([2, 0]);
});

test('a guest that waits for its dependency is not overtaken', async () => {
  const disk = { name: 'disk', domain: 'first' };
  const world = await cluster([disk, guest('low', 1), guest('top', 3, { depend: ['service:disk'] })], [2, 1]);
  expect(await loseFirst(world)).toEqual([2, 0, 2]);
});

test('a failing guest keeps its memory on an overcommitted node', async () => {
  const world = await cluster([guest('low', 1), guest('top', 3)], [2, 0]);
  world.memory.set(1, { capacityMiB: 1024 });
  await world.run(25_000);
  // The guest has no owner during a restart delay, and after the fifth failure another node would be preferred.
  for (let crashes = 0; crashes < 6; crashes += 1) {
    world.apply({ kind: 'crash', service: 'service:low' });
    await world.until('the guest runs again', () => places(world)[0] === 1);
    await world.run(1_000);
  }
});

test.each(['live', 'never'])('a standby leaves a guest that does not fit (migrate=%s)', async (migrate) => {
  const world = await cluster(
    THREE.map(({ name, priority = 0 }) => guest(name, priority, {}, migrate)),
    [3, 2],
  );
  const before = world.events.length;
  const result = await asked(
    world,
    world.host(1).daemon?.restrict({ verb: 'standby', node: 'node1', wait: true }),
  );
  expect(places(world)).toEqual([1, 2, 2]);
  expect(result.message).toContain('not enough memory');
  expect(world.events.slice(before).filter(({ text }) => text.includes('low is inactive'))).toEqual([]);
});

test('a node that leaves migrates its most important guests and stops the rest', async () => {
  const world = await cluster(THREE, [3, 2]);
  world.apply({ kind: 'leave', node: 1 });
  await world.until('the node has left', () => !world.host(1).hasDaemon);
  expect(places(world)).toEqual([0, 2, 2]);
});

test.each(['migrate', 'relocate'] as const)('%s to a full node is refused', async (verb) => {
  const world = await cluster(THREE, [3, 1]);
  expect(await command(world, verb, 'service:top', 'node2')).toMatchObject({ code: 'SUCCESS' });
  expect(await command(world, verb, 'service:mid', 'node2')).toMatchObject({
    code: 'NODE',
    message: expect.stringContaining('not enough memory'),
  });
});

test('a keep_together group moves only if all of it fits', async () => {
  const group = { keepTogether: 'pair' };
  const world = await cluster([guest('a', 1, group), guest('b', 1, group)], [2, 1]);
  await asked(world, world.host(1).daemon?.restrict({ verb: 'standby', node: 'node1', wait: true }));
  expect(places(world)).toEqual([1, 1]);
});

/** A service without guests, and a guest that depends on it. */
function stack(name: string, priority = 1): readonly Service[] {
  const disk = `${name}-disk`;
  return [{ name: disk, priority, domain: 'first' }, guest(name, priority, { depend: [`service:${disk}`] })];
}

test('a standby counts the guests that follow a moving dependency', async () => {
  const world = await cluster([...stack('low', 1), ...stack('top', 3)], [2, 1]);
  const before = world.events.length;
  await asked(world, world.host(1).daemon?.restrict({ verb: 'standby', node: 'node1', wait: true }));
  await world.run(10_000);
  expect(places(world)).toEqual([1, 1, 2, 2]);
  expect(world.events.slice(before).filter(({ text }) => text.includes('low is inactive'))).toEqual([]);
});

test.each([
  ['cannot migrate', THREE.map(({ name, priority = 0 }) => guest(name, priority, {}, 'never')), [0, 0, 2]],
  ['has a dependency', [guest('low', 1), ...stack('top', 3)], [0, 2, 2]],
])('a node that leaves saves the most important guest if it %s', async (_, services, expected) => {
  const world = await cluster(services, [3, 1]);
  world.apply({ kind: 'leave', node: 1 });
  await world.until('the node has left', () => !world.host(1).hasDaemon);
  await world.run(10_000);
  expect(places(world)).toEqual(expected);
});

test('a dependency starts where its guest fits', async () => {
  expect(places(await cluster([...stack('low', 1), ...stack('top', 3)], [1, 1]))).toEqual([2, 2, 1, 1]);
});

test('a guest returns to an overcommitted node after its dependency has been restarted', async () => {
  const world = await cluster(stack('db'), [1, 0]);
  world.memory.set(1, { capacityMiB: 512 });
  await world.run(25_000);
  world.apply({ kind: 'crash', service: 'service:db-disk' });
  await world.until('the guest stops', () => places(world)[1] === 0);
  await world.run(30_000);
  expect(places(world)).toEqual([1, 1]);
});

test('a migration needs the running size of a guest whose definition has been reduced', async () => {
  const world = await cluster([guest('db', 1)], [2, 1]);
  world.memory.set(1, { capacityMiB: 2048, needs: { 'service:db': 2048 } });
  await world.run(25_000);
  expect(await command(world, 'migrate', 'service:db', 'node2')).toMatchObject({ code: 'NODE' });
});

test('a guest whose dependency is disabled sets no memory aside', async () => {
  const depend = ['service:disk', 'service:off'];
  const others = [
    { name: 'disk', priority: 5, domain: 'first' },
    { name: 'off', autostart: false },
  ];
  const world = await cluster([...others, guest('top', 3, { depend }), guest('low', 1)], [1, 0]);
  expect(places(world)).toEqual([1, 0, 0, 1]);
});

test('an instance needs no memory for its dependents on other nodes', async () => {
  const instance = (node: number): Service =>
    guest(`base${node}`, 1, { id: `service:base@node${node}`, instanceOf: 'service:base', only: node });
  const world = await cluster(
    [instance(1), instance(2), guest('web', 1, { depend: ['service:base'] })],
    [2, 1],
  );
  expect(places(world)).toEqual([1, 2, 1]);
  world.apply({ kind: 'reset', node: 2 });
  await world.run(60_000);
  expect(places(world)).toEqual([1, 2, 1]);
});
