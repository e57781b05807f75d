/** A host keeps what it runs while a majority of the hosts acknowledges it, with or without their daemons. */
import { expect, test } from 'vitest';
import { statusOf } from '#test/cluster/support/cluster.ts';
import { pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { pullCords, setCable } from '#test/simulator/pair/faults.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

async function started(generate = pairXml) {
  const pair = createPair(RECOMMENDED, 1, { generate });
  const client = await pair.start();
  return {
    ...pair,
    guests: () => client.guests().map(({ servedBy, boots }) => `node ${servedBy}, ${boots} boots`),
    losses: () => pair.world.hosts.map(({ losses }) => losses),
  };
}

const kill = (node: number) => (pair: Pair) => pair.world.host(node).killDaemon();
const hang = (node: number) => (pair: Pair) => pair.world.host(node).stopDaemon(90_000);
const readOnly = (node: number) => (pair: Pair) =>
  pair.world.apply({ kind: 'disk', node, mode: 'read-only' });

test.each([
  ['one daemon has exited', [kill(1)], 30_000],
  ['one daemon exits at the same time', [kill(2)], 0],
  ['one daemon hangs', [hang(2)], 30_000],
  ['both daemons have exited', [kill(1), kill(2)], 30_000],
  ['both daemons hang at the same time', [hang(1), hang(2)], 0],
  ['one daemon has exited, and the other cannot write', [kill(1), readOnly(2)], 30_000],
])('no guest notices that the witness fails if %s', async (_, faults, after) => {
  const pair = await started();
  for (const fault of faults) fault(pair);
  await pair.run(after);
  pair.lan.set('witness', 'down');
  await pair.run(55_000);
  expect([pair.losses(), pair.guests()]).toEqual([
    [0, 0],
    ['node 1, 0 boots', 'node 2, 0 boots'],
  ]);
});

test('the keepers acknowledge each other if udpport is the highest port', async () => {
  const pair = await started((wiring) => pairXml(wiring).replace('<heartbeat', '$& udpport="65535"'));
  for (const node of [1, 2]) kill(node)(pair);
  pair.lan.set('witness', 'down');
  await pair.run(55_000);
  expect(pair.losses()).toEqual([0, 0]);
});

test.each([
  ['without a daemon', kill(1)],
  ['with a read-only system disk', readOnly(1)],
])('a host %s is not reset when the peer that has the vote dies', async (_, fault) => {
  const pair = await started();
  fault(pair);
  await pair.run(30_000);
  expect(statusOf(pair.world, 2).witness?.holders).toEqual(['node2']);
  pullCords(pair, 2);
  await pair.run(90_000);
  expect([pair.losses(), pair.world.where('service:guest1')]).toEqual([[0, 1], [1]]);
});

test.each([0, 30_000])('the keeper replaces a feeder that dies %i ms after the daemon', async (after) => {
  const pair = await started();
  for (const node of [1, 2]) kill(node)(pair);
  await pair.run(after);
  pair.world.host(1).killFeeder();
  await pair.run(30_000);
  expect(pair.losses()).toEqual([0, 0]);
});

test('the witness stops acknowledging a host that its peer is fencing by timeout', async () => {
  const pair = await started();
  kill(1)(pair);
  await pair.run(30_000);
  pair.lan.set('bmc1', 'down');
  setCable(pair, 'no-carrier');
  pair.world.network.cut(1, 2);
  await pair.run(45_000);
  expect(pair.guests()).toEqual(['node 2, 1 boots', 'node 2, 0 boots']);
});

test('a fence by timeout waits for the leases that the keeper has granted', async () => {
  const pair = await started();
  pair.world.host(1).stopDaemon(60_000);
  pair.lan.set('host2', 'down');
  pair.lan.set('bmc2', 'down');
  await pair.run(59_900);
  expect(pair.losses()).toEqual([0, 0]);
  setCable(pair, 'no-carrier');
  await pair.run(45_000);
  expect(pair.guests()).toEqual(['node 1, 0 boots', 'node 1, 1 boots']);
});
