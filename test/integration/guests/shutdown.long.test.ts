/** Real guests that ignore their power button must not delay the others, and their forced power-off is reported. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { PICKET_HOME } from '#test/lab/install.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { SOCKET } from '#test/lab/picket.ts';

const missing = await libvirtMissing();
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts(
    {
      brief: { home: 'n2', deaf: true, attributes: { shutdown_timeout: '1s' } },
      deaf: { home: 'n2', deaf: true },
      db: { home: 'n2', attributes: { priority: '10' } },
    },
    { rm: 'max_parallel="1"', deadtime: '15s' },
  );
  await hosts.guest('db').ticks();
});

afterAll(() => hosts?.destroy());

test.skipIf(missing)('clusvcadm reports a forced power-off on standard error', async () => {
  const restart = ['env', `PICKET_SOCKET=${SOCKET}`, `${PICKET_HOME}/bin/clusvcadm`, '-R', 'vm:brief'];
  expect(await hosts.lab.exec('n1', restart, { timeout: 60_000 })).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('forcibly powered off'),
  });
});

test.skipIf(missing)('disable, events and why report a forced power-off on another node', async () => {
  const { stdout } = await hosts.picket('n1', 'disable', 'brief', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ code: 'SUCCESS', forcedOff: ['vm:brief'] });
  for (const command of [['events'], ['why', 'brief']]) {
    const text = (await hosts.picket('n1', ...command)).stdout.replaceAll(/\s+/g, ' ');
    expect(text).toMatch(/forcibly powered off on n2.*increase shutdown_timeout/);
  }
});

test.skipIf(missing)('a shutdown destroys only the guest that ignores it, and names that guest', async () => {
  const { code, stdout } = await hosts.picket('n1', 'shutdown', '--within', '10s', '--yes');
  expect([code, stdout]).toEqual([
    0,
    expect.stringMatching(/vm:deaf was forcibly powered off on n2.*--within/),
  ]);
  expect(stdout).not.toContain('vm:db');
  const stateOf = async (name: string) =>
    (await hosts.libvirt.virsh('n2', 'domstate', '--reason', name)).stdout.trim();
  expect([await stateOf('db'), await stateOf('deaf')]).toEqual([
    'shut off (shutdown)',
    'shut off (destroyed)',
  ]);
});
