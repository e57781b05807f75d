/** Where the data of an unused device is read, and how a change is detected. */
import { expect, test } from 'vitest';
import { findIdleCopy, type IdleCopy } from '#src/admin/backup/source/idle-copy.ts';
import { Host, ok } from './host.ts';

const find = ({ context }: Host, path = '/dev/vg/db'): Promise<IdleCopy> =>
  findIdleCopy(context, path, '/run/db.vmdk');
const device = (filename: string) => ({
  driver: 'host_device',
  filename,
  locking: 'off',
  cache: { direct: true },
});

test.each(['/dev/dm-3', '/dev/drbd1p1'])('the device %s is read without the page cache', async (path) => {
  const copy = await find(new Host({ files: { [path]: '' }, links: { '/dev/vg/db': path } }));
  expect([copy.node, await copy.version()]).toEqual([device(path), '']);
});

const [SHOW, STATISTICS, STATUS] = [
  'drbdsetup show all',
  'drbdsetup status db --statistics',
  'drbdsetup status',
];
const resource = (name: string, minor: number, disk: string): string =>
  `resource ${name} {\n _this_host {\n  volume 0 {\n   device\t\t\tminor ${minor};\n   disk\t\t\t${disk};\n  }\n }\n}\n`;
const status = (disk: string): string =>
  `web role:Secondary\n  disk:UpToDate\n\ndb role:Secondary\n  disk:${disk}\n`;

function drbdHost(name = 'db'): Host {
  return new Host({
    files: { '/dev/drbd10': '', '/sys/block/drbd10/size': '8\n' },
    links: { '/dev/vg/db': '/dev/drbd10' },
    replies: {
      [SHOW]: ok(resource('web', 100, '"/dev/sda"') + resource(name, 10, '"/dev/sdb"')),
      [STATISTICS]: ok('read:0 written:40'),
      [STATUS]: ok(status('UpToDate')),
    },
  });
}

test.each(['db', '"db"'])(
  'DRBD %s is read from its backing disk, and only a write changes its version',
  async (name) => {
    const host = drbdHost(name);
    const copy = await find(host);
    expect(copy.node).toEqual({ driver: 'raw', size: 4096, file: device('/dev/sdb') });
    const before = await copy.version();
    host.replies[STATISTICS] = ok('read:8 written:40');
    expect(await copy.version()).toBe(before);
    host.replies[STATISTICS] = ok('read:8 written:44');
    expect(await copy.version()).not.toBe(before);
  },
);

test.each([
  ['is Outdated', STATUS, status('Outdated')],
  ['is Consistent', STATUS, status('Consistent')],
  ['is down', STATUS, ''],
  ['reports no statistics', STATISTICS, ''],
  ['has no local disk', SHOW, resource('db', 10, 'none')],
])('a DRBD copy that %s is refused', async (error, command, output) => {
  const host = drbdHost();
  host.replies[command] = ok(output);
  await expect(find(host).then((copy) => copy.version())).rejects.toThrow(error);
});

const SEGMENTS = `  /dev/vg/db|/dev/mapper/vg-db|id1|-wi-------|linear|/dev/sda|8192|2048|8192|0|2|24576
  /dev/vg/web|/dev/mapper/vg-web|id2|-wi-------|linear|/dev/sda|0|2048|8192|2|1|8192
  /dev/vg/db|/dev/mapper/vg-db|id1|-wi-------|linear|/dev/sdb|0|2048|8192|3|1|24576
`;
const lvmHost = (segments: string): Host =>
  new Host({
    replies: {
      'lvm pvs --segments --noheadings --units s --nosuffix --separator | -o lv_path,': ok(segments),
    },
  });

test.each(['/dev/vg/db', '/dev/mapper/vg-db'])(
  'the inactive volume %s is read from its extents, in their logical order',
  async (path) => {
    const host = lvmHost(SEGMENTS);
    const copy = await find(host, path);
    const extents = '# id1\nRW 8192 FLAT "/dev/sdb" 26624\nRW 16384 FLAT "/dev/sda" 2048\n';
    expect(await copy.version()).toBe(extents);
    expect(host.files.get('/run/db.vmdk')).toContain(extents);
    expect(copy.node).toEqual({
      driver: 'vmdk',
      cache: { direct: true },
      file: { driver: 'file', filename: '/run/db.vmdk', cache: { direct: false } },
    });
  },
);

test.each([
  ['is unknown', ''],
  ['lacks a segment', SEGMENTS.replace(/.*\n/, '')],
  ['is striped', SEGMENTS.replace('linear', 'striped')],
  ['is a snapshot', SEGMENTS.replaceAll('-wi', 'swi')],
  ['is merging a snapshot', SEGMENTS.replaceAll('-wi', 'Owi')],
  ['is on a missing disk', SEGMENTS.replace('/dev/sdb', '[unknown]')],
])('an inactive volume that %s is refused', async (_, segments) => {
  await expect(find(lvmHost(segments))).rejects.toThrow('not accessible');
});
