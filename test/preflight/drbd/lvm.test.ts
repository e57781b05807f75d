/** What LVM of a host sees of the disks that guests have, by its settings as `lvmconfig` prints them. */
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
  { minor: 0, resource: 'web0', beneath: ['/dev/vg0/web0', '/dev/dm-3'] },
  { minor: 1, resource: 'web1', beneath: ['/dev/vg0/web1', '/dev/dm-4'] },
];
const ON_PARTITION = [{ minor: 0, resource: 'web0', beneath: ['/dev/disk/by-partlabel/web0', '/dev/sdb1'] }];
const UNTOUCHED = { listed: undefined, all: true };
const RISK =
  "where guests have their data: it may activate a volume group of a guest, and then DRBD can't become Secondary";

function said(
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
const conf = (line: string): string =>
  `(in the section devices of /etc/lvm/lvm.conf: global_filter = [ ${line} ])`;

test.each([
  [
    'all is looked at',
    SETTINGS,
    `LVM of this host looks into /dev/drbd0, /dev/drbd1, ${RISK} ${conf('"r|^/dev/drbd|"')}`,
  ],
  ['a filter of one pattern', filter('"r|^/dev/drbd|"'), ''],
  ['only its own disks', filter('["a|^/dev/sda[0-9]*$|","r|.*|"]'), ''],
  [
    'a pattern that fits too late',
    filter('["a|^/dev/|","r|^/dev/drbd|"]'),
    `LVM of this host looks into /dev/drbd0, /dev/drbd1, ${RISK} ${conf('"r|^/dev/drbd|", "a|^/dev/|", "r|^/dev/drbd|"')}`,
  ],
  ['a pattern that only LVM can try', filter('["r|(a*)*b|"]'), ''],
  ['something else', 'Cannot clone NULL config node.\n', 'unread'],
  ['half of it', SETTINGS.slice(0, 20), 'unread'],
])('%s', (_, settings, line) => expect(said(settings)).toBe(line));

test('disks beneath DRBD count, logical volumes only where LVM looks into them', () => {
  expect(said(SETTINGS, ON_PARTITION)).toContain(
    conf('"r|^/dev/drbd|", "r|^(/dev/disk/by-partlabel/web0)$|"'),
  );
  expect(said(filter('["r|^/dev/drbd|","r|^/dev/sdb|"]'), ON_PARTITION)).toBe('');
  expect(said(filter('"r|^/dev/drbd|"').replace('scan_lvs=0', 'scan_lvs=1'))).toContain('/dev/vg0/web0');
});

test('DRBD devices that are no guest’s stay in', () => {
  expect(said(SETTINGS, ON_VOLUMES, { listed: undefined, all: false })).toContain(
    conf('"r|^/dev/drbd(0|1)$|"'),
  );
});

test('with a devices file the filters do not count', () => {
  expect(said(SETTINGS, ON_VOLUMES, { listed: DEVICES, all: true })).toBe('');
  const listed = `${DEVICES}IDTYPE=devname IDNAME=/dev/drbd1 DEVNAME=/dev/drbd1 PVID=def\n`;
  expect(said(filter('"r|.*|"'), ON_VOLUMES, { listed, all: true })).toBe(
    `LVM of this host uses /dev/drbd1, ${RISK} (lvmdevices --deldev /dev/drbd1, and so for each)`,
  );
});
