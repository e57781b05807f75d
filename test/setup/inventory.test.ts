/** Parses the output of the host inventory script. */
import { expect, test } from 'vitest';
import { parseHostInventory } from '#src/admin/setup/inventory.ts';
import { damaged, forAll } from '#test/parsers/damaged.ts';

const OUTPUT = `== name
n1

== user
0

== interfaces
[{"ifname":"eth0","flags":["UP"],"addr_info":[{"local":"10.0.0.1","prefixlen":24}]}]

== gateway
10.0.0.254

== gateway
fd00::fe

== bmc
Set in Progress         : Set Complete
IP Address Source       : Static Address
IP Address              : 10.20.51.1
Subnet Mask             : 255.255.255.0

== guests
web 0
db

== drbd
r0 r1
== watchdog
/dev/watchdog

== program
/usr/bin/picketd

== unit
active

== files
authkey
cluster.xml
`;

test('parses a complete inventory', () => {
  expect(parseHostInventory(OUTPUT)).toEqual({
    name: 'n1',
    isRoot: true,
    interfaces: [
      {
        name: 'eth0',
        flags: ['UP'],
        addresses: [{ ip: '10.0.0.1', length: 24, secondary: false, refused: false }],
      },
    ],
    linkUses: new Map([['10.0.0.1', {}]]),
    gateways: ['10.0.0.254', 'fd00::fe'],
    bmc: '10.20.51.1',
    guests: ['web 0', 'db'],
    drbd: ['r0', 'r1'],
    hasWatchdog: true,
    watchdogs: expect.objectContaining({ hasBmc: false }),
    hasOldConfig: false,
    picket: 'running',
    files: ['authkey', 'cluster.xml'],
  });
});

test('parses a host without Picket whose BMC has no address', () => {
  const bare = parseHostInventory(
    '== name\nn1\n== bmc\nIP Address              : 0.0.0.0\n== unit\ninactive\n',
  );
  expect(bare).toMatchObject({ name: 'n1', isRoot: false, bmc: undefined, picket: 'missing', files: [] });
});

test('parses damaged output without throwing', async () => {
  await forAll(damaged(OUTPUT), (text) => {
    expect(parseHostInventory(text).name).not.toMatch(/\s/);
  });
});
