/** Memory-aware placement with real daemons and libvirt. An unmanaged guest claims memory without ever touching it. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import { until } from '#test/lab/until.ts';

const missing = await libvirtMissing();
let hosts: GuestHosts;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts(
    {
      ci: { home: 'n1', memory: 16, attributes: { priority: '1' } },
      db: { home: 'n1', memory: 16, attributes: { priority: '2' } },
    },
    { deadtime: LONG_DEADTIME, rm: 'overcommit="1.0"' },
  );
});
afterAll(() => hosts?.destroy());

async function memoryOfN2(on: string) {
  return (await hosts.status(on)).nodes.find(({ name }) => name === 'n2')?.memory;
}

it.skipIf(missing)('guest add warns about a guest that the survivor would have no memory for', async () => {
  const { capacityMiB = 0, needs } = (await memoryOfN2('n1')) ?? {};
  expect(needs).toEqual({ 'vm:ci': 16, 'vm:db': 16 });
  const big = await hosts.libvirt.addGuest('big', { memory: capacityMiB - 24 });
  await big.define('n2');
  const { stdout } = await hosts.picket('n1', 'guest', 'add', 'big', '--dry-run', '--force');
  expect(stdout).toMatch(/would not survive a failure of n1: n2 is 8 MiB short of memory/);
});

it.skipIf(missing)('a standby leaves the guest that does not fit until there is room', async () => {
  expect(await hosts.libvirt.virsh('n2', 'start', '--paused', 'big')).toMatchObject({ code: 0 });
  for (const node of ['n1', 'n2']) {
    const isCounted = async () => (await memoryOfN2(node))?.capacityMiB === 24 || undefined;
    await until(`${node} to count the unmanaged guest`, isCounted, 60_000);
  }
  const { stdout, stderr } = await hosts.picket('n1', 'standby', 'n1');
  expect(stdout + stderr).toMatch(/vm:ci.*not enough memory \(16 MiB needed, 8 MiB available\)/s);
  await hosts.started('db', 'n2');
  await hosts.started('ci', 'n1');
  expect(await hosts.libvirt.virsh('n2', 'destroy', 'big')).toMatchObject({ code: 0 });
  await hosts.started('ci', 'n2', 60_000);
  expect([await hosts.boots('ci'), await hosts.boots('db')]).toEqual([1, 1]);
});
