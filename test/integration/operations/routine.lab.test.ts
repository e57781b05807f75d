/**
 * The routine operations on hosts with systemd, libvirt and two guests, which restart only in the shutdown. Each test
 * continues from the state that the previous one left.
 */
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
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

const KEY = '/etc/picket/authkey';
const WAIT_MS = 600_000;
/** The guests have no failover domain, so only the operation itself can bring them back to their hosts. */
const RM = `<rm>
  <vm name="db" migrate_transport="tcp"/>
  <vm name="web" migrate_transport="tcp" depend="vm:db" depend_mode="soft"/>
</rm>`;
const HOMES = { db: 'n2', web: 'n1' };

describe.skipIf(missing)('routine operations', { timeout: WAIT_MS }, () => {
  let hosts: SystemdHosts;
  let watch: GuestWatch;
  const guests = new Map<string, Guest>();

  const run = (node: string, line: string) => hosts.shell(node, line, { timeout: WAIT_MS });
  /** A process that the test runs directly would prevent the host from finishing its shutdown. */
  const launch = (node: string, line: string) => run(node, `systemd-run ${line}`);
  const onEach = <T>(read: (node: string) => Promise<T>) => Promise.all(hosts.lab.nodes.map(read));
  const bmcCommands = () => onEach(async (node) => (await hosts.lab.orders(node)).map(({ order }) => order));
  const boots = () =>
    onEach(async (node) => (await hosts.lab.powerLog(node)).filter(({ what }) => what === 'boot').length);
  const allStarted = ({ view, services }: StatusDocument) =>
    view?.members.length === 2 && services.every(({ state }) => state === 'started');

  /** Asserts that each guest runs on its own host, and that its console shows only these events. */
  async function expectGuestsAtHome(history = ['UP']): Promise<void> {
    const { services } = await hosts.statusWhen('n1', 'both guests', allStarted);
    expect(Object.fromEntries(services.map(({ id, owner }) => [id.slice('vm:'.length), owner]))).toEqual(
      HOMES,
    );
    for (const [name, guest] of guests) {
      await guest.ticks();
      const lines = await guest.console();
      expect(brokenCounts(name, lines)).toEqual([]);
      expect(lines.map(({ word }) => word).filter((word) => word !== 'TICK')).toEqual(history);
    }
    expect(watch.doubles).toEqual([]);
  }

  beforeAll(async () => {
    hosts = await createSystemdHosts(async (lab) => {
      const libvirt = await installLibvirt(lab);
      for (const name of Object.keys(HOMES)) guests.set(name, await libvirt.addGuest(name));
    });
    await installLibvirtUnits(hosts, await obtainLibvirtUnits());
    for (const guest of guests.values()) await guest.define('n1');
    const key = generateKey(createRandom());
    await onEach(async (node) => {
      await run(node, 'systemctl disable libvirt-guests; mkdir -p /etc/picket');
      await hosts.write(node, KEY, key, 0o600);
    });
    const timing = { keepalive: '1s', warntime: '5s', deadtime: '20s', initdead: '60s' };
    await startPicket(hosts, {
      name: 'routine',
      timing,
      rm: RM,
      keyFile: KEY,
      fence: { agent: 'fence_ipmi' },
    });
    watch = watchGuests(hosts.lab);
    const { services } = await hosts.statusWhen('n1', 'both guests', allStarted);
    for (const [name, home] of Object.entries(HOMES))
      if (services.find(({ id }) => id === `vm:${name}`)?.owner !== home)
        await run('n1', `picket migrate ${name}`);
    await expectGuestsAtHome();
  }, WAIT_MS);
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
  });
  afterAll(async () => {
    await watch?.stop();
    await hosts?.lab.destroy();
  });

  test('config edit applies a new deadtime on both daemons', async () => {
    await hosts.write(
      'n1',
      '/root/editor',
      `#!/bin/sh\nsed -i 's/deadtime="20s"/deadtime="25s"/' "$1"\n`,
      0o755,
    );
    expect(await run('n1', 'EDITOR=/root/editor picket config edit --yes')).toMatch(/^\+.*deadtime="25s"/m);
    for (const status of await onEach(hosts.status))
      expect(status).toMatchObject({ configVersion: 2, timing: { deadtime: 25_000 } });
    await expectGuestsAtHome();
  });

  test('key rotate replaces the key on both hosts', async () => {
    const keys = () => onEach((node) => run(node, `grep -v '^#' ${KEY} | grep -o '[0-9a-f]\\{64\\}'`));
    const [old] = await keys();
    await run('n2', 'picket key rotate --yes');
    const [first, second] = await keys();
    expect(first).toBe(second);
    expect(first).not.toContain(old);
    await expectGuestsAtHome();
  });

  test('reboot --all reboots each host once, and the guests return', async () => {
    await launch('n1', 'picket reboot --all --yes');
    const { rollingReboot } = await hosts.statusWhen(
      'n2',
      'the end of the rolling reboot',
      (status) => (status.rollingReboot?.state ?? 'running') !== 'running',
      WAIT_MS,
    );
    expect(rollingReboot).toMatchObject({ state: 'done' });
    expect(await boots()).toEqual([2, 2]);
    expect(await bmcCommands()).toEqual([[], []]);
    await expectGuestsAtHome();
  });

  test('a drill powers off one host through its BMC, and doctor no longer asks for it', async () => {
    expect(await run('n1', 'picket doctor || true')).toContain('picket drill n1');
    await run('n2', 'picket drill n1 --yes');
    expect(await bmcCommands()).toEqual([['set power 0', 'set power 1'], []]);
    await expectGuestsAtHome();
    const report = await run('n1', 'picket doctor || true');
    expect(report).not.toContain('picket drill n1');
    expect(report).toContain('picket drill n2');
  });

  test('shutdown stops the guests in place, and they start there after the next boot', async () => {
    const { lab } = hosts;
    const places = () => [...guests.keys()].map((name) => [...watch.places(name)]);
    for (const [name, home] of Object.entries(HOMES)) await watch.seenOn(name, home);
    const [commands, before] = [await bmcCommands(), places()];
    await launch('n1', 'picket shutdown --poweroff --within 2m --yes');
    await onEach((node) =>
      until(`the poweroff of ${node}`, async () => (await lab.power(node)) === 'off' || undefined, 120_000),
    );
    await onEach(lab.boot);
    await expectGuestsAtHome(['UP', 'POWER-BUTTON', 'UP']);
    expect(places()).toEqual(before);
    expect(await bmcCommands()).toEqual(commands);
  });
});
