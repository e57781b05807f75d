/** A heartbeat that was sent on one link and arrives on another proves nothing about either. */
import { expect, test } from 'vitest';
import { Detector } from '#src/membership/detector.ts';
import { heartbeat, incarnation, member } from './support/samples.ts';

test('a heartbeat that names a different link than it arrived on is ignored', () => {
  const detector = new Detector(member(1), [2], 2, { keepalive: 500, warntime: 2_000, deadtime: 5_000 });
  detector.sent(1, 0);
  const echoes = [{ node: 1, incarnation: incarnation(1), sequence: 1 }];
  const received = heartbeat({ sequence: 7, link: 1, echoes });
  expect(detector.heard(received, 0, 10)).toMatchObject({ verdict: 'unknown-sender', change: undefined });
  expect(detector.peer(2, 10)).toMatchObject({ state: 'unknown', silentFor: undefined });
  expect(detector.heard(received, 1, 10).verdict).toBe('accepted');
  expect(detector.peer(2, 10)?.links.map(({ up }) => up)).toEqual([false, true]);
});
