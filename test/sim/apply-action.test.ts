/** Every action changes the simulated cluster, and is counted only if it changed something. */
import { describe, expect, test } from 'vitest';
import { decode } from '#src/membership/ledger-store.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import { asked, eventsOf, isWhole, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import type { Action } from '#test/simulator/actions/action.ts';
import type { World } from '#test/simulator/world-type.ts';

const THREE = { nodes: 3, services: [{ name: 'a' }] };
const A = 'service:a';

const passes = (world: World, from: number, to: number, link = 0): boolean =>
  world.network.passes(from, to, link);

/** Each action with the condition that holds right after it. The service runs on node 1. */
const IMMEDIATE: readonly (readonly [Action, (world: World) => boolean])[] = [
  [{ kind: 'power-off', node: 1 }, (world) => !world.host(1).powered && world.where(A).length === 0],
  [{ kind: 'reset', node: 1 }, (world) => world.host(1).powered && !world.host(1).hasDaemon],
  [
    { kind: 'kill-daemon', node: 1, restart: false },
    (world) => !world.host(1).hasDaemon && world.where(A).includes(1),
  ],
  [{ kind: 'pause', node: 1, ms: 1_000 }, (world) => world.host(1).paused],
  [{ kind: 'stop-daemon', node: 1, ms: 1_000 }, (world) => world.host(1).still && !world.host(1).paused],
  [{ kind: 'cut', from: 1, to: 2, oneWay: true }, (world) => !passes(world, 1, 2) && passes(world, 2, 1)],
  [
    { kind: 'cut', from: 1, to: 2, oneWay: false, link: 1 },
    (world) => passes(world, 1, 2) && !passes(world, 2, 1, 1),
  ],
  [
    { kind: 'isolate', node: 3 },
    (world) => !passes(world, 3, 1) && !passes(world, 2, 3) && passes(world, 1, 2),
  ],
  [{ kind: 'split', groups: [[1, 2]] }, (world) => passes(world, 1, 2) && !passes(world, 1, 3)],
  [{ kind: 'disk', node: 2, mode: 'full' }, (world) => world.host(2).disk.room < Infinity],
  [{ kind: 'corrupt', node: 2 }, (world) => world.host(2).disk.damaged.has(LEDGER)],
  [{ kind: 'crash', service: A }, (world) => world.where(A).length === 0],
  [{ kind: 'device', node: 2, mode: 'hangs' }, (world) => world.power.mode(2) === 'hangs'],
];

describe('an action', () => {
  test.each(IMMEDIATE)('%o', async (what, holds) => {
    const world = await runningCluster(THREE);
    expect(world.where(A)).toEqual([1]);
    world.apply(what);
    expect(holds(world)).toBe(true);
    expect([...world.faults]).toEqual([[what.kind, 1]]);
  });

  test.each<Action>([
    { kind: 'power-on', node: 1 },
    { kind: 'start-daemon', node: 1 },
    { kind: 'heal' },
    { kind: 'loss', lost: 0, doubled: 0, late: 0 },
    { kind: 'device', node: 1, mode: 'ok' },
    { kind: 'device-path', node: 1, by: 2, up: true },
    { kind: 'disk', node: 1, mode: 'ok' },
    { kind: 'behave', service: A, node: 1, operation: 'stop', manner: 'ok' },
    { kind: 'clock', node: 1, by: 0 },
    { kind: 'confirm-down', node: 1, target: 2 },
    { kind: 'witness', up: false },
    { kind: 'ping-target', up: false },
    { kind: 'tear', node: 1 },
  ])('%o is not counted if it changes nothing', async (what) => {
    const world = await runningCluster(THREE);
    world.apply(what);
    expect([...world.faults]).toEqual([]);
  });
});

describe('a stalled host', () => {
  test('is only late if the stall is shorter than deadtime', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'pause', node: 3, ms: 3_500 });
    await world.run(10_000);
    expect(eventsOf(world, 1).map(({ name, node }) => `${name} ${node}`)).toContain('peer.late node3');
    expect(isWhole(world)).toBe(true);
    expect(world.counts.fences).toBe(0);
  });

  test('stalls its services too, so a start in progress completes later', async () => {
    const world = await runningCluster(THREE);
    const disable = asked(world, world.host(1).daemon?.service({ verb: 'disable', service: 'a' }));
    await disable;
    void world.host(1).daemon?.service({ verb: 'enable', service: 'a' });
    await world.until('it starts', () => world.services.starts.length === 2);
    world.apply({ kind: 'pause', node: 1, ms: 3_000 });
    await world.run(2_500);
    expect(world.where(A)).toEqual([]);
    await world.until('it runs', () => world.where(A).length === 1, 2_000);
  });

  test('does not resume after it is powered off', async () => {
    const world = await runningCluster(THREE);
    world.power.setMode(3, 'fails');
    world.apply({ kind: 'pause', node: 3, ms: 3_000 });
    world.apply({ kind: 'power-off', node: 3 });
    await world.run(5_000);
    expect(world.host(3).paused).toBe(false);
    expect(world.host(3).hasDaemon).toBe(false);
  });
});

describe('disks', () => {
  test('keep part of a torn write, and the node continues with an empty ledger', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'tear', node: 3 });
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: A });
    for (let step = 0; step < 1_000 && !world.host(3).disk.isWriting(LEDGER); step++) await world.run(0.2);
    world.apply({ kind: 'power-off', node: 3 });
    const torn = world.host(3).disk.files.get(LEDGER)?.safe;
    expect(torn === undefined ? undefined : decode(torn)).toBeUndefined();
    expect(world.faults.get('tear')).toBe(1);
    world.apply({ kind: 'power-on', node: 3 });
    await world.until('all are members again', () => isWhole(world));
    expect(statusOf(world, 3).warnings.join()).toContain('was corrupt');
  });

  test('complete their pending writes when a hang ends', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'disk', node: 3, mode: 'hangs' });
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: A });
    await world.run(1_000);
    const before = world.host(3).disk.files.get(LEDGER)?.safe;
    world.apply({ kind: 'disk', node: 3, mode: 'ok' });
    expect(world.host(3).disk.files.get(LEDGER)?.safe).not.toBe(before);
  });
});

describe('intruders', () => {
  test('cannot change anything with replayed or forged datagrams', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'reset', node: 3 });
    await world.repair();
    const lines = eventsOf(world, 1).length;
    for (const node of [1, 2, 3]) {
      world.apply({ kind: 'replay', node });
      world.apply({ kind: 'unauthenticated-peer', node });
    }
    await world.run(10_000);
    expect(world.faults.get('replay')).toBe(3);
    expect(world.faults.get('unauthenticated-peer')).toBe(3);
    expect(eventsOf(world, 1)).toHaveLength(lines);
  });

  test('cannot revive a powered-off node by replaying its datagrams', async () => {
    const world = await runningCluster({ ...THREE, unfenced: [3], fencing: { allowNone: true } });
    world.apply({ kind: 'power-off', node: 3 });
    await world.until('it is dead', () => statusOf(world, 1).nodes[2]?.peer === 'dead');
    world.apply({ kind: 'replay', node: 3 });
    await world.run(5_000);
    expect(statusOf(world, 1).nodes[2]?.peer).toBe('dead');
  });
});

describe('fence devices', () => {
  test('that share power with their host do not respond when it loses power', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'device', node: 3, mode: 'shares-power' });
    world.apply({ kind: 'power-off', node: 3 });
    await world.run(30_000);
    expect(statusOf(world, 1).nodes[2]?.standing).toBe('lost');
    world.apply({ kind: 'confirm-down', node: 1, target: 3 });
    // The device is queried first, and does not respond.
    await world.until('it is recorded', () => statusOf(world, 1).nodes[2]?.standing === 'fenced', 15_000);
  });

  test('execute a command even if its sender has died', async () => {
    const world = await runningCluster(THREE);
    world.apply({ kind: 'fence', node: 2, target: 3, action: 'off' });
    await world.until('it is fenced', () => world.power.powerCommands.length > 0);
    await world.until(
      'the command is sent',
      () => world.power.isSwitching(3) || !world.host(3).powered,
      1_000,
    );
    for (const node of [1, 2]) world.apply({ kind: 'power-off', node });
    await world.run(1_000);
    expect(world.host(3).powered).toBe(false);
  });
});

test('the log of a run lists daemon events and actual state changes in order', async () => {
  const world = await runningCluster(THREE);
  world.apply({ kind: 'power-off', node: 1 });
  await world.until('it runs elsewhere', () => world.where(A).length === 1);
  const lines = world.events.map(({ who, text }) => `${who} ${text.split(':')[0]}`);
  const order = [
    'world node1 loses power',
    'node2 peer.dead node1 is dead',
    'node2 node.fenced node1 is confirmed off',
    'node2 service.starting service',
  ].map((line) => lines.lastIndexOf(line));
  expect(order).toEqual(order.toSorted((a, b) => a - b));
  expect(order).not.toContain(-1);
  expect(world.events.findLast(({ who }) => who === 'world')?.text).toMatch(
    /^service:a is active on node[23]$/,
  );
  expect(world.counts).toMatchObject({ starts: 2, failovers: 1 });
});
