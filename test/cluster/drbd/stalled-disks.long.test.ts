/** Hung and slow data disks on the reference pair, as a client sees them. The world checks that no write is lost. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { sample } from '#test/runner/full-length.ts';
import { pairXml, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { pullCords, setCable } from '#test/simulator/pair/faults.ts';
import { createPair } from '#test/simulator/pair/pair.ts';

async function started(guests = 2, edit = (xml: string) => xml) {
  const pair = createPair({ ...RECOMMENDED, guests }, 1, { generate: (wiring) => edit(pairXml(wiring)) });
  const { world } = pair;
  onTestFinished(() => world.end());
  const client = await pair.start();
  return {
    ...pair,
    client,
    setSpeed: world.drbd.disks.setSpeed,
    losses: () => world.hosts.map(({ losses }) => losses),
    warnings: (node: number) =>
      (world.host(node).daemon?.status().conditions ?? [])
        .filter(({ code }) => /^drbd\.(disk|handler)-/.test(code))
        .map(({ text }) => text),
  };
}

test.each(sample([2, 30], 2))(
  'a hung disk under %i guests has one warning, and ends in a failover',
  { timeout: 600_000 },
  async (guests) => {
    const { setSpeed, run, warnings, client, losses } = await started(guests);
    setSpeed(1, 'hangs');
    await run(45_000);
    for (const node of [1, 2])
      expect(warnings(node)).toEqual([expect.stringContaining('/dev/sdb of node1 hangs')]);
    await run(100_000);
    expect(losses()).toEqual([1, 0]);
    for (const { home, gap, boots, servedBy } of client.guests()) {
      expect({ boots, servedBy }).toEqual({ boots: 2 - home, servedBy: 2 });
      if (home === 2) expect(gap).toBeLessThan(15_000);
    }
  },
);

test('a copy that could not be outdated is not used when the disk recovers and the peer dies', async () => {
  const pair = await started();
  pair.setSpeed(1, 'hangs');
  await pair.run(20_000);
  pullCords(pair, 2);
  pair.setSpeed(1, 'ok');
  await pair.run(3_000);
  expect(pair.world.drbd.devices[1]?.sides[0].disk).toBe('Outdated');
  await pair.run(57_000);
  expect(pair.client.guests()).toMatchObject([
    { servedBy: 1, boots: 0 },
    { servedBy: undefined, boots: 0 },
  ]);
});

test.each(sample(['hangs', 'crawls'] as const, 2))('nothing is given up if each disk %s', async (speed) => {
  const { setSpeed, run, until, isReady, losses, warnings } = await started();
  for (const node of [1, 2]) setSpeed(node, speed);
  await run(150_000);
  for (const node of [1, 2]) setSpeed(node, 'ok');
  await run(20_000);
  await until('"Failover ready"', isReady, 60_000);
  expect([losses(), warnings(1), warnings(2)]).toEqual([[0, 0], [], []]);
});

test('a saturated disk is not a fault', async () => {
  const { setSpeed, run, isReady, warnings } = await started();
  setSpeed(1, 'saturated');
  await run(100_000);
  expect([isReady(), warnings(1)]).toEqual([true, []]);
});

test('a host is not fenced if it has the only current copy of a guest', async () => {
  const pair = await started();
  setCable(pair, 'no-carrier');
  await pair.run(15_000);
  pair.setSpeed(1, 'hangs');
  await pair.run(150_000);
  expect(pair.losses()).toEqual([0, 0]);
  expect(pair.warnings(2)).toEqual([expect.stringContaining('no other node has a current copy')]);
});

test('a guest on other storage migrates before its host is fenced', async () => {
  const other = '<service name="other"><simguest name="other" memory="64"/></service>';
  const { world, setSpeed, run, losses } = await started(2, (xml) => xml.replace('</rm>', `${other}</rm>`));
  expect(world.where('service:other')).toEqual([1]);
  const { length } = world.services.starts;
  setSpeed(1, 'hangs');
  await run(145_000);
  expect([losses(), world.where('service:other')]).toEqual([[1, 0], [2]]);
  expect(world.services.starts.slice(length)).toEqual(['service:guest1@2']);
});

test('a host whose system disk hangs leaves the copies of its peer usable', async () => {
  const pair = await started();
  pair.world.apply({ kind: 'disk', node: 1, mode: 'hangs' });
  setCable(pair, 'no-carrier');
  await pair.run(60_000);
  expect(pair.client.guests()).toMatchObject([{ servedBy: 2 }, { servedBy: 2, boots: 0 }]);
});

test.each(sample([2, 1], 2))('a stall of both disks of node %i for 45 s reboots nothing', async (node) => {
  const { world, setSpeed, run, until, isReady, losses, client } = await started();
  for (const mode of ['hangs', 'ok'] as const) {
    setSpeed(node, mode);
    world.apply({ kind: 'disk', node, mode });
    await run(mode === 'ok' ? 20_000 : 45_000);
  }
  expect(losses()).toEqual([0, 0]);
  await until('"Failover ready"', isReady, 60_000);
  expect(client.guests()).toMatchObject([1, 2].map((servedBy) => ({ servedBy, boots: 0 })));
});

test.each(['a command', 'a migration'])('a stall that blocks %s spares the healthy host', async (blocked) => {
  const { world, setSpeed, run, until, isReady, losses, client } = await started();
  if (blocked === 'a migration') {
    const guest = { service: 'service:guest1', node: 1 };
    world.apply({ kind: 'behave', ...guest, operation: 'migrate', manner: 'slow' });
    world.apply({ kind: 'operator', ...guest, verb: 'migrate', target: 2 });
    await run(1_000);
  }
  setSpeed(2, 'hangs');
  if (blocked === 'a command') world.drbd.disks.lock(2, 0);
  await run(75_000);
  setSpeed(2, 'ok');
  expect(losses()).toEqual([0, 0]);
  await until('"Failover ready"', isReady, 120_000);
  expect(client.guests()).toMatchObject([1, 2].map((servedBy) => ({ servedBy, boots: 0 })));
  expect(client.guests()[0]?.gap).toBeLessThan(15_000);
});

test('the handler refuses the promotion of a stalled copy, although the peer is fenced', async () => {
  const pair = await started();
  pair.setSpeed(1, 'hangs');
  await pair.run(20_000);
  pullCords(pair, 2);
  await pair.run(45_000);
  const call = { resource: 'guest2', names: ['node2'], address: '', patience: 5_000 };
  const answer = pair.world.host(1).daemon?.drbd.fencePeer(call);
  await pair.run(6_000);
  expect(await answer).toMatchObject({ outcome: 'frozen' });
});

test.each(
  sample(
    [
      [50, 0],
      [65, 1],
    ] as const,
    2,
  ),
)('a stall that blocks the promotion for a migration for %i s causes %i fences', async (seconds, fences) => {
  const { world, setSpeed, run, losses, client } = await started(4);
  world.apply({ kind: 'operator', service: 'service:guest1', node: 1, verb: 'migrate', target: 2 });
  setSpeed(2, 'hangs');
  await run(seconds * 1_000);
  setSpeed(2, 'ok');
  await run(25_000);
  expect(losses()).toEqual([0, fences]);
  expect(client.guests()).toMatchObject(
    [0, fences, 0, fences].map((boots) => ({ boots, servedBy: expect.any(Number) })),
  );
  expect(client.guests()[2]?.gap).toBeLessThan(15_000);
});

test('a handler that needs 4 s to start does not prolong the pause beyond 15 s', async () => {
  const { world, setSpeed, run, client } = await started();
  const { drbd } = world.host(2).daemon ?? expect.unreachable();
  const { fencePeer } = drbd;
  const { promise: hasStarted, resolve } = Promise.withResolvers<void>();
  vi.spyOn(drbd, 'fencePeer').mockImplementation((call) => hasStarted.then(() => fencePeer(call)));
  setSpeed(1, 'hangs');
  await run(13_200);
  resolve();
  await run(5_000);
  expect(client.guests()[1]?.gap).toSatisfy((gap: number) => gap > 13_000 && gap < 15_000);
});

test('a disk that hangs during a verification does not keep the guest of its peer waiting', async () => {
  const { world, setSpeed, run, until, isReady, losses, client } = await started(1);
  for (const device of world.drbd.devices) device.verifying = true;
  setSpeed(2, 'hangs');
  await run(45_000);
  expect(client.guests()[0]?.gap).toSatisfy((gap: number) => gap > 20_000 && gap < 35_000);
  setSpeed(2, 'ok');
  await run(10_000);
  expect(world.drbd.devices[0]?.connected).toBe(true);
  await until('"Failover ready"', isReady, 60_000);
  expect([losses(), client.guests()]).toMatchObject([[0, 0], [{ servedBy: 1, boots: 0 }]]);
});

test.each(sample(['UpToDate', 'Outdated'], 2))(
  'an operator can choose a barred copy that is %s',
  async (disk) => {
    const pair = await started();
    const { world, setSpeed, run, until, client } = pair;
    world.drbd.setOutdateFails(1, disk === 'UpToDate');
    setSpeed(1, 'hangs');
    await run(20_000);
    pullCords(pair, 2);
    setSpeed(1, 'ok');
    await run(60_000);
    expect([world.drbd.devices[1]?.sides[0].disk, world.where('service:guest2')]).toEqual([disk, []]);
    world.apply({
      kind: 'follow-advice',
      node: 1,
      command: 'picket drbd use-data --all node1 --confirm-down',
    });
    await until('the start of guest2', () => client.guests()[1]?.servedBy === 1, 60_000);
  },
);
