/** The SSH host key of a node changes, so that its peer can no longer migrate guests to it. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { openTransports, type Transports } from '#test/lab/transports.ts';

const missing = await libvirtMissing();
let hosts: GuestHosts;
let transports: Transports;

beforeAll(async () => {
  if (missing !== undefined) return;
  const web0 = { home: 'n1', attributes: { migrate_transport: 'ssh' } };
  hosts = await createGuestHosts({ web0 }, { deadtime: LONG_DEADTIME });
  transports = await openTransports(hosts.lab, hosts.libvirt);
});
afterAll(async () => hosts?.destroy());

/** Runs on n2, so that the results of n1 have to travel. */
async function picket(...args: readonly string[]): Promise<{ code: number | null; text: string }> {
  const { code, stdout, stderr } = await hosts.picket('n2', ...args);
  return { code, text: (stdout + stderr).replace(/\s+/g, ' ') };
}

test.skipIf(missing)('every command reports the changed key, and its remedy works', async () => {
  const address = hosts.lab.address('n2', 'lan0');
  const remedy = `ssh-keygen -R ${address}; ssh-copy-id ${address}`;
  await transports.trust('changed');
  const plan = await picket('reboot', 'n1', '--dry-run');
  expect(plan.code).toBe(1);
  expect(plan.text).toContain(remedy);
  expect(plan.text).not.toContain('Migrate live');
  await hosts.statusShows('n2', /WARNING +Live migration from n1 would fail/);
  expect((await picket('status')).text).toContain(remedy);
  expect((await hosts.status('n2')).readiness?.state).not.toBe('not-ready');
  expect((await picket('doctor')).text).toContain(`ssh-keygen -R ${address}`);
  expect((await picket('doctor', 'web0')).text).toContain(remedy);
  expect((await picket('move', 'vm:web0', 'n2')).text).toContain(`ssh-keygen -R '${address}'`);

  const repair = `${remedy.replace('ssh-copy-id', 'ssh-copy-id -o StrictHostKeyChecking=accept-new')}`;
  const keys = 'ssh-keygen -y -f /root/.ssh/id_ed25519 >/root/.ssh/id_ed25519.pub';
  const { code, stderr } = await hosts.lab.exec('n1', [
    'env',
    'HOME=/root',
    'sh',
    '-ec',
    `${keys}; ${repair}`,
  ]);
  expect(code, stderr).toBe(0);
  expect((await picket('reboot', 'n1', '--dry-run')).text).toContain('Migrate live: vm:web0');
  expect((await hosts.status('n1')).warnings.join()).not.toContain('from n1');
  expect((await picket('move', 'vm:web0', 'n2')).code).toBe(0);
  expect(await hosts.boots('web0')).toBe(1);
});
