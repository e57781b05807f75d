/** A test guest gives up the last host to production. */
import { expect, test } from 'vitest';
import { freshGuestHosts } from './guest-fixture.ts';

const fixture = freshGuestHosts({
  prod: { home: 'n1' },
  test: { home: 'n2', attributes: { yields_to: 'vm:prod' } },
});

test('a yielder stops for a failover, and starts when the host returns', { timeout: 300_000 }, async () => {
  const { hosts } = fixture;
  await hosts.guest('prod').ticks();
  await hosts.guest('test').ticks();
  await hosts.lab.powerOff('n1');
  await hosts.started('prod', 'n2', 120_000);
  await hosts.guest('prod').ticks();
  await hosts.statusShows('n2', /vm:test is stopped because it yields to vm:prod/);
  expect((await hosts.picket('n2', 'why', 'test')).stdout).toContain('it yields to vm:prod');
  await hosts.boot('n1');
  await hosts.started('test', 'n1', 120_000);
  await hosts.guest('test').ticks();
  expect([await hosts.boots('prod'), await hosts.boots('test')]).toEqual([2, 2]);
  await hosts.neverTwice();
});
