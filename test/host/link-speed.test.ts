/** The speed of the link to a peer, through bonds, bridges and VLANs. */
import { expect, it } from 'vitest';
import { type LinkSpeedPorts, linkSpeedTo } from '#src/base/link-speed.ts';
import { createCommands } from '#src/host/commands.ts';

/** The speed of each interface, and its other entries in sysfs. */
const INTERFACES: Readonly<Record<string, readonly [number, ...string[]]>> = {
  eth0: [1_000],
  eth1: [1_000],
  fast: [10_000],
  virtio: [-1],
  vnet0: [10_000, 'tun_flags'],
  lacp: [2_000, 'lower_eth0', 'lower_eth1'],
  backup: [1_000, 'lower_eth0', 'lower_fast'],
  br0: [10_000, 'lower_lacp', 'lower_vnet0'],
  br1: [10_000, 'lower_virtio', 'lower_vnet0'],
  'fast.7': [-1, 'lower_fast'],
};

const entryAt = (path: string) => INTERFACES[path.split('/')[4] ?? ''];
const files: LinkSpeedPorts['files'] = {
  list: async (path) => entryAt(path)?.slice(1).map(String) ?? Promise.reject(new Error('no such directory')),
  read: async (path) => new TextEncoder().encode(`${entryAt(path)?.[0] ?? ''}\n`),
};

it.each([
  ['eth0', 1_000],
  ['virtio', undefined],
  ['lacp', 1_000],
  ['backup', 1_000],
  ['br0', 1_000],
  ['br1', undefined],
  ['fast.7', 10_000],
  ['gone', undefined],
])('%s has %s Mbit/s', async (dev, expected) => {
  const stdout = JSON.stringify([{ dev }]);
  const run = async () => ({ kind: 'exited', code: 0, stdout, stderr: '' }) as const;
  expect(await linkSpeedTo({ commands: { run }, files }, '10.0.0.2')).toBe(expected);
});

it('is unknown for a host name', async () => {
  expect(await linkSpeedTo({ commands: createCommands(), files }, 'n2.example')).toBeUndefined();
});
