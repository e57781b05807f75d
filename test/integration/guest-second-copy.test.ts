/** An operator starts a guest on the wrong host, where libvirt's hook is missing. */
import { expect, test } from 'vitest';
import { freshGuestHosts } from './guest-story.ts';

const story = freshGuestHosts({ g1: { home: 'n1' } });

test('the second copy is paused, and the advice in status resolves the conflict', async () => {
  const { hosts } = story;
  const state = async (node: string) => (await hosts.libvirt.virsh(node, 'domstate', 'g1')).stdout.trim();
  await hosts.guest('g1').define('n2');
  expect((await hosts.libvirt.virsh('n2', 'start', 'g1')).code).toBe(0);
  await hosts.says('n1', /Picket paused the copy on n2/, 60_000);
  expect([await state('n1'), await state('n2')]).toEqual(['running', 'paused']);

  await hosts.libvirt.virsh('n2', 'destroy', 'g1');
  await hosts.libvirt.virsh('n1', 'destroy', 'g1');
  for (const verb of ['disable', 'enable']) expect((await hosts.picket('n1', verb, 'vm:g1')).code).toBe(0);
  await hosts.started('g1', 'n1');
  expect([await state('n1'), await state('n2')]).toEqual(['running', 'shut off']);
});
