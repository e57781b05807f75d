/** How long a peer whose daemon restarts is waited for. */
import { expect, test } from 'vitest';
import { createHolds } from '#src/membership/holds.ts';
import { member } from './support/samples.ts';

const TIMING = { restartHold: 30_000, initdead: 20_000, deadtime: 10_000 };
const restarting = (signs: readonly number[]) => {
  const holds = createHolds(TIMING);
  holds.begin(member(2), 0);
  for (const at of signs) holds.signs(2, at);
  return holds;
};

test.each<[string, readonly number[], number, boolean]>([
  ['a host that reports a closed port is waited for', [4_000, 9_000, 18_000], 27_000, true],
  ['it is waited for until restart_hold expires', [9_000, 18_000, 27_000], 30_000, false],
  ['a host that stops responding for a deadtime is no longer waited for', [4_000], 14_000, false],
  ['a host whose replies are always dropped by a firewall is still waited for', [], 29_999, true],
  ['but no longer than restart_hold', [], 30_000, false],
  ['a later sign of life does not start a new wait', [4_000, 15_000], 16_000, false],
])('%s', (_, signs, now, held) => {
  expect(restarting(signs).of(2, now) !== undefined).toBe(held);
});
