/** Guests where systemd runs libvirt: a reboot of their host moves them live, and libvirt's own restarts touch nobody. */
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { brokenCounts } from '#test/lab/guest-hosts.ts';
import { type GuestWatch, watchGuests } from '#test/lab/guest-watch.ts';
import { type Guest, installLibvirt, libvirtMissing } from '#test/lab/libvirt.ts';
import { installLibvirtUnits, obtainLibvirtUnits } from '#test/lab/libvirt-units.ts';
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
  // As docs/guests.md has it; the other host is left as Debian installs it.
  await hosts.shell('n1', 'systemctl disable libvirt-guests');
  await hosts.shell('n2', 'systemctl start libvirt-guests');
  const timing = { keepalive: '200ms', warntime: '1s', deadtime: '5s', initdead: '20s' };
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

/** One copy has counted all the time since the first boot, and nobody pressed its power button. */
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
  expect(await hosts.shell(node, 'systemctl is-active machine-qemu*web.scope')).toBe('active');
  await hosts.shell(node, 'systemctl reboot');
  const alone = await hosts.statusWhen(
    other,
    `${node} gone and web on ${other}`,
    (status) => status.view?.members.length === 1 && webOn(other)(status),
  );
  expect(alone.fences).toEqual([]);
  await neverInterrupted();
  expect(watch.places('web').slice(-2)).toEqual([node, other]);
  await hosts.statusWhen(other, `${node} back`, ({ view }) => view?.members.length === 2);
  // What libvirt-guests said as it stopped: it shuts down each guest that it finds. One that has just left may still be in its list.
  const found = await hosts.shell(node, 'journalctl --boot -1 --identifier libvirt-guests.sh -o cat || true');
  if (!found.includes('domain is not running')) expect(found).not.toContain('web');
  expect((await lab.powerLog(node)).map(({ what }) => what)).toEqual(['boot', 'off', 'boot']);
  for (const each of lab.nodes) expect(await lab.orders(each)).toEqual([]);
}

test.skipIf(packages === undefined)('a guest goes on on the other host while its own one reboots', () =>
  reboot('n1', 'n2'),
);

test.skipIf(packages === undefined)('also where libvirt-guests would shut it down', () => reboot('n2', 'n1'));

test.skipIf(packages === undefined)(
  'libvirtd restarts, and is away for an upgrade: nobody takes the guest for dead',
  async () => {
    const qemu = (): Promise<string> => hosts.shell('n1', "pgrep -f '^/usr/bin/qemu.*guest=web,'");
    const unasked = async (): Promise<boolean> =>
      (await hosts.shell('n1', 'picket status')).includes('libvirt does not answer');
    const pid = await qemu();
    await hosts.shell('n1', 'systemctl restart libvirtd');
    // The sockets first, or the next question of Picket starts it again.
    await hosts.shell('n1', 'systemctl stop "libvirtd*.socket"; systemctl stop libvirtd');
    await until('a word of it', async () => ((await unasked()) ? true : undefined));
    await guest.ticks();
    await hosts.shell('n1', 'systemctl start libvirtd-tcp.socket libvirtd');
    await until('no word of it any more', async () => ((await unasked()) ? undefined : true));
    await neverInterrupted();
    expect(await qemu()).toBe(pid);
    const { services } = await hosts.status('n1');
    expect(services).toMatchObject([{ id: 'vm:web', state: 'started', owner: 'n1', restarts: 0 }]);
  },
);

test.skipIf(packages === undefined)(
  'both hosts shut down: the guest does, too, by its power button',
  async () => {
    const { lab } = hosts;
    await Promise.all(lab.nodes.map((node) => hosts.shell(node, 'systemctl poweroff')));
    for (const node of lab.nodes)
      await until(`end of ${node}`, async () => ((await lab.alive(node)) ? undefined : true), 60_000);
    expect((await guest.console()).at(-1)?.word).toBe('POWER-BUTTON');
    for (const node of lab.nodes) expect(await lab.orders(node)).toEqual([]);
  },
);
