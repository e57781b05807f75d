/** Services in `failed` and `error`: every member verifies an operator's claim that nothing is still running. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, ServiceCommand } from '#src/api/types/commands.ts';
import { type CopiesDeps, findCopies } from '#src/cluster/services/copies.ts';
import {
  asked,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

const WEB = 'service:web';
const PLAN = { nodes: 2, services: [{ name: 'web', domain: 'first' }], domains: [prefers('first', 1, 2)] };

function give(world: World, verb: ServiceCommand['verb'], more: Partial<ServiceCommand> = {}) {
  return asked<CommandResult>(world, world.host(2).daemon?.service({ verb, service: 'web', ...more }));
}

/** The commands that the status or a command result suggests. */
const typed = ({ steps }: Pick<CommandResult, 'steps'>) => steps?.map(({ command }) => command.join(' '));

/** A second copy was started manually on node 2, where a restarted daemon finds it. */
async function activeTwice(): Promise<World> {
  const world = await runningCluster(PLAN);
  world.services.startManually(WEB, 2);
  world.apply({ kind: 'restart-daemon', node: 2 });
  await world.until('both copies were noticed', () => serviceOn(world, 1, WEB).state === 'error');
  return world;
}

describe('a service that is active on two nodes', () => {
  test('cannot be disabled or enabled while a copy is running, and the error names the node', async () => {
    const world = await activeTwice();
    expect(typed(serviceOn(world, 1, WEB))).toEqual([`picket disable ${WEB}`, `picket enable ${WEB}`]);
    expect(serviceOn(world, 1, WEB).why).not.toContain('all but one');
    // The released version advised stopping only the extra copies before disabling and enabling the service.
    world.services.cleanUp(WEB, 2);
    for (const verb of ['disable', 'enable'] as const) {
      const refused = await give(world, verb, { althoughUnclear: true });
      expect(refused).toMatchObject({
        code: 'ABORT',
        message: expect.stringContaining(`${WEB} is still running on node1`),
      });
      expect(typed(refused)).toEqual([`picket disable ${WEB}`, `picket enable ${WEB}`]);
    }
    expect(world.where(WEB)).toEqual([1]);
  });

  test('runs exactly once after the suggested commands are run', async () => {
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

  test('cannot be disabled while it is still running', async () => {
    const world = await failed();
    expect(await give(world, 'disable')).toMatchObject({
      code: 'ABORT',
      message: expect.stringContaining(`${WEB} is still running on node1`),
    });
    world.services.cleanUp(WEB, 1);
    expect(await give(world, 'disable')).toMatchObject({ code: 'SUCCESS' });
  });

  test('requires confirmation if a member cannot determine its state', async () => {
    const world = await failed();
    world.services.cleanUp(WEB, 1);
    world.services.behave(WEB, 2, { monitor: 'fail' });
    const refused = await give(world, 'disable');
    expect(refused.message).toContain(`cannot determine whether ${WEB} is running on node2`);
    expect(typed(refused)).toEqual([`picket disable ${WEB} --although-unclear`]);
    expect(refused.steps?.[0]?.condition).toMatchObject({ nodes: ['node2'] });
    expect(await give(world, 'disable', { althoughUnclear: true })).toMatchObject({ code: 'SUCCESS' });
    world.services.behave(WEB, 2, {});
    expect(await give(world, 'enable')).toMatchObject({ code: 'SUCCESS' });
    await world.until('all is well', () => isWhole(world));
    expect(statusOf(world, 1).waits).toEqual([]);
  });

  test('requires confirmation if a probe hangs', async () => {
    const world = await failed();
    world.services.cleanUp(WEB, 1);
    world.services.behave(WEB, 2, { monitor: 'hang' });
    expect(typed(await give(world, 'disable'))).toEqual([`picket disable ${WEB} --although-unclear`]);
  });
});

test('a command that an error suggests is accepted verbatim', async () => {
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
  expect([there.code, typed(there)]).toEqual(['RUN', ['picket move service:disk']]);
  expect(await give(world, 'relocate', { service: 'disk' })).toMatchObject({ code: 'SUCCESS' });
});

test('a service that is partly running after a failed stop is reported as running', async () => {
  const probe = {
    kind: 'done',
    ok: true,
    state: 'may-run',
    reason: 'ip not-running, unit running',
    active: true,
  };
  const deps = { perform: async () => probe, members: [1], clock: { after: () => () => {} } };
  const copies = await findCopies(
    { ...deps, over: new AbortController().signal } as unknown as CopiesDeps,
    WEB,
  );
  expect(copies).toEqual({ running: [1], unclear: [] });
});
