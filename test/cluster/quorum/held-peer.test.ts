/** A second fault on the recommended pair, while one host is held because its system disk is read-only. */
import { expect, test } from 'vitest';
import { statusOf } from '#test/cluster/support/cluster.ts';
import type { Client } from '#test/simulator/pair/client.ts';
import { RECOMMENDED } from '#test/simulator/pair/config.ts';
import { setCable } from '#test/simulator/pair/faults.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';
import { PORTS } from '#test/simulator/pair/switch.ts';

const UNAFFECTED = ['node 1, 0 boots', 'node 2, 0 boots'];

async function holdNode1(ms = 30_000): Promise<Pair & { readonly client: Client }> {
  const pair = createPair(RECOMMENDED, 1);
  const client = await pair.start();
  pair.world.apply({ kind: 'disk', node: 1, mode: 'read-only' });
  await pair.run(ms);
  return { ...pair, client };
}

function guestsOf(client: Client): readonly string[] {
  return client.guests().map(({ servedBy, boots }) => `node ${servedBy}, ${boots} boots`);
}

test.each([0, 30_000])('all guests keep running if the witness fails %i ms later', async (ms) => {
  const { world, lan, run, client } = await holdNode1(ms);
  lan.set('witness', 'down');
  await run(60_000);
  expect(JSON.stringify(statusOf(world, 2))).toContain('the services on this node keep running');
  world.apply({ kind: 'disk', node: 1, mode: 'ok' });
  await run(30_000);
  expect(guestsOf(client)).toEqual(UNAFFECTED);
  expect(statusOf(world, 2).nodes[0]?.standing).toBe('member');
});

test('no guest reboots if the switch restarts, and the port of the held node returns last', async () => {
  const { lan, run, client } = await holdNode1();
  for (const port of PORTS) lan.set(port, 'down');
  await run(40_000);
  for (const port of PORTS) if (port !== 'host1') lan.set(port, 'forwarding');
  await run(30_000);
  lan.set('host1', 'forwarding');
  await run(30_000);
  expect(guestsOf(client)).toEqual(UNAFFECTED);
});

test.each([false, true])(
  'the peer takes over a guest that has lost its network on the held node (daemon restarted: %s)',
  async (isRestarted) => {
    const { world, lan, run, client } = await holdNode1();
    if (isRestarted) world.apply({ kind: 'restart-daemon', node: 1 });
    await run(isRestarted ? 60_000 : 0);
    expect(guestsOf(client)).toEqual(UNAFFECTED);
    lan.set('host1', 'down');
    await run(40_000);
    expect(guestsOf(client)).toEqual(['node 2, 1 boots', 'node 2, 0 boots']);
  },
);

test('no guest reboots if both daemons restart', async () => {
  const { world, run, client } = await holdNode1();
  for (const node of [1, 2]) world.apply({ kind: 'restart-daemon', node });
  await run(120_000);
  world.apply({ kind: 'disk', node: 1, mode: 'ok' });
  await run(30_000);
  expect(guestsOf(client)).toEqual(UNAFFECTED);
  expect(statusOf(world, 2).nodes[0]?.standing).toBe('member');
});

test('a peer that has rebooted updates its copies before it fences the held node to start its guest', async () => {
  const { world, run, setBootTime, client } = await holdNode1();
  setBootTime(2, 30_000);
  world.apply({ kind: 'reset', node: 2 });
  await run(29_000);
  expect(JSON.stringify(statusOf(world, 1))).toContain('if node2 will not return, reset node1');
  await run(70_000);
  expect(guestsOf(client)).toEqual(['node 2, 1 boots', 'node 2, 1 boots']);
});

test('the peer prints a remedy if DRBD needs a fence that fails', async () => {
  const pair = await holdNode1();
  pair.lan.set('bmc1', 'down');
  setCable(pair, 'no-carrier');
  await pair.run(40_000);
  expect(JSON.stringify(statusOf(pair.world, 2))).toContain('systemctl poweroff');
});

test('the held node leaves only once its peer has the witness again', async () => {
  const { world, lan, run, client } = await holdNode1();
  lan.set('witness', 'down');
  world.apply({ kind: 'leave', node: 1 });
  await run(70_000);
  expect(guestsOf(client)).toEqual(UNAFFECTED);
  lan.set('witness', 'forwarding');
  await run(80_000);
  expect(guestsOf(client)).toEqual(['node 2, 1 boots', 'node 2, 0 boots']);
});

test.each(['read-only', 'hangs'] as const)(
  'no guest reboots if a drain begins as the system disk fails (%s)',
  async (mode) => {
    const pair = createPair(RECOMMENDED, 1);
    const client = await pair.start();
    pair.world.apply({ kind: 'disk', node: 1, mode });
    pair.world.apply({ kind: 'standby', node: 2, on: true, target: 1 });
    await pair.run(150_000);
    expect(guestsOf(client)).toEqual(UNAFFECTED);
    expect(statusOf(pair.world, 2).conditions?.map(({ code }) => code)).toContain('disk.held');
    pair.world.apply({ kind: 'disk', node: 1, mode: 'ok' });
    await pair.run(60_000);
    expect(guestsOf(client)).toEqual(['node 2, 0 boots', 'node 2, 0 boots']);
  },
);
