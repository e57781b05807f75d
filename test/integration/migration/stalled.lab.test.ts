/** A live migration between real libvirts stalls, while the heartbeats and libvirt's own connections still work. */
import { expect, test } from 'vitest';
import { dropMigrationData } from '#test/lab/migration-cut.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';
import { migrate } from './host-deaths.ts';

const fixture = freshGuestHosts({ g1: { home: 'n1', fill: 16 } }, LONG_DEADTIME);

test('a stalled migration is canceled, and the guest keeps writing on the source', async () => {
  const { hosts } = fixture;
  const guest = hosts.guest('g1');
  const control = await hosts.control('n2');
  const hasCopy = async (node: string): Promise<boolean> =>
    /^g1$/m.test((await hosts.libvirt.virsh(node, 'list', '--name')).stdout);
  await guest.ticks();
  const heal = await dropMigrationData(hosts.lab);

  const command = control.service({ verb: 'migrate', service: 'vm:g1', node: 'n2' });
  await until('the incomplete copy on n2', async () => (await hasCopy('n2')) || undefined);
  let isOver = false;
  void command.catch(() => {}).then(() => (isOver = true));
  const hasEnded = async (): Promise<true | undefined> => {
    await guest.ticks();
    return isOver || undefined;
  };
  await until('the cancellation', hasEnded, 200_000, undefined, 1_000);
  expect(await command).toMatchObject({
    code: 'RELO',
    owner: 'n1',
    message: expect.stringMatching(/sent no memory for 120 s. Check the network and libvirt on both hosts/),
  });
  await guest.ticks();
  expect([await hasCopy('n1'), await hasCopy('n2')]).toEqual([true, false]);
  expect(hosts.watch.places('g1')).toEqual(['n1']);

  await heal();
  expect(await migrate(control, 'n2')).toBe('SUCCESS');
  await guest.ticks();
  expect([await hasCopy('n1'), await hasCopy('n2')]).toEqual([false, true]);
  expect((await hosts.status('n1')).fences).toEqual([]);
  expect(await hosts.boots('g1')).toBe(1);
  await hosts.neverTwice();
});
