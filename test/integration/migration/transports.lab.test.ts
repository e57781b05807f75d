/** The transports for a migration between two real libvirts, and the errors when the target refuses one. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { OperationResult } from '#src/config/agent.ts';
import { type Guest, libvirtMissing } from '#test/lab/libvirt.ts';
import { openTransports, TLS_URI, type Transports } from '#test/lab/transports.ts';
import { type GuestFixture, makeGuestFixture } from '../support/guest-agent-fixture.ts';

const missing = await libvirtMissing();
let fixture: GuestFixture;
let ways: Transports;
let guest: Guest;
/** Where the guest runs. */
let here = 'n1';

beforeAll(async () => {
  if (missing !== undefined) return;
  fixture = await makeGuestFixture();
  ways = await openTransports(fixture.lab, fixture.hosts);
  guest = await fixture.hosts.addGuest('traveller');
  const operation = await fixture.operation(here, guest.name, { attributes: { xmlfile: guest.xmlFile } });
  expect(await fixture.agent(here).start(operation)).toEqual({ ok: true });
});
afterAll(() => fixture?.destroy());

async function migrate(attributes: Readonly<Record<string, string>>): Promise<OperationResult> {
  const there = here === 'n1' ? 'n2' : 'n1';
  const operation = await fixture.operation(here, guest.name, { attributes });
  const result = await fixture.agent(here).migration.migrate(operation, fixture.target(there), () => {});
  if (!result.ok) return result;
  here = there;
  // The guest arrives paused, and there is no coordinator.
  await fixture.hosts.virsh(here, 'resume', guest.name);
  return result;
}

it.skipIf(missing).each([
  ['none', /^ssh cannot verify the target's host key/],
  ['hosts', /^the target refused the ssh login/],
] as const)('an SSH failure with trust "%s" is explained, and the guest stays', async (trust, reason) => {
  await ways.trust(trust);
  expect(await migrate({})).toEqual({ ok: false, timedOut: false, reason: expect.stringMatching(reason) });
  expect(await fixture.state(here, guest.name)).toMatch(/^running/);
});

it.skipIf(missing)('a changed host key is explained with the command that removes the old key', async () => {
  await ways.trust('changed');
  const reason = expect.stringMatching(/^the host key of \S+ has changed\. .* run ssh-keygen -R '\S+' /);
  expect(await migrate({})).toEqual({ ok: false, timedOut: false, reason });
});

it.skipIf(missing).each([
  ['ssh', {}],
  ['ssh, tunneled', { tunnelled: 'yes' }],
  ['TLS', { migration_uri: TLS_URI }],
  ['TLS, tunneled', { migration_uri: TLS_URI, tunnelled: 'yes' }],
  ['TCP', { migrate_transport: 'tcp' }],
])('a guest migrates over %s', async (_way, attributes) => {
  await ways.trust('all');
  const before = here;
  expect(await migrate(attributes)).toEqual({ ok: true });
  expect(await fixture.state(before, guest.name)).toBe('shut off (migrated)');
  expect(await fixture.state(here, guest.name)).toBe('running (unpaused)');
  await guest.ticks();
});
