/** What the reference pair reports while a cable is pulled. */
import { expect, onTestFinished, test } from 'vitest';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { hasCode } from '#src/conditions/catalog.ts';
import type { Condition } from '#src/conditions/types.ts';
import { nodeSentences } from '#src/views/status/nodes.ts';
import { readinessImpact, readinessProblems } from '#src/views/status/readiness.ts';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { AS_IN_THE_GUIDE, CABLE, NODES } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

async function startedPair(): Promise<Pair> {
  const pair = createPair(AS_IN_THE_GUIDE, 1);
  onTestFinished(() => pair.world.end());
  await pair.start();
  return pair;
}

function pullReplicationCable({ world }: Pair): void {
  for (const node of NODES) world.apply({ kind: 'interface', node, link: CABLE, mode: 'no-carrier' });
}

function conditions({ world }: Pair, node: number): readonly Condition[] {
  return statusOf(world, node).conditions ?? [];
}

test('suspended I/O is not said to wait for a fence while the peer outdates its copy', async () => {
  const pair = await startedPair();
  const suspended = () => conditions(pair, 1).find((one) => hasCode(one, 'drbd.suspended'));
  pullReplicationCable(pair);
  await pair.until('the suspension', () => suspended() !== undefined, 10_000);
  expect(nodeSentences(statusOf(pair.world, 1), palette())[0]?.[1]?.text).toBe(
    'member, cable DOWN (no carrier)',
  );
  expect(suspended()?.ends?.[0]?.text).toContain('has outdated its copy');
  expect(JSON.stringify(suspended())).not.toContain('fenced');
});

test.each(NODES)('the critical warning about node %i ends with the migration of its guest', async (node) => {
  const pair = await startedPair();
  const peer = 3 - node;
  const codes = () => conditions(pair, peer).map(({ code }) => code);
  const status = () => statusOf(pair.world, peer);
  pair.lan.set(`host${node}`, 'down');
  await pair.run(3_000);
  expect(codes()).toContain('guest.cut-off');
  const hasMigrated = () => status().services.every(({ owner }) => owner === status().node);
  await pair.world.until('the guest has migrated', hasMigrated, 30_000);
  expect(codes()).not.toContain('guest.cut-off');
  expect(codes()).toContain('network.down');
  // The header does not repeat the cause and the fix of that warning.
  expect(readinessProblems(status())).toEqual([]);
  expect(readinessImpact(status())).toContainEqual(
    expect.stringMatching(/without a network: a guest network is down on \w+$/),
  );
});

test('use-data is suggested only while the node with the newer data is missing', async () => {
  const pair = await startedPair();
  const { world } = pair;
  world.host(2).powerOff();
  await pair.run(30_000);
  world.apply({ kind: 'cut', from: 1, to: 2, oneWay: false, link: CABLE });
  world.apply({ kind: 'power-on', node: 2 });
  await pair.until('node 2 to rejoin', () => statusOf(world, 1).view?.members.length === 2, 240_000);
  await pair.run(20_000);
  for (const node of NODES) {
    expect(JSON.stringify(statusOf(world, node).readiness)).toContain('DRBD must connect first');
    expect(JSON.stringify(statusOf(world, node))).not.toContain('use-data');
  }
  world.host(1).powerOff();
  await pair.until('the advice', () => JSON.stringify(statusOf(world, 2)).includes('use-data'), 60_000);
});

test.each([[[1]], [[1, 2]]])(
  'no link is called fine after nodes %j have lost the LAN as well',
  async (nodes) => {
    const pair = await startedPair();
    const texts = () =>
      NODES.flatMap((node) => conditions(pair, node).flatMap(({ link, text }) => (link ? text : [])));
    pullReplicationCable(pair);
    await pair.run(20_000);
    expect(texts()).toEqual([expect.stringContaining('is fine'), expect.stringContaining('is fine')]);
    for (const node of nodes) pair.lan.set(`host${node}`, 'down');
    await pair.run(6_000);
    expect(texts()).not.toEqual([]);
    expect(texts().join()).not.toContain('is fine');
  },
);
