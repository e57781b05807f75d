/** cman and rgmanager compared node names case-insensitively, so a file can use any letter case. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { driverOf } from '#src/agents/vm/driver.ts';
import { migrationSettings } from '#src/agents/vm/settings.ts';
import { findSelf } from '#src/apps/daemon/settings.ts';
import { loadConfig } from '#src/config/load.ts';
import { findNode } from '#src/config/node-names.ts';

const file = (second: string): string => `<cluster name="harbour" config_version="1">
  <heartbeat addresses="PIER1=10.0.0.1 Pier2=10.0.0.2"/>
  <clusternodes>
    <clusternode name="pier1" nodeid="1"/>
    <clusternode name="pier2" nodeid="2"/>
  </clusternodes>
  <fence_daemon allow_none="yes"/>
  <rm>
    <failoverdomains>
      <failoverdomain name="second" ordered="1">
        <failoverdomainnode name="${second}" priority="1"/>
        <failoverdomainnode name="pier1" priority="2"/>
      </failoverdomain>
    </failoverdomains>
  </rm>
</cluster>`;

test('in failover domains and in lists of addresses', () => {
  const { config, problems } = loadConfig(file('Pier2'), 'f', agents);
  expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
  expect(config?.domains[0]?.members).toEqual([
    { node: 2, priority: 1 },
    { node: 1, priority: 2 },
  ]);
  expect(config?.nodes.map(({ name, addresses }) => [name, addresses[0]?.ip])).toEqual([
    ['pier1', '10.0.0.1'],
    ['pier2', '10.0.0.2'],
  ]);
});

test('a duplicate node is reported in any letter case', () => {
  const { problems } = loadConfig(file('PIER1'), 'f', agents);
  expect(problems.map(({ message }) => message)).toContain(
    'failoverdomain "second": node "pier1" is listed twice',
  );
});

test('in migration_mapping', () => {
  const { mapping } = migrationSettings(
    { migration_mapping: 'Pier1:10.1.0.1,pier2:10.1.0.2' },
    driverOf('qemu:///system'),
  );
  expect(mapping.get('pier1')).toBe('10.1.0.1');
});

test('an exact match takes precedence', () => {
  const nodes = [{ name: 'Pier1' }, { name: 'pier1' }];
  expect(findNode(nodes, 'pier1')).toBe(nodes[1]);
  expect(findNode(nodes, 'PIER1')).toBe(nodes[0]);
  expect(findNode(nodes, 'pier')).toBeUndefined();
});

test('a host finds itself by its name', () => {
  const { config } = loadConfig(file('pier2'), 'f', agents);
  if (config === undefined) throw new Error('the file has errors');
  expect(findSelf(config, undefined, 'PIER2').name).toBe('pier2');
  expect(findSelf(config, undefined, 'Pier2.example.net').name).toBe('pier2');
  expect(findSelf(config, 'Pier1', 'elsewhere').name).toBe('pier1');
});
