/** `picket simulate --all`: the list of failures, their outcomes, and the effect of the suggested remedies. */
import { expect, test } from 'vitest';
import type { EveryFailure, FailureOutcome } from '#src/sim/whatif/every-failure.ts';
import { failuresOf } from '#src/sim/whatif/failures.ts';
import { loadSimulatedConfig, WrongQuestion, whatIfAnythingFails } from '#src/sim/whatif/question.ts';
import { clusterXml, read, type Written } from './support.ts';

const GUEST = { rm: '<vm name="web0"/>' };

async function rowsOf({ rows }: EveryFailure): Promise<ReadonlyMap<string, FailureOutcome>> {
  const found = new Map<string, FailureOutcome>();
  for await (const row of rows) found.set(row.events.join(', '), row);
  return found;
}

async function all(written: Written): Promise<ReadonlyMap<string, FailureOutcome>> {
  return rowsOf(await whatIfAnythingFails({ text: clusterXml(written), file: 'cluster.xml' }));
}

test('two nodes with BMCs on one network: single points of failure and their remedies', async () => {
  const rows = await all({ ...GUEST, links: ['lan'] });
  expect([...rows.keys()]).toEqual([
    ...['node1 crashes', 'unplug node1', 'cut link lan of node1'],
    ...['node2 crashes', 'unplug node2', 'cut link lan of node2', 'cut link lan'],
    ...['fence device bmc1 fails, node1 crashes at 60s', 'fence device bmc2 fails, node2 crashes at 60s'],
    ...['vm:web0 fails', 'vm:web0 does not start on node1'],
  ]);
  expect(rows.get('node1 crashes')).toMatchObject({ lost: [], fenced: ['node1'], helps: [] });
  expect(rows.get('node2 crashes')).toMatchObject({ up: ['vm:web0'], down: [], lost: [] });
  const unplugged = rows.get('unplug node1');
  expect(unplugged).toMatchObject({ up: [], lost: ['vm:web0'], apart: ['node1'] });
  expect(unplugged?.helps.map(({ text, lost }) => [text.includes('fence <method>'), lost])).toEqual([
    [true, 0],
  ]);
  const cable = rows.get('cut link lan of node1');
  expect(cable?.down.map(({ service }) => service)).toEqual(['vm:web0']);
  expect(cable?.helps[0]).toMatchObject({
    text: 'a second heartbeat <link> through a different switch',
    lost: 0,
    down: 0,
  });
  expect(rows.get('vm:web0 does not start on node1')).toMatchObject({ lost: [], helps: [] });
});

test('suggests more nodes for a restricted service, and a recovery policy for a service without one', async () => {
  const rm = `<failoverdomains><failoverdomain name="one" restricted="1"><failoverdomainnode name="node1"/></failoverdomain></failoverdomains>
    <service name="web" recovery="disable"><script name="web" file="/etc/init.d/web"/></service>
    <service name="db" domain="one"><script name="db" file="/etc/init.d/db"/></service>`;
  const outlet = (node: number): string => `<method name="pdu"><device name="pdu" port="${node}"/></method>`;
  const rows = await all({
    rm,
    fence: outlet,
    devices: '<fencedevice name="pdu" agent="fence_apc" ip="192.168.9.9"/>',
  });
  const helpOf = (events: string): readonly string[] | undefined =>
    rows.get(events)?.helps.map(({ text }) => text);
  expect(helpOf('service:web fails')).toEqual(['recovery="restart" for service:web']);
  expect(helpOf('service:db does not start on node1')).toEqual(['more nodes in failover domain one']);
  expect(rows.get('node1 crashes')?.helps).toEqual([]);
});

test('simulates one of many similar nodes or services, but every service with dependencies', () => {
  const guests = Array.from({ length: 300 }, (_, index) => `<vm name="g${index}"/>`).join('');
  const rm = `${guests}<service name="db"><script name="db" file="/etc/init.d/db"/></service>
    <service name="web" depend="service:db"><script name="web" file="/etc/init.d/web"/></service>`;
  const config = read(clusterXml({ nodes: 16, rm }));
  const placed = new Map(config.services.map(({ id }, index) => [id, `node${(index % 16) + 1}`]));
  const failures = failuresOf(config, placed);
  expect(failures.map(({ events, alike }) => `${events[0]} ${alike.length}`)).toEqual([
    ...['node1 crashes 15', 'unplug node1 15', 'cut link lan of node1 15', 'cut link sn of node1 15'],
    ...['cut link lan 0', 'cut link sn 0', 'fence device bmc1 fails 15'],
    ...['vm:g0 fails 299', 'vm:g0 does not start on node1 299'],
    ...['service:db fails 0', 'service:db does not start on node13 0'],
    ...['service:web fails 0', 'service:web does not start on node14 0'],
  ]);
});

test('an invalid file is rejected with the location of the error', async () => {
  const text = clusterXml().replace('nodeid="2"', 'nodeid="two"');
  const refused = whatIfAnythingFails({ text, file: 'cluster.xml' });
  await expect(refused).rejects.toThrow(WrongQuestion);
  await expect(refused).rejects.toThrow(/cluster\.xml:\d+:\d+: .*nodeid/);
});

test('the output of `picket config show` can be simulated, although its passwords are masked', () => {
  const text = clusterXml().replaceAll('geheim', '***');
  expect(loadSimulatedConfig({ text, file: 'cluster.xml' }).nodes).toHaveLength(2);
});
