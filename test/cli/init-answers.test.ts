/** What `picket init` asks for, detects and rejects, using fake hosts and devices. */
import { expect, test } from 'vitest';
import type { ClusterAnswers } from '#src/admin/setup/cluster-text.ts';
import type { SetupHost } from '#src/admin/setup/hosts.ts';
import { type GatherDeps, gatherAnswers, gatherHosts } from '#src/apps/cli/setup/gather.ts';
import type { InitOptions } from '#src/apps/cli/setup/options.ts';
import type { Asker } from '#src/apps/cli/shared/ask.ts';
import { HostError, type Shell } from '#src/base/ports.ts';
import { inventory } from '#test/setup/hosts.ts';
import { dialog } from './dialog.ts';
import { fakeDevices } from './fake-devices.ts';

const N1 = inventory('n1', ['eth0 10.0.0.1/24', 'eth1 10.1.0.1/24'], {
  gateways: ['10.0.0.254'],
  bmc: '10.9.0.1',
});
const OWN: SetupHost = { name: 'n1', ips: [], reach: undefined, inventory: N1, shell: undefined };

/** The output of the inventory script on n2. */
const OUTPUT = `== name\nn2\n== user\n0\n== interfaces
[{"ifname":"eth0","flags":[],"addr_info":[{"local":"10.0.0.2","prefixlen":24}]},{"ifname":"eth1","flags":[],"addr_info":[{"local":"10.1.0.2","prefixlen":24}]}]
== gateway\n10.0.0.254\n== program\n/usr/bin/picketd\n`;

function open(reach?: string): Shell {
  const run = async (): Promise<{ code: number; stdout: string }> => {
    if (reach !== '10.0.0.2' && reach !== 'n2')
      throw new HostError('EPIPE', 'Permission denied (publickey).');
    return { code: 0, stdout: OUTPUT };
  };
  return { run, close: () => {} };
}

const SECRETS: Readonly<Record<string, string>> = { '/root/a': 'one', '/root/b': 'two' };

const IPMI = [{ agent: 'fence_ipmi', attributes: {} }];

async function answer(options: InitOptions, asker?: Asker, passwords = ['good']): Promise<ClusterAnswers> {
  const deps: GatherDeps = {
    ...fakeDevices({ passwords }, asker),
    open,
    readSecret: async (path) => SECRETS[path] ?? '',
  };
  const hosts = await gatherHosts(options, OWN, deps);
  const proposed = await gatherAnswers(options, hosts, deps);
  // With a dialog, the user chooses to change the proposal.
  return asker === undefined ? proposed : gatherAnswers(options, hosts, deps, undefined, proposed);
}

test('everything except the peer address and the BMC credentials is detected', async () => {
  const found = await answer(
    {
      node: ['10.0.0.2'],
      bmc: ['n2=10.9.0.2'],
      bmcUser: ['admin', 'n2=root'],
      bmcPasswordFile: ['/root/a', 'n2=/root/b'],
      yes: true,
    },
    undefined,
    ['one', 'two'],
  );
  expect(found).toEqual({
    name: 'ha-cluster',
    links: ['eth0', 'eth1'],
    replicationLink: 'eth1',
    nodes: [
      {
        name: 'n1',
        ips: ['10.0.0.1', '10.1.0.1'],
        bmc: { methods: IPMI, ip: '10.9.0.1', user: 'admin', password: 'one' },
        outlets: [],
        self: false,
      },
      {
        name: 'n2',
        ips: ['10.0.0.2', '10.1.0.2'],
        bmc: { methods: IPMI, ip: '10.9.0.2', user: 'root', password: 'two' },
        outlets: [],
        self: false,
      },
    ],
    ping: '10.0.0.254',
    witness: undefined,
    watchdog: false,
  });
});

test('without a terminal, all missing options are listed together', async () => {
  await expect(answer({})).rejects.toThrow(
    'Missing options: --node ADDRESS of the second host, --bmc-user USER, --bmc-password-file FILE, --yes',
  );
  await expect(answer({ node: ['n2'], bmcUser: ['admin'] })).rejects.toThrow(
    'Missing options: --bmc-password-file FILE, --bmc n2=ADDRESS (or --no-fencing), --yes',
  );
});

test.each<[string, InitOptions, string]>([
  ['a host with a different name', { node: ['n3=10.0.0.2'] }, 'the host at 10.0.0.2 is named n2, not n3'],
  ['an invalid address', { node: ['n2=10.0.0.256'] }, '--node: "10.0.0.256" is not an IP address'],
  [
    'a host that denies the root login',
    { node: ['10.0.0.7'] },
    'Permission denied (publickey). Verify that ssh root@',
  ],
  [
    'a BMC without a node name',
    { node: ['n2'], bmc: ['10.9.0.2'] },
    '--bmc requires NODE=ADDRESS, where NODE is one of n1, n2',
  ],
  [
    'one BMC for both nodes',
    { node: ['n2'], bmc: ['n2=10.9.0.1'], bmcUser: ['a'], bmcPasswordFile: ['/root/a'], yes: true },
    '10.9.0.1 is the BMC of n1, not of n2',
  ],
  [
    'watchdog fencing with two nodes',
    { node: ['n2'], watchdog: true },
    'also needs a --witness on a third host',
  ],
])('%s is refused', async (_what, options, message) => {
  await expect(answer(options)).rejects.toThrow(message);
});

test('no fence device is configured with --no-fencing', async () => {
  const found = await answer({ node: ['n2=10.0.0.2'], fencing: false, yes: true, ping: false });
  // n1 reports a BMC, which is unusable without credentials.
  expect(found.nodes.map(({ bmc }) => bmc)).toEqual([undefined, undefined]);
  expect(found.ping).toBeUndefined();
});

test('prompts for the rest, repeats a prompt after an invalid answer, and tests each BMC immediately', async () => {
  const asker = dialog(
    ['Name or address of the second host', ''],
    ['Name or address of the second host', 'n2 n2'],
    ['Name or address of the second host', 'n1'],
    ['Name or address of the second host', 'n2'],
    ["Address of n2's BMC", '10.9.0.1'],
    ["Address of n2's BMC", '10.9.0.2'],
    ['BMC user', ''],
    ['BMC password', ''],
    ["password of n1's BMC", 'bad'],
    ['Keep these settings', ''],
    ["Address of n1's BMC", ''],
    ['user', 'picket'],
    ['password', 'good'],
    ["password of n2's BMC", ''],
    ['Heartbeat networks', 'eth1'],
    ['Fence method for a power loss', ''],
    ['Router', '-'],
    ['Cluster name', 'shop'],
    ['Email', 'root'],
  );
  const found = await answer({}, asker);
  expect(asker.left()).toEqual([]);
  expect(found).toMatchObject({ name: 'shop', links: ['eth1'], ping: undefined, alertMail: 'root' });
  const login = { methods: IPMI, user: 'picket', password: 'good' };
  expect(found.nodes.map(({ bmc }) => bmc)).toEqual([
    { ...login, ip: '10.9.0.1' },
    { ...login, ip: '10.9.0.2', user: 'admin' },
  ]);
  expect(asker.output.join('\n')).toContain('n2 is listed twice');
  expect(asker.output.join('\n')).toContain('the BMC rejected the password');
});

test('prompts again for a BMC address that was entered for another node in the meantime', async () => {
  const asker = dialog(
    ['BMC user', ''],
    ['BMC password', ''],
    ["password of n1's BMC", 'bad'],
    ['Keep these settings', ''],
    ["Address of n1's BMC", '10.9.0.2'],
    ['user', ''],
    ['password', 'good'],
    ["Address of n2's BMC", '10.9.0.1'],
    ["password of n2's BMC", ''],
  );
  const options = { node: ['n2'], bmc: ['n1=10.9.0.1', 'n2=10.9.0.2'] };
  const deps = { ...fakeDevices({ passwords: ['good'] }, asker), open, readSecret: async () => '' };
  const { nodes } = await gatherAnswers(options, await gatherHosts(options, OWN, deps), deps);
  expect(asker.left()).toEqual([]);
  expect(nodes.map(({ bmc }) => bmc?.ip)).toEqual(['10.9.0.2', '10.9.0.1']);
});

test('prompts for the details of a host that SSH cannot reach', async () => {
  const asker = dialog(
    ['Host name', 'n 3'],
    ['Host name', 'n3'],
    ["Address of n3's BMC", '-'],
    ['Continue', 'y'],
    ['Fence method for a power loss', ''],
    ['Router', ''],
    ['Cluster name', ''],
    ['Email', ''],
  );
  const found = await answer({ node: ['10.0.0.3'], bmcUser: ['a'], bmcPasswordFile: ['/root/a'] }, asker, [
    'one',
  ]);
  expect(found.nodes).toMatchObject([
    { name: 'n1', ips: ['10.0.0.1'] },
    { name: 'n3', ips: ['10.0.0.3'], bmc: undefined },
  ]);
  expect(asker.output.join('\n')).toContain('picket confirm-down n3');
});

test('the replication link can be specified, and must be one of the networks', async () => {
  const options = { node: ['10.0.0.2'], fencing: false, yes: true };
  expect((await answer({ ...options, replicationLink: 'eth0' })).replicationLink).toBe('eth0');
  await expect(answer({ ...options, replicationLink: 'cable' })).rejects.toThrow(
    '--replication-link: unknown network cable. Choose from: eth0 eth1',
  );
});

test.for([{ yes: true }, { dryRun: true }])(
  'with %o on a terminal, the defaults are prompted for, because no confirmation follows',
  async (option) => {
    const asker = dialog(['Router', '-'], ['Cluster name', 'shop']);
    const deps: GatherDeps = { ...fakeDevices({ passwords: [] }, asker), open, readSecret: async () => '' };
    const options = { node: ['10.0.0.2'], fencing: false, ...option };
    const found = await gatherAnswers(options, await gatherHosts(options, OWN, deps), deps);
    expect(found).toMatchObject({ name: 'shop', ping: undefined });
  },
);
