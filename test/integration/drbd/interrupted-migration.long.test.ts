/**
 * Both hosts are Primary during the live migration of a guest on DRBD. If the replication link or the source host fails at
 * that time, exactly one host must continue.
 */
import { expect, test } from 'vitest';
import type { GuestHosts } from '#test/lab/guest-hosts.ts';
import { nodeAddress } from '#test/lab/network.ts';
import { until } from '#test/lab/until.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';

const fixture = freshGuestHosts({
  // The transfer must outlast the fence. QEMU has crashed when it was canceled after the memory had been sent.
  g1: {
    home: 'n1',
    drbd: true,
    fill: 32,
    attributes: { migrate_bandwidth: '1', migration_mapping: `n2:${nodeAddress('lan1', 1)}` },
  },
});

/** Resolves when its copy waits for its memory on n2. */
async function onItsWay({ guest, control, libvirt }: GuestHosts): Promise<void> {
  await guest('g1').ticks();
  const order = { verb: 'migrate', service: 'service:g1', node: 'n2' } as const;
  (await control('n2')).service(order).catch(() => {});
  await until(
    'the copy on n2',
    async () =>
      (await libvirt.virsh('n2', 'domstate', 'g1')).stdout.startsWith('paused') ? true : undefined,
    40_000,
    undefined,
    50,
  );
}

test('the replication link is cut: the migration is aborted without a fence, and the guest keeps running', async () => {
  const { hosts } = fixture;
  await onItsWay(hosts);
  // The migration uses this link too, so libvirt cannot remove the copy on n2.
  await hosts.lab.cutLinks('n2', { only: 'lan1' });
  await hosts.drbd.when(
    'n1',
    'g1',
    'continuing alone',
    ({ suspended, peerDisk }) => suspended.size === 0 && peerDisk === 'Outdated',
    60_000,
  );
  await hosts.started('g1', 'n1');
  await hosts.guest('g1').ticks();
  expect(hosts.watch.places('g1')).toEqual(['n1']);
  expect(await hosts.boots('g1')).toBe(1);
  expect(hosts.drbd.side('n2', 'g1')).toMatchObject({ role: 'Secondary', disk: 'Outdated' });
  await hosts.lab.heal('n2');
  await hosts.drbd.when(
    'n2',
    'g1',
    'the resync',
    ({ disk, suspended }) => disk === 'UpToDate' && suspended.size === 0,
    60_000,
  );
  for (const node of ['n1', 'n2']) expect(await hosts.lab.orders(node)).toEqual([]);
  await hosts.neverTwice();
});

test('the source dies: after the fence, the guest boots from its disk on the target', async () => {
  const { hosts } = fixture;
  await onItsWay(hosts);
  await hosts.lab.setBootDelay('n1', 'never');
  await hosts.lab.kill('n1');
  await hosts.started('g1', 'n2');
  await hosts.guest('g1').ticks();
  expect(await hosts.boots('g1')).toBe(2);
  expect(hosts.drbd.side('n2', 'g1').peerDisk).toBe('Outdated');
  await hosts.neverTwice();
});
