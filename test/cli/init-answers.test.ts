/** What `picket init` asks, finds and refuses, with hosts and devices that answer as told. */
import { expect, test } from 'vitest';
import type { Asker } from '#src/apps/cli/setup/ask.ts';
import { type GatherDeps, gatherAnswers, gatherHosts } from '#src/apps/cli/setup/gather.ts';
import type { SetupHost } from '#src/apps/cli/setup/hosts.ts';
import type { InitOptions } from '#src/apps/cli/setup/options.ts';
import type { ClusterAnswers } from '#src/apps/setup/cluster-text.ts';
import { HostError, type Shell } from '#src/host/ports.ts';
import { look } from '#test/setup/hosts.ts';
import { dialog } from './dialog.ts';

const N1 = look('n1', ['eth0 10.0.0.1/24', 'eth1 10.1.0.1/24'], {
  gateways: ['10.0.0.254'],
  bmc: '10.9.0.1',
});
const OWN: SetupHost = { name: 'n1', ips: [], reach: undefined, look: N1, shell: undefined };

/** Answers of n2 to the script that looks around, by the name or address under which it is reached. */
const TOLD = `== name\nn2\n== user\n0\n== interfaces
[{"ifname":"eth0","flags":[],"addr_info":[{"local":"10.0.0.2","prefixlen":24}]},{"ifname":"eth1","flags":[],"addr_info":[{"local":"10.1.0.2","prefixlen":24}]}]
== gateway\n10.0.0.254\n== program\n/usr/bin/picketd\n`;

function open(reach?: string): Shell {
  const run = async (): Promise<{ code: number; stdout: string }> => {
    if (reach !== '10.0.0.2' && reach !== 'n2')
      throw new HostError('EPIPE', 'Permission denied (publickey).');
    return { code: 0, stdout: TOLD };
  };
  return { run, close: () => {} };
}

const SECRETS: Readonly<Record<string, string>> = { '/root/a': 'one', '/root/b': 'two' };

async function answer(options: InitOptions, asker?: Asker, right = 'good'): Promise<ClusterAnswers> {
  const deps: GatherDeps = {
    asker,
    open,
    readSecret: async (path) => SECRETS[path] ?? '',
    tryBmc: async (_node, { password }) => ({
      ok: password === right,
      why: 'the BMC refuses the password',
      power: 'on',
      right: 'yes',
      privilege: 'OPERATOR',
    }),
  };
  return gatherAnswers(options, await gatherHosts(options, OWN, deps), deps);
}

test('with an address and a login for the controllers all else is found', async () => {
  const found = await answer({
    node: ['10.0.0.2'],
    bmc: ['n2=10.9.0.2'],
    bmcUser: ['admin', 'n2=root'],
    bmcPasswordFile: ['/root/a', 'n2=/root/b'],
    yes: true,
  });
  expect(found).toEqual({
    name: 'ha-cluster',
    links: ['eth0', 'eth1'],
    nodes: [
      {
        name: 'n1',
        ips: ['10.0.0.1', '10.1.0.1'],
        bmc: { agent: 'fence_ipmi', ip: '10.9.0.1', user: 'admin', password: 'one' },
      },
      {
        name: 'n2',
        ips: ['10.0.0.2', '10.1.0.2'],
        bmc: { agent: 'fence_ipmi', ip: '10.9.0.2', user: 'root', password: 'two' },
      },
    ],
    ping: '10.0.0.254',
    witness: undefined,
    watchdog: false,
  });
});

test('without a terminal all that is missing is named at once', async () => {
  await expect(answer({})).rejects.toThrow(
    'missing: --node ADDRESS of the other host, --bmc-user USER, --bmc-password-file FILE, --yes',
  );
  await expect(answer({ node: ['n2'], bmcUser: ['admin'] })).rejects.toThrow(
    'missing: --bmc-password-file FILE, --bmc n2=ADDRESS (or --no-fencing), --yes',
  );
});

test.each<[string, InitOptions, string]>([
  ['a host that is called otherwise', { node: ['n3=10.0.0.2'] }, 'the host at 10.0.0.2 is called n2, not n3'],
  ['an address that none is', { node: ['n2=10.0.0.256'] }, '--node: "10.0.0.256" is no IP address'],
  [
    'a host that does not let root in',
    { node: ['10.0.0.7'] },
    'Permission denied (publickey). Write --node NAME=ADDRESS',
  ],
  [
    'a controller of nobody',
    { node: ['n2'], bmc: ['10.9.0.2'] },
    '--bmc takes NODE=ADDRESS with one of n1, n2',
  ],
  [
    'one controller for both',
    { node: ['n2'], bmc: ['n2=10.9.0.1'], bmcUser: ['a'], bmcPasswordFile: ['/root/a'], yes: true },
    '10.9.0.1 is the BMC of n1, not of n2',
  ],
  ['watchdogs of two', { node: ['n2'], watchdog: true }, 'that takes a --witness on a third host'],
])('%s is refused', async (_what, options, words) => {
  await expect(answer(options)).rejects.toThrow(words);
});

test('nothing is invented where nothing can switch the nodes off', async () => {
  const found = await answer({ node: ['n2=10.0.0.2'], fencing: false, yes: true, ping: false });
  // n1 tells of a controller, which is of no use without a login.
  expect(found.nodes.map(({ bmc }) => bmc)).toEqual([undefined, undefined]);
  expect(found.ping).toBeUndefined();
});

test('a person is asked for the rest, again where an answer is wrong, and a controller is tried at once', async () => {
  const asker = dialog(
    ['Name or address of the other host', ''],
    ['Name or address of the other host', 'n2'],
    ['Another host', 'n2'],
    ['Another host', ''],
    ['Networks for heartbeats', 'eth1'],
    ["Address of n1's BMC", ''],
    ['user', ''],
    ['password', 'bad'],
    ['Keep it', ''],
    ["Address of n1's BMC", ''],
    ['user', 'picket'],
    ['password', 'good'],
    ["Address of n2's BMC", '10.9.0.1'],
    ["Address of n2's BMC", '10.9.0.2'],
    ['user', ''],
    ['password', ''],
    ['A router', '-'],
    ['Name of the cluster', 'shop'],
  );
  const found = await answer({}, asker);
  expect(asker.left()).toEqual([]);
  expect(found).toMatchObject({ name: 'shop', links: ['eth1'], ping: undefined });
  const login = { agent: 'fence_ipmi', user: 'picket', password: 'good' };
  expect(found.nodes.map(({ bmc }) => bmc)).toEqual([
    { ...login, ip: '10.9.0.1' },
    { ...login, ip: '10.9.0.2' },
  ]);
  expect(asker.said.join('\n')).toContain('n2 is here already');
  expect(asker.said.join('\n')).toContain('the BMC refuses the password');
});

test('a host that ssh does not reach is described by a person', async () => {
  const asker = dialog(
    ['Its name', 'n 3'],
    ['Its name', 'n3'],
    ["Address of n3's BMC", '-'],
    ['Go on', 'y'],
    ['A router', ''],
    ['Name of the cluster', ''],
  );
  const found = await answer(
    { node: ['10.0.0.3'], bmcUser: ['a'], bmcPasswordFile: ['/root/a'] },
    asker,
    'one',
  );
  expect(found.nodes).toMatchObject([
    { name: 'n1', ips: ['10.0.0.1'] },
    { name: 'n3', ips: ['10.0.0.3'], bmc: undefined },
  ]);
  expect(asker.said.join('\n')).toContain('picket confirm-down n3');
});
