/** An operator starts a guest on the wrong host, where libvirt's hook is missing. */
import { expect, test } from 'vitest';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { freshGuestHosts } from '../support/guest-fixture.ts';

const fixture = freshGuestHosts({ g1: { home: 'n1' } }, LONG_DEADTIME);

test('the second copy is paused, and the advice in status resolves the conflict', async () => {
  const { hosts } = fixture;
  const state = async (node: string) => (await hosts.libvirt.virsh(node, 'domstate', 'g1')).stdout.trim();
  await hosts.guest('g1').define('n2');
  expect((await hosts.libvirt.virsh('n2', 'start', 'g1')).code).toBe(0);
  await hosts.statusShows('n1', /Picket paused the copy on n2/, 60_000);
  expect([await state('n1'), await state('n2')]).toEqual(['running', 'paused']);

  await hosts.libvirt.virsh('n2', 'destroy', 'g1');
  await hosts.libvirt.virsh('n1', 'destroy', 'g1');
  for (const verb of ['disable', 'enable']) expect((await hosts.picket('n1', verb, 'vm:g1')).code).toBe(0);
  await hosts.started('g1', 'n1');
  expect([await state('n1'), await state('n2')]).toEqual(['running', 'shut off']);
});

test('a guest is not started while a host whose libvirt hangs has its QEMU process', async () => {
  const { hosts } = fixture;
  const picket = async (...args: string[]) => expect((await hosts.picket('n1', ...args)).code).toBe(0);
  await picket('disable', 'vm:g1');
  // The freeze keeps the periodic probe from finding the guest first.
  await picket('freeze', 'vm:g1');
  await hosts.guest('g1').define('n2');
  expect((await hosts.libvirt.virsh('n2', 'start', 'g1')).code).toBe(0);
  await hosts.libvirt.signalLibvirtd('n2', 'STOP');
  await picket('thaw', 'vm:g1');
  await hosts.picket('n1', 'enable', 'vm:g1', 'n1');
  await hosts.started('g1', undefined, 90_000);
  await hosts.libvirt.signalLibvirtd('n2', 'CONT');
  expect((await hosts.libvirt.virsh('n1', 'domstate', 'g1')).stdout.trim()).toBe('shut off');
  await hosts.neverTwice();
});
