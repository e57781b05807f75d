/** Which guest disks the host's LVM scans, according to the settings that `lvmconfig` prints. */
import { expect, test } from 'vitest';
import { lvmComplaints } from '#src/preflight/drbd/lvm-check.ts';
import { parseLvmSettings } from '#src/preflight/drbd/lvm-settings.ts';

const SETTINGS = `global_filter=["a|.*|"]
filter=["a|.*|"]
use_devicesfile=0
devicesfile="system.devices"
scan_lvs=0
`;
const DEVICES = `VERSION=1.1.2
IDTYPE=sys_wwid IDNAME=naa.5000c500a1b2c3d4 DEVNAME=/dev/sda2 PVID=abc PART=2
`;
const ON_VOLUMES = [
  { minor: 0, resource: 'web0', underlying: ['/dev/vg0/web0', '/dev/dm-3'] },
  { minor: 1, resource: 'web1', underlying: ['/dev/vg0/web1', '/dev/dm-4'] },
];
const ON_PARTITION = [
  { minor: 0, resource: 'web0', underlying: ['/dev/disk/by-partlabel/web0', '/dev/sdb1'] },
];
const UNTOUCHED = { listed: undefined, all: true };
const RISK =
  "where guest data is stored. LVM may activate a guest's volume group, which prevents DRBD from becoming Secondary";

function messagesFor(
  settings: string,
  disks = ON_VOLUMES,
  about: Parameters<typeof lvmComplaints>[2] = UNTOUCHED,
): string {
  const read = parseLvmSettings(settings);
  if (read === undefined) return 'unread';
  return lvmComplaints(disks, read, about)
    .map(({ message, hint }) => `${message} (${hint})`)
    .join('\n');
}

const filter = (line: string): string => SETTINGS.replace(/global_filter=.*/, () => `global_filter=${line}`);
const conf = (line: string): string => `(set devices/global_filter = [ ${line} ] in /etc/lvm/lvmlocal.conf)`;

test.each([
  [
    'all devices are scanned',
    SETTINGS,
    `LVM on this host scans /dev/drbd0, /dev/drbd1, ${RISK} ${conf('"r|^/dev/drbd|"')}`,
  ],
  ['a filter of one pattern', filter('"r|^/dev/drbd|"'), ''],
  ['only its own disks', filter('["a|^/dev/sda[0-9]*$|","r|.*|"]'), ''],
  [
    'a pattern that matches too late',
    filter('["a|^/dev/|","r|^/dev/drbd|"]'),
    `LVM on this host scans /dev/drbd0, /dev/drbd1, ${RISK} ${conf('"r|^/dev/drbd|", "a|^/dev/|", "r|^/dev/drbd|"')}`,
  ],
  ['a pattern that only LVM can evaluate', filter('["r|(a*)*b|"]'), ''],
  ['unrelated output', 'Cannot clone NULL config node.\n', 'unread'],
  ['truncated output', SETTINGS.slice(0, 20), 'unread'],
])('%s', (_, settings, line) => expect(messagesFor(settings)).toBe(line));

test('DRBD backing disks are included, and logical volumes only if LVM scans them', () => {
  expect(messagesFor(SETTINGS, ON_PARTITION)).toContain(
    conf('"r|^/dev/drbd|", "r|^(/dev/disk/by-partlabel/web0)$|"'),
  );
  expect(messagesFor(filter('["r|^/dev/drbd|","r|^/dev/sdb|"]'), ON_PARTITION)).toBe('');
  expect(messagesFor(filter('"r|^/dev/drbd|"').replace('scan_lvs=0', 'scan_lvs=1'))).toContain(
    '/dev/vg0/web0',
  );
});

test('DRBD devices that no guest uses are not filtered out', () => {
  expect(messagesFor(SETTINGS, ON_VOLUMES, { listed: undefined, all: false })).toContain(
    conf('"r|^/dev/drbd(0|1)$|"'),
  );
});

test('filters are ignored if there is a devices file', () => {
  expect(messagesFor(SETTINGS, ON_VOLUMES, { listed: DEVICES, all: true })).toBe('');
  const listed = `${DEVICES}IDTYPE=devname IDNAME=/dev/drbd1 DEVNAME=/dev/drbd1 PVID=def\n`;
  expect(messagesFor(filter('"r|.*|"'), ON_VOLUMES, { listed, all: true })).toBe(
    `LVM on this host uses /dev/drbd1, ${RISK} (run lvmdevices --deldev /dev/drbd1, and repeat for each device)`,
  );
});
