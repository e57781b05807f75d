/** The uplink of a guests' network is found through bridges, bonds and VLANs. */
import { expect, test } from 'vitest';
import { probeUplink } from '#src/agents/carrier.ts';
import { type FileStat, HostError } from '#src/base/ports.ts';

/** `ports` makes the interface a bridge. `lower` lists the members of a bond, or the parent of a VLAN. */
interface Device {
  readonly carrier?: '0' | 'down';
  readonly ports?: readonly string[];
  readonly lower?: readonly string[];
  readonly isTap?: true;
}

function sysfs(devices: Readonly<Record<string, Device>>): Parameters<typeof probeUplink>[0] {
  const deviceAt = (path: string): Device | undefined => devices[path.split('/')[4] ?? ''];
  return {
    async read(path) {
      const device = deviceAt(path);
      if (device?.carrier === 'down') throw new HostError('EINVAL', 'cannot read');
      return device && Buffer.from(`${device.carrier ?? '1'}\n`);
    },
    async list(path) {
      const device = deviceAt(path);
      if (device === undefined) throw new HostError('ENOENT', 'cannot list');
      const { ports, lower = ports ?? [] } = device;
      if (path.endsWith('/brif')) return ports ?? [];
      return ['carrier', ...(ports === undefined ? [] : ['brif']), ...lower.map((name) => `lower_${name}`)];
    },
    stat: async (path): Promise<FileStat | undefined> =>
      deviceAt(path)?.isTap && { size: 4096, mode: 0o444, uid: 0, kind: 'file' },
  };
}

const DEAD: Device = { carrier: '0' };
const TAP: Device = { isTap: true };
const BONDED = {
  br0: { ports: ['bond0.10', 'vnet0'] },
  'bond0.10': { lower: ['bond0'] },
  bond0: { lower: ['eth0', 'eth1'] },
  vnet0: TAP,
};

test.each<[string, Readonly<Record<string, Device>>, string, string?]>([
  ['a bond with one working member', { ...BONDED, eth0: DEAD, eth1: {} }, 'up'],
  [
    'a bond without link monitoring',
    { ...BONDED, eth0: DEAD, eth1: { carrier: 'down' } },
    'down',
    'eth0 has no carrier, eth1 is down',
  ],
  [
    'a bond that has no usable member',
    { ...BONDED, bond0: { ...DEAD, lower: ['eth0'] }, eth0: {} },
    'down',
    'bond0 has no carrier',
  ],
  [
    'a VLAN on a bridge that a tap keeps up',
    {
      br0: { ports: ['br1.5'] },
      'br1.5': { lower: ['br1'] },
      br1: { ports: ['eth0', 'vnet0'] },
      eth0: DEAD,
      vnet0: TAP,
    },
    'down',
    'eth0 has no carrier',
  ],
  [
    'ports of Xen guests and containers',
    { br0: { ports: ['eth0', 'vif3.0', 'veth12ab'] }, eth0: DEAD, 'vif3.0': {}, veth12ab: {} },
    'down',
    'eth0 has no carrier',
  ],
  ['a bridge that is down', { br0: { carrier: 'down', ports: ['eth0'] }, eth0: {} }, 'down', 'br0 is down'],
  [
    'a host-only bridge',
    { br0: { ports: ['vnet0'] }, vnet0: TAP },
    'none',
    'no interface is attached to br0',
  ],
  ['an unused host-only bridge', { br0: { ...DEAD, ports: [] } }, 'none', 'no interface is attached to br0'],
  ['a missing bridge', {}, 'none', 'interface br0 does not exist'],
])('%s', async (_, devices, kind, reason) => {
  expect(await probeUplink(sysfs(devices), 'br0')).toEqual({ kind, reason });
});
