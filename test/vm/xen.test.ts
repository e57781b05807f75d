/**
 * A Xen guest on its own DRBD device starts, stops, crashes, reboots and migrates, and never runs twice. libvirt's Xen driver
 * cannot cancel a migration, and reports an arriving or rebooting guest as off. Each test continues from the state that the
 * previous one left.
 */
import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { statusWhen, WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import { XEN_GUEST } from './image/image.ts';
import type { VmLab } from './lab.ts';
import { defineScenarios, peerOf } from './scenarios.ts';

let guest: DrbdGuest;
let lab: VmLab;

defineScenarios('xen', (made) => {
  guest = made;
  lab = made.lab;
});

const shell = (node: string, script: string): Promise<string> =>
  lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });
const orders = async (): Promise<readonly string[]> =>
  (await Promise.all(lab.nodes.map((node) => lab.orders(node)))).flat().map(({ order }) => order);

/** Resolves when the guest has booted more often than that. */
const startsAgain = (starts: number): Promise<true> =>
  until(
    'another start of the guest',
    async () => ((await guest.starts()) > starts ? (true as const) : undefined),
    WAIT_MS,
    () => guest.findings(),
    500,
  );

/** Resolves when Xen itself has no such guest on the host. */
const goneFrom = (node: string): Promise<true> =>
  until(
    `no guest on ${node}`,
    async () => ((await shell(node, 'xl list')).includes('web0') ? undefined : (true as const)),
    WAIT_MS,
    () => guest.findings(),
    500,
  );

/** Resolves when the guest is migrating to that host. */
const arrives = (node: string): Promise<true> =>
  until(
    `the migration to ${node}`,
    async () => {
      const { stdout } = await lab.exec(node, ['virsh', '-c', 'xen:///', 'domjobinfo', 'web0']);
      return stdout.includes('Unbounded') ? (true as const) : undefined;
    },
    WAIT_MS,
    () => guest.findings(),
    200,
  );

test('it stops by its power button, and starts again from its disk', async () => {
  const [host, reached, starts] = [await guest.place(), await guest.ticks(), await guest.starts()];
  await shell(host, 'picket disable web0');
  await goneFrom(host);
  await shell(host, 'picket enable web0');
  await guest.runsOn(host);
  expect(await guest.ticks()).toBeGreaterThan(reached);
  expect(await guest.starts()).toBe(starts + 1);
});

test('it is restarted after a crash', async () => {
  const [host, starts] = [await guest.place(), await guest.starts()];
  await shell(host, 'xl destroy web0');
  await startsAgain(starts);
  await guest.runsOn(await guest.place());
  expect(await guest.starts()).toBe(starts + 1);
});

test('Picket does not interfere when it reboots', async () => {
  const [host, starts] = [await guest.place(), await guest.starts()];
  const recoveries = async () => (await lab.console(host)).match(/service\.recovering/g);
  const before = await recoveries();
  await shell(host, 'virsh -c xen:/// reboot web0');
  await startsAgain(starts);
  await guest.ticks();
  const { services } = await statusWhen(lab, host, 'the guest', () => true);
  expect(services[0]).toMatchObject({ state: 'started', owner: host });
  expect(await recoveries()).toEqual(before);
  expect(await guest.starts()).toBe(starts + 1);
});

test('it migrates back and forth, and only one Primary is allowed after each migration', async () => {
  const starts = await guest.starts();
  for (let round = 0; round < 20; round++) {
    const to = peerOf(await guest.place());
    await guest.migrate(to);
    await guest.settled(to);
    await guest.ticks();
  }
  expect(await guest.starts()).toBe(starts);
});

test('a target without enough memory is not tried', async () => {
  const [host, starts] = [await guest.place(), await guest.starts()];
  const peer = peerOf(host);
  await shell(
    peer,
    `printf '%s\n' 'name = "other"' 'type = "pvh"' 'memory = 280' 'kernel = "${XEN_GUEST}/vmlinux"' >/run/other
     xl create -p /run/other`,
  );
  const { code, message } = await guest.order(peer, host);
  expect(message).toMatch(/not enough memory/);
  expect(code).not.toBe('SUCCESS');
  await shell(peer, 'xl destroy other');
  await guest.ticks();
  expect(await guest.place()).toBe(host);
  expect(await guest.starts()).toBe(starts);
});

test('a stop waits for the migration, and leaves the guest off on both hosts', async () => {
  const [host, starts] = [await guest.place(), await guest.starts()];
  const peer = peerOf(host);
  const moving = guest.order(peer, peer).catch(String);
  await arrives(peer);
  await shell(host, 'picket disable web0');
  await moving;
  await Promise.all(lab.nodes.map(goneFrom));
  await shell(host, 'picket enable web0');
  const place = await guest.place();
  await guest.runsOn(place);
  await guest.settled(place);
  expect(await guest.starts()).toBe(starts + 1);
});

test('all daemons die during a migration: it keeps running on one host, and no node is fenced', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await orders()];
  const peer = peerOf(host);
  const moving = guest.order(peer, peer).catch(String);
  await arrives(peer);
  await Promise.all(lab.nodes.map((node) => shell(node, 'systemctl kill -s KILL picket')));
  await moving;
  // A target without its daemon refuses it.
  const place = await guest.place();
  await guest.runsOn(place);
  await guest.settled(place);
  expect(await guest.starts()).toBe(starts);
  expect(await orders()).toEqual(before);
});

test.each(['source', 'target'])(
  'the %s loses power during a migration: it recovers on the survivor',
  async (which) => {
    const [host, reached] = [await guest.place(), await guest.ticks()];
    const victim = which === 'source' ? host : peerOf(host);
    const moving = guest.order(peerOf(host), peerOf(victim)).catch(String);
    await arrives(peerOf(host));
    await lab.kill(victim);
    await moving;
    await guest.runsOn(peerOf(victim));
    expect(await guest.ticks()).toBeGreaterThan(reached);
    await guest.returned(victim);
    await guest.settled(peerOf(victim));
  },
);

test('its host loses power: it boots from its disk on the peer once that host is off', async () => {
  const [reached, host, starts] = [await guest.ticks(), await guest.place(), await guest.starts()];
  const killed = await lab.kill(host);
  await guest.runsOn(peerOf(host));
  expect(await guest.ticks()).toBeGreaterThan(reached);
  expect(await guest.starts()).toBe(starts + 1);
  expect((await lab.orders(host)).at(-2)?.at).toBeGreaterThanOrEqual(killed);
  await guest.returned(host);
  await guest.settled(peerOf(host));
});

test('its host is drained for a reboot: it migrates away, and fails back after the resync', async () => {
  if ((await guest.place()) !== 'n1') await guest.migrate('n1');
  await guest.settled('n1');
  const starts = await guest.starts();
  await shell(
    'n2',
    `sed 's/auto_failback="off"/auto_failback="live"/; s/config_version="1"/config_version="2"/' \\
    /etc/picket/cluster.xml >/run/next.xml && picket config push /run/next.xml`,
  );
  await shell('n2', 'picket reboot n1 --timeout 15m');
  await guest.returned('n1');
  await guest.runsOn('n1');
  await guest.settled('n1');
  expect(await guest.starts()).toBe(starts);
});
