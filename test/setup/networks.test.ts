/** Detects the networks that the hosts have in common. */
import { expect, test } from 'vitest';
import { heartbeatNetworks } from '#src/admin/setup/networks.ts';
import { inventory } from './hosts.ts';

const host = (name: string, lines: readonly string[], ...ips: readonly string[]) => ({
  name,
  ips,
  inventory: inventory(name, lines),
});

test.each([
  [
    'all shared networks, preferring IPv4',
    [
      host('a', ['lo 127.0.0.1/8', 'eth0 10.0.0.1/24 fd00::1/64', 'eth1 fd01::1/64']),
      host('b', ['eth1 fd01::2/64', 'eth0 fd00::2/64 10.0.0.2/24']),
    ],
    [
      { name: 'eth0', ips: ['10.0.0.1', '10.0.0.2'] },
      { name: 'eth1', ips: ['fd01::1', 'fd01::2'] },
    ],
  ],
  [
    'excludes host-local bridges',
    [
      host('a', ['virbr0 192.168.122.1/24', 'eno1 10.0.0.1/24']),
      host('b', ['virbr0 192.168.122.1/24', 'enp3s0 10.0.0.2/24']),
    ],
    [{ name: 'link1', ips: ['10.0.0.1', '10.0.0.2'] }],
  ],
  [
    'specified for one host and detected for the other',
    [
      host('a', ['eth0 10.0.0.1/24', 'eth1 10.1.0.1/24', 'eth2 10.2.0.1/24']),
      host('b', [], '10.2.0.2', '10.0.0.2'),
    ],
    [
      { name: 'eth2', ips: ['10.2.0.1', '10.2.0.2'] },
      { name: 'eth0', ips: ['10.0.0.1', '10.0.0.2'] },
    ],
  ],
  [
    'only networks that all three hosts share',
    [
      host('a', ['x 10.0.0.1/24', 'y 10.1.0.1/24']),
      host('b', ['x 10.0.0.2/24', 'y 10.1.0.2/24']),
      host('c', ['x 10.0.0.3/24']),
    ],
    [{ name: 'x', ips: ['10.0.0.1', '10.0.0.2', '10.0.0.3'] }],
  ],
  [
    'none in common',
    [host('a', ['x 10.0.0.1/24']), host('b', ['x 10.0.1.1/24'])],
    { problem: 'a and b have no network in common' },
  ],
  [
    'no network for a specified address',
    [host('a', ['x 10.0.0.1/24']), host('b', [], '10.9.0.1')],
    { problem: 'a has no address in the network of 10.9.0.1' },
  ],
  [
    'different numbers of addresses',
    [host('a', [], '10.0.0.1'), host('b', [], '10.0.0.2', '10.1.0.2')],
    { problem: 'b has 2 addresses, but a has 1. Specify one address per network' },
  ],
])('%s', (_what, hosts, expected) => {
  expect(heartbeatNetworks(hosts)).toEqual(expected);
});
