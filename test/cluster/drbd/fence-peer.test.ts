/** DRBD loses its peer: which node is fenced, what the handler returns, and when I/O resumes. */
import { expect, test } from 'vitest';
import { confirmDown, eventsOf, isWhole, prefers, statusOf } from '#test/cluster/support/cluster.ts';
import { clusterWithDrbd, HANDLER_TIMEOUT, type SimDrbd } from '#test/cluster/support/drbd.ts';

const TWO = { nodes: 2, services: [{ name: 'web', domain: 'first' }], domains: [prefers('first', 1, 2)] };
const THREE = { ...TWO, nodes: 3 };

function waits({ world }: SimDrbd, node: number): readonly string[] {
  return statusOf(world, node)
    .waits.map(({ what }) => what)
    .filter((what) => what.startsWith('DRBD'));
}

async function answered(drbd: SimDrbd, ...expected: readonly string[]): Promise<void> {
  await drbd.world.until('DRBD has its answers', () => drbd.answers.length >= expected.length, 120_000);
  expect(drbd.answers.toSorted()).toEqual(expected.toSorted());
}

test('a dead peer is fenced once for thirty resources, and all of them resume', async () => {
  const names = Array.from({ length: 30 }, (_, index) => `r${index}`);
  const drbd = await clusterWithDrbd(TWO, names);
  for (const name of names) drbd.primary(name, 1);
  drbd.world.host(2).powerOff();
  for (const name of names) drbd.cut(name);
  await drbd.world.run(100);
  expect(waits(drbd, 1)).toEqual([
    expect.stringMatching(/^DRBD r0, .* and 25 more are suspended on node1: /),
  ]);
  await answered(drbd, ...names.map((name) => `${name}@1 fenced`));
  expect(names.filter((name) => drbd.frozen(name, 1))).toEqual([]);
  await drbd.world.run(15_000);
  expect(drbd.world.power.powerCommands.filter((command) => command === 'off node2')).toHaveLength(1);
  expect(waits(drbd, 1)).toEqual([]);
  expect(drbd.resumed).toEqual([]);
});

test('the handler of a Primary keeps waiting while drbdsetup does not respond', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  drbd.primary('r0', 1);
  drbd.hang(true);
  drbd.cut('r0');
  drbd.world.host(2).powerOff();
  await drbd.world.run(25_000);
  expect(drbd.answers).toEqual([]);
  drbd.hang(false);
  await answered(drbd, 'r0@1 fenced');
});

test('a call that arrives after the fence is answered immediately, and only once', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  drbd.primary('r0', 1);
  drbd.world.host(2).powerOff();
  await drbd.world.until('it is fenced', () => statusOf(drbd.world, 1).nodes[1]?.standing === 'fenced');
  drbd.cut('r0');
  await drbd.world.run(2_000);
  expect(drbd.answers).toEqual(['r0@1 fenced']);
});

test('a live peer behind a dead link outdates its copy, also for a resource that is not in cluster.xml', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  drbd.primary('r0', 1);
  drbd.cut('r0');
  await answered(drbd, 'r0@1 outdated');
  await drbd.world.run(60_000);
  expect(drbd.frozen('r0', 1)).toBe(false);
  expect(drbd.world.power.powerCommands).toEqual([]);
  expect(waits(drbd, 1)).toEqual([]);
});

test('a live peer that cannot outdate its copy is fenced after a grace period, and the Primary resumes', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0', 'r1']);
  drbd.failOutdate();
  for (const name of ['r0', 'r1']) drbd.primary(name, 1);
  for (const name of ['r0', 'r1']) drbd.cut(name);
  await drbd.world.run(10_000);
  expect(drbd.world.power.powerCommands).toEqual([]);
  expect(waits(drbd, 1)[0]).toContain('and the link may recover; it cannot outdate its copy');
  await answered(drbd, 'r0@1 fenced', 'r1@1 fenced');
  expect(drbd.frozen('r0', 1)).toBe(false);
  expect(eventsOf(drbd.world, 1).filter(({ name }) => name === 'drbd.claimed')).toHaveLength(1);
  await drbd.world.until('node 2 is back', () => isWhole(drbd.world), 120_000);
  expect(drbd.world.power.powerCommands).toEqual(['off node2', 'on node2']);
});

test('the coordinator is also fenced if it is the peer that DRBD lost', async () => {
  for (const plan of [TWO, THREE]) {
    const drbd = await clusterWithDrbd(plan, ['r0']);
    expect(statusOf(drbd.world, 2).view?.coordinator).toBe('node1');
    drbd.failOutdate();
    drbd.primary('r0', 2);
    drbd.cut('r0');
    await answered(drbd, 'r0@2 fenced');
    expect(drbd.world.power.powerCommands.filter((command) => command.startsWith('off'))).toEqual([
      'off node1',
    ]);
  }
});

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'exactly one of two Primaries survives a lost connection (seed %i)',
  async (seed) => {
    const heavier = 1 + (seed % 2);
    const domains = [prefers('first', heavier, 3 - heavier)];
    const plan = { ...(seed % 4 < 2 ? TWO : THREE), domains };
    const drbd = await clusterWithDrbd(plan, ['r0'], seed);
    const { world } = drbd;
    drbd.primary('r0', 1, 2);
    drbd.cut('r0');
    await world.until('the survivor continues', () => drbd.answers.length > 0, 120_000);
    expect(drbd.answers).toEqual([`r0@${heavier} fenced`]);
    expect(world.power.powerCommands.filter((command) => command.startsWith('off'))).toEqual([
      `off node${3 - heavier}`,
    ]);
    expect(world.host(heavier).powered).toBe(true);
  },
);

test('no node is fenced if the link recovers during the grace period', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  drbd.primary('r0', 1, 2);
  drbd.cut('r0');
  await drbd.world.run(12_000);
  drbd.heal('r0');
  await answered(drbd, 'r0@1 connected', 'r0@2 connected');
  await drbd.world.run(60_000);
  expect(drbd.world.power.powerCommands).toEqual([]);
  expect(waits(drbd, 1)).toEqual([]);
});

test.each([1, 2])('of two Primaries, node %i survives if only it can fence its peer', async (able) => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  await world.run(30_000);
  world.apply({ kind: 'device-path', node: able, by: 3 - able, up: false });
  drbd.primary('r0', 1, 2);
  drbd.cut('r0');
  await world.until('the survivor continues', () => drbd.answers.length > 0, 30_000);
  expect(drbd.answers).toEqual([`r0@${able} fenced`]);
});

test('no copy is outdated if two Primaries make a fence necessary, so the survivor can use all of them', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0', 'r1', 'r2']);
  drbd.primary('r0', 1, 2);
  drbd.primary('r1', 1);
  drbd.primary('r2', 2);
  drbd.cut('r1');
  drbd.cut('r2');
  await drbd.world.run(2_000);
  drbd.cut('r0');
  await answered(drbd, 'r0@1 fenced', 'r1@1 fenced');
});

test('a fence that fails is withdrawn, so that the peer can fence instead', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  world.power.setMode(2, 'does-nothing');
  drbd.primary('r0', 1, 2);
  drbd.cut('r0');
  await world.until('node 2 continues', () => !drbd.frozen('r0', 2), 180_000);
  expect(world.host(2).losses).toBe(0);
});

test.each([1, 2])('a fence by node %i is not executed after the link has recovered', async (primary) => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  const peer = 3 - primary;
  world.power.setMode(peer, 'hangs');
  drbd.failOutdate();
  drbd.primary('r0', primary);
  drbd.cut('r0');
  const isClaimed = () => eventsOf(world, primary).some(({ name }) => name === 'fence.started');
  await world.until('the fence begins', isClaimed);
  drbd.heal('r0');
  await world.run(2_000);
  world.power.setMode(peer, 'ok');
  await world.until('the peer is back', () => isWhole(world), 180_000);
  await world.run(60_000);
  expect(world.host(peer).losses).toBe(0);
});

test('the grace period starts again when the peer returns from an outage of the network', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  drbd.primary('r0', 1, 2);
  world.network.cut(1, 2);
  drbd.cut('r0');
  await world.run(40_000);
  world.network.heal();
  await world.until('both are members', () => isWhole(world), 120_000);
  for (const { id } of world.hosts) world.power.setMode(id, 'ok');
  await world.run(11_000);
  drbd.heal('r0');
  await world.run(60_000);
  expect(world.hosts.map(({ losses }) => losses)).toEqual([0, 0]);
});

test('a disk that is not up to date causes no fence and stays suspended', async () => {
  const drbd = await clusterWithDrbd(TWO, ['other', 'r0']);
  drbd.primary('r0', 1);
  drbd.disk('r0', 1, 'Inconsistent');
  drbd.cut('r0');
  await answered(drbd, 'r0@1 frozen');
  await drbd.world.run(60_000);
  expect(drbd.world.power.powerCommands).toEqual([]);
  drbd.world.host(2).powerOff();
  await drbd.world.until('it is fenced', () => statusOf(drbd.world, 1).nodes[1]?.standing === 'fenced');
  await drbd.world.run(20_000);
  expect(drbd.frozen('r0', 1)).toBe(true);
  expect(drbd.resumed).toEqual([]);
  expect(waits(drbd, 1)[0]).toContain('this node has a disk that is Inconsistent');
});

test('a handler that starts after I/O has resumed causes no report of suspended I/O', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.host(2).powerOff();
  drbd.cut('r0');
  await answered(drbd, 'r0@1 fenced');
  await world.run(3_000);
  const call = { resource: 'r0', names: ['node2'], address: '', patience: HANDLER_TIMEOUT };
  const late = world.host(1).daemon?.drbd.fencePeer(call);
  await world.run(1_000);
  expect(waits(drbd, 1)).toEqual([]);
  await world.run(HANDLER_TIMEOUT);
  // The proof has been used, and the call could be for a later loss of the peer.
  expect(await late).toMatchObject({ outcome: 'frozen' });
  expect(eventsOf(world, 1).map(({ name }) => name)).not.toContain('drbd.frozen');
});

test('if the fence outlasts the handler, I/O stays suspended until it is confirmed', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  drbd.cut('r0');
  await answered(drbd, 'r0@1 frozen');
  expect(world.now).toBeGreaterThan(HANDLER_TIMEOUT);
  await world.run(60_000);
  expect(drbd.frozen('r0', 1)).toBe(true);
  expect(waits(drbd, 1)[0]).toContain('DRBD r0 is suspended on node1: node2 is not fenced yet');
  drbd.failResume(2);
  expect(await confirmDown(world, 1, 'node2')).toMatchObject({ code: 'SUCCESS' });
  await world.until('its I/O resumes', () => !drbd.frozen('r0', 1), 60_000);
  expect(drbd.resumed).toEqual(['r0@1', 'r0@1', 'r0@1']);
  await world.run(10_000);
  expect(waits(drbd, 1)).toEqual([]);
  expect(eventsOf(world, 1).map(({ name }) => name)).toContain('drbd.resumed');
});

test('repeated resume-io failures end in a warning with the remedy', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  drbd.cut('r0');
  await answered(drbd, 'r0@1 frozen');
  drbd.failResume(100);
  await confirmDown(world, 1, 'node2');
  await world.until('it has given up', () => statusOf(world, 1).warnings.length > 0, 120_000);
  expect(statusOf(world, 1).warnings).toEqual([
    expect.stringContaining('Correct the error, then run: drbdadm resume-io r0'),
  ]);
  expect(drbd.resumed).toHaveLength(5);
});

test('if the daemon is killed while a handler waits, its successor takes over the call', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  drbd.cut('r0');
  await world.run(20_000);
  world.host(1).killDaemon(1_000);
  await world.run(30_000);
  expect(waits(drbd, 1)[0]).toContain('DRBD r0 is suspended on node1');
  await confirmDown(world, 1, 'node2');
  await world.until('its I/O resumes', () => !drbd.frozen('r0', 1), 60_000);
  expect(drbd.resumed).toEqual(['r0@1']);
});

test('without quorum, no node is fenced and I/O does not resume', async () => {
  const drbd = await clusterWithDrbd(THREE, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.host(3).powerOff();
  world.power.setMode(3, 'fails');
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  drbd.cut('r0');
  await answered(drbd, 'r0@1 frozen');
  expect(drbd.frozen('r0', 1)).toBe(true);
  expect(waits(drbd, 1)[0]).toContain('no');
});

test('a promotion does not fence a live node', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  drbd.cut('r0');
  void drbd.promote('r0', 1);
  await answered(drbd, 'r0@1 frozen');
  await drbd.world.run(10_000);
  expect(drbd.world.power.powerCommands).toEqual([]);
  expect(waits(drbd, 1)).toEqual([]);
});

test('a promotion is allowed immediately after the peer was fenced', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  drbd.primary('r0', 2);
  drbd.world.host(2).powerOff();
  drbd.cut('r0');
  await drbd.world.until('it is fenced', () => statusOf(drbd.world, 1).nodes[1]?.standing === 'fenced');
  void drbd.promote('r0', 1);
  await drbd.world.run(2_000);
  expect(drbd.answers).toEqual(['r0@1 fenced']);
});

test('the power state decides for a node that has left', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  void world.host(2).leave();
  await world.until('it has left', () => statusOf(world, 1).nodes[1]?.standing === 'left', 60_000);
  drbd.cut('r0');
  await world.run(30_000);
  expect(drbd.answers).toEqual([]);
  expect(waits(drbd, 1)[0]).toContain('node2 is not a member (left) and may be powered on');
  expect(world.power.powerCommands).toEqual([]);
  world.host(2).powerOff();
  await answered(drbd, 'r0@1 fenced');
  expect(world.power.powerCommands).toEqual([]);
});

test('thirty resources share the readings of the power state', async () => {
  const names = Array.from({ length: 30 }, (_, index) => `r${index}`);
  const drbd = await clusterWithDrbd(TWO, names);
  const { world } = drbd;
  for (const name of names) drbd.primary(name, 1);
  void world.host(2).leave();
  await world.until('it has left', () => statusOf(world, 1).nodes[1]?.standing === 'left', 60_000);
  const before = world.power.queries(2);
  world.host(2).powerOff();
  for (const name of names) drbd.cut(name);
  await answered(drbd, ...names.map((name) => `${name}@1 fenced`));
  expect(world.power.queries(2) - before).toBeLessThan(10);
});

test('a device that reported off for a live node proves nothing after the node has left', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.power.setMode(2, 'lies');
  const isKnown = () => statusOf(world, 1).nodes[1]?.fencing?.armed === 'no';
  await world.until('it is found', isKnown, 3_600_000);
  void world.host(2).leave();
  await world.until('it has left', () => statusOf(world, 1).nodes[1]?.standing === 'left', 60_000);
  drbd.cut('r0');
  await world.run(60_000);
  expect(drbd.answers).not.toContain('r0@1 fenced');
  expect(drbd.frozen('r0', 1)).toBe(true);
});

test('a fence is proof for a resource only once, because a later connection is to another boot', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.host(2).powerOff();
  drbd.cut('r0');
  await answered(drbd, 'r0@1 fenced');
  // Its kernel is up again and DRBD is connected, but no daemon runs there.
  await world.until('its daemon begins', () => world.host(2).hasDaemon, 60_000);
  world.host(2).killDaemon();
  drbd.heal('r0');
  await world.run(5_000);
  drbd.cut('r0');
  await world.run(2_000);
  expect(drbd.answers).toHaveLength(1);
  expect(drbd.frozen('r0', 1)).toBe(true);
});

test('a loss right after the response is a new loss', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  world.host(2).powerOff();
  await world.until('it is fenced', () => statusOf(world, 1).nodes[1]?.standing === 'fenced');
  drbd.cut('r0');
  await world.until('it is answered', () => drbd.answers.length === 1);
  // The link recovers before the daemon has checked whether I/O resumed.
  drbd.heal('r0');
  drbd.cut('r0');
  await world.run(500);
  expect(drbd.answers).toEqual(['r0@1 fenced']);
});

test('I/O does not resume while a node that is recorded as off sends heartbeats', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  drbd.primary('r0', 1);
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  world.network.cut(1, 2);
  await world.until('it is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
  await world.run(6_000);
  expect(await confirmDown(world, 1, 'node2')).toMatchObject({ code: 'SUCCESS' });
  world.network.heal();
  await world.until('it is heard', () => statusOf(world, 1).nodes[1]?.peer === 'up');
  drbd.cut('r0');
  await answered(drbd, 'r0@1 frozen');
  expect(waits(drbd, 1)[0]).toContain('node2 is not fenced yet');
});

test('a peer that is not a cluster node is never fenced', async () => {
  const drbd = await clusterWithDrbd(TWO, ['r0']);
  const { world } = drbd;
  const command = { resource: 'r0', names: ['storage9'], address: '192.0.2.9', patience: 1_000 };
  const asked = world.host(1).daemon?.drbd.fencePeer(command);
  await world.run(2_000);
  // The link is up in this scenario.
  expect(await asked).toMatchObject({ outcome: 'connected' });
  drbd.primary('r0', 1);
  drbd.cut('r0');
  const again = world.host(1).daemon?.drbd.fencePeer(command);
  await world.run(2_000);
  expect(await again).toMatchObject({
    outcome: 'frozen',
    message: expect.stringContaining('storage9, 192.0.2.9'),
  });
});
