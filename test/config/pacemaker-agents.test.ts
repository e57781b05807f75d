/** OCF agents and modes that need Pacemaker still load, with a warning. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';

function warningsFor(attributes: string, inside = ''): readonly string[] {
  const text = `<cluster name="c" config_version="1"><fence_daemon allow_none="1"/>
<clusternodes><clusternode name="n1" nodeid="1"><address link="a" ip="10.0.0.1"/></clusternode></clusternodes>
<heartbeat><link name="a"/></heartbeat>
<rm><service name="db"><ocf name="db" ${attributes}>${inside}</ocf></service></rm></cluster>`;
  const { config, problems } = loadConfig(text, 'cluster.xml', agents);
  expect(config).toBeDefined();
  return problems.filter(({ message }) => message.startsWith('ocf')).map(({ message }) => message);
}

test.each([
  'agent="pgsql" rep_mode="sync"',
  'agent="pgsql" param_rep_mode="async"',
  'agent="mysql" replication_user="repl"',
  'agent="redis"',
  'type="ocf:heartbeat:galera"',
  'agent="ethmonitor" interface="eth0"',
  'agent="ping" provider="pacemaker"',
  'agent="linbit:drbd"',
])('%s requires Pacemaker', (attributes) => {
  expect(warningsFor(attributes)).toEqual([expect.stringContaining('requires Pacemaker')]);
});

test('a promote action is reported', () => {
  expect(warningsFor('agent="acme:db"', '<action name="promote" timeout="60"/>')).toEqual([
    expect.stringContaining('promotable OCF agents require Pacemaker'),
  ]);
});

test.each([
  'agent="pgsql"',
  'agent="pgsql" rep_mode="none"',
  'agent="pgsql" rep_mode="slave"',
  'agent="mysql"',
  'agent="acme:redis"',
  'agent="pacemaker:Dummy"',
])('%s works without Pacemaker', (attributes) => {
  expect(warningsFor(attributes)).toEqual([]);
});
