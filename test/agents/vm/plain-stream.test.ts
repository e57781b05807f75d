/** Which attributes leave the memory of a migration unencrypted. */
import { expect, test } from 'vitest';
import { reviewGuest } from '#src/agents/vm/attributes.ts';
import { driverOf } from '#src/agents/vm/driver.ts';
import { migrationSettings } from '#src/agents/vm/settings.ts';
import { migrationRoutes } from '#src/preflight/guests/connection.ts';

type Attributes = Readonly<Record<string, string>>;

const URI = 'qemu:///system';
const TARGET = { nodeName: 'n2', addresses: ['10.0.0.2', 'fd00::2'] };
const [TUNNEL, SSH] = ['tunnelled="yes"', 'migrate_transport="ssh"'];

function streams(attributes: Attributes) {
  return migrationRoutes(URI, attributes, TARGET).flatMap(({ stream }) => stream ?? []);
}

test.each<Attributes>([
  { tunnelled: 'yes' },
  { tunnelled: 'yes', migrate_transport: 'tls' },
  { tunnelled: 'yes', migration_uri: 'qemu://%s/system' },
  { tunnelled: 'yes', migration_uri: 'qemu+libssh2://admin@%s/system' },
  { migrate_options: '--tunnelled' },
  { migrate_options: '--live --tls' },
])('%j is encrypted on every route', (attributes) => {
  expect(streams(attributes)).toEqual([]);
  expect(reviewGuest(attributes)).toEqual([]);
});

test.each<[Attributes, readonly string[], readonly string[]]>([
  [{}, TARGET.addresses, [TUNNEL]],
  [{ migrate_transport: 'tls' }, TARGET.addresses, [TUNNEL]],
  [{ migrate_transport: 'tcp' }, TARGET.addresses, [TUNNEL, SSH]],
  [{ migrate_transport: 'tcp', tunnelled: 'yes' }, TARGET.addresses, [SSH]],
  [{ postcopy: 'yes' }, TARGET.addresses, [TUNNEL, 'postcopy="no"']],
  [{ migration_mapping: 'n2:10.5.0.2' }, ['10.5.0.2'], [TUNNEL]],
  [{ migration_uri: 'qemu+ssh://%s-private/system' }, ['n2'], [TUNNEL]],
  [{ migration_uri: 'qemu+tcp://%s-b/system', tunnelled: 'yes' }, ['n2-b'], ['migration_uri="auto"']],
])('%j is unencrypted, and the remedy encrypts it', (given, hosts, attributes) => {
  expect(streams(given)).toEqual(hosts.map((host) => ({ host, attributes })));
  const remedy = Object.fromEntries(attributes.map((one) => one.replaceAll('"', '').split('=')));
  expect(streams({ ...given, ...remedy })).toEqual([]);
  expect(reviewGuest({ ...given, ...remedy })).toEqual([]);
});

test.each([
  ['migrate_transport', 'tcp'],
  ['migration_uri', 'qemu+tcp://%s/system'],
])('a tunnel over %s="%s" causes a warning', (attribute, value) => {
  expect(reviewGuest({ tunnelled: 'yes', [attribute]: value })).toMatchObject([
    { severity: 'warning', attribute, message: expect.stringContaining('does not encrypt') },
  ]);
});

test('a tunnel from migrate_options disables post-copy, with a warning', () => {
  const attributes = { migrate_options: '--tls', postcopy: 'yes' };
  expect(migrationSettings(attributes, driverOf(URI))).toMatchObject({ tunnelled: true, postcopy: false });
  expect(reviewGuest(attributes)).toMatchObject([{ severity: 'warning', attribute: 'postcopy' }]);
});
