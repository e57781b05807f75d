import { expect, test } from 'vitest';
import { Detector } from '#src/membership/detector.ts';
import { createEchoing } from '#src/membership/echoes.ts';
import { member } from './support/samples.ts';

test("the silence toward a peer ends with a grant of this host's keeper", () => {
  let now = 0;
  const clock = { now: () => now, wall: () => now, after: () => () => {} };
  const detector = new Detector(member(1), [2, 3], 1, { keepalive: 500, warntime: 3_000, deadtime: 10_000 });
  const echoing = createEchoing(
    detector,
    {
      unanswered: () => false,
      recordedOff: () => undefined,
      keeperGrantedAt: (peer) => (peer === 2 ? 25_000 : -Infinity),
    },
    clock,
  );
  now = 30_000;
  expect([2, 3].map((peer) => echoing.silence(peer, 'boot'))).toEqual([5_000, 30_000]);
});
