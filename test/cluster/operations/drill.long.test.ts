/** `picket drill` powers off a drained node, and leaves the cluster working whatever the fence device does. */
import { expect, test } from 'vitest';
import type { DrillCommand, PlanResult } from '#src/api/types/reboots.ts';
import type { DrillStatus } from '#src/api/types/status.ts';
import { offTime } from '#src/cluster/fencing/off-times.ts';
import { ASSUMED_OFF_MS } from '#src/fencing/race.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { drillFindings, drillNotes } from '#src/views/doctor/drills.ts';
import { asked, isWhole, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import {
  expectNoRestart,
  guest,
  guestOnEachNode,
  places,
  powerLosses,
  waitsOn,
} from '#test/cluster/support/guests.ts';
import { sample } from '#test/runner/full-length.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import type { World } from '#test/simulator/world-type.ts';

function drill(world: World, node: number, more: Partial<DrillCommand> = {}): Promise<PlanResult> {
  return asked(world, world.host(2).daemon?.reboots.drill({ node: `node${node}`, who: 'erika', ...more }));
}

async function begin(world: World, node: number, more?: Partial<DrillCommand>): Promise<void> {
  expect((await drill(world, node, more)).message).toContain('will be powered off');
}

function resultOf(world: World, node: number): DrillStatus | null | undefined {
  return statusOf(world, node === 1 ? 2 : 1).nodes[node - 1]?.drill;
}

const threeNodes = (): Promise<World> => runningCluster({ nodes: 3, services: [guest('a'), guest('b')] });

test('drills do not shorten the fence delay, and count neither as failovers nor toward a fence loop', async () => {
  const world = await guestOnEachNode();
  const assumed = (): number =>
    offTime(world.config, toLedger(readLedger(world.host(1).disk)?.records ?? []));
  expect(assumed()).toBe(ASSUMED_OFF_MS);
  expect(drillNotes(statusOf(world, 1))).toMatchObject([{ nodes: ['node1', 'node2'] }]);
  for (const node of [1, 1, 2, 2, 1]) {
    await begin(world, node);
    await world.run(60_000);
    expect(resultOf(world, node)).toMatchObject({ failed: null, method: 'power', offMs: expect.any(Number) });
    expect(places(world)).toBe('1 2');
  }
  expect(powerLosses(world)).toEqual([3, 2]);
  expect(assumed()).toBe(ASSUMED_OFF_MS);
  expect(statusOf(world, 2).lastFailover).toBeUndefined();
  expect(drillNotes(statusOf(world, 1))).toEqual([]);
  expect(waitsOn(world, 2)).toBe('');
  expectNoRestart(world);
});

test.each([1, 2, 3])('node %i of three passes', async (node) => {
  const world = await threeNodes();
  await begin(world, node);
  await world.run(60_000);
  expect(resultOf(world, node)?.failed).toBeNull();
  expect(places(world)).toBe('1 2');
  expectNoRestart(world);
});

const FAULTS = (['fails', 'hangs', 'does-nothing', 'lies'] as const).flatMap((mode) =>
  [2, 3].flatMap((nodes) => [1, 2].map((node) => ({ mode, nodes, node }))),
);

test.each(sample(FAULTS, 3))(
  'node $node of $nodes rejoins if its device $mode',
  async ({ mode, nodes, node }) => {
    const world = await (nodes === 2 ? guestOnEachNode() : threeNodes());
    await begin(world, node);
    world.apply({ kind: 'device', node, mode });
    await world.run(120_000);
    expect(powerLosses(world)).not.toContain(1);
    expect(resultOf(world, node)?.failed).toMatch(/^the power-off failed/);
    expect(isWhole(world)).toBe(true);
    expect(places(world)).toBe('1 2');
    expectNoRestart(world);
    await asked(world, world.host(1).daemon?.restrict({ verb: 'online', node: `node${node}` }));
    expect(drillFindings(statusOf(world, 1))).toMatchObject([{ severity: 'warning' }]);
  },
);

test.each([1, 2])('node %i takes the guests over if its peer loses power instead', async (node) => {
  const world = await guestOnEachNode();
  await begin(world, node);
  world.apply({ kind: 'device', node, mode: 'does-nothing' });
  await world.until('the command is sent', () =>
    world.power.powerCommands.some((one) => one.startsWith('off')),
  );
  world.host(3 - node).powerOff();
  await world.run(90_000);
  expect(places(world)).toBe(`${node} ${node}`);
  expect(statusOf(world, node).nodes[node - 1]?.drill?.failed).toContain('If another host lost power');
});

test('a host that does not boot fails the drill, and gets its guests back when it does', async () => {
  const world = await guestOnEachNode();
  await begin(world, 1, { timeout: 60_000 });
  world.apply({ kind: 'device', node: 1, mode: 'drops-on', ms: 600_000 });
  await world.run(90_000);
  expect(resultOf(world, 1)?.failed).toContain('did not rejoin within');
  world.host(1).powerOn();
  await world.until('the guest is back', () => places(world) === '1 2');
  expect(drillFindings(statusOf(world, 2))).toHaveLength(1);
  expectNoRestart(world);
});

test.each(['canceled', 'migration fails'])('nothing is powered off or recorded: %s', async (how) => {
  const world = await guestOnEachNode();
  world.apply({
    kind: 'behave',
    service: 'service:a',
    node: 1,
    operation: 'migrate',
    manner: how === 'canceled' ? 'slow' : 'fail',
  });
  await begin(world, 1);
  if (how === 'canceled') world.apply({ kind: 'standby', node: 2, on: false, target: 1 });
  await world.run(90_000);
  expect([powerLosses(world), resultOf(world, 1), places(world)]).toEqual([[0, 0], null, '1 2']);
});

test('refuses a restart unless the operator accepts it, and a dry run changes nothing', async () => {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'a' }] });
  expect((await drill(world, 1)).message).toMatch(/service:a cannot migrate live.*--allow-restart/);
  expect(await drill(world, 1, { allowRestart: true, dryRun: true })).toMatchObject({
    code: 'SUCCESS',
    nodes: [{ node: 'node1', restart: ['service:a'] }],
    warnings: [
      expect.any(String),
      expect.stringContaining('Cannot verify that bmc1 belongs to node1'),
      expect.stringContaining('There is no witness'),
    ],
  });
  await world.run(30_000);
  expect([powerLosses(world), places(world)]).toEqual([[0, 0], '1']);
});

test('refuses a node without working fencing', async () => {
  const world = await runningCluster({ nodes: 2, services: [guest('a')], unfenced: [2] });
  world.apply({ kind: 'device', node: 1, mode: 'wrong-password' });
  expect((await drill(world, 1)).message).toContain('the fence test failed');
  expect((await drill(world, 2)).message).toContain('it has no fence method');
  expect((await drill(world, 3)).code).toBe('NODE');
});
