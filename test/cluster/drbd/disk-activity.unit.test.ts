/** Which I/O statistics show a hung or slow disk, and which only a busy one. */
import { expect, test } from 'vitest';
import { type Activities, sampleDisks, stallOf } from '#src/cluster/drbd/disk-activity.ts';

/** What a device does between two samples. */
type Load = readonly [inFlight: number, writes: number, kibEach: number, latency: number];
const IDLE: Load = [0, 0, 0, 0];
const STUCK: Load = [4, 0, 0, 0];
const CRAWLING: Load = [4, 8, 4, 2_500];
const USED = { device: 'drbd0', backing: ['dm-0'], disks: ['sda', 'sdb'] };
const UNUSED = { ...USED, device: 'drbd1', backing: ['dm-1'] };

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
  let activities: Activities = new Map();
  for (let sample = 0; sample < 15; sample++) {
    const lines = Object.entries({ 'dm-0': volume, 'dm-1': IDLE, sda: disk, sdb: disk }).map(
      ([name, [inFlight, writes, kib, latency]]) => {
        const done = sample * writes;
        return `   8       0 ${name} 9 0 72 5 ${done} 0 ${done * kib * 2} ${done * latency} ${inFlight} 0 0 0 0 0 0 0 0\n`;
      },
    );
    activities = sampleDisks(lines.join(''), activities);
  }
  for (const stack of [USED, UNUSED]) expect(stallOf(stack, [USED, UNUSED], activities)?.fault).toBe(fault);
});
