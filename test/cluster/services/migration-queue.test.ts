/** Guests take turns to migrate, and no limit ends a drain while they do. */
import { afterEach, expect, test, vi } from 'vitest';
import type { RestrictCommand } from '#src/api/types/commands.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { expectNoRestart, guest, places, powerLosses } from '#test/cluster/support/guests.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

const MINUTE = 60_000;
const NAMES = ['a', 'b', 'c', 'd', 'e'];
const [HOME, AWAY] = ['1 1 1 1 1', '2 2 2 2 2'];

afterEach(() => vi.restoreAllMocks());

/** Five guests on node 1, each of which needs about 10 s to migrate. */
async function slowGuests(plan: Partial<ClusterPlan> = {}): Promise<World> {
  const services = [...NAMES.map((name) => guest(name)), ...(plan.services ?? [])];
  const world = await runningCluster({
    nodes: 2,
    domains: [{ ...prefers('first', 1, 2), nofailback: true }],
    ...plan,
    services: services.map((service) => ({ ...service, domain: 'first' })),
  });
  for (const name of NAMES)
    for (const node of [1, 2]) world.services.behave(`service:${name}`, node, { migrate: 'slow' });
  return world;
}

function restrict(world: World, command: RestrictCommand) {
  return world.host(2).daemon?.restrict({ who: 'root', ...command });
}

const migrating = (world: World): number =>
  statusOf(world, 2).services.filter(({ state }) => state === 'migrating').length;

/** Waits until the guests run on the given nodes, and returns the largest number of concurrent migrations. */
async function mostUntil(world: World, expected: string): Promise<number> {
  let most = 0;
  for (let second = 0; places(world) !== expected && second < 120; second += 1) {
    most = Math.max(most, migrating(world));
    await world.run(1_000);
  }
  expect(places(world)).toBe(expected);
  expectNoRestart(world);
  return most;
}

test.each([
  [8, 2],
  [1, 1],
])('with max_parallel %i, a standby and the return migrate %i at a time', async (maxParallel, most) => {
  const world = await slowGuests({ maxParallel });
  void restrict(world, { verb: 'standby', node: 'node1' });
  expect(await mostUntil(world, AWAY)).toBe(most);
  void restrict(world, { verb: 'online', node: 'node1' });
  expect(await mostUntil(world, HOME)).toBe(most);
});

test('a host that shuts down stops no guest that waits for its turn', async () => {
  const world = await slowGuests({ maxParallel: 1 });
  void world.host(1).leave();
  expect(await mostUntil(world, AWAY)).toBe(1);
});

test('a service that cannot migrate does not wait for the guests', async () => {
  const world = await slowGuests({ maxParallel: 1, services: [{ name: 'web', priority: 100 }] });
  void restrict(world, { verb: 'standby', node: 'node1' });
  await world.until('web has moved', () => world.where('service:web')[0] === 2);
  expect(places(world)).toBe(`${HOME} 2`);
});

test('a guest that crashes while it waits is recovered immediately', async () => {
  const world = await slowGuests();
  for (const name of ['a', 'b']) world.services.behave(`service:${name}`, 1, { migrate: 'hang' });
  void restrict(world, { verb: 'standby', node: 'node1' });
  await world.until('two guests migrate', () => migrating(world) === 2);
  world.services.crash('service:e', 1);
  await world.until('it runs again', () => world.where('service:e').length === 1, 20_000);
  expect(serviceOn(world, 2, 'service:a').state).toBe('migrating');
});

test("the source runs two of an operator's migrations at a time", async () => {
  const world = await slowGuests();
  for (const name of NAMES)
    void world.host(2).daemon?.service({ verb: 'migrate', service: name, node: 'node2' });
  await world.run(15_000);
  expect(places(world).match(/2/g)).toHaveLength(2);
  await mostUntil(world, AWAY);
});

/** Guest a, whose migrations from node 1 fail after that time. */
async function stuckGuest(timeout: number, nodes = 2): Promise<World> {
  const actions = [{ name: 'migrate', depth: 0, interval: undefined, timeout }];
  const resources = guest('a').resources?.map((one) => ({ ...one, actions })) ?? [];
  const world = await runningCluster({ nodes, services: [{ name: 'a', resources }] });
  world.services.behave('service:a', 1, { migrate: 'hang' });
  return world;
}

test("an operator's timeout for a reboot includes the migrations", async () => {
  const world = await slowGuests();
  const done = restrict(world, { verb: 'reboot', node: 'node1', timeout: 6_000, wait: true });
  expect(await asked(world, done)).toMatchObject({ code: 'FAIL' });
  expect(powerLosses(world)).toEqual([0, 0]);
});

test('the default timeout of a reboot does not expire during a migration', async () => {
  const world = await stuckGuest(17 * MINUTE);
  void restrict(world, { verb: 'reboot', node: 'node1' });
  await world.run(16 * MINUTE);
  expect(statusOf(world, 2).waits.find(({ what }) => what.includes('is pending'))).toMatchObject({
    until: null,
  });
});

test("the command line's default timeout for a reboot excludes the migrations", async () => {
  const world = await slowGuests();
  const limit = { timeout: 6_000, excludeMigrations: true };
  const done = restrict(world, { verb: 'reboot', node: 'node1', wait: true, ...limit });
  expect(await asked(world, done)).toMatchObject({ code: 'SUCCESS' });
  expect(places(world)).toBe(AWAY);
});

test.each([
  ['excludes the drain and the return, as the default does', true, 'done', [1, 1]],
  ['is fixed', false, 'failed', [0, 0]],
])('a rolling reboot whose timeout %s', async (_, excludeMigrations, state, losses) => {
  const world = await slowGuests({ maxParallel: 1 });
  await asked(world, world.host(2).daemon?.reboots.all({ timeout: 40_000, excludeMigrations }));
  const record = () => world.host(2).daemon?.status().rollingReboot;
  while ((record()?.state ?? 'running') === 'running') await world.run(10_000);
  expect([record()?.state, powerLosses(world)]).toEqual([state, losses]);
  expectNoRestart(world);
});

test('a host that shuts down does not wait for the migrations from another host to its target', async () => {
  const services = [
    ...['a', 'b'].map((name) => ({ ...guest(name), domain: 'first' })),
    { ...guest('c'), domain: 'third' },
  ];
  const domains = [prefers('first', 1, 2), prefers('third', 3, 2)];
  const world = await runningCluster({ nodes: 3, services, domains });
  for (const name of ['a', 'b']) world.services.behave(`service:${name}`, 1, { migrate: 'hang' });
  void restrict(world, { verb: 'standby', node: 'node1' });
  await world.until('two guests migrate', () => migrating(world) === 2);
  void restrict(world, { verb: 'standby', node: 'node3' });
  await world.run(20_000);
  expect(places(world)).toBe('1 1 3');
  void world.host(3).leave();
  await world.until('c has migrated', () => places(world) === '1 1 2', 20_000);
  expect(serviceOn(world, 2, 'service:a').state).toBe('migrating');
  expectNoRestart(world);
});

test('a reboot waits for the retry of a failed migration, but not for endless retries', async () => {
  const world = await stuckGuest(65_000, 3);
  const failure = (): string | null | undefined => statusOf(world, 2).nodes[0]?.reboot?.failed;
  void restrict(world, { verb: 'reboot', node: 'node1', timeout: 40_000, excludeMigrations: true });
  await world.run(185_000);
  expect(failure()).toBeNull();
  await world.run(65_000);
  expect(failure()).toContain('service:a');
});

test('a host that shuts down stops a guest whose migration has failed to every other node', async () => {
  const world = await stuckGuest(2 * MINUTE, 3);
  void world.host(1).leave();
  await world.until('it runs elsewhere', () => (world.where('service:a')[0] ?? 1) !== 1, 6 * MINUTE);
});

test.each(['standby', 'migrate'])(
  'a forwarded %s waits for the outcome of a long migration',
  async (verb) => {
    const world = await stuckGuest(17 * MINUTE);
    const done =
      verb === 'standby'
        ? restrict(world, { verb, node: 'node1', wait: true })
        : world.host(2).daemon?.service({ verb: 'migrate', service: 'a', node: 'node2' });
    await world.run(16.5 * MINUTE);
    expect((await asked(world, done)).message).toMatch(/service:a (stays|did not migrate)/);
  },
);
