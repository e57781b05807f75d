/** `picket confirm-down` is refused if the node has evidence against it: any datagram, or the power state. */
import { describe, expect, test } from 'vitest';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import {
  asked,
  confirmDown,
  isWhole,
  prefers,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'first' }], domains: [prefers('first', 1, 2)] };

/** The commands that the status of the node suggests. */
const proposed = (world: World, node: number) =>
  proposedSteps(statusOf(world, node)).map(({ command }) => command.join(' '));

describe.each(['own', 'other-cluster'] as const)('a node that has key file "%s"', (file) => {
  /** Node 1 runs the service. Node 2 cannot authenticate its datagrams, and its wait has expired. */
  async function apart(): Promise<World> {
    const world = await runningCluster(PLAN);
    world.host(2).powerOff();
    world.power.setMode(2, 'wrong-password');
    await world.until('node 2 is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
    world.apply({ kind: 'key', node: 2, file });
    world.host(2).powerOn();
    await world.until('node 2 waits for node 1', () =>
      (world.host(2).daemon?.status().waits ?? []).some(({ until }) => until === null),
    );
    // A ping reply arrives before the first heartbeat.
    await world.run(5_000);
    return world;
  }

  test('cannot be confirmed down, and neither side suggests it', async () => {
    const world = await apart();
    for (const [at, other] of [[1, 'node2'] as const, [2, 'node1'] as const]) {
      const { waits } = statusOf(world, at);
      expect(waits.map(({ what }) => what).join()).toContain(
        `${other} is alive, but has a different key file`,
      );
      // The node without a view is advised to copy the key of its peer.
      expect(proposedSteps(statusOf(world, at))).toEqual([
        { command: ['scp', 'node1:/etc/picket/key', '/etc/picket/key'], on: 'node2' },
        { command: ['systemctl', 'restart', 'picket'], on: 'node2' },
      ]);
      const result = await confirmDown(world, at, other);
      expect(result).toMatchObject({ code: 'INVAL', message: expect.stringContaining(`${other} is alive`) });
      expect(result.steps).toHaveLength(2);
    }
    await world.run(60_000);
    expect(world.where('service:web')).toEqual([1]);
  });

  test('can be confirmed down once it is off and sends no heartbeats', async () => {
    const world = await apart();
    world.host(2).powerOff();
    await world.run(20_000);
    expect(proposed(world, 1)).toContain('picket confirm-down node2');
    expect(await confirmDown(world, 1, 'node2')).toMatchObject({ code: 'SUCCESS' });
  });
});

test('a member warns about a fenced node that came back with a different key', async () => {
  const world = await runningCluster(PLAN);
  world.apply({ kind: 'reinstall', node: 2 });
  await world.run(60_000);
  const { advice = [], warnings } = statusOf(world, 1);
  expect(advice[0]?.warning).toContain('node2 is alive, but has a different key file');
  expect(warnings).toContain(advice[0]?.warning);
  expect(proposed(world, 1)).toEqual([
    'scp node1:/etc/picket/key /etc/picket/key',
    'systemctl restart picket',
  ]);
});

describe('a node that has power but sends no heartbeats', () => {
  /** The cables are cut, and its peer starts alone. */
  async function cutOff(): Promise<World> {
    const world = createWorld(1, PLAN);
    world.host(1).powerOn();
    await world.run(10_000);
    world.apply({ kind: 'isolate', node: 2 });
    world.host(2).powerOn();
    await world.run(60_000);
    return world;
  }

  test('is confirmed down only after a second confirmation', async () => {
    const world = await cutOff();
    const refused = await confirmDown(world, 1, 'node2');
    expect(refused).toMatchObject({
      code: 'INVAL',
      message: expect.stringContaining('node2 is powered on according to its fence device'),
    });
    expect(refused.steps?.map(({ command }) => command)).toEqual([
      ['picket', 'confirm-down', 'node2', '--although-power-is-on'],
    ]);
    expect(statusOf(world, 1).view).toBeNull();
  });

  test('is confirmed down normally if its fence device cannot be read', async () => {
    const world = await cutOff();
    world.host(2).powerOff();
    world.power.setMode(2, 'wrong-password');
    expect(await confirmDown(world, 1, 'node2')).toMatchObject({ code: 'SUCCESS' });
    await world.until('web runs', () => world.where('service:web').includes(1));
    expect(isWhole(world)).toBe(false);
  });
});

test('a node that has just started does not fence, and explains how to continue without its peer', async () => {
  const world = createWorld(1, PLAN);
  world.power.setMode(1, 'wrong-password');
  world.host(2).powerOn();
  await world.until('node 2 waits for node 1', () =>
    (world.host(2).daemon?.status().waits ?? []).some(({ what }) => what.startsWith('waiting for node1')),
  );
  const result = await asked(world, world.host(2).daemon?.fence({ node: 'node1', action: 'off' }));
  expect(result).toMatchObject({
    code: 'QUORUM',
    message:
      'this node has not joined a view yet, so it cannot fence other nodes. To continue without node1, power it off with its BMC or power button, then run: picket confirm-down node1',
    steps: [{ condition: { kind: 'node-is-off', node: 'node1' } }],
  });
  expect(await confirmDown(world, 2, 'node1')).toMatchObject({ code: 'SUCCESS' });
});
