/** Services in `failed` and `error`: an operator's directive that nothing of them runs is checked on every member. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import type { World } from '#src/sim/world-type.ts';
import {
  asked,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';

const WEB = 'service:web';
const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'first' }], domains: [prefers('first', 1, 2)] };

function give(world: World, verb: ServiceCommand['verb'], more: Partial<ServiceCommand> = {}) {
  return asked<CommandResult>(world, world.host(2).daemon?.service({ verb, service: 'web', ...more }));
}

/** What its status, or the answer to a command, proposes. */
const typed = ({ steps }: Pick<CommandResult, 'steps'>) => steps?.map(({ command }) => command.join(' '));

/** Somebody has started a second copy on node 2, where a daemon that is started again finds it. */
async function activeTwice(): Promise<World> {
  const world = await runningCluster(PLAN);
  world.services.startManually(WEB, 2);
  world.apply({ kind: 'restart-daemon', node: 2 });
  await world.until('both copies were noticed', () => serviceOn(world, 1, WEB).state === 'error');
  return world;
}

describe('a service that is active on two nodes', () => {
  test('is neither disabled nor enabled while a copy runs, and that is named', async () => {
    const world = await activeTwice();
    expect(typed(serviceOn(world, 1, WEB))).toEqual([`picket disable ${WEB}`, `picket enable ${WEB}`]);
    expect(serviceOn(world, 1, WEB).why).not.toContain('all but one');
    // As the released version put it: "stop all but one copy by hand, then disable and enable it".
    world.services.cleanUp(WEB, 2);
    for (const verb of ['disable', 'enable'] as const) {
      const refused = await give(world, verb, { althoughUnclear: true });
      expect(refused).toMatchObject({
        code: 'ABORT',
        message: expect.stringContaining(`${WEB} still runs on node1`),
      });
      expect(typed(refused)).toEqual([`picket disable ${WEB}`, `picket enable ${WEB}`]);
    }
    expect(world.where(WEB)).toEqual([1]);
  });

  test('runs once after the advice was followed to the letter', async () => {
    const world = await activeTwice();
    const { steps = [] } = serviceOn(world, 1, WEB);
    expect(steps[0]?.condition).toEqual({
      kind: 'service-is-stopped',
      service: WEB,
      nodes: ['node1', 'node2'],
    });
    for (const node of [1, 2]) world.services.cleanUp(WEB, node);
    expect(await give(world, 'disable')).toMatchObject({ code: 'SUCCESS' });
    expect(await give(world, 'enable')).toMatchObject({ code: 'SUCCESS' });
    expect(world.where(WEB)).toHaveLength(1);
  });
});

describe('a service whose stop failed', () => {
  async function failed(): Promise<World> {
    const world = await runningCluster(PLAN);
    world.services.behave(WEB, 1, { stop: 'fail' });
    expect(await give(world, 'stop')).toMatchObject({ code: 'ABORT' });
    return world;
  }

  test('is not disabled while it runs there', async () => {
    const world = await failed();
    expect(await give(world, 'disable')).toMatchObject({
      code: 'ABORT',
      message: expect.stringContaining(`${WEB} still runs on node1`),
    });
    world.services.cleanUp(WEB, 1);
    expect(await give(world, 'disable')).toMatchObject({ code: 'SUCCESS' });
  });

  test('takes a second word where a member cannot tell', async () => {
    const world = await failed();
    world.services.cleanUp(WEB, 1);
    world.services.behave(WEB, 2, { monitor: 'fail' });
    const refused = await give(world, 'disable');
    expect(refused.message).toContain(`node2 can't tell whether ${WEB} runs there`);
    expect(typed(refused)).toEqual([`picket disable ${WEB} --although-unclear`]);
    expect(refused.steps?.[0]?.condition).toMatchObject({ nodes: ['node2'] });
    expect(await give(world, 'disable', { althoughUnclear: true })).toMatchObject({ code: 'SUCCESS' });
    world.services.behave(WEB, 2, {});
    expect(await give(world, 'enable')).toMatchObject({ code: 'SUCCESS' });
    await world.until('all is well', () => isWhole(world));
    expect(statusOf(world, 1).waits).toEqual([]);
  });

  test('takes a second word where a look never ends', async () => {
    const world = await failed();
    world.services.cleanUp(WEB, 1);
    world.services.behave(WEB, 2, { monitor: 'hang' });
    expect(typed(await give(world, 'disable'))).toEqual([`picket disable ${WEB} --although-unclear`]);
  });
});

test('a command that an error proposes is taken when it is typed to the letter', async () => {
  const services = [
    { name: 'disk', domain: 'first' },
    { name: 'web', domain: 'first', depend: ['service:disk'] },
  ];
  const world = await runningCluster({ ...PLAN, services });
  await give(world, 'disable');
  await give(world, 'disable', { service: 'disk' });
  const refused = await give(world, 'enable');
  expect([refused.code, typed(refused)]).toEqual(['DEPEND', ['picket enable service:disk']]);
  expect(await give(world, 'enable', { service: 'disk' })).toMatchObject({ code: 'SUCCESS' });
  const away = await give(world, 'migrate', { service: 'disk', node: 'node2' });
  expect(typed(away)).toEqual(['picket relocate service:disk node2']);
  const moved = await give(world, 'relocate', { service: 'disk', node: 'node2' });
  expect(moved).toMatchObject({ code: 'SUCCESS', owner: 'node2' });
  const there = await give(world, 'enable', { service: 'disk' });
  expect([there.code, typed(there)]).toEqual(['RUN', ['picket relocate service:disk']]);
  expect(await give(world, 'relocate', { service: 'disk' })).toMatchObject({ code: 'SUCCESS' });
});
