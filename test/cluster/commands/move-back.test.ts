/** A service that a standby or a reboot has stopped, and that cannot start elsewhere, returns to its node. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { res } from '#test/cluster/support/configs.ts';
import type { World } from '#test/simulator/world-type.ts';

const DB = 'service:db';
const WEB = 'service:web';
const db = { name: 'db', domain: 'first' };
const web = { name: 'web', domain: 'first' };
const TWO = { nodes: 2, services: [db, web], domains: [prefers('first', 1, 2)] };

function restrict(world: World, command: RestrictCommand, at = 2): Promise<CommandResult> {
  return asked(world, world.host(at).daemon?.restrict({ node: 'node1', wait: true, ...command }), 300_000);
}

/** Expects that no service is started again, and no host is rebooted, long after all retry delays have expired. */
async function expectQuiet(world: World): Promise<void> {
  const starts = [...world.services.starts];
  await world.run(11 * 60_000);
  expect(world.services.starts).toEqual(starts);
  expect(world.host(1).losses).toBe(0);
}

/** Lets the database exit 2 s after its next start on the node. */
async function exitAfterStart(world: World, node: number, resource?: string): Promise<void> {
  await world.until('it has started', () => {
    const { state, owner } = serviceOn(world, 2, DB);
    return state === 'started' && owner === `node${node}`;
  });
  await world.run(2_000);
  world.services.crash(DB, node, resource);
}

describe.each(['standby', 'reboot'] as const)('%s', (verb) => {
  test.each([
    ['its only resource', db, undefined],
    ['one of its resources', { ...db, resources: [res('disk', '1', res('server'))] }, 'server'],
  ])('fails and moves a service back if %s exits soon after the start', async (_, service, resource) => {
    const world = await runningCluster({ ...TWO, services: [service, web] });
    const result = world.host(2).daemon?.restrict({ verb, node: 'node1', wait: true });
    await exitAfterStart(world, 2, resource);
    const { code, message } = await asked(world, result, 300_000);
    expect(code).toBe('FAIL');
    expect(message).toContain('service:db stays (moved back because service:db failed to start on node2: ');
    expect(world.where(DB)).toEqual([1]);
    expect(world.host(1).losses).toBe(0);
  });

  test('fails and moves a service back that cannot start on the peer, and succeeds after the repair', async () => {
    const world = await runningCluster(TWO);
    world.services.behave(DB, 2, { start: 'fail' });
    const { code, message } = await restrict(world, { verb });
    expect(code).toBe('FAIL');
    expect(message).toContain('service:db stays (moved back because service:db failed to start on node2: ');
    expect([world.where(DB), world.where(WEB)]).toEqual([[1], [2]]);
    expect(statusOf(world, 1).nodes[0]?.standby !== undefined).toBe(verb === 'standby');
    if (verb === 'standby') await expectQuiet(world);
    world.services.behave(DB, 2, {});
    expect(await restrict(world, { verb })).toMatchObject({ code: 'SUCCESS' });
    expect(world.where(DB)).toEqual([2]);
  });

  test.each([
    ['a dependent', [db, { ...web, depend: [DB] }], WEB],
    ['a dependency', [db, { ...web, depend: [DB] }], DB],
    ['a keep_together group', [db, web].map((one) => ({ ...one, keepTogether: 'shop' })), WEB],
  ])('moves related services back together after a failure of %s', async (_, services, broken) => {
    const world = await runningCluster({ ...TWO, services });
    world.services.behave(broken, 2, { start: 'fail' });
    const { code, message } = await restrict(world, { verb });
    expect(code).toBe('FAIL');
    expect(message).toContain(`${broken} failed to start on node2`);
    expect([world.where(DB), world.where(WEB)]).toEqual([[1], [1]]);
    world.services.behave(broken, 2, {});
    expect(await restrict(world, { verb })).toMatchObject({ code: 'SUCCESS' });
    expect([world.where(DB), world.where(WEB)]).toEqual([[2], [2]]);
  });

  test('fails and moves a service back that fails on the peer while another is still moving', async () => {
    const resources = ['a', 'b', 'c', 'd', 'e', 'f'].map((name) => res(name));
    const world = await runningCluster({ ...TWO, services: [db, { ...web, resources }] });
    world.services.behave(WEB, 2, { start: 'slow' });
    const result = world.host(2).daemon?.restrict({ verb, node: 'node1', wait: true });
    await world.until('it has moved', () => {
      const { state, owner } = serviceOn(world, 1, DB);
      return state === 'started' && owner === 'node2';
    });
    world.services.crash(DB, 2);
    const { code, message } = await asked(world, result, 300_000);
    expect(code).toBe('FAIL');
    expect(message).toContain('service:db stays (moved back because ');
    expect(world.where(DB)).toEqual([1]);
    expect(world.host(1).losses).toBe(0);
  });

  test('fails if the service starts on neither node', async () => {
    const world = await runningCluster(TWO);
    for (const node of [1, 2]) world.services.behave(DB, node, { start: 'fail' });
    const { code, message } = await restrict(world, { verb });
    expect(code).toBe('FAIL');
    expect(message).toMatch(/service:db is down \(.*node1.*node2|service:db is down \(.*node2.*node1/);
  });

  test('fails and does not move the service back if it cannot be stopped on the peer', async () => {
    const resources = [res('disk', '1', res('server'))];
    const world = await runningCluster({ ...TWO, services: [{ ...db, resources }] });
    world.services.behave(DB, 2, { stop: 'fail' }, 'disk');
    world.services.behave(DB, 2, { start: 'fail' }, 'server');
    const { code, message } = await restrict(world, { verb });
    expect(code).toBe('FAIL');
    expect(message).toContain('service:db is down (stop failed on node2');
    expect(world.where(DB)).not.toContain(1);
  });

  test('ignores a service that was already down', async () => {
    const world = await runningCluster(TWO);
    for (const node of [1, 2]) world.services.behave(DB, node, { start: 'fail' });
    await asked(world, world.host(1).daemon?.service({ verb: 'restart', service: DB }));
    expect(await restrict(world, { verb })).toMatchObject({ code: 'SUCCESS' });
  });

  test('with --stop leaves the service stopped', async () => {
    const world = await runningCluster(TWO);
    world.services.behave(DB, 2, { start: 'fail' });
    expect(await restrict(world, { verb, stop: true })).toMatchObject({ code: 'SUCCESS' });
    expect(world.where(DB)).toEqual([]);
  });

  test('moves the service back without a waiting client, and after a change of coordinator', async () => {
    const world = await runningCluster(TWO);
    world.services.behave(DB, 2, { start: 'fail', stop: 'slow' });
    await restrict(world, { verb, wait: false });
    await world.until('the start has failed', () => {
      const { state, owner } = serviceOn(world, 2, DB);
      return state === 'stopping' && owner === 'node2';
    });
    world.host(1).killDaemon(500);
    await world.until('it is back', () => world.where(DB).includes(1), 120_000);
    expect(world.host(1).losses).toBe(0);
  });
});

test('a reboot of a node in standby is aborted too, and the standby remains', async () => {
  const world = await runningCluster(TWO);
  world.services.behave(DB, 2, { start: 'fail' });
  await restrict(world, { verb: 'standby' });
  expect(await restrict(world, { verb: 'reboot' })).toMatchObject({ code: 'FAIL' });
  expect(world.where(DB)).toEqual([1]);
  expect(statusOf(world, 1).nodes[0]?.standby).toBeDefined();
});

test('a service that has moved never returns to the node in standby', async () => {
  const world = await runningCluster(TWO);
  expect(await restrict(world, { verb: 'standby' })).toMatchObject({ code: 'SUCCESS' });
  world.services.behave(DB, 2, { start: 'fail' });
  world.services.crash(DB, 2);
  await world.run(90_000);
  expect(world.where(DB)).toEqual([]);
});

test('a service that exits soon after its start goes to a third node', async () => {
  const world = await runningCluster({ nodes: 3, services: [db], domains: [prefers('first', 1, 2, 3)] });
  const result = world.host(2).daemon?.restrict({ verb: 'standby', node: 'node1', wait: true });
  await exitAfterStart(world, 2);
  expect(await asked(world, result, 300_000)).toMatchObject({ code: 'SUCCESS' });
  expect(world.where(DB)).toEqual([3]);
});

test('a new coordinator verifies a service that has just started', async () => {
  const world = await runningCluster(TWO);
  await restrict(world, { verb: 'standby', wait: false });
  await world.until('it has started', () => world.where(DB).includes(2));
  await world.run(500);
  world.host(1).killDaemon(500);
  await world.run(4_000);
  world.services.crash(DB, 2);
  await world.until('it is back', () => world.where(DB).includes(1), 120_000);
  expect(world.host(1).losses).toBe(0);
});
