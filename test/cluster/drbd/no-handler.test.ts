/** DRBD's fence-peer handler always exits with 1 and never reaches the daemon, as it does under SELinux. */
import { expect, test } from 'vitest';
import { asked, confirmDown, serviceOn, statusOf } from '#test/cluster/support/cluster.ts';
import { clusterWithDrbd9, type Drbd9 } from '#test/cluster/support/drbd9.ts';
import type { World } from '#test/simulator/world-type.ts';

async function withoutHandler(nodes: number): Promise<Drbd9> {
  return Object.assign(await clusterWithDrbd9(nodes), { handlerRuns: false });
}

const isWarned = (world: World, node: number): boolean =>
  JSON.stringify(statusOf(world, node).warnings).includes('fence-peer handler did not');

test('a Primary resumes once its dead peer is fenced, and warns until the handler works', async () => {
  const drbd = await withoutHandler(2);
  const { world, resumed } = drbd;
  world.host(2).powerOff();
  await world.until('resume-io', () => resumed.length > 0);
  expect(world.power.powerCommands).toContain('off node2');
  await world.run(120_000);
  expect(resumed).toEqual([1]);
  expect(isWarned(world, 1)).toBe(true);

  drbd.handlerRuns = true;
  drbd.cut(1, 2);
  await world.run(1_000);
  expect(isWarned(world, 1)).toBe(false);
});

test('a Primary stays suspended until there is proof, also across a restart of the daemon', async () => {
  const { world, resumed } = await withoutHandler(2);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  await world.run(60_000);
  expect(JSON.stringify(statusOf(world, 1).waits)).toContain(
    'r0 is suspended on node1: node2 is not fenced yet',
  );
  world.host(1).killDaemon(1_000);
  await world.run(60_000);
  expect(resumed).toEqual([]);
  world.confirmOff(2);
  expect((await confirmDown(world, 1, 'node2')).code).toBe('SUCCESS');
  await world.until('resume-io', () => resumed.length > 0);
});

test('a live peer outdates its copy before I/O resumes, once for each loss', async () => {
  const { world, resumed, cut, heal, copy } = await withoutHandler(2);
  for (const losses of [1, 2]) {
    cut(1, 2);
    await world.until('resume-io', () => resumed.length === losses);
    expect(copy(2).disk).toBe('Outdated');
    expect(world.power.powerCommands).toEqual([]);
    heal();
    await world.run(90_000);
    expect(copy(1).connected.has(2)).toBe(true);
  }
});

test('with three copies, the proof for one lost peer does not resume I/O', async () => {
  const { world, resumed, cut, heal } = await withoutHandler(3);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  cut(1, 3);
  await world.run(30_000);
  world.confirmOff(2);
  await confirmDown(world, 1, 'node2');
  await world.run(60_000);
  expect(resumed).toEqual([]);
  heal();
  await world.until('resume-io', () => resumed.length > 0);
});

test.each([
  ['is lost during resume-io is never used', true, []],
  ['stays connected during resume-io can take over', false, [expect.any(Number)]],
])('a copy that %s', async (_, isLost, owners) => {
  const drbd = await withoutHandler(5);
  const { world, resumed, cut } = drbd;
  if (isLost) drbd.beforeResume = () => cut(1, 3, 4, 5);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  await world.run(30_000);
  world.confirmOff(2);
  void world.host(1).daemon?.confirmDown({ node: 'node2', who: 'root' });
  await world.until('resume-io', () => resumed.length > 0);
  if (!isLost) await world.run(10_000);
  drbd.handlerRuns = true;
  world.power.setMode(1, 'fails');
  world.host(1).powerOff();
  await world.run(30_000);
  world.confirmOff(1);
  await confirmDown(world, 3, 'node1');
  await world.run(120_000);
  expect(world.where('service:web')).toEqual(owners);
});

test('the survivor is not promoted, and its status names the handler as the cause', async () => {
  const drbd = await withoutHandler(2);
  const { world, copy } = drbd;
  world.power.setMode(1, 'fails');
  world.host(1).powerOff();
  await world.run(30_000);
  world.confirmOff(1);
  await confirmDown(world, 2, 'node1');
  await world.run(60_000);
  expect(copy(2).role).toBe('Secondary');
  expect(isWarned(world, 2)).toBe(true);
  expect(JSON.stringify(serviceOn(world, 2, 'service:web'))).toContain('fence-peer handler did not');

  drbd.handlerRuns = true;
  await asked(world, world.host(2).daemon?.service({ verb: 'enable', service: 'web' }));
  await world.until('web runs on node2', () => world.where('service:web').includes(2));
});

test('a working handler causes no warning, even if it times out', async () => {
  const { world } = await clusterWithDrbd9(2);
  world.power.setMode(2, 'fails');
  world.host(2).powerOff();
  await world.run(120_000);
  expect(isWarned(world, 1)).toBe(false);
});

test.each([
  ['never runs', false],
  ['reports only the first loss', true],
])('a fence is no proof after the peer has connected again, if the handler %s', async (_, handlerRuns) => {
  const drbd = Object.assign(await clusterWithDrbd9(5), { handlerRuns });
  const { world, resumed, cut, heal, copy } = drbd;
  const fences = (): number => world.power.powerCommands.filter((command) => command === 'off node3').length;
  // Node 2 has left, so it is never fenced, and it keeps I/O suspended while node 3 is fenced and returns.
  await asked(world, world.host(2).leave());
  cut(1, 2, 3);
  await world.until('a fence of node3', () => world.power.powerCommands.includes('on node3'));
  heal();
  cut(1, 2);
  await world.until('node3 is connected', () => copy(1).connected.has(3));
  await world.run(30_000);
  drbd.handlerRuns = false;
  heal();
  cut(1, 3);
  // The link gets a new grace period.
  await world.run(10_000);
  expect([resumed, fences()]).toEqual([[], 1]);
  await world.until('resume-io', () => resumed.length > 0);
  expect(fences()).toBe(2);
});
