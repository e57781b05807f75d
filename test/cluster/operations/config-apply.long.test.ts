/** A change of the startup settings restarts the daemons, but no service, and can be interrupted at any step. */
import { expect, test } from 'vitest';
import type { ConfigApplyCommand } from '#src/api/types/rolling.ts';
import { mixedObjections } from '#src/cluster/operations/rolling/mixed-settings.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { asked, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { push } from '#test/cluster/support/configs.ts';
import { sample } from '#test/runner/full-length.ts';
import { type ClusterPlan, clusterConfig } from '#test/simulator/cluster-config.ts';
import type { World } from '#test/simulator/world-type.ts';
import { type Operator, operate, watchServices } from './steps.ts';

const PAIR: ClusterPlan = { nodes: 2, services: [{ name: 'a' }, { name: 'b' }] };
const changed = (plan: Partial<ClusterPlan>): ClusterConfig => clusterConfig({ ...PAIR, ...plan });
const SLOWER = changed({ heartbeat: { deadtime: 8_000 } });

function applies(at: number, config: ClusterConfig, more: Partial<ConfigApplyCommand> = {}): Operator {
  const command = { text: configText(config), who: 'root', why: '', ...more };
  return { at, request: (daemon) => daemon.rolling.applyConfig(command) };
}

function expectSettings(world: World, configVersion: number, deadtime: number): void {
  for (const { id } of world.hosts)
    expect(statusOf(world, id)).toMatchObject({ configVersion, timing: { deadtime } });
}

const INTERRUPTIONS = [2, 3].flatMap((nodes) =>
  Array.from({ length: nodes + 2 }, (_, index) =>
    [1, 2].map((at) => ({ nodes, steps: index + 1, at })),
  ).flat(),
);

test.each(sample(INTERRUPTIONS, 3))(
  '$nodes nodes: node $at finishes a change that was killed after $steps steps',
  async ({ nodes, steps, at }) => {
    const world = await runningCluster({ ...PAIR, nodes }, steps);
    const undisturbed = watchServices(world);
    const next = changed({ nodes, heartbeat: { keepalive: 1_000, deadtime: 8_000 } });
    await operate(world, [applies(1, next)], steps);
    if (at === 2) await undisturbed();
    expect(await operate(world, [applies(at, next)])).toMatchObject([{ state: 'done' }]);
    await undisturbed();
    expectSettings(world, 2, 8_000);
  },
);

test.each([1, 2, 3])('a change that was killed after %i steps is reverted only with force', async (steps) => {
  const world = await runningCluster(PAIR);
  const undisturbed = watchServices(world);
  await operate(world, [applies(1, SLOWER)], steps);
  expect(await operate(world, [applies(2, changed({}))])).toMatchObject([
    { state: 'refused', message: expect.stringContaining('contains another change') },
  ]);
  expect(await operate(world, [applies(2, changed({}), { force: true })])).toMatchObject([{ state: 'done' }]);
  await undisturbed();
  expectSettings(world, 1, 5_000);
});

test('restoring the file reports a daemon that already uses the new settings', async () => {
  const world = await runningCluster(PAIR);
  const undisturbed = watchServices(world);
  await operate(world, [applies(1, SLOWER)], 2);
  await undisturbed();
  const restore = (node: number) =>
    asked(world, world.host(node).daemon?.config.restore({ file: true, who: 'root', why: '' }));
  expect((await restore(1)).message).toContain('run on node1: picket restart-daemon');
  expect((await restore(2)).message).not.toContain('restart-daemon');
  await undisturbed();
  expect(statusOf(world, 2).warnings).toEqual([
    expect.stringMatching(/node1 runs with startup settings.*picket restart-daemon/),
  ]);
  world.apply({ kind: 'restart-daemon', node: 1 });
  await undisturbed();
  expect(statusOf(world, 2).warnings).toEqual([]);
  expectSettings(world, 1, 5_000);
});

test.each([
  [8_000, ['done', 'done']],
  [9_000, ['done', 'refused']],
])('two operators apply deadtimes of 8000 and %i concurrently', async (deadtime, states) => {
  const world = await runningCluster(PAIR);
  const undisturbed = watchServices(world);
  const base = (await asked(world, world.host(1).daemon?.config.show(undefined)))?.digest ?? '';
  const other = changed({ heartbeat: { deadtime } });
  const results = await operate(world, [applies(1, SLOWER, { base }), applies(2, other, { base })]);
  expect(results.map((result) => result?.state).sort()).toEqual(states);
  await undisturbed();
  expectSettings(world, 2, results[0]?.state === 'done' ? 8_000 : deadtime);
});

test('a version that was pushed in the meantime is not overwritten', async () => {
  const world = await runningCluster(PAIR);
  const base = (await asked(world, world.host(1).daemon?.config.show(undefined)))?.digest ?? '';
  await operate(world, [applies(1, SLOWER, { base })], 1);
  await push(world, 2, { ...changed({ maxParallel: 3 }), version: 2 });
  expect(await operate(world, [applies(1, SLOWER, { base })])).toMatchObject([
    { state: 'refused', message: expect.stringContaining('in the meantime') },
  ]);
  expectSettings(world, 2, 5_000);
});

test('an offline node prevents only changes that require a restart', async () => {
  const world = await runningCluster(PAIR);
  await asked(world, world.host(2).leave());
  expect(await operate(world, [applies(1, SLOWER)])).toMatchObject([
    { state: 'refused', problems: [expect.stringContaining('node2 is offline')] },
  ]);
  expect(await operate(world, [applies(1, changed({ maxParallel: 3 }))])).toMatchObject([{ state: 'done' }]);
});

test('a link is removed only while the remaining link works, and can be added again', async () => {
  const world = await runningCluster(PAIR);
  const undisturbed = watchServices(world);
  world.network.cut(1, 2, { link: 0 });
  await world.run(3_000);
  expect(await operate(world, [applies(1, changed({ links: 1 }))])).toMatchObject([
    { state: 'refused', problems: [expect.stringContaining('would lose contact')] },
  ]);
  world.network.heal();
  await undisturbed();
  for (const links of [1, 2])
    expect(await operate(world, [applies(1, changed({ links }))])).toMatchObject([{ state: 'done' }]);
  await undisturbed();
  expectSettings(world, 3, 5_000);
});

test.each([1, 2, 3])(
  'the largest accepted timing change works in both directions (seed %i)',
  async (seed) => {
    const world = await runningCluster(PAIR, seed);
    const undisturbed = watchServices(world);
    const fast = changed({
      heartbeat: { keepalive: 200, warntime: 500, deadtime: 1_500, fastFailover: true },
    });
    for (const next of [fast, changed({})]) {
      await operate(world, [applies(1, next)], 2);
      await undisturbed();
      expect(await operate(world, [applies(2, next)])).toMatchObject([{ state: 'done' }]);
    }
    await undisturbed();
    expectSettings(world, 3, 5_000);
  },
);

const BASE = changed({});
const withNodes = (edit: (node: ClusterConfig['nodes'][number]) => object): ClusterConfig => ({
  ...BASE,
  nodes: BASE.nodes.map((node) => ({ ...node, ...edit(node) })),
});

test('an address that the host does not have is refused', async () => {
  const world = await runningCluster(PAIR);
  const next = withNodes(({ id, addresses: [first, second] }) => ({
    addresses: [first, { ...second, ip: `10.9.9.${id}` }],
  }));
  expect(await operate(world, [applies(1, next)])).toMatchObject([
    { state: 'refused', problems: [expect.stringContaining('10.9.9.1')] },
  ]);
});

const watchdog = { device: '/dev/watchdog', timeout: 2_000 };
const selfFenced = (host: string): ClusterConfig => ({
  ...withNodes(() => ({ fence: [{ name: 'self', self: true, devices: [] }] })),
  watchdog,
  quorum: { ...BASE.quorum, twoNode: false, expectedVotes: 3, witness: { host, port: 694, votes: 1 } },
});

test.each<[string, ClusterConfig, ClusterConfig]>([
  ['cluster name', BASE, { ...BASE, name: 'other' }],
  ['picket node add', BASE, changed({ nodes: 3 })],
  ['lose contact', BASE, withNodes(({ addresses }) => ({ addresses: addresses.toReversed() }))],
  [
    'lose contact',
    BASE,
    withNodes(({ addresses }) => ({ addresses: addresses.map((one) => ({ ...one, port: 1 })) })),
  ],
  [
    'keepalive="0.5s" warntime="2s" deadtime="30s"',
    BASE,
    changed({ heartbeat: { keepalive: 6_000, deadtime: 30_000 } }),
  ],
  [
    'keepalive="0.1s" warntime="2s" deadtime="5s"',
    BASE,
    changed({ heartbeat: { keepalive: 100, deadtime: 600 } }),
  ],
  ['restart_hold', BASE, changed({ heartbeat: { restartHold: 0, fastDeath: true } })],
  ['2 of 5 votes', BASE, changed({ quorum: { twoNode: false, expectedVotes: 5 } })],
  ['remove that method', withNodes(() => ({ fence: [{ name: 'self', self: true, devices: [] }] })), BASE],
  ['different witnesses', selfFenced('10.0.0.8'), selfFenced('10.0.0.9')],
  ['armed watchdog', { ...BASE, watchdog }, changed({ heartbeat: { keepalive: 1_500 } })],
])('an unsafe combination of old and new settings is refused: %s', (text, running, next) => {
  expect(mixedObjections(running, next, [0, 1])).toEqual([expect.stringContaining(text)]);
});

test('a change waits for a restarting daemon that a new view has omitted', async () => {
  const world = await runningCluster({ ...PAIR, nodes: 3 });
  const next = changed({ nodes: 3, heartbeat: { deadtime: 8_000 } });
  world.apply({ kind: 'restart-daemon', node: 2 });
  await world.run(1_400);
  world.apply({ kind: 'restart-daemon', node: 3 });
  await world.until('node3 is held outside the view', () => statusOf(world, 1).view?.members.length === 2);
  expect(await operate(world, [applies(1, next)])).toMatchObject([{ state: 'done' }]);
  expectSettings(world, 2, 8_000);
});
