/** Adding and removing nodes adapts the quorum settings, and changes nothing else in cluster.xml. */
import { expect, test } from 'vitest';
import type { Problem } from '#src/admin/setup/answers.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import { clusterText, type NodeAnswers } from '#src/admin/setup/cluster-text.ts';
import { addNode, removeNode } from '#src/admin/setup/edit-nodes.ts';
import { agents } from '#src/agents/registry.ts';
import type { EditedText } from '#src/base/xml/edit.ts';
import { loadConfig } from '#src/config/load.ts';

const FILE = `<cluster name="c" config_version="7">
  <heartbeat><link name="lan"/></heartbeat> <!-- one network -->
  <clusternodes>
    <!-- the old ones -->
    <clusternode name="a" nodeid="1"><address ip="10.0.0.1"/><fence><method name="m"><device name="pdu" port="1"/></method></fence></clusternode>
    <clusternode name="b" nodeid="2"><address ip="10.0.0.2"/><fence><method name="m"><device name="pdu" port="2"/></method></fence></clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="pdu" agent="fence_apc" ip="10.0.9.1" username="u" password_script="/bin/cat /root/p"/>
  </fencedevices>
  <rm><failoverdomains><failoverdomain name="d" ordered="1">
    <failoverdomainnode name="a" priority="1"/>
    <failoverdomainnode name="b" priority="2"/>
  </failoverdomain></failoverdomains></rm>
</cluster>
`;
const C: NodeAnswers = {
  name: 'c',
  ips: ['10.0.0.3'],
  bmc: {
    ip: '10.0.9.3',
    user: 'admin',
    password: 's3cret',
    methods: ['fence_ipmi', 'fence_redfish_builtin'].map((agent) => ({ agent, attributes: {} })),
  },
  outlets: [],
  self: false,
};

function text(edited: EditedText | Problem): string {
  if ('problem' in edited) throw new Error(edited.problem);
  return edited.text;
}

const ROUTER = '10.0.0.254';
const added = (file: string, node = C): string => text(addNode(file, good(file), node));
const removed = (file: string, name: string, router?: string): string =>
  text(removeNode(file, good(file), name, router));

function nodesOf(
  cluster: string,
): readonly (readonly [name: string, id: number, devices: readonly string[]])[] | undefined {
  const { config, problems } = loadConfig(cluster, 'cluster.xml', agents, true);
  expect(problems.filter(({ severity }) => severity === 'error')).toEqual([]);
  return config?.nodes.map(({ name, id, fence }) => [
    name,
    id,
    fence.flatMap(({ devices }) => devices.map((device) => device.name)),
  ]);
}

test("adding and then removing a node keeps the pair's policy", () => {
  const more = added(FILE);
  expect(good(more).quorum.noQuorumPolicy).toBe('freeze');
  expect(more).not.toContain('s3cret');
  expect(nodesOf(more)).toEqual([
    ['a', 1, ['pdu']],
    ['b', 2, ['pdu']],
    ['c', 3, ['bmc-c', 'redfish-c']],
  ]);
  expect(removed(more, 'C').replace('  <cman no_quorum_policy="freeze"/>\n', '')).toBe(
    FILE.replace('"7"', '"9"'),
  );
});

test('a removed node leaves its failover domains, and a shared device remains', () => {
  const less = removed(added(FILE), 'b');
  expect(nodesOf(less)?.map(([name]) => name)).toEqual(['a', 'c']);
  expect(less).toContain('<fencedevice name="pdu"');
  expect(less).not.toContain('name="b"');
  expect(less).toContain('<!-- the old ones -->');
});

function initialized(count: number, witness: string | undefined, self: boolean): string {
  const nodes = ['a', 'b', 'c'].slice(0, count).map((name, index) => ({
    ...C,
    name,
    self,
    ips: [`10.0.0.${index + 1}`],
    bmc: C.bmc && { ...C.bmc, ip: `10.0.9.${index + 1}` },
  }));
  const ping = count === 2 && witness === undefined ? ROUTER : undefined;
  return clusterText({ name: 'c', links: ['lan'], nodes, ping, witness, watchdog: self });
}

test.each([
  { witness: '10.0.0.9', self: true },
  { witness: '10.0.0.9', self: false },
  { witness: undefined, self: false },
])(
  'three nodes become the pair that init creates (witness $witness, self-fencing $self)',
  ({ witness, self }) => {
    const pair = initialized(2, witness, self);
    for (const three of [initialized(3, witness, self), added(pair, { ...C, self })])
      expect({ ...good(removed(three, 'c', ROUTER)), version: 1 }).toEqual(good(pair));
  },
);

test('a third node causes no warning in the file that init creates', () => {
  const three = added(initialized(2, undefined, false));
  expect(loadConfig(three, 'cluster.xml', agents).problems).toEqual([]);
});

test('self-fencing nodes do not become a pair without a witness', () => {
  expect(() => removed(initialized(3, undefined, true), 'c')).toThrow('picket witness add');
});

test('written votes follow the nodes, and a written policy stays', () => {
  const cman = '<cman two_node="1" expected_votes="1" no_quorum_policy="stop"/>';
  const more = added(FILE.replace('<clusternodes>', `${cman}$&`));
  expect(good(more).quorum).toMatchObject({ twoNode: true, expectedVotes: 2 });
  expect(good(added(more, D)).quorum).toMatchObject({ twoNode: false, expectedVotes: 4 });
  expect(good(removed(more, 'c')).quorum).toMatchObject({ twoNode: true, noQuorumPolicy: 'stop' });
});

test('removing an unknown node fails', () => {
  expect(removeNode(FILE, good(FILE), 'x')).toEqual({ problem: 'cluster.xml has no node x' });
});

test.each([
  ['a', 'a=10.0.0.1 b=10.0.0.2', 'b=10.0.0.2'],
  ['b', 'a=10.0.0.1, B=10.0.0.2', 'a=10.0.0.1'],
  ['a', '\r\n  a=10.0.0.1,\r\n  b=10.0.0.2\r\n', '\r\n  b=10.0.0.2\r\n'],
])('removing %s also removes it from addresses=%j', (name, before, after) => {
  const bare = FILE.replaceAll(/<address [^>]*>/g, '');
  for (const start of [`><link name="lan" addresses="${before}"/>`, ` addresses = '${before}'>`]) {
    const less = removed(bare.replace('><link name="lan"/>', start), name);
    expect(less).toContain(start.replace(before, after));
    expect(nodesOf(less)).toHaveLength(1);
  }
});

const votesIn = (file: string): string =>
  good(file)
    .nodes.map(({ votes }) => votes)
    .join('');
const withDrbd = (file: string): string =>
  file.replace(/(<rm\b[^>]*)\/>/, '$1><service name="db"><drbd name="db" resource="db"/></service></rm>');
const D = { ...C, name: 'd', ips: ['10.0.0.4'], bmc: C.bmc && { ...C.bmc, ip: '10.0.9.4' } };

test.each([
  { witness: '10.0.0.9', drbd: true, three: '110', four: '1100' },
  { witness: '10.0.0.9', drbd: false, three: '110', four: '1111' },
  { witness: undefined, drbd: true, three: '110', four: '1100' },
  { witness: undefined, drbd: false, three: '110', four: '1111' },
])('the votes of a growing pair (witness $witness, DRBD $drbd)', ({ witness, drbd, three, four }) => {
  const plain = initialized(2, witness, false);
  const pair = drbd ? withDrbd(plain) : plain;
  const grown = added(pair);
  expect([votesIn(grown), votesIn(added(grown, D))]).toEqual([three, four]);
  expect(loadConfig(grown, 'cluster.xml', agents, true).problems).toEqual(
    loadConfig(pair, 'cluster.xml', agents, true).problems,
  );
  for (const name of ['a', 'b', 'c']) {
    const { twoNode, witness: kept } = good(removed(grown, name, ROUTER)).quorum;
    expect([votesIn(removed(grown, name, ROUTER)), twoNode, kept]).toEqual([
      '11',
      witness === undefined,
      good(pair).quorum.witness,
    ]);
  }
});

test('a third node gets a vote while a member has the previous release', () => {
  const pair = initialized(2, '10.0.0.9', true);
  expect(votesIn(text(addNode(pair, good(pair), C, [], false)))).toBe('111');
});
