/** DRBD errors in cluster.xml are reported on one line each, with the remedy. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { formatProblem } from '#src/config/reading/report.ts';

const ONE = '<service name="a"><drbd name="a" resource="r0"/></service>';

test.each([
  ['a valid service', ONE, undefined],
  [
    'two services use one resource',
    `${ONE}<service name="b"><drbd name="b" resource="r0"/></service>`,
    'drbd "b": resource "r0" is already used by drbd "a" on line 3',
  ],
  [
    'a single-Primary disk in a service that runs on every node',
    '<service name="a" instances="all"><drbd name="a" resource="r0"/></service>',
    'service "a": drbd:a can be Primary on only one node at a time (set shared="yes" on it if it holds a cluster file system)',
  ],
  [
    'an invalid DRBD resource name',
    '<service name="a"><drbd name="a" resource="r 0"/></service>',
    'drbd "a": "r 0" is not a valid DRBD resource name (list the names with drbdadm sh-resources)',
  ],
  [
    'no resource',
    '<service name="a"><drbd name="a"/></service>',
    'drbd "a": attribute "resource" is missing',
  ],
])('%s', (_what, services, output) => {
  const text = `<cluster name="lab" config_version="1"><fence_daemon allow_none="yes"/>
    <clusternodes><clusternode name="n1" nodeid="1" address="10.0.0.1"/></clusternodes>
    <rm>${services}</rm></cluster>`;
  const { problems } = loadConfig(text, 'cluster.xml', agents);
  const errors = problems.filter(({ severity }) => severity === 'error').map((one) => formatProblem(one));
  expect(errors).toEqual(output === undefined ? [] : [expect.stringContaining(output)]);
});
