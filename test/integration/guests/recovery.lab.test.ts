/** Planned work and the end of a network outage must not harm the guests. */
import { describe, expect, test } from 'vitest';
import { ROUTER } from '#test/lab/network.ts';
import { DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';

describe('a node that has left', () => {
  const fixture = freshGuestHosts({ g1: { home: 'n2', drbd: true } });

  test('can be unplugged without suspending the guest, and resyncs when it returns', async () => {
    const { hosts } = fixture;
    const { lab, drbd } = hosts;
    await hosts.guest('g1').ticks();
    await lab.exec('n2', ['sh', '-c', 'kill -TERM $(cat /run/picketd.pid)']);
    await hosts.started('g1', 'n1');
    await drbd.when('n1', 'g1', 'continuing alone', ({ peerDisk }) => peerDisk === 'Outdated', 60_000);
    await lab.pullCords('n2');
    await hosts.guest('g1').ticks();
    await lab.plugCords('n2');
    await hosts.boot('n2');
    await hosts.together();
    await drbd.when('n1', 'g1', 'in sync', ({ peerDisk }) => peerDisk === 'UpToDate', 60_000);
    expect(hosts.events('n1').seen.filter(({ name }) => name === 'drbd.lost')).toEqual([]);
    expect(await hosts.boots('g1')).toBe(1);
    await hosts.neverTwice();
  });
});

describe('a switch that restarts', () => {
  const fixture = freshGuestHosts({ g1: { home: 'n1' }, g2: { home: 'n2' } }, DEADTIME, {
    ping: ROUTER,
    fenceDaemon: '<fence_daemon/>',
  });

  test('causes no fence although the ports of one host return later', { timeout: 300_000 }, async () => {
    const { hosts } = fixture;
    const { lab } = hosts;
    await lab.addRouter();
    await Promise.all(lab.nodes.map((node) => lab.cutLinks(node, { bmc: true })));
    const isHeldBack = (): boolean => hosts.events('n1').seen.some(({ name }) => name === 'fence.isolated');
    await until('n1 to report its isolation', () => isHeldBack() || undefined, 120_000);
    await lab.heal('n1');
    await hosts.statusShows('n1', /n2\s+has\s+\d+\s+s\s+to\s+reconnect/, 60_000);
    await lab.heal('n2');
    await hosts.together();
    await hosts.guest('g2').ticks();
    expect([await lab.orders('n1'), await lab.orders('n2')]).toEqual([[], []]);
    expect([await hosts.boots('g1'), await hosts.boots('g2')]).toEqual([1, 1]);
  });
});
