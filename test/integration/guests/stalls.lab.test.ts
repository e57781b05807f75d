/** Guests that stop executing for a while, with a real libvirt and QEMU. They continue without a reboot. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { QUERY_MS } from '#src/libvirt/virsh.ts';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';
import { type GuestFixture, makeGuestFixture } from '../support/guest-agent-fixture.ts';

const NODE = 'n1';
const missing = await libvirtMissing();
let fixture: GuestFixture;

beforeAll(async () => {
  if (missing === undefined) fixture = await makeGuestFixture();
});
afterAll(() => fixture?.destroy());

it.skipIf(missing)('a QEMU that stalls during a monitor and then continues is healthy', async () => {
  const guest = await fixture.hosts.addGuest('stalled');
  const agent = fixture.agent(NODE);
  const operation = await fixture.operation(NODE, guest.name, { attributes: { xmlfile: guest.xmlFile } });
  expect(await agent.start(operation)).toEqual({ ok: true });
  await guest.ticks();
  await fixture.hosts.signalGuest(NODE, guest.name, 'STOP');
  // QEMU continues when the query to it has timed out. No other timer is longer than an ordinary query's.
  const { clock } = operation.ports;
  const after: typeof clock.after = (delay, expired) =>
    clock.after(delay, () => {
      expired();
      if (delay > QUERY_MS) continued ??= fixture.hosts.signalGuest(NODE, guest.name, 'CONT');
    });
  let continued: Promise<void> | undefined;
  const ports = { ...operation.ports, clock: { ...clock, after } };
  const result = await agent.monitor({ ...operation, ports, periodic: true, timeout: 30_000 }, 10);
  expect(continued).toBeDefined();
  await continued;
  expect(result).toEqual({ status: 'running', reason: '' });
  await guest.ticks();
});

it.skipIf(missing)('a guest on full storage stays paused, and continues when there is space', async () => {
  const shell = async (script: string): Promise<void> =>
    expect(await fixture.lab.exec(NODE, ['sh', '-ec', script])).toMatchObject({ code: 0 });
  const guest = await fixture.hosts.addGuest('full');
  // The first write to an overlay allocates space.
  await shell(`mkdir /run/store; mount -t tmpfs -o size=2m tmpfs /run/store
    qemu-img create -q -f qcow2 -F raw -b /run/luns/full /run/store/disk
    cat /dev/zero >/run/store/ballast || true`);
  const xml = (await readFile(guest.xmlFile, 'utf8'))
    .replace("type='block'", "type='file'")
    .replace("type='raw' cache='none'", "type='qcow2'")
    .replace(/<source dev='[^']*'/, "<source file='/run/store/disk'");
  await writeFile(guest.xmlFile, xml);
  await guest.define(NODE);
  await shell('virsh start full');
  await until(
    'the pause',
    async () => (await fixture.state(NODE, 'full')) === 'paused (I/O error)' || undefined,
  );
  const operation = await fixture.operation(NODE, guest.name, { periodic: true });
  const monitor = () => fixture.agent(NODE).monitor(operation, 0);
  const waiting = {
    status: 'degraded',
    reason: expect.stringContaining('no space left for disk vda'),
    fullImages: [expect.stringContaining('/run/store/')],
  };
  expect(await fixture.agent(NODE).monitor({ ...operation, periodic: false, probe: true }, 0)).toEqual(
    waiting,
  );
  // On a slow machine, the monitor may see the guest running before QEMU has retried the write.
  expect(['degraded', 'running']).toContain((await monitor()).status);
  await shell('rm /run/store/ballast');
  await until('the resume', async () => (await monitor()).status === 'running' || undefined, 30_000);
  await guest.ticks();
  const words = (await guest.console()).map(({ word }) => word);
  expect(words.filter((word) => word !== 'TICK')).toEqual(['UP']);
});
