/** The cluster.xml elements for the common kinds of services. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseOffers } from '#src/admin/setup/offers.ts';
import { removeService } from '#src/admin/setup/remove-service.ts';
import { type ServiceParts, serviceLines } from '#src/admin/setup/service.ts';
import { agents } from '#src/agents/registry.ts';
import { addToRm } from '#src/config/edit/add-guest.ts';
import { loadConfig } from '#src/config/load.ts';
import { damaged, forAll } from '#test/parsers/damaged.ts';

const CLUSTER = `<cluster name="c" config_version="1"><heartbeat/><fence_daemon allow_none="1"/>
  <clusternodes><clusternode name="a" nodeid="1" address="10.0.0.1"/><clusternode name="b" nodeid="2" address="10.0.0.2"/></clusternodes>
  <rm/>
</cluster>`;

test('resources are listed in start order', () => {
  const fileSystem = { device: '/dev/drbd0', mountpoint: '/srv/shop', type: 'ext4' };
  expect(
    serviceLines('shop', { drbd: 'r0', fileSystem, address: '10.0.0.80/24', unit: 'nginx' }, 'prefer_a'),
  ).toEqual([
    '<service name="shop" domain="prefer_a">',
    '  <drbd name="r0" resource="r0"/>',
    '  <fs name="shop" device="/dev/drbd0" mountpoint="/srv/shop" fstype="ext4" force_unmount="yes"/>',
    '  <ip address="10.0.0.80/24"/>',
    '  <systemd name="nginx"/>',
    '</service>',
  ]);
});

const optional = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.option(value, { nil: undefined });
const parts: fc.Arbitrary<ServiceParts> = fc.record({
  drbd: optional(fc.constantFrom('r0', 'data')),
  fileSystem: optional(
    fc.record({
      device: fc.constantFrom('UUID=0a-1', '/dev/disk/by-id/scsi-1', 'LABEL=a "b" & <c>'),
      mountpoint: fc.constantFrom('/srv/shop', '/var/lib/my sql'),
      type: optional(fc.constantFrom('ext4', 'xfs')),
    }),
  ),
  address: optional(fc.constantFrom('10.0.0.80', '10.0.0.80/24', 'fd00::80/64')),
  unit: optional(fc.constantFrom('nginx', 'postgresql@15-main')),
});

test('any combination of parts produces a service without errors or warnings', async () => {
  await fc.assert(
    fc.property(parts, (given) => {
      const edited = addToRm(CLUSTER, serviceLines('shop', given, undefined));
      if ('problem' in edited) throw new Error(edited.problem);
      const { config, problems } = loadConfig(edited.text, 'cluster.xml', agents, true);
      expect(problems.filter(({ message }) => !message.includes('no fence method'))).toEqual([]);
      const wanted = Object.values(given).filter((part) => part !== undefined);
      expect(config?.services[0]?.resources).toHaveLength(wanted.length);
    }),
    { numRuns: 60 },
  );
});

const OUTPUT = `file nginx.service enabled enabled
file apache2.service masked enabled
file mysql.service alias -
file postgresql@.service indirect enabled
instance postgresql@15-main.service loaded inactive dead PostgreSQL
UUID="0a-1" FSTYPE="ext4" SIZE=" 1T" MOUNTPOINT=""
UUID="0a-2" FSTYPE="xfs" SIZE="1G" MOUNTPOINT="/"
UUID="0a-3" FSTYPE="swap" SIZE="1G" MOUNTPOINT=""
drbd r0 r1
`;

test('suggests startable units and unmounted file systems', async () => {
  expect(parseOffers(OUTPUT)).toEqual({
    units: ['nginx', 'postgresql@15-main'],
    volumes: [{ device: 'UUID=0a-1', type: 'ext4', size: '1T' }],
    drbd: ['r0', 'r1'],
  });
  await forAll(damaged(OUTPUT), (text) => expect(parseOffers(text).units.join('')).not.toMatch(/\s/));
});

test.each([
  ['Type=oneshot\nRemainAfterExit=yes\nExecStart={ path=/bin/true ; argv[]=/bin/true }', ['postgresql']],
  ['Type=notify\nRemainAfterExit=no\nExecStart={ path=/usr/bin/postmaster ; argv[]=postmaster }', undefined],
])('postgresql.service with %j gives the umbrella units %j', (shown, umbrellas) => {
  expect(parseOffers(`${OUTPUT}${shown}\n`).umbrellas).toEqual(umbrellas);
});

test('an added service can be removed completely', () => {
  const added = addToRm(
    CLUSTER,
    serviceLines('shop', { address: '10.0.0.80/24' } as ServiceParts, undefined),
  );
  if ('problem' in added) throw new Error(added.problem);
  const removed = removeService(added.text, 'service:shop');
  if ('problem' in removed) throw new Error(removed.problem);
  expect(removed.text).toContain('config_version="3"');
  expect(removed.text).not.toContain('10.0.0.80');
  expect(loadConfig(removed.text, 'c', agents).config?.services).toEqual([]);
  expect(removeService(removed.text, 'service:shop')).toEqual({
    problem: 'service:shop is not defined directly under <rm>',
  });
});
