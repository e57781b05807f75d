/** `picket migrate --cancel` on simulated clusters, whose safety rules are checked at every step. */
import { describe, expect, test } from 'vitest';
import type { CommandResult, RestrictCommand } from '#src/api/types/commands.ts';
import { asked, prefers, runningCluster, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { expectNoRestart, guest, guestOnDrbd, places, waitsOn } from '#test/cluster/support/guests.ts';
import { sample } from '#test/runner/full-length.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import type { Manner } from '#test/simulator/guests.ts';
import type { World } from '#test/simulator/world-type.ts';

const A = 'service:a';
const PAIR = { nodes: 2, services: [guestOnDrbd('a')] };
const FIRST = { domains: [prefers('first', 1, 2)] };

function cancel(world: World, at = 2, service = A): Promise<CommandResult> {
  return asked(world, world.host(at).daemon?.cancelMigration({ service, who: 'root' }));
}

function migrate(world: World, node: string): Promise<CommandResult> | undefined {
  return world.host(2).daemon?.service({ verb: 'migrate', service: A, node });
}

function restrict(world: World, verb: RestrictCommand['verb'], wait = false): Promise<CommandResult> {
  return asked(world, world.host(2).daemon?.restrict({ verb, node: 'node1', wait }));
}

async function inTransfer(world: World): Promise<void> {
  await world.until('it migrates', () => serviceOn(world, 2, A).state === 'migrating', 10 * 60_000);
  await world.run(2_000);
}

async function slowCluster(plan: ClusterPlan, manner: Manner = 'slow'): Promise<World> {
  const world = await runningCluster(plan);
  for (const { id } of world.config.services) world.services.behave(id, 1, { migrate: manner });
  return world;
}

function primaries(world: World): readonly number[] {
  return [1, 2].filter((node) => world.drbd.isWritable(A, node));
}

async function staysAt(world: World, expected: string): Promise<void> {
  await world.run(130_000);
  expect(places(world)).toBe(expected);
  expectNoRestart(world);
}

test.each([1, 2])('a cancel on node %i leaves one Primary and no failure', async (at) => {
  const world = await slowCluster(PAIR);
  const moving = migrate(world, 'node2');
  await inTransfer(world);
  expect(primaries(world)).toEqual([1, 2]);
  expect(await cancel(world, at)).toEqual({
    code: 'SUCCESS',
    message: `${A} keeps running on node1; its migration was canceled`,
    owner: 'node1',
  });
  expect(primaries(world)).toEqual([1]);
  expect(await asked(world, moving)).toMatchObject({
    code: 'RELO',
    message: expect.stringContaining('migration to node2 canceled by root'),
  });
  await staysAt(world, '1');
  expect(serviceOn(world, 2, A).notTo).toBeUndefined();
  expect(JSON.stringify(statusOf(world, 2).readiness)).not.toContain('migration');
  expect(await asked(world, migrate(world, 'node2'))).toMatchObject({ code: 'SUCCESS' });
});

test('a guest with migrate="fallback" is not restarted on the target', async () => {
  const world = await slowCluster({ nodes: 2, services: [guest('a', { migrate: 'fallback' })] });
  void migrate(world, 'node2');
  await inTransfer(world);
  expect((await cancel(world)).code).toBe('SUCCESS');
  await staysAt(world, '1');
});

test('a drain leaves the guest, also under a new coordinator, until the standby is repeated', async () => {
  const world = await slowCluster(PAIR);
  await restrict(world, 'standby');
  await inTransfer(world);
  expect((await cancel(world)).message).toContain('run: picket standby node1');
  expect([1, 2].map((node) => waitsOn(world, node))).toEqual(
    Array(2).fill(`${A} cannot move off node1, which is in standby: its migration was canceled by root`),
  );
  world.host(1).restartDaemon();
  await staysAt(world, '1');
  expect((await restrict(world, 'standby', true)).code).toBe('SUCCESS');
  expect(places(world)).toBe('2');
});

test('a guest that waits in a drain is skipped', async () => {
  const services = ['a', 'b'].map((name) => ({ ...guest(name), domain: 'first' }));
  const world = await slowCluster({ nodes: 2, services, maxParallel: 1, ...FIRST });
  await restrict(world, 'standby');
  await inTransfer(world);
  expect(serviceOn(world, 2, 'service:b').state).toBe('started');
  expect((await cancel(world, 2, 'b')).code).toBe('SUCCESS');
  expect(waitsOn(world, 2)).toMatch(/waiting for service:a to move.*\nservice:b cannot move off node1/);
  await staysAt(world, '2 1');
});

test('a reboot is aborted with the reason', async () => {
  const world = await slowCluster(PAIR);
  await restrict(world, 'reboot');
  await inTransfer(world);
  expect((await cancel(world)).code).toBe('SUCCESS');
  await staysAt(world, '1');
  expect(waitsOn(world, 2)).toMatch(/reboot of node1.* was aborted: .*its migration was canceled by root/);
});

test.each([
  ['return after a standby', guestOnDrbd('a')],
  ['failback', { ...guestOnDrbd('a'), domain: 'first', autoFailback: 'on' as const }],
])('a canceled %s is not repeated', async (_, service) => {
  const world = await runningCluster({ nodes: 2, services: [service], ...FIRST });
  await restrict(world, 'standby', true);
  world.services.behave(A, 2, { migrate: 'slow' });
  await restrict(world, 'online');
  await inTransfer(world);
  expect(await cancel(world)).toMatchObject({ code: 'SUCCESS', owner: 'node2' });
  await staysAt(world, '2');
  expect(waitsOn(world, 2)).toBe('');
});

test('the part of a keep_together group that has arrived migrates back', async () => {
  const services = ['a', 'b'].map((name) => ({ ...guest(name), keepTogether: 'pair' }));
  const world = await runningCluster({ nodes: 2, services });
  world.services.behave(A, 1, { migrate: 'slow' });
  void migrate(world, 'node2');
  await world.until('b has arrived', () => serviceOn(world, 2, 'service:b').owner === 'node2');
  expect((await cancel(world)).code).toBe('SUCCESS');
  await staysAt(world, '1 1');
});

describe('is refused', () => {
  test.each([
    ['post-copy', 'it has switched to post-copy'],
    ['no-cancel', 'cannot abort a migration'],
  ] as const)('with %s, and the migration completes', async (manner, reason) => {
    const world = await slowCluster(PAIR, manner);
    void migrate(world, 'node2');
    if (manner === 'post-copy') await world.until('it has switched', () => places(world) === '2');
    else await inTransfer(world);
    expect(await cancel(world)).toMatchObject({ code: 'FAIL', message: expect.stringContaining(reason) });
    await staysAt(world, '2');
  });

  test('while the source leaves the cluster', async () => {
    const world = await slowCluster(PAIR);
    void world.host(1).leave();
    await inTransfer(world);
    expect((await cancel(world)).message).toContain('node1 is leaving the cluster');
    await staysAt(world, '2');
  });

  test('without a migration', async () => {
    const world = await runningCluster(PAIR);
    expect(await cancel(world)).toMatchObject({
      code: 'INVAL',
      message: `${A} is not migrating; it is running on node1`,
    });
    expect((await cancel(world, 2, 'z')).code).toBe('NOSERVICE');
  });
});

describe.each([
  [1, 2],
  [2, 1],
])('a cancel of a migration from node %i to node %i', (from, to) => {
  async function begin(manner: Manner, seed = 1): Promise<World> {
    const world = await runningCluster(PAIR, seed);
    if (!world.where(A).includes(from)) await asked(world, migrate(world, `node${from}`));
    await world.run(5_000);
    // This widens the window between the check on the source and the abort.
    world.apply({ kind: 'latency', ms: 10 });
    world.services.behave(A, from, { migrate: manner });
    void migrate(world, `node${to}`);
    return world;
  }

  test('that races with its completion reports where the guest runs', async () => {
    const rehearsal = await begin('ok');
    const began = rehearsal.now;
    while (rehearsal.where(A).includes(from)) await rehearsal.run(5);
    const end = rehearsal.now - began;
    const outcomes = new Set<string>();
    for (const delay of [
      20,
      100,
      250,
      ...[-200, -80, -40, -20, -10, -5, 0, 20].map((offset) => end + offset),
    ]) {
      const world = await begin('ok');
      await world.run(delay);
      const { code, message } = await cancel(world);
      await world.run(30_000);
      const place = code === 'SUCCESS' ? from : to;
      expect([world.where(A), primaries(world)], `${delay} ms: ${message}`).toEqual([[place], [place]]);
      expectNoRestart(world);
      outcomes.add(code);
    }
    expect([...outcomes]).toEqual(expect.arrayContaining(['SUCCESS', 'FAIL']));
  });

  test.each<Action>(
    sample<Action>(
      [from, to].flatMap((node) => [
        { kind: 'kill-daemon', node, restart: true },
        { kind: 'power-off', node },
        { kind: 'isolate', node },
      ]),
      2,
      from,
    ),
  )('that races with $kind of node $node ends with one copy and one Primary', async (fault) => {
    for (const [seed, delay] of [0, 10, 40, 3_000].entries()) {
      const world = await begin('slow', seed + 1);
      await inTransfer(world);
      void world.host(2).daemon?.cancelMigration({ service: A });
      await world.run(delay);
      world.apply(fault);
      await world.run(45_000);
      if (fault.kind === 'kill-daemon') expectNoRestart(world);
      await world.repair();
      expect(world.where(A)).toHaveLength(1);
      expect(primaries(world)).toEqual(world.where(A));
    }
  });
});
