/** Which I/O statistics show a hung or slow disk, and which only a busy one. */
import { expect, test } from 'vitest';
import { type Activities, sampleDisks, stallOf } from '#src/cluster/drbd/disk-activity.ts';
import { createStackReader } from '#src/cluster/drbd/disk-stacks.ts';

/** What a device does between two samples. */
type Load = readonly [inFlight: number, writes: number, kibEach: number, latency: number];
const IDLE: Load = [0, 0, 0, 0];
const STUCK: Load = [4, 0, 0, 0];
const BUSY: Load = [1, 9_000, 4, 1];
const CRAWLING: Load = [4, 8, 4, 2_500];
const USED = { device: 'drbd0', backing: ['dm-0'], disks: ['sda', 'sdb'], isWaiting: true };
const UNUSED = { ...USED, device: 'drbd1', backing: ['dm-1'], isWaiting: false };

function sampled(loads: Record<string, Load>) {
  let activities: Activities = new Map();
  for (let sample = 0; sample < 15; sample++) {
    const lines = Object.entries(loads).map(([name, [inFlight, writes, kib, latency]]) => {
      const done = sample * writes;
      return `   8       0 ${name} 9 0 72 5 ${done} 0 ${done * kib * 2} ${done * latency} ${inFlight} 0 0 0 0 0 0 0 0\n`;
    });
    activities = sampleDisks(lines.join(''), activities);
  }
  return activities;
}

test.each<[string, Load, Load, string | undefined]>([
  ['an idle disk', IDLE, IDLE, undefined],
  ['a leaked count on an idle disk', IDLE, STUCK, undefined],
  ['a leaked count under light load', [1, 2, 4, 1], [1, 2, 4, 1], undefined],
  ['a volume that a backup starves', STUCK, [200, 400, 4, 2_500], undefined],
  ['a resync with large, slow requests', CRAWLING, [20, 40, 1_024, 2_500], undefined],
  ['a hung disk', STUCK, STUCK, 'hung'],
  ['a blocked queue', STUCK, IDLE, 'hung'],
  ['one write and one flush per second', CRAWLING, [2, 10, 0.5, 850], 'slow'],
  ['a crawling disk', CRAWLING, CRAWLING, 'slow'],
])('%s', (_, volume, disk, fault) => {
  const activities = sampled({ 'dm-0': volume, 'dm-1': IDLE, sda: disk, sdb: disk });
  for (const stack of [USED, UNUSED]) expect(stallOf(stack, [USED, UNUSED], activities)?.fault).toBe(fault);
});

test.each<[string, boolean, Record<string, Load>, boolean[]]>([
  ['an idle spare in a busy array', true, { sda: BUSY }, [false, false]],
  ['a working volume next to a hung one', true, { 'dm-1': BUSY, sda: BUSY, sdb: STUCK }, [true, false]],
  ['a leaked count on an idle volume', false, {}, [false, false]],
  ['a guest that waits for its volume', false, { drbd0: STUCK }, [true, true]],
])('%s', (_, isWaiting, loads, hung) => {
  const activities = sampled({ 'dm-0': STUCK, 'dm-1': IDLE, sda: IDLE, sdb: IDLE, ...loads });
  const all = [{ ...USED, isWaiting }, UNUSED];
  expect(all.map((stack) => stallOf(stack, all, activities)?.fault === 'hung')).toEqual(hung);
});

const procEntry = (minor: string, count: number) =>
  `${minor}: cs:Connected ro:Secondary/Primary\n    ns:0 nr:8 dw:8 dr:0 al:0 bm:0 lo:${count} pe:0\n`;

test.each([
  [`version: 8.4.11\n${procEntry(' 1', 2)}`, 'Connected', true],
  [`version: 8.4.11\n${procEntry(' 1', 0)}${procEntry('11', 2)}`, 'Connected', false],
  ['version: 9.2.12\n', 'NetworkFailure', true],
  ['version: 9.2.12\n', 'Connecting', false],
  ['version: 9.2.12\n', 'VerifyT', true],
])('DRBD confirms the wait of a Secondary (%#)', async (text, state, isWaiting) => {
  const read = createStackReader(
    {
      minors: async () => ['1'],
      recent: async () => ({ connections: [{ state, isVerifying: state === 'VerifyT' }] }) as never,
    },
    { list: async () => [], read: async () => Buffer.from(text) } as never,
  );
  expect(await read('r0')).toMatchObject([{ isWaiting }]);
});
