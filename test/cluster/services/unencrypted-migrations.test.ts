/** When a node warns about an unencrypted migration, and which remedies it offers. */
import { expect, test } from 'vitest';
import type { EventFields } from '#src/cluster/base/event-log.ts';
import { createUnencryptedMigrations } from '#src/cluster/services/unencrypted-migrations.ts';
import type { ClusterConfig, ResourceConfig } from '#src/config/model.ts';
import { migrationRoutes } from '#src/preflight/guests/connection.ts';

const [LAN, CABLE] = ['10.0.0.2', '10.0.1.2'];
const GUESTS = { 'vm:a': {}, 'vm:b': {}, 'vm:secret': { tunnelled: 'yes' } };

function source(replicationLink: string | undefined, unreachable: readonly string[] = []) {
  const addresses = [
    { link: 'lan', ip: LAN },
    { link: 'cable', ip: CABLE },
  ];
  const target = { nodeName: 'n2', addresses: replicationLink === 'cable' ? [CABLE, LAN] : [LAN, CABLE] };
  const failedUris = new Set(unreachable.map((ip) => `qemu+ssh://${ip}/system?no_tty=1`));
  const events: EventFields[] = [];
  const reports: object[] = [];
  const migrations = createUnencryptedMigrations({
    self: 1,
    config: () => ({ replicationLink, nodes: [{ id: 2, addresses }] }) as unknown as ClusterConfig,
    nodeName: (id) => `n${id}`,
    events: { emit: (event) => void events.push(event) },
    spread: (report) => void reports.push(report),
    candidates: () =>
      Object.entries(GUESTS).map(([service, attributes]) => {
        return { service, resource: { attributes } as ResourceConfig, to: 2, failedUris };
      }),
    routes: async ({ attributes }) => migrationRoutes('qemu:///system', attributes, target),
    sharedNetwork: async (host) => (host === LAN ? 'the LAN' : undefined),
  });
  return { migrations, events, reports };
}

test.each([
  ['the cable works', []],
  ['no link works', [CABLE, LAN]],
])('no warning is predicted if %s', async (_name, unreachable) => {
  expect(await source('cable', unreachable).migrations.predict()).toEqual([]);
});

test.each([
  ['the cable has failed', 'cable', /check the replication link cable/],
  ['no link has the role', undefined, /set role="replication"/],
  ['the LAN has the role', 'lan', /set tunnelled="yes" on the <vm> in cluster.xml$/],
])('one warning covers all unencrypted guests if %s', async (_name, role, remedy) => {
  expect(await source(role, [CABLE]).migrations.predict()).toEqual([
    {
      services: ['vm:a', 'vm:b'],
      from: 'n1',
      to: 'n2',
      network: 'the LAN',
      remedy: expect.stringMatching(remedy),
    },
  ]);
});

test('only an attempt on a shared network is reported, here and to the other members', async () => {
  const { migrations, events, reports } = source('cable');
  for (const host of [CABLE, LAN]) await migrations.announcer(2)('vm:a', { host, attributes: [] });
  expect(events).toMatchObject([{ name: 'service.unencrypted', service: 'vm:a', node: 'n1' }]);
  expect(reports).toEqual([{ service: 'unencrypted:vm:a', reason: events[0]?.message }]);
});
