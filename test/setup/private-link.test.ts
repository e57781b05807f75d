/** The network that `picket init` selects for replication and migration, from the output of its inventory script. */
import { expect, test } from 'vitest';
import { parseHostInventory } from '#src/admin/setup/inventory.ts';
import { replicationNetwork, sharedNetworks } from '#src/admin/setup/networks.ts';
import { parseLinkUses } from '#src/preflight/link-use.ts';

interface Card {
  /** The third byte of the address. */
  readonly net?: number;
  readonly kind?: string;
  readonly master?: string;
  readonly link?: string;
  readonly speed?: number;
  readonly routed?: true;
}

function host(cards: Readonly<Record<string, Card>>, id: number) {
  const all = Object.entries(cards);
  const interfaces = all.map(([ifname, { net, kind, master, link }]) => ({
    ifname,
    master,
    link,
    flags: ['UP'],
    linkinfo: kind && { info_kind: kind },
    addr_info: net === undefined ? [] : [{ local: `10.0.${net}.${id}`, prefixlen: 24 }],
  }));
  const routes = all.filter(([, { routed }]) => routed).map(([dev]) => ({ dst: 'default', dev }));
  const speeds = all.map(([name, { speed = -1 }]) => `/sys/class/net/${name}/speed:${speed}\n`);
  return parseHostInventory(
    `== interfaces\n${JSON.stringify(interfaces)}\n== routes\n${JSON.stringify(routes)}\n== speeds\n${speeds.join('')}`,
  );
}

const BRIDGE = {
  eno1: { master: 'br0' },
  br0: { net: 1, kind: 'bridge', routed: true, speed: 25_000 },
} as const;

test.each<[string, Readonly<Record<string, Card>>, string | undefined]>([
  ['the cable, although the kernel lists the bridge last', { eno2: { net: 2 }, ...BRIDGE }, 'eno2'],
  ['the network without the default route', { eno1: { net: 1 }, eno2: { net: 2, routed: true } }, 'eno1'],
  [
    'the routed network if the other one is a bridge',
    { eno1: { net: 1, routed: true }, br0: { net: 2, kind: 'bridge' } },
    'eno1',
  ],
  [
    'the faster of two private networks',
    { eno2: { net: 2, speed: 10_000 }, eno3: { net: 3, speed: 1_000 }, ...BRIDGE },
    'eno2',
  ],
  ['a network without BMCs', { eno2: { net: 2 }, eno3: { net: 9 }, ...BRIDGE }, 'eno2'],
  [
    'a bond rather than a VLAN on the port of the bridge',
    { bond1: { net: 2, kind: 'bond' }, vlan3: { net: 3, kind: 'vlan', link: 'eno1' }, ...BRIDGE },
    'bond1',
  ],
  ['nothing if all networks are bridged', { br1: { net: 2, kind: 'openvswitch' }, ...BRIDGE }, undefined],
])('init selects %s', (_name, cards, expected) => {
  const hosts = [host(cards, 1), host(cards, 2)];
  expect(replicationNetwork(sharedNetworks(hosts), hosts, ['10.0.9.11'])).toBe(expected);
});

test('a bridge on one host is enough to exclude a network', () => {
  const hosts = [
    host({ a: { net: 1 }, b: { net: 2 } }, 1),
    host({ a: { net: 1 }, b: { net: 2, kind: 'bridge' } }, 2),
  ];
  expect(replicationNetwork(sharedNetworks(hosts), hosts, [])).toBe('a');
});

test('invalid details of a tunnel hide no other interface', () => {
  const address = (local: string) => `"flags":["UP"],"addr_info":[{"local":"${local}","prefixlen":24}]`;
  const tunnel = `{"ifindex":1,"ifname":"vx0","linkinfo":{"info_data":{"id":1 fan-map }},${address('10.0.1.1')}}`;
  const bridge = `{"ifindex":2,"ifname":"br0","linkinfo":{"info_kind":"bridge"},${address('10.0.2.1')}}`;
  expect([...parseLinkUses(`[${tunnel},${bridge}]\n`)]).toEqual([['10.0.2.1', { bridge: 'br0' }]]);
});

test.each(['', 'null', '[null, 1, {"addr_info": 1}]', '[{'])(
  'the output %j of ip has no addresses',
  (text) => {
    expect(parseLinkUses(text, text, text).size).toBe(0);
  },
);
