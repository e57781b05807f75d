/** Guests on hosts where systemd runs libvirt. A host reboot migrates them, and a libvirt restart does not affect them. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { type GuestWatch, watchGuests } from '#test/lab/guest-watch.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
import { LONG_DEADTIME } from '#test/lab/picket.ts';
import {
  createSystemdHosts,
  type SystemdHosts,
  startPicket,
  systemdMissing,
} from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';

const missing = (await systemdMissing()) ?? (await libvirtMissing());
const packages = missing === undefined ? await obtainLibvirtUnits().catch(() => undefined) : undefined;

const RM = `<rm auto_failback="off">
  <failoverdomains><failoverdomain name="n1" ordered="1"><failoverdomainnode name="n1" priority="1"/></failoverdomain></failoverdomains>
  <vm name="web" domain="n1" migrate_transport="tcp"><action name="status" depth="*" interval="1s"/></vm>
</rm>`;

let hosts: SystemdHosts;
let guest: Guest;
let watch: GuestWatch;
beforeAll(async () => {
  if (packages === undefined) return;
  hosts = await createSystemdHosts(async (lab) => {
    guest = await (await installLibvirt(lab)).addGuest('web');
  });
  await installLibvirtUnits(hosts, packages);
  await guest.define('n1');
  // n1 is configured as in docs/guests.md, and n2 keeps Debian's defaults.
  await hosts.shell('n1', 'systemctl disable libvirt-guests');
  await hosts.shell('n2', 'systemctl start libvirt-guests');
  const timing = { keepalive: '200ms', warntime: '1s', deadtime: LONG_DEADTIME, initdead: '20s' };
  await startPicket(hosts, { name: 'guests', timing, rm: RM });
  watch = watchGuests(hosts.lab);
  await hosts.statusWhen('n1', 'web on n1', webOn('n1'));
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
});
afterAll(async () => {
  await watch?.stop();
  await hosts?.lab.destroy();
});

const webOn =
  (node: string) =>
  ({ services }: StatusDocument): boolean =>
    services.some(({ id, owner, state }) => id === 'vm:web' && owner === node && state === 'started');

/** Asserts that one copy has been counting since the first boot, without a press of its power button. */
async function neverInterrupted(): Promise<void> {
  await guest.ticks();
  const lines = await guest.console();
  expect(brokenCounts('web', lines)).toEqual([]);
  expect(lines.map(({ word }) => word).filter((word) => word !== 'TICK')).toEqual(['UP']);
  expect(watch.doubles).toEqual([]);
}

async function reboot(node: string, other: string): Promise<void> {
  const { lab } = hosts;
  await guest.ticks();
  await watch.seenOn('web', node);
  expect(await hosts.shell(node, 'systemctl is-active machine-qemu*web.scope')).toBe('active');
  const alone = await hosts.reboot(node, () =>
    hosts.statusWhen(
      other,
      `${node} gone and web on ${other}`,
      (status) => status.view?.members.length === 1 && webOn(other)(status),
    ),
  );
  expect(alone.fences).toEqual([]);
  await neverInterrupted();
  await watch.seenOn('web', other);
  expect(watch.places('web').slice(-2)).toEqual([node, other]);
  await hosts.statusWhen(other, `${node} back`, ({ view }) => view?.members.length === 2);
  await hosts.booted(node);
  // libvirt-guests shuts down every guest that it finds. Its list may still include a guest that has just left.
  const found = await hosts.shell(node, 'journalctl --boot -1 --identifier libvirt-guests.sh -o cat || true');
  if (!found.includes('domain is not running')) expect(found).not.toContain('web');
  expect((await lab.powerLog(node)).map(({ what }) => what)).toEqual(['boot', 'off', 'boot']);
  for (const each of lab.nodes) expect(await lab.orders(each)).toEqual([]);
}

test.skipIf(packages === undefined)('a guest keeps running on the peer while its host reboots', () =>
  reboot('n1', 'n2'),
);

test.skipIf(packages === undefined)('it also survives where libvirt-guests would shut it down', () =>
  reboot('n2', 'n1'),
);

test.skipIf(packages === undefined)(
  'the guest is not treated as dead while libvirtd restarts or is stopped for an upgrade',
  async () => {
    const qemu = (): Promise<string> => hosts.shell('n1', "pgrep -f '^/usr/bin/qemu.*guest=web,'");
    const isUnresponsive = async (): Promise<boolean> =>
      /libvirt does not (respond|answer)/.test(await hosts.shell('n1', 'picket status'));
    const pid = await qemu();
    await hosts.shell('n1', 'systemctl restart libvirtd');
    // The sockets must stop first, or Picket's next query would activate libvirtd again.
    await hosts.shell('n1', 'systemctl stop "libvirtd*.socket"; systemctl stop libvirtd');
    await until('the warning', async () => ((await isUnresponsive()) ? true : undefined));
    await guest.ticks();
    await hosts.shell('n1', 'systemctl start libvirtd-tcp.socket libvirtd');
    await until('the warning to clear', async () => ((await isUnresponsive()) ? undefined : true));
    await neverInterrupted();
    expect(await qemu()).toBe(pid);
    const { services } = await hosts.status('n1');
    expect(services).toMatchObject([{ id: 'vm:web', state: 'started', owner: 'n1', restarts: 0 }]);
  },
);

test.skipIf(packages === undefined)(
  'when both hosts shut down, the guest is shut down through its power button',
  async () => {
    const { lab } = hosts;
    await Promise.all(lab.nodes.map((node) => hosts.shutDown(node, 'poweroff')));
    for (const node of lab.nodes)
      await until(`end of ${node}`, async () => ((await lab.alive(node)) ? undefined : true), 60_000);
    expect((await guest.console()).at(-1)?.word).toBe('POWER-BUTTON');
    for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
  },
);
