/** Services with instances="all" run on every node, start before their dependents and stop after them. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { ServiceConfig } from '#src/config/model.ts';
import {
  asked,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';

type Named = Partial<ServiceConfig> & { readonly name: string };

/** The services to which the parser expands `<service name="base" instances="all">`. */
function instances(nodes: number): readonly Named[] {
  return Array.from({ length: nodes }, (_, index) => {
    const name = `base@node${index + 1}`;
    return { name, id: `service:${name}`, only: index + 1, instanceOf: 'service:base' };
  });
}

const BASE: ClusterPlan = {
  nodes: 2,
  services: [...instances(2), { name: 'guest', domain: 'first', depend: ['service:base'] }],
  domains: [prefers('first', 1, 2)],
};

function order(world: World, command: ServiceCommand, node = 2): Promise<CommandResult> {
  return asked(world, world.host(node).daemon?.service(command));
}

/** The operations that were started, in order. */
function since(world: World, from: number): readonly string[] {
  return world.services.starts.slice(from);
}

describe('a service with instances="all"', () => {
  test('runs on every node, and dependents start after the local instance', async () => {
    const world = await runningCluster(BASE);
    expect(world.where('service:base@node1')).toEqual([1]);
    expect(world.where('service:base@node2')).toEqual([2]);
    expect(world.services.starts.indexOf('service:guest@1')).toBeGreaterThan(
      world.services.starts.indexOf('service:base@node1@1'),
    );
  });

  test('is started, stopped and probed only on its own node', async () => {
    const world = await runningCluster({ ...BASE, nodes: 3, services: [...instances(3), { name: 'guest' }] });
    expect(await asked(world, world.host(2).leave())).toBeUndefined();
    world.host(2).startDaemon();
    await world.until('all is well', () => isWhole(world));
    const operations = [...world.services.starts, ...world.services.stops];
    for (const operation of operations.filter((one) => one.includes('base@')))
      expect(operation).toMatch(/^service:base@node(\d)@\1$/);
  });

  test('stops last when its node leaves, and starts before the guests when the node rejoins', async () => {
    const guest = {
      name: 'guest',
      domain: 'first',
      depend: ['service:base'],
      autoFailback: 'on',
      failbackDelay: 3_000,
    };
    const world = await runningCluster({ ...BASE, services: [...instances(2), guest as Named] });
    expect(await asked(world, world.host(1).leave())).toBeUndefined();
    expect(world.services.stops).toEqual(['service:guest@1', 'service:base@node1@1']);
    expect(serviceOn(world, 2, 'service:base@node1')).toMatchObject({ state: 'stopped', only: 'node1' });
    // No operator action is required.
    expect(statusOf(world, 2).waits).toEqual([]);
    const before = world.services.starts.length;
    world.host(1).startDaemon();
    await world.until('the guest is back', () => world.where('service:guest').includes(1));
    expect(since(world, before)).toEqual(['service:base@node1@1', 'service:guest@1']);
  });

  test('does not fail over when its node dies, but the guests do', async () => {
    const world = await runningCluster(BASE);
    world.host(1).powerOff();
    await world.until('the guest runs on node 2', () => world.where('service:guest').includes(2));
    expect(world.where('service:base@node1')).toEqual([]);
    expect(serviceOn(world, 2, 'service:base@node1')).toMatchObject({ state: 'stopped', owner: null });
  });

  test('moves its guests when it fails on one node, without affecting the other instance', async () => {
    const world = await runningCluster(BASE);
    world.services.behave('service:base@node1', 1, { start: 'fail' });
    world.services.crash('service:base@node1', 1);
    await world.until('the guest runs on node 2', () => world.where('service:guest').includes(2));
    expect(world.services.stops.filter((one) => one.startsWith('service:base@node2'))).toEqual([]);
  });
});

describe('an operator', () => {
  test('can address all instances by the service name, or one by its own name', async () => {
    const world = await runningCluster(BASE);
    expect(await order(world, { verb: 'disable', service: 'base@node2' })).toMatchObject({ code: 'SUCCESS' });
    expect(world.where('service:base@node1')).toEqual([1]);
    expect(await order(world, { verb: 'disable', service: 'base' })).toMatchObject({
      code: 'SUCCESS',
      owner: null,
    });
    expect(world.where('service:base@node1')).toEqual([]);
    const enabled = await order(world, { verb: 'enable', service: 'base' });
    expect(enabled).toMatchObject({ code: 'SUCCESS', owner: 'node1, node2' });
    expect(await order(world, { verb: 'enable', service: 'base' })).toMatchObject({ code: 'RUN' });
    await world.until('all is well', () => isWhole(world));
  });

  test('sees which instances failed', async () => {
    const world = await runningCluster(BASE);
    world.services.behave('service:base@node2', 2, { stop: 'fail' });
    const failed = await order(world, { verb: 'disable', service: 'base' });
    expect(failed.code).toBe('ABORT');
    expect(failed.message).toMatch(/^1 of 2 instances failed: service:base@node2/);
    expect(world.where('service:base@node1')).toEqual([]);
  });

  test('can select an instance by node, but cannot move it', async () => {
    const world = await runningCluster(BASE);
    await order(world, { verb: 'disable', service: 'base' });
    expect(await order(world, { verb: 'enable', service: 'base', node: 'node2' })).toMatchObject({
      code: 'SUCCESS',
      owner: 'node2',
    });
    expect(world.where('service:base@node1')).toEqual([]);
    expect(await order(world, { verb: 'relocate', service: 'base' })).toMatchObject({ code: 'INVAL' });
    const moved = await order(world, { verb: 'relocate', service: 'base@node2', node: 'node1' });
    expect(moved).toMatchObject({ code: 'DOMAIN' });
  });

  test('can disable the instance of an offline node, and it stays disabled when the node rejoins', async () => {
    const world = await runningCluster(BASE);
    await asked(world, world.host(1).leave());
    expect(await order(world, { verb: 'disable', service: 'base' })).toMatchObject({ code: 'SUCCESS' });
    expect(await order(world, { verb: 'enable', service: 'base' })).toMatchObject({ code: 'SUCCESS' });
    world.host(1).startDaemon();
    await world.until('all is well', () => isWhole(world));
    expect(world.where('service:base@node1')).toEqual([1]);
  });
});
