/** Carrier detection, and the search for an uplink through bridges, bonds and VLANs. */
import { expect, test } from 'vitest';
import { carrierFault, uplinkOf } from '#src/base/carrier.ts';
import { parseInterfaces } from '#src/base/interfaces.ts';

/** The fields of `ip -json -details address`. */
type Devices = Readonly<Record<string, object>>;

function parsed(devices: Devices) {
  const up = { flags: ['UP', 'LOWER_UP'], addr_info: [] };
  const listed = Object.entries(devices).map(([ifname, fields]) => ({ ifname, ...up, ...fields }));
  return parseInterfaces(JSON.stringify(listed));
}

const kind = (name: string) => ({ linkinfo: { info_kind: name } });
const DEAD = { flags: ['NO-CARRIER', 'UP'] };
const DOWN = { flags: [] };
const BRIDGE = kind('bridge');
const PORT = { master: 'br0' };
const TAP = { ...PORT, ...kind('tun') };
const MEMBER = { master: 'bond0' };
const BONDED = {
  br0: BRIDGE,
  'bond0.10': { ...PORT, ...kind('vlan'), link: 'bond0' },
  bond0: kind('bond'),
  vnet0: TAP,
};

test.each<[string, Devices, string]>([
  ['eth1', { eth1: {} }, ''],
  ['eth1', { eth1: DEAD }, 'eth1 has no carrier'],
  ['eth1', { eth1: DOWN }, 'eth1 is down'],
  ['eth1', {}, 'interface eth1 does not exist'],
  ['br0', { br0: BRIDGE, eth1: PORT, eth2: { ...PORT, ...DEAD } }, ''],
  [
    'br0',
    { br0: BRIDGE, vnet0: TAP, eth2: { ...PORT, ...DOWN }, eth1: { ...PORT, ...DEAD } },
    'no port of br0 has carrier: eth1 has no carrier, eth2 is down',
  ],
  ['eth2', { br0: BRIDGE, eth1: PORT, eth2: { ...PORT, ...DEAD } }, 'eth2 has no carrier'],
  ['br0', { br0: BRIDGE, vnet0: TAP }, ''],
  ['br0', { br0: { ...BRIDGE, ...DEAD } }, 'br0 has no carrier'],
])('the carrier of %s (%#)', (name, devices, why) => {
  expect(carrierFault(parsed(devices), name)).toBe(why);
});

test.each<[string, Devices, string, string?]>([
  ['a bond with one working member', { ...BONDED, eth0: { ...MEMBER, ...DEAD }, eth1: MEMBER }, 'up'],
  [
    'a bond without link monitoring',
    { ...BONDED, eth0: { ...MEMBER, ...DEAD }, eth1: { ...MEMBER, ...DOWN } },
    'down',
    'eth0 has no carrier, eth1 is down',
  ],
  [
    'a bond that has no usable member',
    { ...BONDED, bond0: { ...kind('bond'), ...DEAD }, eth0: MEMBER },
    'down',
    'bond0 has no carrier',
  ],
  [
    'a VLAN on a bridge that a tap keeps up',
    {
      br0: BRIDGE,
      'br1.5': { ...PORT, ...kind('vlan'), link: 'br1' },
      br1: BRIDGE,
      eth0: { ...DEAD, master: 'br1' },
      vnet0: { ...TAP, master: 'br1' },
    },
    'down',
    'eth0 has no carrier',
  ],
  [
    'one end of a veth pair',
    { br0: BRIDGE, a0: { ...PORT, ...kind('veth'), link: 'b0' }, b0: { ...kind('veth'), link: 'a0' } },
    'up',
  ],
  [
    'ports of Xen guests and containers',
    { br0: BRIDGE, eth0: { ...PORT, ...DEAD }, 'vif3.0': PORT, veth12ab: PORT },
    'down',
    'eth0 has no carrier',
  ],
  ['a bridge that is down', { br0: { ...BRIDGE, ...DOWN }, eth0: PORT }, 'down', 'br0 is down'],
  ['a host-only bridge', { br0: BRIDGE, vnet0: TAP }, 'none', 'no interface is attached to br0'],
  ['an unused host-only bridge', { br0: { ...BRIDGE, ...DEAD } }, 'none', 'no interface is attached to br0'],
  ['a missing bridge', {}, 'none', 'interface br0 does not exist'],
])('the uplink of %s', (_, devices, kind, reason) => {
  expect(uplinkOf(parsed(devices), 'br0')).toEqual({ kind, reason });
});

test.each([0, 1])('a bridge with vlan_filtering %i', (filters) => {
  const br0 = { linkinfo: { info_kind: 'bridge', info_data: { vlan_filtering: filters } } };
  expect(parsed({ br0 })[0]?.filtersVlans === true).toBe(filters === 1);
});
