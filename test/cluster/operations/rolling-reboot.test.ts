/** `picket reboot --all` continues without its client and its first coordinator, and stops at the first problem. */
import { expect, test } from 'vitest';
import type { PlanResult, RollingRebootCommand } from '#src/api/types/reboots.ts';
import { asked, isWhole, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import {
  expectNoRestart,
  guest,
  guestOnDrbd,
  guestOnEachNode,
  places,
  powerLosses,
  waitsOn,
} from '#test/cluster/support/guests.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { World } from '#test/simulator/world-type.ts';

function rebootAll(world: World, more: RollingRebootCommand = {}): Promise<PlanResult> {
  return asked(world, world.host(2).daemon?.reboots.all({ who: 'erika', ...more }));
}

async function ends(world: World, state: string): Promise<void> {
  const current = (): string => world.host(2).daemon?.status().rollingReboot?.state ?? 'running';
  await world.until('it ends', () => current() !== 'running', 400_000, 1_000);
  expect(current(), waitsOn(world, 2)).toBe(state);
}

test.each([
  [false, '1 2'],
  [true, '1 1'],
])('reboots two nodes without a restart or a fence (stay=%s)', async (stay, expected) => {
  const world = await guestOnEachNode();
  expect((await rebootAll(world, { stay })).message).toBe('Rebooting node1, then node2');
  expect((await rebootAll(world)).message).toContain('a rolling reboot is in progress');
  await ends(world, 'done');
  expect([powerLosses(world), places(world), statusOf(world, 1).fences]).toEqual([[1, 1], expected, []]);
  expectNoRestart(world);
});

test('reboots the node that received the command last', async () => {
  const world = await runningCluster({ nodes: 3, services: [guest('a'), guest('b')] });
  await rebootAll(world);
  await world.until('its turn', () => world.host(2).losses > 0, 300_000);
  expect(powerLosses(world)).toEqual([1, 1, 1]);
  await ends(world, 'done');
  expect(places(world)).toBe('1 2');
});

test.each<[string, Action]>([
  ['no local disk', { kind: 'drbd-disk', resource: 'b', node: 1, dead: true }],
  ['node1 is offline', { kind: 'leave', node: 1 }],
  ['the cluster is locked', { kind: 'restrict', node: 1, verb: 'lock' }],
  [
    'reboot of node2 was aborted',
    { kind: 'behave', service: 'service:b', node: 2, operation: 'migrate', manner: 'fail' },
  ],
])('stops after the first node: %s', async (cause, fault) => {
  const world = await guestOnEachNode();
  await rebootAll(world, { timeout: 120_000 });
  await world.until(
    'node1 is back',
    () => world.host(1).losses > 0 && isWhole(world) && places(world) === '1 2',
  );
  await world.run(10_000);
  world.apply(fault);
  await ends(world, 'failed');
  expect(waitsOn(world, 2)).toMatch(new RegExp(`has stopped: .*${cause}.*Remaining: node2`));
  await asked(world, world.host(2).daemon?.reboots.cancel());
  expect(waitsOn(world, 2)).not.toContain('rolling');
  expect(world.host(2).losses).toBe(0);
});

test('stops if a node does not come back', async () => {
  const world = await guestOnEachNode();
  await rebootAll(world, { timeout: 60_000 });
  await world.until('it reboots', () => world.host(1).losses > 0);
  world.host(1).powerOff();
  await ends(world, 'failed');
  expect(waitsOn(world, 2)).toContain('node1 has not rejoined yet (timed out');
});

/** The resync after the first reboot begins at 95 %, and advances by `step` per minute. Each limit is 70 s. */
async function slowResync(step: number, isFixed = false): Promise<World> {
  const world = await runningCluster({ nodes: 2, services: [guestOnDrbd('a')] });
  await rebootAll(world, { timeout: 70_000, excludeMigrations: !isFixed });
  await world.until('it reboots', () => world.host(1).losses > 0);
  let began: number | undefined;
  Object.defineProperty(world.drbd.devices[0], 'resync', {
    get: () => (began === undefined ? undefined : 95 + (step * (world.now - began)) / 60_000),
    set(percent: number | undefined) {
      began = percent === undefined ? undefined : (began ?? world.now);
    },
  });
  return world;
}

test('the default timeout does not expire while a resync makes progress', async () => {
  // The resync takes 10 minutes, which is also longer than the sequence may be interrupted.
  const world = await slowResync(0.5);
  await world.run(10 * 60_000);
  expect(waitsOn(world, 2)).toContain('resync in progress');
  expect(waitsOn(world, 2)).not.toContain('has stopped');
  await world.until('node2 reboots', () => world.host(2).losses > 0, 200_000);
});

test.each([
  ['has stalled', 0, false],
  ["exceeds an operator's timeout", 0.1, true],
])('stops if a resync %s', async (_, step, isFixed) => {
  const world = await slowResync(step, isFixed);
  await ends(world, 'failed');
  expect(waitsOn(world, 2)).toMatch(/has stopped: .*resync in progress.*timed out/);
});

test.each(['a cancellation', 'a power outage'])('does not continue after %s', async (what) => {
  const world = await guestOnEachNode();
  await rebootAll(world);
  await world.until('it reboots', () => world.host(1).losses > 0 && isWhole(world));
  if (what === 'a cancellation') await asked(world, world.host(1).daemon?.reboots.cancel());
  else for (const node of [1, 2]) world.apply({ kind: 'reset', node });
  const losses = powerLosses(world);
  await world.run(200_000);
  expect(powerLosses(world)).toEqual(losses);
});

test('refuses before the first reboot if a later node cannot be drained', async () => {
  const domains = [{ ...prefers('only2', 2), restricted: true }];
  const world = await runningCluster({ nodes: 2, services: [{ name: 'a', domain: 'only2' }], domains });
  const plan = (stop: boolean): Promise<PlanResult> =>
    asked(world, world.host(2).daemon?.reboots.plan({ node: 'node2', stop }));
  const refusal = { code: 'FAIL', message: expect.stringContaining('service:a stays') };
  expect(await rebootAll(world)).toMatchObject(refusal);
  expect(await plan(false)).toMatchObject(refusal);
  expect(await plan(true)).toMatchObject({ code: 'SUCCESS', nodes: [{ stop: ['service:a'] }] });
  await world.run(30_000);
  expect([powerLosses(world), places(world)]).toEqual([[0, 0], '2']);
});

test('no command takes down the node with the only current data of a guest on its peer', async () => {
  const world = await guestOnEachNode();
  await world.run(10_000);
  // The guest would otherwise migrate to the good copy.
  world.apply({ kind: 'behave', service: 'service:b', node: 2, operation: 'migrate', manner: 'fail' });
  world.apply({ kind: 'drbd-disk', resource: 'b', node: 2, dead: true });
  await world.run(30_000);
  const { daemon } = world.host(2);
  expect((await rebootAll(world)).message).toContain('only up-to-date copy');
  expect((await asked(world, daemon?.reboots.drill({ node: 'node1' }))).message).toContain(
    'only up-to-date copy',
  );
  const reboot = await asked(world, daemon?.restrict({ verb: 'reboot', node: 'node1', wait: true }));
  expect(reboot.message).toContain('its only current data is on node1');
});
