/** Which paths are the same disk, and which users may share one. */
import { link, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { afterAll, expect, test, vi } from 'vitest';
import { agents } from '#src/agents/registry.ts';
import type { Commands } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { createCommands } from '#src/host/commands.ts';
import { createFiles } from '#src/host/files.ts';
import { type DiskUse, diskUsesAtBoot, guestDiskUses } from '#src/libvirt/disk-uses.ts';
import { blockIdentifier } from '#src/preflight/disks/block-identity.ts';
import { type DiskUser, findConflicts } from '#src/preflight/disks/conflicts.ts';
import { createDiskIdentities, portable } from '#src/preflight/disks/identity.ts';

const directory = await mkdtemp(`${tmpdir()}/picket-disks-`);
afterAll(() => rm(directory, { recursive: true }));
const image = `${directory}/web|0 'a'.raw`;
await writeFile(image, '');
await writeFile(`${directory}/other`, 'data');
await symlink(image, `${directory}/symlink`);
await link(image, `${directory}/hardlink`);
await symlink(directory, `${directory}/alias`);

const iscsi = (portal: string, lun = '1'): string =>
  `/dev/disk/by-path/ip-${portal}:3260-iscsi-iqn.2020-01.test:a-lun-${lun}`;
const identifier = (commands: Pick<Commands, 'run'> = createCommands(), clock = createClock()) =>
  createDiskIdentities({
    clock,
    commands,
    files: createFiles(),
    nodeName: 'n1',
    volumePath: async () => image,
  });
const user = (id: string, disks: readonly DiskUse[], node = 'n1'): DiskUser => ({
  id,
  service: id,
  node,
  stage: 'running',
  disks,
});
const writer = (id: string, source: string) => user(id, [{ source, access: 'exclusive' }]);

test.for([
  ['a symbolic link', image, `${directory}/symlink`, 1],
  ['a hard link', image, `${directory}/hardlink`, 1],
  ['a storage volume', image, 'volume:default/web0', 1],
  ['a missing file', `${directory}/later`, `${directory}//alias/./later`, 1],
  ['an inactive logical volume', '/dev/my-vg/web-0', '/dev/mapper/my--vg-web--0', 1],
  ['another logical volume', '/dev/my/vg-web', '/dev/mapper/my--vg-web', 0],
  ["NBD's default port", 'nbd:a@nas', 'nbd:a@nas:10809', 1],
  ['another NBD port', 'nbd:a@nas', 'nbd:a@nas:10810', 0],
  ['a mapped RBD image', '/dev/rbd/pool/a', 'rbd:pool/a', 1],
  ['a snapshot of an RBD image', '/dev/rbd/pool/a@old', 'rbd:pool/a', 0],
  ['an iSCSI LUN', 'iscsi:iqn.2020-01.test:a/1', iscsi('nas'), 1],
  ['a partition of an iSCSI LUN', iscsi('nas', '1-part2'), 'iscsi:iqn.2020-01.test:a/1', 1],
  ['another iSCSI LUN', 'iscsi:iqn.2020-01.test:a/2', iscsi('nas'), 0],
  ['two iSCSI servers with one target name', iscsi('nas'), iscsi('other'), 0],
  ['another file', image, `${directory}/other`, 0],
] as const)('%s', async ([, one, other, count]) => {
  const identities = identifier();
  await identities.refresh([one, other], 0);
  expect(findConflicts([writer('vm:a', one)], [writer('vm:b', other)], identities.of)).toHaveLength(count);
});

test.for([
  [`${directory}/hardlink`, { '/sys/dev/block/1:3/loop/backing_file': image }],
  ['rbd:pool/a', { '/run/udev/data/b1:3': 'S:rbd/pool/a\n' }],
  ['iscsi:iqn.2020-01.test:a/1', { '/run/udev/data/b1:3': iscsi('nas').replace('/dev/', 'S:') }],
] as const)('a block device is matched with its source (%#)', async ([source, texts]) => {
  const identities = createDiskIdentities({
    clock: createClock(),
    commands: {
      // Creating a block device requires root, so /dev/null is reported as one.
      async run(command) {
        const outcome = await createCommands().run(command);
        return outcome.kind === 'exited'
          ? { ...outcome, stdout: outcome.stdout.replace('character', 'block') }
          : outcome;
      },
    },
    files: {
      read: async (path) => Buffer.from(new Map<string, string>(Object.entries(texts)).get(path) ?? ''),
      list: async (path) => (path.endsWith('1:3') ? ['loop'] : []),
    },
    nodeName: 'n1',
    volumePath: async () => undefined,
  });
  await identities.refresh(['/dev/null', source], 0);
  expect(findConflicts([writer('vm:a', '/dev/null')], [writer('vm:b', source)], identities.of)).toHaveLength(
    1,
  );
});

test.for([
  ['qcow2', 144, [{ source: '/dev/lun', access: 'exclusive' }]],
  ['qcow2', 140, []],
  ['raw', 144, []],
] as const)('the data file of a %s image with %i bytes', async ([format, size, expected]) => {
  const header = Buffer.alloc(144);
  header.write('514649fb00000003', 'hex');
  header.writeUInt8(4, 79);
  header.writeUInt32BE(112, 100);
  header.write('e2792aca00000003726177', 112, 'hex');
  header.write('DATA\0\0\0\x08/dev/lun', 128);
  await writeFile(`${directory}/header`, header.subarray(0, size));
  const disk = `<disk><driver type='${format}'/><source file='${directory}/header'/></disk>`;
  const uses = await diskUsesAtBoot(createCommands(), `<domain><devices>${disk}</devices></domain>`, 30_000);
  expect(uses).toEqual([expect.anything(), ...expected]);
});

test('storage that hangs is probed once, hides no other disk, and fails a start that needs it', async () => {
  let hangs = 0;
  const identities = identifier({
    async run(command) {
      if (!command.args.includes('/mnt/nfs/a')) return createCommands().run(command);
      hangs += 1;
      return { kind: 'timed-out', stdout: '', stderr: '' };
    },
  });
  for (const _ of [1, 2]) await identities.refresh(['/mnt/nfs/a', `${directory}/symlink`], 0);
  expect(hangs).toBe(1);
  expect(identities.of(`${directory}/symlink`).keys).toContain(`path ${image}`);
  expect(await identities.require(['/mnt/nfs/a'], 1_000)).toBeInstanceOf(Error);
});

const NO_UUID = '00000000-0000-0000-0000-000000000000';
/** The files in /sys/dev/block, with names in place of device numbers. */
const SYSFS: Record<string, string> = {
  'sda/device/wwid': 'naa.1',
  'sdb/device/wwid': 'naa.1',
  'sdc/device/wwid': 'naa.2',
  ...{ 'sda1/partition': '1', 'sda1/../dev': 'sda', 'sda2/partition': '2', 'sda2/../dev': 'sda' },
  ...{ 'mpath/dm/uuid': 'mpath-31', 'mpath/slaves/sdb/dev': 'sdb' },
  ...{ 'mpath1/dm/uuid': 'part1-mpath-31', 'mpath1/slaves/dm-0/dev': 'mpath' },
  ...{
    'lv1/dm/uuid': 'LVM-1',
    'lv1/slaves/sdc/dev': 'sdc',
    'lv2/dm/uuid': 'LVM-2',
    'lv2/slaves/sdc/dev': 'sdc',
  },
  'drbd/slaves/dm-1/dev': 'lv1',
  ...{ 'imsm1/md/uuid': NO_UUID, 'imsm1/md/metadata_version': 'external:/md127/0' },
  ...{ 'imsm2/md/uuid': NO_UUID, 'imsm2/md/metadata_version': 'external:/md125/0' },
};
const below = (path: string) => path.slice('/sys/dev/block/'.length);
const identifyBlock = blockIdentifier({
  read: async (path) => new TextEncoder().encode(SYSFS[below(path)]),
  list: async (path) =>
    Object.keys(SYSFS)
      .filter((name) => name.startsWith(`${below(path)}/`))
      .map((name) => name.slice(below(path).length + 1).split('/')[0] ?? ''),
});

test.for([
  ['sda', 'sdb', 1],
  ['sda', 'mpath', 1],
  ['sda1', 'mpath', 1],
  ['sda1', 'mpath1', 1],
  ['lv1', 'drbd', 1],
  ['drbd', 'sdc', 1],
  ['sda', 'sdc', 0],
  ['sda1', 'sda2', 0],
  ['sda2', 'mpath1', 0],
  ['lv1', 'lv2', 0],
  ['drbd', 'lv2', 0],
  ['imsm1', 'imsm2', 0],
] as const)('%s and %s have %i conflicts, also between hosts', async ([one, other, count]) => {
  const [here, there] = await Promise.all([identifyBlock(one), identifyBlock(other)]);
  for (const identity of [there, portable(there) ?? there]) {
    const peer = { ...user('vm:b', []), disks: [{ source: one, access: 'exclusive', identity } as const] };
    expect(findConflicts([writer('vm:a', one)], [peer], () => here)).toHaveLength(count);
  }
});

const guest = (name: string, inner: string, type = 'block') =>
  user(
    `vm:${name}`,
    guestDiskUses(`<domain><devices><disk type='${type}'>${inner}</disk></devices></domain>`),
  );
const LUN = "<source dev='/dev/lun'/>";
const overlay = (name: string) =>
  guest(name, `<source file='/${name}'/><backingStore type='block'>${LUN}</backingStore>`, 'file');
const remote = (name: string, protocol: string) =>
  guest(name, `<source protocol='${protocol}' name='disk'><host name='${name}'/></source>`, 'network');
function mount(type: string, node: string, more = {}): DiskUser {
  const resource = { type, name: node, attributes: { device: '/dev/lun', mountpoint: '/srv', ...more } };
  return user(`${type}:${node}`, agents.find(type)?.disks?.(resource) ?? [], node);
}

test.for([
  ['two guests', guest('a', LUN), guest('b', LUN), 1],
  ['a migrating guest', guest('a', LUN), { ...guest('a', LUN), node: 'n2' }, 0],
  [
    'two unmanaged guests',
    { ...guest('a', LUN), service: undefined },
    { ...guest('b', LUN), service: undefined },
    0,
  ],
  ['shareable in both', guest('a', `${LUN}<shareable/>`), guest('b', `${LUN}<shareable/>`), 0],
  ['shareable in one', guest('a', LUN), guest('b', `${LUN}<shareable/>`), 1],
  ['read-only in both', guest('a', `${LUN}<readonly/>`), guest('b', `${LUN}<readonly/>`), 0],
  ['two linked clones', overlay('a'), overlay('b'), 0],
  ['a clone and a writer of its base', overlay('a'), guest('b', LUN), 1],
  ['empty drives', guest('a', ''), guest('b', ''), 0],
  ['two Ceph monitors', remote('a', 'rbd'), remote('b', 'rbd'), 1],
  ['two NBD servers', remote('a', 'nbd'), remote('b', 'nbd'), 0],
  ['a guest and a mount', guest('a', `${LUN}<shareable/>`), mount('fs', 'n1'), 1],
  ['a guest and GFS2', guest('a', LUN), mount('clusterfs', 'n1'), 1],
  ['a guest and an OCF mount', guest('a', LUN), mount('ocf', 'n1', { agent: 'heartbeat:Filesystem' }), 1],
  ['mounts on two nodes', mount('btrfs', 'n1'), mount('btrfs', 'n2'), 1],
  ['mounts on one node', mount('btrfs', 'n1'), mount('fs', 'n1'), 0],
  ['GFS2 on two nodes', mount('gfs2', 'n1'), mount('clusterfs', 'n2'), 0],
  [
    'bind mounts',
    mount('bind-mount', 'n1', { source: '/a' }),
    mount('bind-mount', 'n2', { source: '/a' }),
    0,
  ],
] as const)('%s', ([, one, other, count]) => {
  expect(findConflicts([one, other], [one, other], identifier().of)).toHaveLength(count);
});

test.for([
  ['share an examination that is recent enough', image, 1_000, 1],
  ['do not share one if they need a new result', image, 0, 3],
  ['do not share one for a disk that may have just appeared', `${directory}/later`, 1_000, 3],
] as const)('concurrent starts %s', async ([, path, maxAge, count]) => {
  let now = 0;
  const run = vi.fn(createCommands().run);
  const identities = identifier({ run }, { ...createClock(), now: () => now });
  await identities.refresh([path], 0);
  now = 5_000;
  run.mockClear();
  const isCurrent = () => identities.fingerprintOf(path, now) !== undefined;
  const results = await Promise.all([1, 2, 3].map(() => identities.refresh([path], maxAge).then(isCurrent)));
  expect(new Set(results)).toEqual(new Set([path === image]));
  expect(run).toHaveBeenCalledTimes(count);
});
