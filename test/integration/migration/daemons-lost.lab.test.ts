/** Both daemons are killed during a live migration, which libvirt completes without them. */
import { expect, test } from 'vitest';
import { freshGuestHosts } from '../support/guest-fixture.ts';
import { migrate } from './host-deaths.ts';

const fixture = freshGuestHosts({ g1: { home: 'n1', fill: 32, attributes: { migrate_bandwidth: '4' } } });

test('the guest runs on the target without a daemon, and is adopted later', {
  timeout: 180_000,
}, async () => {
  const { hosts } = fixture;
  const stateOnTarget = async () => (await hosts.libvirt.virsh('n2', 'domstate', 'g1')).stdout.trim();
  await hosts.guest('g1').ticks();
  void migrate(await hosts.control('n1'), 'n2');
  await expect.poll(stateOnTarget, { timeout: 30_000 }).toBe('paused');
  const kill = ['sh', '-c', 'kill -KILL $(cat /run/picketd.pid)'];
  await Promise.all(['n1', 'n2'].map((node) => hosts.lab.exec(node, kill)));
  await expect.poll(stateOnTarget, { timeout: 60_000, interval: 500 }).toBe('running');
  await hosts.guest('g1').ticks();
  await Promise.all(['n1', 'n2'].map((node) => hosts.crashDaemon(node)));
  await hosts.started('g1', 'n2', 60_000);
  expect(await hosts.boots('g1')).toBe(1);
  await hosts.neverTwice();
});
