/** `<link role="replication">`, and its effect on migrations. */
import { expect, test } from 'vitest';
import { good } from '#src/admin/setup/cluster-files.ts';
import { agents } from '#src/agents/registry.ts';
import { restartObjections, withRunning } from '#src/cluster/config/restart-parts.ts';
import { migrationTarget } from '#src/cluster/services/running-migrations.ts';
import { loadConfig } from '#src/config/load.ts';
import type { PeerView } from '#src/membership/peer-view.ts';

const ROLE = 'role="replication"';

function xml(lan: string, cable: string): string {
  return `<cluster name="test" config_version="1">
  <heartbeat>
    <link name="lan" ${lan} addresses="n1=10.0.0.1 n2=10.0.0.2"/>
    <link name="cable" ${cable} addresses="n1=10.1.0.1 n2=10.1.0.2"/>
  </heartbeat>
  <clusternodes><clusternode name="n1" nodeid="1"/><clusternode name="n2" nodeid="2"/></clusternodes>
  <fence_daemon allow_none="yes"/>
</cluster>`;
}

test('a file without a role has the same model as in earlier releases', () => {
  expect(good(xml('', ''))).not.toHaveProperty('replicationLink');
});

test.each([
  [ROLE, 'link "lan" already has the role replication'],
  ['role="replicaton"', 'role must be replication, not "replicaton"'],
])('a second link with %s is an error', (attribute, message) => {
  const { problems } = loadConfig(xml(ROLE, attribute), 'cluster.xml', agents);
  expect(problems.filter(({ severity }) => severity === 'error')).toMatchObject([
    { line: 4, message: expect.stringContaining(message) },
  ]);
});

test('the role changes without a restart of the daemons', () => {
  const [running, next] = [good(xml(ROLE, '')), good(xml('', ROLE))];
  expect(restartObjections(running, next)).toEqual([]);
  expect(withRunning(next, running).replicationLink).toBe('cable');
});

test.each([
  ['the replication link', ROLE, [true, true], ['10.1.0.2', '10.0.0.2']],
  ['the LAN if the replication link is down', ROLE, [true, false], ['10.0.0.2', '10.1.0.2']],
  ['the first link if none has the role', '', [true, true], ['10.0.0.2', '10.1.0.2']],
  ['the second link if the first one is down', '', [false, true], ['10.1.0.2', '10.0.0.2']],
])('a migration prefers %s', (_name, role, states, addresses) => {
  const peer = { links: states.map((up) => ({ up })) } as unknown as PeerView;
  expect(migrationTarget(good(xml('', role)), 2, peer)).toEqual({ nodeName: 'n2', addresses });
});

test('a migration avoids a link that is silent, before that link is declared down', () => {
  const config = good(xml('', ''));
  const addressesWith = (silentFor: number): readonly string[] | undefined => {
    const links = [silentFor, 100].map((ms) => ({ up: true, silentFor: ms, reason: '' }));
    return migrationTarget(config, 2, { silentFor: 100, links } as unknown as PeerView)?.addresses;
  };
  expect(addressesWith(config.heartbeat.warntime + 100)).toEqual(addressesWith(100)?.toReversed());
});

test.each([0, 1_400])('a migration avoids a link that drops packets above %i bytes', (longest) => {
  const addressesWith = (first: object): readonly string[] | undefined => {
    const links = [{ up: true, ...first }, { up: true }];
    return migrationTarget(good(xml('', '')), 2, { links } as unknown as PeerView)?.addresses;
  };
  expect(addressesWith({ longest })).toEqual(addressesWith({})?.toReversed());
});
