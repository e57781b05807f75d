/** Hung and slow data disks on the reference pair, as a client sees them. The world checks that no write is lost. */
import { expect, onTestFinished, test } from 'vitest';
import { pairXml, RECOMMENDED } from '#src/sim/pair/config.ts';
import { pullCords, setCable } from '#src/sim/pair/faults.ts';
import { createPair } from '#src/sim/pair/pair.ts';
import { sample } from '#test/runner/full-length.ts';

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
  await pair.run(60_000);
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

test.each([
  ['a command', 50, 0],
  ['a migration', 50, 0],
  ['a migration', 65, 1],
])('a stall that blocks %s for %i s causes %i fences', async (blocked, seconds, fences) => {
  const { world, setSpeed, run, losses, client } = await started();
  if (blocked === 'a migration') {
    const guest = { service: 'service:guest1', node: 1 };
    world.apply({ kind: 'behave', ...guest, operation: 'migrate', manner: 'slow' });
    world.apply({ kind: 'operator', ...guest, verb: 'migrate', target: 2 });
    await run(1_000);
  }
  setSpeed(2, 'hangs');
  if (blocked === 'a command') world.drbd.disks.lock(2, 0);
  await run(seconds * 1_000);
  setSpeed(2, 'ok');
  await run(25_000);
  expect(losses()).toEqual([0, fences]);
  expect(client.guests()).toMatchObject([
    { servedBy: expect.any(Number), boots: 0 },
    { servedBy: 2 - fences, boots: fences },
  ]);
});
