/** A self-fencing pair with a witness gets a third node, and loses it again. */
import { expect, test } from 'vitest';
import type { ClusterConfig } from '#src/config/model.ts';
import { configText } from '#src/sim/daemon-run.ts';
import { isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { operate } from './steps.ts';

const ALL = [1, 2, 3];
const PAIR = [1, 2];
const operation = { kind: 'node-change', command: 'node', who: 'root', pid: 1, startTicks: 0 } as const;

function configOf(ids: readonly number[]): ClusterConfig {
  const witness = { host: '10.0.0.250', port: 694, votes: 1, optional: true } as const;
  const config = clusterConfig({
    nodes: 3,
    services: [{ name: 'a' }, { name: 'b' }],
    heartbeat: { deadtime: 10_000, restartHold: 9_750 },
    quorum: { expectedVotes: ids.length + 1, witness },
  });
  const nodes = config.nodes
    .filter(({ id }) => ids.includes(id))
    .map((node) => ({ ...node, fence: [...node.fence, { name: 'self', devices: [], self: true as const }] }));
  return { ...config, nodes, watchdog: { device: '/dev/watchdog', timeout: 5_000, lease: 8_000 } };
}

/** These checkers count the votes of three nodes, even after a removal. S1 and S2 still apply. */
const VOTE_RULES = ['S3', 'L2', 'L3'];

async function threeNodes(ignored: readonly string[] = []): Promise<World> {
  const world = createWorldFrom(configOf(ALL), 1, undefined, { ignored });
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  await world.run(5_000);
  return world;
}

/** The operator is killed after `steps` steps. The first one stores the file, and each further one restarts a daemon. */
async function changeTo(world: World, ids: readonly number[], steps?: number): Promise<void> {
  const command = { text: configText(configOf(ids)), who: 'root', why: '', operation };
  expect(
    await operate(world, [{ at: 2, request: ({ rolling }) => rolling.applyConfig(command) }], steps),
  ).toMatchObject([{ state: steps === undefined ? 'done' : 'progress' }]);
}

async function leave(world: World, node: number): Promise<void> {
  world.apply({ kind: 'leave', node });
  await world.until('the node has left', () => world.host(node).daemon === undefined);
}

/** Returns a check that the pair has kept its power, its quorum and its services since this call. */
function watchPair(world: World): () => Promise<void> {
  const state = () => ({
    losses: PAIR.map((id) => world.host(id).losses),
    lapses: world.events.filter(({ who, text }) => who !== 'node3' && text.startsWith('quorum.lost')),
    services: statusOf(world, 1).services.map(({ state, owner, since }) => ({ state, owner, since })),
  });
  const before = state();
  return async () => {
    await world.run(40_000);
    expect(state()).toEqual(before);
  };
}

function pullCords(world: World, node: number): void {
  world.apply({ kind: 'device', node, mode: 'shares-power' });
  world.apply({ kind: 'power-off', node });
}

test.each([true, false])('the empty node loses its power (witness running: %s)', async (up) => {
  const world = await threeNodes();
  const undisturbed = watchPair(world);
  world.apply({ kind: 'witness', up });
  await undisturbed();
  pullCords(world, 3);
  await undisturbed();
  expect(statusOf(world, 1).nodes[2]?.standing).toBe('fenced');
});

test('the switch restarts, and only the pair has a direct cable', async () => {
  const world = await threeNodes();
  const undisturbed = watchPair(world);
  const connect = (up: boolean): void => {
    world.network.heal();
    for (const id of PAIR) world.network.cut(id, 3, up ? { link: 1 } : {});
    if (!up) world.network.cut(1, 2, { link: 0 });
    world.apply({ kind: 'witness', up });
    for (const node of ALL) for (const by of ALL) world.apply({ kind: 'device-path', node, by, up });
  };
  connect(false);
  await undisturbed();
  connect(true);
  await undisturbed();
  await world.until('node3 has rejoined', () => isWhole(world));
});

test('without the witness, the node is removed and added again, with a pause after each step', async () => {
  const world = await threeNodes();
  const undisturbed = watchPair(world);
  world.apply({ kind: 'witness', up: false });
  await leave(world, 3);
  for (const ids of [PAIR, ALL])
    for (const steps of [1, 1, 1, undefined]) {
      await undisturbed();
      await changeTo(world, ids, steps);
    }
  world.apply({ kind: 'start-daemon', node: 3 });
  await undisturbed();
  expect(isWhole(world)).toBe(true);
});

test.each(PAIR)('after the removal, the pair survives the pulled cords of node %i', async (node) => {
  const world = await threeNodes(VOTE_RULES);
  await leave(world, 3);
  await changeTo(world, PAIR);
  await world.run(20_000);
  pullCords(world, node);
  const isTakenOver = () => world.config.services.every(({ id }) => `${world.where(id)}` === `${3 - node}`);
  await world.until('the failover', isTakenOver, 60_000);
});

test.each([
  { change: 'addition', node: 3, alone: 2 },
  { change: 'removal', node: 3, alone: 1 },
  { change: 'removal', node: 1, alone: 2 },
])('nothing runs twice if node $node is started during its $change, and the pair splits', async (row) => {
  const { change, node, alone } = row;
  const world = await threeNodes(VOTE_RULES);
  const without = (one: number) => ALL.filter((id) => id !== one);
  await leave(world, node);
  if (change === 'addition') await changeTo(world, without(node));
  await changeTo(world, change === 'addition' ? ALL : without(node), 2);
  await world.run(20_000);
  // The lone node still counts two nodes, or already does, so the witness gives it a majority.
  for (const id of ALL) world.apply({ kind: 'device', node: id, mode: 'fails' });
  for (const id of without(alone)) world.apply({ kind: 'witness', node: id, up: false });
  world.apply({ kind: 'start-daemon', node });
  world.apply({ kind: 'split', groups: [[alone], without(alone)] });
  await world.run(150_000);
  for (const { id } of world.config.services) expect(world.where(id)).toEqual([alone]);
});

test('a node that returns during its removal and becomes the coordinator relies on no timeout', async () => {
  const world = await threeNodes(VOTE_RULES);
  await leave(world, 1);
  await changeTo(world, [2, 3], 1);
  world.apply({ kind: 'start-daemon', node: 1 });
  await world.until('node1 has rejoined', () => isWhole(world));
  for (const node of ALL) world.apply({ kind: 'device', node, mode: 'fails' });
  world.apply({ kind: 'split', groups: [[2], [1, 3]] });
  await world.run(60_000);
  const { view, nodes } = statusOf(world, 1);
  expect([view?.coordinator, nodes[1]?.standing]).toEqual(['node1', 'lost']);
});
