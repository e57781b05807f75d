/** The switch silently drops packets over 1,400 bytes, so heartbeats pass but long segments do not. */
import { expect, test } from 'vitest';
import { bootBoth, freshHosts } from '../support/hosts.ts';

const fixture = freshHosts();

test('the cause is reported, a daemon can restart, and no node is fenced', { timeout: 180_000 }, async () => {
  const { hosts } = fixture;
  const { lab } = hosts;
  const { n1 } = await bootBoth(hosts);
  await lab.setFaults([
    { from: 'n1', to: 'n2', longerThan: 1_400 },
    { from: 'n2', to: 'n1', longerThan: 1_400 },
  ]);
  const named = /link lan0: packets longer than 1400 bytes are lost between n1 and n2 \(check the MTU\)/;
  await hosts.statusShows('n1', named);
  expect((await hosts.picket('n2', 'restart-daemon')).code).toBe(0);
  await n1.wait('a new view of both', ({ message }) => /^view [2-9]: n1, n2;/.test(message));
  const moved = await hosts.picket('n1', 'relocate', 'web', 'n1');
  expect(moved.code, moved.stdout + moved.stderr).toBe(0);
  await expect
    .poll(async () => (await hosts.picket('n1', 'status', '--timing')).stdout, { interval: 500 })
    .toMatch(/packets longer than 1400 bytes/);
  expect([...(await lab.orders('n1')), ...(await lab.orders('n2'))]).toEqual([]);
  expect(n1.seen.filter(({ name }) => name === 'node.lost')).toEqual([]);
  await hosts.witnessedOn('n1', 'web');
  expect(await hosts.witnessed('web')).toEqual(['n2', 'n1']);
});
