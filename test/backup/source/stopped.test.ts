/** The export of a stopped guest: the disks that it can read, and the events that invalidate it. */
import { expect, test } from 'vitest';
import { definitionFile } from '#src/admin/backup/source/contents.ts';
import type { Context, Source } from '#src/admin/backup/source/context.ts';
import { runFile } from '#src/admin/backup/source/protocol.ts';
import { exportStopped } from '#src/admin/backup/source/stopped.ts';
import { disk, domain, Host, ok, type Setup, UUID } from './host.ts';

const { signal } = new AbortController();

function exported(
  context: Context,
  devices = disk('vda'),
  mountPoints: readonly string[] = [],
): Promise<Source> {
  return exportStopped(context, { definition: domain(devices), firmware: '', mountPoints }, false, signal);
}

test('an unchanged disk is exported and verified', async () => {
  const host = new Host();
  const source = await exported(host.context);
  expect(source.export).toEqual({
    uuid: UUID,
    time: '2026-01-01T00:00:00.000Z',
    consistency: 'stopped',
    files: [definitionFile(domain(disk('vda')))],
    disks: [{ target: 'vda', virtualSize: 1024 }],
    warnings: [],
  });
  expect(host.commands.at(-1)).toContain(`--nbd-server addr.type=unix,addr.path=${source.socket} `);
  expect(host.commands.at(-1)).toMatch(
    /^qemu-storage-daemon .* --export type=nbd,id=vda-export,node-name=vda$/,
  );
  expect(host.servers).toEqual([signal]);
  await source.verify();
});

test.each<[string, (host: Host) => unknown, string]>([
  ['a disk is written', ({ inode }) => inode.mtimeNs++, 'changed'],
  ['a disk is resized', ({ inode }) => inode.size++, 'changed'],
  ['a disk is replaced', ({ inode }) => inode.ino++, 'changed'],
  ['a disk is removed', ({ files }) => files.delete('/images/vda'), 'ENOENT'],
  ['the guest is started', ({ files }) => files.set('/proc/9/cmdline', 'kvm\0-name\0guest=db'), 'is running'],
])('the export is invalid once %s', async (_, change, error) => {
  const host = new Host();
  const source = await exported(host.context);
  change(host);
  await expect(source.verify()).rejects.toThrow(error);
});

test.each([
  ['no driver', disk('vda'), 'raw', false],
  ['a cached image', disk('vda', "<driver type='qcow2' cache='writeback'/>"), 'qcow2', false],
  ['no cache', disk('vda', "<driver cache='none'/>"), 'raw', true],
  ['directsync', disk('vda', "<driver cache='directsync'/>"), 'raw', true],
  [
    'a pool',
    "<disk type='volume' device='disk'><source pool='p' volume='a/b'/><target dev='vda'/></disk>",
    'raw',
    false,
  ],
])(
  'a disk with %s is opened read-only, unlocked and in its declared format',
  async (_, devices, driver, direct) => {
    const host = new Host({ replies: { 'virsh vol-path --pool p --vol a/b': ok('/images/vda\n') } });
    await exported(host.context, devices);
    expect(JSON.parse(host.commands.at(-1)?.match(/--blockdev (\S+)/)?.[1] ?? '')).toEqual({
      driver,
      'node-name': 'vda',
      'read-only': true,
      'force-share': true,
      cache: { direct },
      file: { driver: 'file', filename: '/images/vda', locking: 'off' },
    });
  },
);

test.each([
  ['on the network', 'network', "<source protocol='rbd' name='pool/db'/>"],
  ['a slice of a file', 'file', "<source file='/images/vda'><slices/></source>"],
])('a disk that is %s is refused', async (_, type, source) => {
  const devices = `<disk type='${type}' device='disk'>${source}<target dev='vda'/></disk>`;
  await expect(exported(new Host().context, devices)).rejects.toThrow('disk vda is not accessible');
});

const mounted = (path: string): Record<string, string> => ({
  '/proc/self/mountinfo': `1 0 8:1 / / rw - ext4 /dev/sda1 rw\n2 1 8:2 / ${path} rw - gfs2 /dev/sdb rw\n`,
  '/srv/vda': '',
});

test.each<[string, string, Setup, boolean]>([
  ['is mounted', '/images', { files: mounted('/images') }, true],
  ['is mounted through a link', '/images', { files: mounted('/srv'), links: { '/images': '/srv' } }, true],
  ['is missing, but holds no disk', '/data', {}, true],
  ['is missing', '/images', { files: mounted('/srv') }, false],
  [
    'is missing, and a link leads into it',
    '/srv',
    { files: mounted('/data'), links: { '/images/vda': '/srv/vda' } },
    false,
  ],
  [
    'is missing, and a link leads out of it',
    '/images',
    { files: mounted('/srv'), links: { '/images/vda': '/srv/vda' } },
    false,
  ],
])("whether a disk is read if the service's file system %s", async (_, point, setup, isRead) => {
  const outcome = await exported(new Host(setup).context, disk('vda'), [point]).then(() => 'read', String);
  expect(outcome).toMatch(isRead ? /^read$/ : '/images/vda is not accessible');
});

test('a failure of the storage daemon is reported, even if an earlier one has left its PID file', async () => {
  const { context } = new Host({ files: { [runFile('db', 'pid')]: '1' } });
  const runProgram = async () => ({ code: 1, reason: 'invalid header' });
  await expect(exported({ ...context, runProgram })).rejects.toThrow('invalid header');
});

test('each inactive volume has its own list of extents', async () => {
  const segment = (name: string): string => `/images/${name}||id|-wi|linear|/dev/sda|0|0|8|0|1|8\n`;
  const host = new Host({ replies: { lvm: ok(segment('vdb') + segment('vdc')) } });
  await exported(host.context, disk('vdb') + disk('vdc'));
  expect([...host.files.keys()].filter((path) => path.endsWith('.vmdk'))).toHaveLength(2);
});
