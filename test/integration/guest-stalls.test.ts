/** Guests that stop executing for a while, with a real libvirt and QEMU. They continue without a reboot. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { libvirtMissing } from '#test/lab/libvirt.ts';
import { type GuestFixture, makeGuestFixture } from './guest-agent-fixture.ts';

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
  // QEMU continues when the first query has timed out.
  const { clock } = operation.ports;
  const after: typeof clock.after = (delay, expired) =>
    clock.after(delay, () => {
      expired();
      continued ??= fixture.hosts.signalGuest(NODE, guest.name, 'CONT');
    });
  let continued: Promise<void> | undefined;
  const ports = { ...operation.ports, clock: { ...clock, after } };
  const result = await agent.monitor({ ...operation, ports, periodic: true, timeout: 20_000 }, 10);
  expect(continued).toBeDefined();
  await continued;
  expect(result).toEqual({ status: 'running', reason: '' });
  await guest.ticks();
});
