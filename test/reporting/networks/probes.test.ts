/** Faults of the guests' network that leave the carrier intact. test/simulator/pair/faults.ts has the time limits. */
import { expect, onTestFinished, test } from 'vitest';
import { healthRecord } from '#src/cluster/ledger/health-records.ts';
import { networksOf } from '#src/cluster/ledger/network-records.ts';
import { asked, statusOf } from '#test/cluster/support/cluster.ts';
import { places } from '#test/cluster/support/guests.ts';
import { AS_IN_THE_GUIDE, LAN, NODES, pairXml } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

function newPair(attributes = ''): Pair {
  const generate: typeof pairXml = (wiring) => pairXml(wiring).replace('<rm', `$& ${attributes}`);
  const pair = createPair(AS_IN_THE_GUIDE, 1, { generate });
  onTestFinished(() => pair.world.end());
  return pair;
}

async function startedPair(attributes?: string): Promise<Pair> {
  const pair = newPair(attributes);
  await pair.start();
  await pair.run(10_000);
  return pair;
}

function faults({ world }: Pair): readonly string[] {
  const all = statusOf(world, 1).conditions?.map(({ code, node }) => `${code} ${node}`) ?? [];
  return all.filter((one) => /^network\.|^guest\.cut-off/.test(one));
}

function migrate({ world }: Pair, service: string, node: string) {
  return asked(world, world.host(1).daemon?.service({ verb: 'migrate', service, node }));
}

test("a silent card is blamed instead of the peer's BMC, and gets no guest until it is repaired", async () => {
  const pair = await startedPair();
  pair.lan.set('host1', 'blocking');
  await pair.run(90_000);
  expect(faults(pair)).toEqual(['network.down node1']);
  const device = statusOf(pair.world, 2).conditions?.find(({ code }) => code === 'fence.device-failed');
  expect(device?.ends?.map(({ text }) => text)).toEqual([expect.stringContaining('network of node1')]);
  expect((await migrate(pair, 'guest2', 'node1'))?.message).toContain('br0 passes no traffic');
  pair.world.host(1).daemon?.restartParts();
  await pair.run(20_000);
  expect(faults(pair)).toEqual(['network.down node1']);
  pair.lan.set('host1', 'forwarding');
  await pair.until('the repair', () => faults(pair).length === 0, 15_000);
  expect(places(pair.world)).toBe('2 2');
});

test('without evidence, only a named target or a failover moves a guest', async () => {
  const pair = await startedPair();
  const { world } = pair;
  world.network.cut(1, 2, { link: LAN, oneWay: true });
  await pair.run(75_000);
  expect(faults(pair)).toEqual(['network.doubtful node1', 'network.doubtful node2']);
  // Doctor prints only the first command, which must not be the one that disables the probes.
  const doubt = statusOf(world, 1).conditions?.find(({ code }) => code === 'network.doubtful');
  expect(doubt?.steps[0]?.command[0]).toBe('ip');
  world.host(1).daemon?.restartParts();
  await pair.run(20_000);
  expect(faults(pair)).toEqual(['network.doubtful node1', 'network.doubtful node2']);
  await asked(world, world.host(1).daemon?.service({ verb: 'migrate', service: 'guest1' }));
  expect(places(world)).toBe('1 2');
  await migrate(pair, 'guest1', 'node2');
  expect(places(world)).toBe('2 2');
  world.host(2).powerOff();
  await pair.until('the failover', () => places(world) === '1 1', 20_000);
});

test('a firewall that starts at boot is reported', async () => {
  const pair = await startedPair();
  pair.setBootTime(2, 20_000);
  pair.world.host(2).powerOff();
  pair.world.bridges.setFiltering(2, true);
  await pair.run(15_000);
  pair.world.apply({ kind: 'power-on', node: 2 });
  await pair.until('the warning', () => faults(pair).length > 0, 40_000);
  expect(faults(pair)).toEqual(['network.down node2']);
});

test.each([
  [NODES, []],
  [[2], ['network.doubtful node2']],
])('a filter that nodes %j have always had causes %j', async (nodes, expected) => {
  const pair = newPair();
  for (const node of nodes) pair.world.bridges.setFiltering(node, true);
  pair.world.powerOnAll();
  await pair.run(60_000);
  expect(faults(pair)).toEqual(expected);
});

test('selective rules move no guest, and cause a warning only until both hosts have them', async () => {
  const pair = await startedPair();
  pair.world.bridges.setFiltering(2, 'selective');
  await pair.run(45_000);
  expect(faults(pair)).toEqual(['network.doubtful node2']);
  pair.world.bridges.setFiltering(1, 'selective');
  await pair.run(75_000);
  expect(faults(pair)).toEqual([]);
  expect(places(pair.world)).toBe('1 2');
});

test('firewalls that begin to drop everything on both hosts are reported', async () => {
  const pair = await startedPair();
  for (const node of NODES) pair.world.bridges.setFiltering(node, true);
  await pair.run(30_000);
  expect(faults(pair)).toEqual(['guest.cut-off node1', 'guest.cut-off node2']);
});

test.each([
  [NODES, []],
  [[2], ['network.down node2']],
])('a bridge that has no uplink when nodes %j boot causes %j', async (nodes, expected) => {
  const pair = newPair();
  for (const node of nodes) pair.world.bridges.setUplinks(node, false);
  pair.world.powerOnAll();
  await pair.run(90_000);
  expect(faults(pair)).toEqual(expected);
});

test.each(['network_probes="no"', 'skip_network_probes="br7, br0"'])(
  '<rm %s> sends no probes, and reports the network as not tested',
  async (attributes) => {
    const pair = await startedPair(attributes);
    pair.world.bridges.setFiltering(2, true);
    await pair.run(40_000);
    expect(faults(pair)).toEqual([]);
    const record = healthRecord(pair.world.host(1).daemon?.core.state.ledger ?? new Map(), 2);
    expect(networksOf(record, record?.boot, 'service:guest1')).toMatchObject([
      { name: 'br0', unchecked: expect.stringContaining('probes') },
    ]);
  },
);

test('a peer without a reporter is no fault, and its finding expires', async () => {
  const pair = await startedPair();
  pair.world.bridges.setFiltering(2, true);
  await pair.until('the warning', () => faults(pair).length > 0, 30_000);
  pair.world.host(2).daemon?.breakParts(['networks']);
  await pair.run(70_000);
  expect(faults(pair)).toEqual([]);
});

test.each(['node1', 'node2'])(
  'a rolling reboot stops at a host without its network, with guest2 on %s',
  async (home) => {
    const pair = await startedPair();
    const { world } = pair;
    for (const node of NODES) pair.setBootTime(node, 20_000);
    await migrate(pair, 'guest2', home);
    await pair.until('readiness', () => statusOf(world, 1).readiness?.state === 'ready', 90_000);
    world.apply({ kind: 'reboot-all', node: 1 });
    await pair.until('the first reboot', () => world.host(2).daemon === undefined, 120_000);
    world.network.cut(1, 2, { link: LAN });
    const { daemon } = world.host(1);
    const progress = () =>
      statusOf(world, 1).conditions?.find(({ code }) => code === 'reboot.rolling')?.text ?? '';
    await pair.until('the wait', () => progress().includes('no probe has passed'), 60_000);
    const seen = new Set<string>();
    for (let seconds = 0; seconds < (home === 'node1' ? 160 : 70); seconds += 5) {
      await pair.run(5_000);
      seen.add(places(world));
    }
    expect([...seen]).toEqual(['1 1']);
    expect(world.host(1).daemon === daemon).toBe(true);
    // The wait for a guest that cannot return lasts until the timeout.
    expect(statusOf(world, 1).rollingReboot?.state).toBe(home === 'node1' ? 'failed' : 'running');
  },
);
