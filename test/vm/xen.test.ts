/** A Xen guest on its own DRBD device stops, crashes, reboots and fails over. Each test continues from the previous one. */
import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { statusWhen, WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import { XEN_GUEST } from './image/image.ts';
import type { VmLab } from './lab.ts';
import { defineScenarios, peerOf } from './scenarios.ts';
import { goneFrom } from './xen-guest.ts';

let guest: DrbdGuest;
let lab: VmLab;

defineScenarios('xen', (made) => {
  guest = made;
  lab = made.lab;
});

const shell = (node: string, script: string): Promise<string> =>
  lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });

/** Resolves when the guest has booted more often than that. */
const startsAgain = (starts: number): Promise<true> =>
  until(
    'another start of the guest',
    async () => ((await guest.starts()) > starts ? (true as const) : undefined),
    WAIT_MS,
    () => guest.findings(),
    500,
  );

test('it stops by its power button, and starts again from its disk', async () => {
  const [host, reached, starts] = [await guest.place(), await guest.ticks(), await guest.starts()];
  await shell(host, 'picket disable web0');
  await goneFrom(guest, host);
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
