import { expect, test } from 'vitest';
import { isMute, newFence } from '#src/cluster/ledger/records.ts';

test.each([
  [{ unreachable: true, lastError: 'any wording' }, true],
  [{ unreachable: false, lastError: 'Timed out waiting to power OFF' }, false],
  // Released versions store only the text.
  [{ lastError: 'no answer from 10.0.9.1' }, true],
  [{ lastError: 'wrong password' }, false],
])('a silent host whose fence failed with %j is mute: %s', (failure, expected) => {
  const fence = newFence(2, 1, { asked: false, lookFirst: false }, 0);
  expect(isMute({ ...fence, hostSilent: true, attempts: 1, ...failure })).toBe(expected);
});
