/** Conflicting or mutually unreachable addresses are errors in a new file and warnings in an active one. */
import { expect, test } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import { loadConfig } from '#src/config/load.ts';
import { formatProblem } from '#src/config/reading/report.ts';

const FILE = `<cluster name="pair" config_version="1">
<heartbeat> <link name="a"/> <link name="b"/> <ping address="10.0.0.254"/> </heartbeat>
<clusternodes>
<clusternode name="n1" nodeid="1"><address link="a" ip="10.0.0.1"/><address link="b" ip="fd00::1"/>
<fence><method name="1"><device name="bmc1"/></method></fence></clusternode>
<clusternode name="n2" nodeid="2"><address link="a" ip="10.0.0.2"/><address link="b" ip="fd00::2"/>
<fence><method name="1"><device name="pdu" port="2"/></method></fence></clusternode>
</clusternodes>
<witness address="10.0.0.9"/>
<fencedevices>
<fencedevice name="bmc1" agent="fence_ipmilan" ipaddr="10.0.9.1"/>
<fencedevice name="pdu" agent="fence_apc" ip="10.0.9.3"/>
</fencedevices>
<rm>
<resources><ip address="10.0.0.80/24"/></resources>
<service name="web"><fs name="d" device="/dev/sdb" mountpoint="/srv"><ip address="10.0.0.81"/></fs></service>
<service name="db"><ip ref="10.0.0.80/24"/><ocf name="o" agent="ocf:heartbeat:IPaddr2" ip="10.0.0.82"/></service>
</rm>
</cluster>`;

function about(text: string): readonly string[] {
  const { problems } = loadConfig(text, 'f', agents, true);
  return problems.filter(({ severity }) => severity === 'error').map(formatProblem);
}

test('accepts a file without address conflicts', () => {
  expect(about(FILE)).toEqual([]);
});

test.each([
  ['nested, a node', '10.0.0.81', '10.0.0.2/24', '16:', 'the address of node "n2" on link "a" on line 6'],
  [
    'a node, IPv6 in another spelling',
    '10.0.0.81',
    'FD00:0:0::0001/64',
    '16:',
    'of node "n1" on link "b" on line 4',
  ],
  ['IPv4 written as IPv6', '10.0.0.81', '::ffff:10.0.0.1', '16:', 'of node "n1" on link "a" on line 4'],
  ['by an OCF agent', '10.0.0.82', '10.0.0.1', '17:', 'of node "n1" on link "a" on line 4'],
  ['a BMC', '10.0.0.81', '10.0.9.1', '16:', 'the address of fence device "bmc1" on line 11'],
  ['a power switch', '10.0.0.81', '10.0.9.3', '16:', 'the address of fence device "pdu" on line 12'],
  ['the witness', '10.0.0.81', '10.0.0.9', '16:', 'the address of the witness on line 9'],
  ['a ping target', '10.0.0.81', '10.0.0.254', '16:', 'a ping target on line 2'],
])('a service may not have the address of %s', (_, from, to, line, message) => {
  const text = FILE.replace(from, to);
  expect(about(text)).toEqual([expect.stringContaining(message)]);
  expect(about(text)[0]).toMatch(new RegExp(`^f:${line}\\d+: error: `));
  // The released version accepted this file, so a cluster that uses it must keep running.
  expect(loadConfig(text, 'f', agents).config).toBeDefined();
});

test('a referenced resource is reported at its definition, and an unused one causes no conflict', () => {
  const text = FILE.replaceAll('10.0.0.80/24', '10.0.0.2/24');
  expect(about(text)).toEqual([expect.stringMatching(/^f:15:\d+: error: 10.0.0.2 cannot be .*line 6/)]);
  expect(about(text.replace('<ip ref="10.0.0.2/24"/>', ''))).toEqual([]);
});

test.each([
  [
    'mixed address families',
    '"10.0.0.2"',
    '"fd00::9"',
    /^f:6:\d+: error: link "a": fd00::9 of node "n2" and 10.0.0.1 .*line 4/,
  ],
  [
    'loopback on one node',
    '"10.0.0.1"',
    '"127.0.1.1"',
    /^f:4:\d+: error: link "a": 127.0.1.1 of node "n1" .*line 6/,
  ],
  [
    'a BMC with the address of a node',
    '"10.0.9.1"',
    '"10.0.0.1"',
    /^f:11:\d+: error: fence device "bmc1": 10.0.0.1 is .*line 4/,
  ],
])('refuses %s', (_, from, to, message) => {
  expect(about(FILE.replace(from, to))).toEqual([expect.stringMatching(message)]);
});

test('accepts an all-loopback demo cluster, and a witness on a ping target', () => {
  const local = FILE.replace('"10.0.0.1"', '"127.0.0.1"').replace('"10.0.0.2"', '"127.0.0.2"');
  expect(about(local.replaceAll('10.0.9.', '127.0.0.').replace('"10.0.0.81"', '"127.0.0.1"'))).toEqual([]);
  expect(about(FILE.replace('"10.0.0.9"', '"10.0.0.254"'))).toEqual([]);
});
