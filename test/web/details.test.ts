/** The parts of the page that combine the status with cluster.xml, the DRBD state or the events. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import type { DrbdConnection, DrbdResource } from '#src/base/ports.ts';
import { loadConfig } from '#src/config/load.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { withStandAlone } from '#src/drbd/condition.ts';
import { parseAddresses } from '#src/preflight/guests/devices.ts';
import { failoverDetails, filterEvents } from '#src/views/web/events.ts';
import { pageView } from '#src/views/web/page-view.ts';
import { resourceTree } from '#src/views/web/services.ts';
import { healthy, NOW, node, service } from '#test/api/sample-status.ts';

const XML = `<cluster name="c" config_version="1"><heartbeat addresses="node1=10.0.0.1 node2=10.0.0.2"/>
  <clusternodes><clusternode name="node1" nodeid="1"/><clusternode name="node2" nodeid="2"/></clusternodes>
  <fence_daemon allow_none="yes"/>
  <rm><service name="db">
    <process name="api" command="api --token hunter2" env="KEY=hunter2"/>
    <ocf name="second" agent="IPaddr2" ip="10.0.0.81"/>
    <ip address="10.0.0.80/24"/>
    <drbd name="data" resource="r0"><fs name="files" device="/dev/drbd0" mountpoint="/srv"/></drbd>
  </service></rm></cluster>`;
const config = loadConfig(XML, 'cluster.xml', agents, false).config as ClusterConfig;
const status = healthy({ services: [service('service:db')] });

test('the resource tree is in start order, and shows no command lines', () => {
  const tree = config.services.flatMap((one) => resourceTree(one, status));
  expect(tree.map(({ type }) => type)).toEqual(['drbd', 'ip', 'process', 'ocf']);
  expect(tree[0]?.children).toMatchObject([{ name: 'files', detail: '/dev/drbd0, /srv' }]);
  const view = pageView(status, [], { config });
  expect(view.services[0]?.addresses).toEqual(['10.0.0.80', '10.0.0.81']);
  expect(JSON.stringify([tree, view])).not.toContain('hunter2');
});

function copy(disk: string, connection: Partial<DrbdConnection> = {}, more: Partial<DrbdResource> = {}) {
  const peer = {
    name: 'peer',
    peerId: 0,
    state: 'Connected',
    peerRole: 'Secondary',
    peerDisks: [],
    ...connection,
  };
  return {
    problem: '',
    resources: [
      { name: 'r0', role: 'Secondary', suspended: [], disks: [disk], connections: [peer], ...more },
    ],
  };
}

test.each([
  [copy('UpToDate'), { text: 'in sync', tone: 'good' }],
  [copy('Diskless', {}, { isClient: true }), { text: 'in sync', tone: 'good' }],
  [copy('UpToDate', { peerDisks: ['Diskless'] }), { text: 'degraded', tone: 'bad' }],
  [copy('Diskless'), { text: 'degraded', tone: 'bad' }],
  [copy('UpToDate', { state: 'Connecting' }), { text: 'disconnected', tone: 'bad' }],
  [copy('UpToDate', {}, { connections: withStandAlone([]) }), { text: 'disconnected', tone: 'bad' }],
  [copy('UpToDate', {}, { suspended: ['fencing'] }), { text: 'I/O suspended', tone: 'bad' }],
  [
    copy('Inconsistent', { resyncs: [{ state: 'SyncTarget', done: 41 }] }),
    { text: 'resyncing', tone: 'careful', percent: 41 },
  ],
  [
    { problem: '', resources: [] },
    { text: 'degraded', tone: 'bad' },
  ],
  [
    { problem: 'it is too old', resources: [] },
    { text: 'unknown', tone: 'dim' },
  ],
])('a disk is in sync only if every copy is (%#)', (second, state) => {
  const nodes = [
    { node: 'node1', ...copy('UpToDate') },
    { node: 'node2', ...second },
  ];
  expect(pageView(status, [], { config, replication: { nodes } }).services[0]?.disks).toEqual(state);
});

test('the memory after a failover includes the guests that would not fit', () => {
  const memory = { capacityMiB: 8_192, needs: { 'vm:a': 4_096, 'vm:b': 2_048, 'vm:c': 4_096 } };
  const cause = { kind: 'memory', node: 'node2', text: 'short', services: ['vm:a'] } as const;
  const failure = {
    node: 'node1',
    state: 'not-ready',
    down: ['vm:a'],
    bound: [],
    causes: [cause],
    moves: [{ service: 'vm:b', node: 'node2' }],
  } as const;
  const { nodes } = pageView(
    healthy({
      nodes: [node(1), node(2)].map((one) => ({ ...one, memory })),
      services: [service('vm:a'), service('vm:b'), service('vm:c', { owner: 'node2' })],
      readiness: { state: 'not-ready', nodes: [failure] },
    }),
    [],
  );
  expect(nodes.map((one) => one.memory)).toMatchObject([
    { text: '6 GiB of 8 GiB', afterText: '' },
    { text: '4 GiB of 8 GiB', afterText: '10 GiB if node1 fails', afterFailover: 10_240 },
  ]);
});

test('a service that should be running and is not is red', () => {
  const states = ['stopped', 'recovering', 'starting', 'disabled'];
  const { services } = pageView(
    healthy({ services: states.map((state) => service(`service:${state}`, { state })) }),
    [],
  );
  expect(services.map(({ tone }) => tone)).toEqual(['bad', 'bad', 'careful', 'dim']);
});

const EVENTS = [
  { name: 'node.lost', node: 'node1', message: 'node1 stopped responding' },
  { parts: {}, name: 'service.starting', node: 'node2', service: 'vm:a', message: 'vm:a is starting' },
  { name: 'service.started', node: 'node2', service: 'vm:a', message: 'vm:a is started' },
].map((event, index) => ({ ...event, sequence: index + 1, at: NOW + index * 1_000, failover: '2-1' }));

test.each([
  [{}, [3, 1]],
  [{ text: 'vm:a' }, [3, 2]],
  [{ limit: '1' }, [3]],
  [{ limit: '-1' }, [3, 1]],
  [{ text: 'RESPONDING  node1' }, [1]],
  [{ text: '.*' }, []],
  [{ level: 'warning' }, [1]],
  [{ category: 'service', node: 'node2', service: 'vm:a' }, [3, 2]],
])('events are filtered by %j', (filter, sequences) => {
  expect(filterEvents(EVENTS, filter, NOW).events.map(({ sequence }) => sequence)).toEqual(sequences);
});

test('the starts of a failover are measured from the failure', () => {
  expect(failoverDetails(EVENTS, '2-1', NOW - 5_000).starts).toEqual([
    { service: 'vm:a', from: 6_000, to: 7_000 },
  ]);
});

test('a start that ends after the node has rejoined is still drawn', () => {
  const events = EVENTS.map(({ failover, ...event }) =>
    event.name === 'service.started' ? event : { ...event, failover },
  );
  expect(failoverDetails(events, '2-1', NOW).starts).toEqual([{ service: 'vm:a', from: 1_000, to: 2_000 }]);
});

test("a guest's addresses exclude loopback and link-local ones, and anything that is not an address", () => {
  const table = ` lo         00:00:00:00:00:00    ipv4         127.0.0.1/8
 -          -                    ipv6         ::1/128
 eth0       52:54:00:12:34:56    ipv4         10.0.0.5/24
 -          -                    ipv6         fe80::5054:ff:fe12:3456/64
 -          -                    ipv6         fd00::5/64
 <b>        -                    ipv4         999.1.1.1/24`;
  expect(parseAddresses(table)).toEqual(['10.0.0.5', 'fd00::5']);
});
