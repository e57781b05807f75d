/** Which nodes Picket powers on after a power loss, and the remedies for a node that has power but does not join. */
import { describe, expect, test } from 'vitest';
import { asked, isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { sample } from '#test/runner/full-length.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { AS_IN_THE_GUIDE, type Wiring } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';
import { createWorldFrom } from '#test/simulator/world.ts';

const BOOT_MS = 20_000;

async function runningPair(wiring: Partial<Wiring> = {}): Promise<Pair> {
  const pair = createPair({ ...AS_IN_THE_GUIDE, ...wiring }, 1);
  await pair.start();
  for (const node of [1, 2]) pair.setBootTime(node, BOOT_MS);
  return pair;
}

async function apply({ world, run }: Pair, ...actions: readonly Action[]): Promise<void> {
  for (const action of actions) {
    world.apply(action);
    await run(25_000);
  }
}

const guests = ({ world }: Pair): readonly (number | undefined)[] =>
  world.config.services.map(({ id }) => world.where(id)[0]);
const allRun = (pair: Pair): Promise<void> =>
  pair.until('the guests to start', () => !guests(pair).includes(undefined), 120_000);
const waitOf = ({ world }: Pair, code: string) =>
  statusOf(world, 1).conditions?.find((one) => one.code === code);

async function blackOut(pair: Pair): Promise<void> {
  for (const host of pair.world.hosts) host.powerOff();
  pair.world.host(1).powerOn();
  await pair.run(BOOT_MS + 35_000);
}

describe.each([false, true])('with a witness: %s', (witness) => {
  test.each<[string, readonly Action[]]>([
    ['picket fence --off', [{ kind: 'fence', node: 1, target: 2, action: 'off' }]],
    ['a clean stop', [{ kind: 'leave', node: 2 }]],
    ['standby', [{ kind: 'standby', node: 1, on: true, target: 2 }]],
    [
      'picket confirm-down',
      [
        { kind: 'device', node: 2, mode: 'fails' },
        { kind: 'power-off', node: 2 },
        { kind: 'confirm-down', node: 1, target: 2 },
        { kind: 'device', node: 2, mode: 'ok' },
      ],
    ],
  ])('a node stays off after %s, through two blackouts', async (_, actions) => {
    const pair = await runningPair({ witness });
    await apply(pair, ...actions);
    await blackOut(pair);
    await blackOut(pair);
    expect(pair.world.power.powerCommands).not.toContain('on node2');
  });
});

test('a guest that lacks memory gets its node back once the BMC has power', async () => {
  const pair = await runningPair({ witness: true, watchdog: 'fallback' });
  const { world } = pair;
  world.apply({ kind: 'memory', node: 1, mebibytes: 5_000 });
  await apply(pair, { kind: 'device', node: 2, mode: 'fails' }, { kind: 'power-off', node: 2 });
  await pair.until('the timeout', () => statusOf(world, 1).nodes[1]?.standing === 'fenced', 60_000);
  expect(guests(pair)).toEqual([1, undefined]);
  world.apply({ kind: 'device', node: 2, mode: 'ok' });
  await allRun(pair);
  expect(guests(pair)).toEqual([1, 2]);
});

test('a host whose cords are plugged in long after its fence is not reset during its boot', async () => {
  const pair = await runningPair({ witness: true, watchdog: 'fallback' });
  const { world } = pair;
  world.apply({ kind: 'memory', node: 1, mebibytes: 5_000 });
  await apply(pair, { kind: 'device', node: 2, mode: 'shares-power' }, { kind: 'power-off', node: 2 });
  await world.run(420_000);
  pair.setBootTime(2, 90_000);
  world.apply({ kind: 'power-on', node: 2 });
  await allRun(pair);
  expect(world.host(2).losses).toBe(1);
});

test.each([
  { bmc: 'fails', isOn: false },
  { bmc: 'ok', isOn: true },
] as const)(
  'a startup fence restores a node that has left only if it had power: %o',
  async ({ bmc, isOn }) => {
    const pair = await runningPair({ witness: true, watchdog: 'bmc' });
    const { world } = pair;
    // A node that leaves under the two-node rule could return without a vote, so the witness cannot confirm its departure.
    pair.lan.set('witness', 'down');
    await world.run(30_000);
    await apply(pair, { kind: 'leave', node: 2 }, { kind: 'power-off', node: 2 });
    pair.lan.set('witness', 'forwarding');
    pair.setBootTime(2, 3_600_000);
    world.apply({ kind: 'device', node: 2, mode: bmc });
    if (isOn) world.apply({ kind: 'power-on', node: 2 });
    world.apply({ kind: 'reset', node: 1 });
    await world.run(450_000);
    world.apply({ kind: 'device', node: 2, mode: 'ok' });
    await pair.until('the fence', () => statusOf(world, 1).nodes[1]?.standing === 'fenced', 180_000);
    await world.run(10_000);
    expect(world.host(2).powered).toBe(isOn);
  },
);

test.each(sample([1, 3], 2))(
  'node %i powers on two nodes, and spares the one that boots more slowly',
  async (survivor) => {
    const world = createWorldFrom(clusterConfig({ nodes: 3, services: [{ name: 'a' }] }), 1, undefined, {
      bootTime: (node) => (node === 2 ? 120_000 : BOOT_MS),
    });
    for (const host of world.hosts) host.powerOn();
    await world.until('all nodes to join', () => isWhole(world), 600_000);
    const losses = world.host(2).losses;
    for (const host of world.hosts) if (host.id !== survivor) host.powerOff();
    await world.until('all nodes to return', () => isWhole(world), 600_000);
    expect(world.host(2).losses).toBe(losses + 1);
  },
);

test('picket fence --off applies to a repeated fence that is failing', async () => {
  const pair = await runningPair();
  const { world } = pair;
  // Node 2 boots without joining, and then loses its DRBD links and its BMC.
  await apply(pair, { kind: 'key', node: 2, file: 'other-cluster' }, { kind: 'power-off', node: 2 });
  await world.run(60_000);
  await apply(pair, { kind: 'device', node: 2, mode: 'does-nothing' }, { kind: 'isolate', node: 2 });
  await world.run(60_000);
  await apply(pair, { kind: 'device', node: 2, mode: 'fails' });
  const answer = await asked(world, world.host(1).daemon?.fence({ node: 'node2', action: 'off' }));
  expect(answer).toMatchObject({ code: 'FAIL', message: expect.stringContaining('retrying') });
  world.apply({ kind: 'device', node: 2, mode: 'ok' });
  await world.run(150_000);
  expect(world.host(2).powered).toBe(false);
});

describe('picket shutdown', () => {
  async function shutDownAndBoot(pair: Pair, whileOff = (): void => {}): Promise<void> {
    const { world } = pair;
    world.apply({ kind: 'shutdown', node: 1, poweroff: true, within: 20_000 });
    await pair.until('the power-off', () => world.hosts.every(({ powered }) => !powered), 120_000);
    whileOff();
    world.powerOnAll();
    await allRun(pair);
  }

  test('a guest whose stop failed starts after the boot', async () => {
    const pair = await runningPair();
    const stops = (manner: 'fail' | 'ok'): void =>
      void pair.world.apply({
        kind: 'behave',
        service: 'service:guest2',
        node: 2,
        operation: 'stop',
        manner,
      });
    stops('fail');
    await shutDownAndBoot(pair, () => stops('ok'));
    expect(guests(pair)).toEqual([1, 2]);
  });

  test('guests return to their nodes although the memory for guests has shrunk', async () => {
    const pair = await runningPair();
    for (const node of [1, 2]) await apply(pair, { kind: 'memory', node, mebibytes: 4_000 });
    await shutDownAndBoot(pair);
    expect(guests(pair)).toEqual([1, 2]);
  });
});

test('a node hangs while its peer reboots: the plan warns, and an operator fences it', async () => {
  const pair = await runningPair();
  const { world } = pair;
  const plan = await asked(world, world.host(1).daemon?.reboots.all({ who: 'root', dryRun: true }));
  expect(plan.warnings.join()).toContain('If the remaining node hangs');
  world.apply({ kind: 'reboot', node: 2, target: 1 });
  await pair.until('the reboot', () => world.host(1).losses > 0, 60_000);
  world.apply({ kind: 'pause', node: 2, ms: 3_600_000 });
  await pair.run(BOOT_MS + 30_000);
  expect(waitOf(pair, 'view.missing-nodes')?.steps).toContainEqual(
    expect.objectContaining({ command: ['picket', 'fence', 'node2'] }),
  );
  expect(
    statusOf(world, 1)
      .waits.map(({ what }) => what)
      .join(),
  ).not.toContain('node1 is rebooting');
  const fence = world.host(1).daemon?.fence({ node: 'node2', action: 'reboot' });
  expect(await asked(world, fence)).toMatchObject({ code: 'SUCCESS' });
  await allRun(pair);
  expect(statusOf(world, 1).lastFailover).toMatchObject({ node: 'node2', asked: true });
});

test('status shows until when a booting host is spared, and picket fence ends that wait', async () => {
  const pair = await runningPair({ witness: true });
  const { world } = pair;
  pair.setBootTime(2, 3_600_000);
  for (const host of world.hosts) host.powerOff();
  world.powerOnAll();
  await pair.run(BOOT_MS + 60_000);
  const left = (waitOf(pair, 'fence.booting')?.until ?? 0) - statusOf(world, 1).at;
  expect(Math.round(left / 10_000)).toBe(30);
  const fence = world.host(1).daemon?.fence({ node: 'node2', action: 'reboot' });
  expect(await asked(world, fence, 10_000)).toMatchObject({ code: 'SUCCESS' });
  expect(world.host(2).losses).toBe(2);
});

describe('picket drbd use-data --all', () => {
  const useAll = ({ world }: Pair, more: { node?: string; confirmDown?: boolean } = {}) =>
    asked(world, world.host(1).daemon?.drbd.useAllData({ node: 'node1', who: 'root', ...more }));

  test('status gives the facts, and a silent BMC needs the confirmation', async () => {
    const pair = await runningPair();
    const { world } = pair;
    await pair.run(60_000);
    world.apply({ kind: 'device', node: 2, mode: 'fails' });
    await blackOut(pair);
    expect(waitOf(pair, 'drbd.undecided')?.cause).toMatch(
      /^guest1: last used on node1, last seen in sync at .* UTC \(anything that node2 wrote .*; guest2: last used on node2/,
    );
    expect(await useAll(pair, { node: 'node2' })).toMatchObject({ code: 'INVAL' });
    expect(await useAll(pair)).toMatchObject({
      code: 'FAIL',
      message: expect.stringContaining('--confirm-down'),
    });
    expect(guests(pair)).toEqual([undefined, undefined]);
    world.apply({
      kind: 'follow-advice',
      node: 1,
      command: 'picket drbd use-data --all node1 --confirm-down',
    });
    await allRun(pair);
    world.host(2).powerOn();
    await pair.run(BOOT_MS + 10_000);
    expect(statusOf(world, 1).lastFailover).toMatchObject({ node: 'node2', confirmed: true });
  });

  test('does not accept the earlier proof while a repeated fence fails', async () => {
    const pair = await runningPair();
    const { world } = pair;
    pair.setBootTime(2, 3_600_000);
    await blackOut(pair);
    const fence: Action = { kind: 'fence', node: 1, target: 2, action: 'reboot' };
    await apply(pair, fence, { kind: 'device', node: 2, mode: 'does-nothing' }, fence);
    await apply(pair, { kind: 'device', node: 2, mode: 'fails' });
    const choice = world.host(1).daemon?.drbd.useData({ resource: 'guest1', node: 'node1', who: 'root' });
    expect((await asked(world, choice)).message).toContain('node2 may be powered on');
    expect((await useAll(pair)).message).toContain('--confirm-down');
    expect(waitOf(pair, 'drbd.undecided')?.steps?.map(({ command }) => command.at(-1))).toEqual([
      '--confirm-down',
    ]);
    world.host(2).powerOff();
    expect(await useAll(pair, { confirmDown: true })).toMatchObject({ code: 'SUCCESS' });
    await allRun(pair);
  });

  test('refuses to confirm a peer that has power, and has nothing to do in a healthy cluster', async () => {
    const pair = await runningPair();
    expect(await useAll(pair)).toMatchObject({ code: 'FAIL', message: expect.stringContaining('no disk') });
    pair.setBootTime(2, 3_600_000);
    await blackOut(pair);
    expect(waitOf(pair, 'drbd.undecided')).toBeUndefined();
    const refusal = await useAll(pair, { confirmDown: true });
    expect(refusal).toMatchObject({ code: 'INVAL', message: expect.stringContaining('is powered on') });
  });
});
