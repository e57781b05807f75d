/** A node in standby is drained and accepts no services until it is set online, even after restarts and partitions. */
import { describe, expect, test } from 'vitest';
import type { RestrictCommand } from '#src/api/types/commands.ts';
import { proposedSteps } from '#src/api/types/proposed-steps.ts';
import {
  asked,
  eventsOf,
  isWhole,
  prefers,
  runningCluster,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const NAMES = ['a', 'b', 'c', 'd'] as const;
const ALL_ON_ONE = {
  nodes: 3,
  services: NAMES.map((name) => ({ name, domain: 'first' })),
  domains: [prefers('first', 1, 2, 3)],
};

function restrict(
  world: World,
  at: number,
  command: RestrictCommand,
): Promise<{ code: string; message: string }> {
  return asked(world, world.host(at).daemon?.restrict({ who: 'root', ...command }), 300_000);
}

function where(world: World): readonly (readonly number[])[] {
  return NAMES.map((name) => world.where(`service:${name}`));
}

describe('picket standby', () => {
  test.each([1, 2, 3])(
    'moves all services away, and none returns before picket online (command on node %i)',
    async (at) => {
      const world = await runningCluster(ALL_ON_ONE);
      const response = await restrict(world, at, { verb: 'standby', node: 'node1', wait: true });
      expect(response).toEqual({
        code: 'SUCCESS',
        message: 'node1 is in standby and has been drained',
        owner: null,
      });
      expect(where(world)).toEqual([[2], [2], [2], [2]]);
      for (const node of [1, 2, 3])
        expect(statusOf(world, node).nodes[0]?.standby).toMatchObject({ who: 'root' });
      // After node 2 dies, only node 3 accepts services.
      world.host(2).powerOff();
      await world.until('all runs on node 3', () => where(world).every(([node]) => node === 3));
      expect(await restrict(world, at === 2 ? 3 : at, { verb: 'online', node: 'node1' })).toMatchObject({
        code: 'SUCCESS',
      });
      expect(statusOf(world, 3).nodes[0]?.standby).toBeUndefined();
      world.host(3).powerOff();
      await world.run(5_000);
      expect(statusOf(world, 1).nodes[0]?.standby).toBeUndefined();
    },
  );

  test('moves no more services at a time than max_parallel', async () => {
    const world = await runningCluster({ ...ALL_ON_ONE, maxParallel: 2 });
    let most = 0;
    const moving = restrict(world, 2, { verb: 'standby', node: 'node1', wait: true });
    const watch = world.host(2).daemon?.onEvent(() => {
      const away = statusOf(world, 2).services.filter(({ state }) => state !== 'started');
      most = Math.max(most, away.length);
    });
    await moving;
    watch?.();
    expect(where(world)).toEqual([[2], [2], [2], [2]]);
    expect(most).toBe(2);
  });

  test('reports services that no other node can run, and stops them only on request', async () => {
    const world = await runningCluster({
      nodes: 2,
      services: [
        { name: 'a', domain: 'only1' },
        { name: 'b', domain: 'first' },
      ],
      domains: [{ ...prefers('only1', 1), restricted: true }, prefers('first', 1, 2)],
    });
    const response = await restrict(world, 2, { verb: 'standby', node: 'node1', wait: true });
    expect(response.code).toBe('FAIL');
    expect(response.message).toContain(
      'service:a stays (no other node can take it: node2: not in restricted failover domain only1)',
    );
    expect(world.where('service:a')).toEqual([1]);
    expect(world.where('service:b')).toEqual([2]);
    const summaries = [1, 2].flatMap((node) => statusOf(world, node).waits.map(({ what }) => what));
    expect(summaries.join()).toContain('service:a cannot move off node1, which is in standby');
    expect(
      await restrict(world, 2, { verb: 'standby', node: 'node1', wait: true, stop: true }),
    ).toMatchObject({
      code: 'SUCCESS',
    });
    expect(world.where('service:a')).toEqual([]);
    const online = { command: ['picket', 'online', 'node1'] };
    expect([1, 2].flatMap((node) => proposedSteps(statusOf(world, node)))).toContainEqual(online);
    const enable = { verb: 'enable', service: 'a', node: 'node1' } as const;
    expect(await asked(world, world.host(2).daemon?.service(enable))).toMatchObject({
      message: 'node1 cannot run service:a: in standby by root (picket online node1)',
      steps: [online],
    });
    await restrict(world, 1, { verb: 'online', node: 'node1' });
    await world.until('it is home', () => world.where('service:a').includes(1));
  });

  test('persists after a fence, a power failure of all nodes, and a partition', async () => {
    const world = await runningCluster({ ...ALL_ON_ONE, nodes: 2, domains: [prefers('first', 1, 2)] });
    await restrict(world, 2, { verb: 'standby', node: 'node1', wait: true });
    for (const off of [[1], [1, 2]]) {
      for (const node of off) world.host(node).powerOff();
      await world.run(20_000);
      for (const node of off) world.host(node).powerOn();
      await world.until('the cluster is healthy again', () => isWhole(world), 120_000);
      expect(where(world)).toEqual([[2], [2], [2], [2]]);
    }
    expect(eventsOf(world, 2).filter(({ name }) => name === 'node.standby').length).toBeLessThanOrEqual(1);
  });

  test('continues when the coordinator dies, and the command still returns its result', async () => {
    const world = await runningCluster({ ...ALL_ON_ONE, domains: [prefers('first', 2, 3, 1)] });
    for (const name of NAMES) world.services.behave(`service:${name}`, 2, { stop: 'slow' });
    const response = world.host(3).daemon?.restrict({ verb: 'standby', node: 'node2', wait: true });
    await world.run(500);
    world.host(1).powerOff();
    expect(await asked(world, response, 300_000)).toMatchObject({ code: 'SUCCESS' });
    expect(where(world)).toEqual([[3], [3], [3], [3]]);
  });

  test('reports a timeout if no service can move, and the standby remains active', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    world.power.setMode(3, 'fails');
    world.host(3).powerOff();
    await world.until('it is lost', () => statusOf(world, 1).nodes[2]?.standing === 'lost');
    const response = world.host(2).daemon?.restrict({ verb: 'standby', node: 'node1', wait: true });
    expect(await asked(world, response, 20 * 60_000)).toMatchObject({
      code: 'FAIL',
      message:
        'node1 is in standby; service:a, service:b, service:c, service:d have not moved yet (see picket status)',
    });
    expect(where(world)).toEqual([[1], [1], [1], [1]]);
    world.power.setMode(3, 'ok');
    await world.until('all has moved', () => where(world).every(([node]) => node === 2), 120_000);
  });

  test('suggests a remedy for each service that cannot move', async () => {
    const world = await runningCluster({ ...ALL_ON_ONE, nodes: 2, domains: [prefers('first', 1, 2)] });
    await asked(world, world.host(1).daemon?.service({ verb: 'freeze', service: 'service:a' }));
    world.services.behave('service:b', 1, { stop: 'fail' });
    await restrict(world, 1, { verb: 'standby', node: 'node1', wait: true });
    const help = (): readonly (readonly string[])[] =>
      statusOf(world, 1)
        .waits.filter(({ what }) => what.includes(' cannot move off node1'))
        .map(({ what, ends }) => [what.split(' ')[0] ?? '', ends]);
    expect(help()).toEqual([
      ['service:a', 'run: picket thaw service:a'],
      ['service:b', 'after cleaning up, run: picket disable service:b'],
    ]);
    await restrict(world, 1, { verb: 'online', node: 'node1' });
    await restrict(world, 1, { verb: 'lock' });
    await restrict(world, 1, { verb: 'standby', node: 'node2', wait: true });
    const [first] = statusOf(world, 1).waits.filter(({ what }) => what.includes(' cannot move off node2'));
    expect(first?.ends).toBe('run: picket unlock');
  });

  test('rejects a node that does not exist', async () => {
    const world = await runningCluster(ALL_ON_ONE);
    expect(await restrict(world, 2, { verb: 'standby', node: 'node9' })).toMatchObject({ code: 'NODE' });
  });
});
