/** `<health>` and `needs`: an unhealthy node loses the services that need the check, and all nodes report it. */
import { describe, expect, test } from 'vitest';
import type { HealthCheck } from '#src/config/model.ts';
import type { Program } from '#src/sim/processes.ts';
import { asked, eventsOf, isWhole, prefers, statusOf } from '#test/cluster/support/cluster.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

/** Uses the simulated ping target of each node. */
const UPLINK: HealthCheck = {
  name: 'uplink',
  kind: 'ping',
  target: '10.0.0.254',
  interval: 2_000,
  timeout: 1_000,
};

async function cluster(
  more: { readonly failback?: boolean; readonly nodes?: readonly number[] } = {},
): Promise<World> {
  const services = [
    {
      name: 'web',
      domain: 'first',
      needs: ['uplink'],
      autoFailback: more.failback ? ('on' as const) : ('off' as const),
    },
    { name: 'db', domain: 'first' },
  ];
  const config = clusterConfig({
    nodes: 3,
    services: services.map((service) => ({ ...service, failbackDelay: 20_000 })),
    domains: [prefers('first', ...(more.nodes ?? [1, 2, 3]))],
  });
  const world = createWorldFrom({ ...config, health: [UPLINK] }, 1);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  return world;
}

const health = (world: World, from: number, of: number) => statusOf(world, from).nodes[of - 1]?.health;

describe('a node that fails a health check', () => {
  test('loses the services that need it, and keeps the others', async () => {
    const world = await cluster();
    expect(world.where('service:web')).toEqual([1]);
    world.apply({ kind: 'ping-target', up: false, node: 1 });
    await world.until('web has moved', () => world.where('service:web').includes(2));
    expect(world.where('service:db')).toEqual([1]);
    for (const node of [1, 2, 3])
      expect(health(world, node, 1)).toMatchObject([{ name: 'uplink', state: 'failing' }]);
    expect(health(world, 3, 2)).toMatchObject([{ name: 'uplink', state: 'ok', why: '' }]);
    const event = eventsOf(world, 1).find(({ name }) => name === 'health.failed');
    expect(event?.message).toBe('health check uplink fails on node1: 10.0.0.254 does not respond');
    const explained = await asked(world, world.host(3).daemon?.explain('web'));
    const node1 = explained.explanations[0]?.nodes.find(({ node }) => node === 'node1');
    expect(node1).toMatchObject({
      eligible: false,
      reasons: ['health check uplink: 10.0.0.254 does not respond'],
    });
  });

  test('gets them back through the failover domain once it has been healthy for failback_delay', async () => {
    const world = await cluster({ failback: true });
    world.apply({ kind: 'ping-target', up: false, node: 1 });
    await world.until('web has moved', () => world.where('service:web').includes(2));
    world.apply({ kind: 'ping-target', up: true, node: 1 });
    await world.until('node 1 is well', () => health(world, 2, 1)?.[0]?.state === 'ok');
    const since = world.now;
    await world.until('web is back', () => world.where('service:web').includes(1));
    expect(world.now - since).toBeGreaterThan(15_000);
  });

  test('keeps them if no other node is healthy, and the next coordinator knows that it is unhealthy', async () => {
    const world = await cluster({ nodes: [2, 1, 3] });
    for (const node of [1, 2, 3]) world.apply({ kind: 'ping-target', up: false, node });
    await world.run(20_000);
    expect(world.where('service:web')).toEqual([2]);
    expect(statusOf(world, 2).view?.coordinator).toBe('node1');
    world.host(1).powerOff();
    await world.until('node 1 was fenced', () => world.power.powerCommands.length > 0);
    await world.run(5_000);
    expect(world.services.stops).toEqual([]);
    world.apply({ kind: 'ping-target', up: true, node: 3 });
    await world.until('web has moved to the only one that is well', () =>
      world.where('service:web').includes(3),
    );
  });
});

describe('a check that fails on all nodes', () => {
  test('moves nothing if the nodes recover 30 s apart', async () => {
    const world = await cluster();
    for (const node of [1, 2, 3]) world.apply({ kind: 'ping-target', up: false, node });
    await world.run(20_000);
    world.apply({ kind: 'ping-target', up: true, node: 2 });
    await world.run(30_000);
    world.apply({ kind: 'ping-target', up: true, node: 1 });
    await world.run(20_000);
    expect(world.services.stops).toEqual([]);
  });
});

describe('a health check that times out', () => {
  const SCRIPT = {
    ...UPLINK,
    kind: 'script',
    target: '/bin/check',
    interval: 30_000,
    timeout: 5_000,
  } as const;

  /** Starts web on node 1. The check then hangs on the nodes in `hanging`. */
  async function hangingCluster(check: HealthCheck): Promise<{ world: World; hanging: Set<number> }> {
    const hanging = new Set<number>();
    const services = [{ name: 'web', domain: 'first', needs: ['uplink'] }];
    const config = clusterConfig({ nodes: 2, services, domains: [prefers('first', 1, 2)] });
    const world = createWorldFrom({ ...config, health: [check] }, 1, (node) => {
      const program: Program = (run) => (hanging.has(node) ? undefined : run.exit(0));
      return new Map([[check.kind === 'ping' ? 'ping' : check.target, program]]);
    });
    world.powerOnAll();
    await world.until('web runs', () => isWhole(world));
    expect(world.where('service:web')).toEqual([1]);
    return { world, hanging };
  }

  test.each([UPLINK, { ...SCRIPT, hasDefaultTimeout: true } as const])(
    'does not move a service during a brief overload ($kind)',
    async (check) => {
      const { world, hanging } = await hangingCluster(check);
      hanging.add(1);
      await world.run(55_000);
      hanging.clear();
      await world.run(30_000);
      expect(world.services.stops).toEqual([]);
    },
  );

  test.each([
    ['a configured timeout', SCRIPT, 60_000],
    ['the default timeout', { ...SCRIPT, hasDefaultTimeout: true } as const, 120_000],
  ])('moves the service if it keeps exceeding %s', async (_, check, within) => {
    const { world, hanging } = await hangingCluster(check);
    hanging.add(1);
    await world.until('web has moved', () => world.where('service:web').includes(2), within);
  });

  test.each([UPLINK, SCRIPT])('fails if its program cannot run ($kind)', async (check) => {
    const services = [{ name: 'web', domain: 'first', needs: ['uplink'] }];
    const config = clusterConfig({ nodes: 2, services, domains: [prefers('first', 1, 2)] });
    const world = createWorldFrom({ ...config, health: [check] }, 1, (node) => {
      const program: Program = (run) =>
        node === 1 ? run.exit(2, '', 'Operation not permitted') : run.exit(0);
      return new Map([[check.kind === 'ping' ? 'ping' : check.target, program]]);
    });
    world.powerOnAll();
    await world.run(120_000);
    expect(world.where('service:web')).toEqual([2]);
  });

  test('does not move a service if it hangs on all nodes', async () => {
    const { world, hanging } = await hangingCluster({ ...SCRIPT, hasDefaultTimeout: true });
    hanging.add(1);
    await world.run(60_000);
    hanging.add(2);
    await world.run(120_000);
    expect(world.services.stops).toEqual([]);
  });
});

test('readiness and explain apply the needs of a dependency to its dependent', async () => {
  const services = [
    { name: 'guest', depend: ['service:disk'] },
    { name: 'disk', domain: 'first', needs: ['uplink'] },
  ];
  const config = clusterConfig({ nodes: 2, services, domains: [prefers('first', 1, 2)] });
  const world = createWorldFrom({ ...config, health: [UPLINK] }, 1);
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  world.apply({ kind: 'ping-target', up: false, node: 2 });
  await world.run(20_000);
  expect(statusOf(world, 1).readiness?.nodes[0]).toMatchObject({
    down: ['service:guest', 'service:disk'],
    causes: [{ kind: 'health' }],
  });
  expect(JSON.stringify(await asked(world, world.host(1).daemon?.explain('guest')))).toMatch(
    /needs uplink through its dependencies.*health check uplink/,
  );
});
