/** Guests on a network file system that hangs on one host. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { daemonWithNas, signalNas } from '#test/lab/nas.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';

const missing = await libvirtMissing();
const GUESTS = { web0: { home: 'n1' }, db0: { home: 'n2' } };
const WITHIN = 90_000;
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts(GUESTS, {
    deadtime: LONG_DEADTIME,
    daemon: (lab, node) => daemonWithNas(lab, node, Object.keys(GUESTS)),
  });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

async function picket(...args: readonly string[]): Promise<{ code: number | null; text: string }> {
  const { code, stdout, stderr } = await hosts.picket('n1', ...args);
  return { code, text: (stdout + stderr).replace(/\s+/g, ' ') };
}

test.skipIf(missing)(
  'the stalled guest is reported, none is sent there, and it continues afterward',
  async () => {
    await signalNas(hosts.lab, 'n2', 'STOP');
    await hosts.statusShows('n1', /Guests on n2 are stalled/, WITHIN);
    const status = await picket('status');
    expect(status.text).toContain('/srv/nas does not respond, which affects vm:db0');
    expect(status.text).not.toContain('Failover ready');
    expect((await hosts.status('n1')).readiness?.state).toBe('not-ready');
    expect((await picket('status', '--check')).code).toBe(2);
    expect((await picket('why', 'vm:db0')).text).toContain('/srv/nas does not respond');
    for (const command of [
      ['migrate', 'vm:web0', 'n2'],
      ['relocate', 'vm:web0'],
      ['reboot', 'n1', '--dry-run'],
    ]) {
      const { code, text } = await picket(...command);
      expect(code).not.toBe(0);
      expect(text).toContain('/srv/nas does not respond');
    }
    const doctor = await picket('doctor');
    expect(doctor.text).toContain('/srv/nas does not respond');
    expect(doctor.text).not.toMatch(/raw does not exist|Failover ready/);
    await signalNas(hosts.lab, 'n2', 'CONT');
    await hosts.statusShows('n1', /Failover ready/, WITHIN);
    await hosts.guest('db0').ticks();
    expect([await hosts.boots('web0'), await hosts.boots('db0')]).toEqual([1, 1]);
  },
);

test.skipIf(missing)('the suggested fence restarts the stalled guest on the peer', async () => {
  await signalNas(hosts.lab, 'n2', 'STOP');
  await hosts.statusShows('n1', /picket\s+fence\s+n2/, WITHIN);
  expect((await picket('fence', 'n2', '--yes')).code).toBe(0);
  await hosts.started('db0', 'n1');
  await hosts.guest('db0').ticks();
  expect((await picket('status')).text).not.toContain('/srv/nas');
  await hosts.neverTwice();
});
