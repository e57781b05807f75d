/** The rules in packaging/udev, evaluated by the real udev and blkid for a loop device, in a private mount namespace. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { hidingContent } from '#src/agents/mapped/hidden-volumes.ts';
import type { Agent, Operation } from '#src/config/agent.ts';
import { createFiles } from '#src/host/files.ts';
import { must } from '#test/lab/run.ts';

const RULES = `${import.meta.dirname}/../../packaging/udev`;
const HOOK = `${RULES}/../initramfs/picket`;
const SIZE = 4 << 20;
const directory = mkdtempSync(`${tmpdir()}/picket-udev-`);
/** The last partition of `system` is a replica, so the whole disk ends with DRBD's metadata too. */
const devices = { plain: '', replica: '', system: '' };

beforeAll(async () => {
  for (const kind of ['plain', 'replica', 'system'] as const) {
    const content = Buffer.alloc(SIZE);
    // The magic number of DRBD 8.4 after a crash, and the bytes per bit of its bitmap.
    if (kind !== 'plain') content.writeUInt32BE(0x8374026c, SIZE - 4096 + 60);
    content.writeUInt32BE(4096, SIZE - 4096 + 80);
    writeFileSync(`${directory}/${kind}`, content);
    devices[kind] = (await must(['losetup', '--find', '--show', '-P', `${directory}/${kind}`])).trim();
    await must(['addpart', devices[kind], '1', '2048', '2048']);
  }
  await must(['addpart', devices.system, '2', '4096', '4096']);
  const agent = hidingContent({ start: async () => ({ ok: true }) } as unknown as Agent);
  for (const attributes of [{ vg_name: 'san' }, { vg_name: 'vg0', lv_name: 'db' }])
    await agent.start({
      resource: { attributes },
      runDirectory: directory,
      ports: { files: createFiles() },
    } as unknown as Operation);
});
afterAll(async () => {
  for (const device of Object.values(devices)) await must(['losetup', '--detach', device]);
  rmSync(directory, { recursive: true });
});

interface Situation {
  readonly type?: string;
  readonly usage?: string;
  /** The event is that of the device's first partition. */
  readonly isPartition?: boolean;
  readonly isInitramfs?: boolean;
}

/** Returns the type that the later rules see. `link` is `GROUP/VOLUME`, or the symlink of another device. */
async function typeOf(
  device: string,
  link: string,
  { type = 'linux_raid_member', usage = 'raid', isPartition, isInitramfs }: Situation = {},
): Promise<string | undefined> {
  const [group, volume] = link.split('/');
  const loop = device.replace('/dev/', '');
  const names = group === 'disk' ? '' : `, ENV{DM_VG_NAME}="${group}", ENV{DM_LV_NAME}="${volume}"`;
  // The hook runs in the installed system. Its result replaces DRBD's configuration in a new root directory.
  const initramfs = `echo 'case $* in *by-id/data) echo /dev/disk/by-path/slot /dev/disk/by-id/data ;; *) exit 1 ;; esac' >udevadm
    chmod +x udevadm; mount -t tmpfs none /mnt; DESTDIR=/mnt PATH=$PWD:$PATH ${HOOK}; rm udevadm drbdadm
    touch /mnt/conf/initramfs.conf
    for path in /bin /sbin /lib* /usr /etc /dev /sys /proc /run; do mkdir -p /mnt$path; mount --rbind $path /mnt$path; done`;
  const script = `for path in /dev /run /usr/lib/udev /etc/udev /usr/local/sbin /sys/kernel; do mount -t tmpfs none $path; done
    mknod /dev/null c 1 3
    for path in /sys/class/block/${loop} /sys/block/${loop}/${loop}p*; do mknod /dev/$(basename $path) b $(tr : ' ' <$path/dev); done
    mkdir -p /etc/udev/rules.d /sys/kernel/dlm/lvm_shared /dev/disk/by-id; ln -s ${directory} /run/picket
    cp ${RULES}/*.rules /etc/udev/rules.d; cp ${RULES}/picket-* /usr/lib/udev
    ${isPartition ? `ln -s ${device} /dev/${link}` : ''}
    echo 'SYMLINK+="${link}${isPartition ? '-part1' : ''}", ENV{ID_FS_TYPE}="${type}", ENV{ID_FS_USAGE}="${usage}"${names}' >/etc/udev/rules.d/60-blkid.rules
    cd /usr/local/sbin; echo 'echo /dev/vg0/web /dev/disk/by-id/data /dev/md0' >drbdadm; chmod +x drbdadm
    ${isInitramfs ? initramfs : ''}
    chroot ${isInitramfs ? '/mnt' : '/'} udevadm test /sys/class/block/${loop}${isPartition ? 'p1' : ''}`;
  return /^ *ID_FS_TYPE=(.*)/m.exec(await must(['unshare', '--mount', 'sh', '-ec', script]))?.[1];
}

test.each([
  ['a backing volume', 'replica', 'vg0/web'],
  ['a backing volume with external metadata', 'plain', 'vg0/web'],
  ['the snapshot of a split brain', 'replica', 'vg0/web.split1'],
  ['a backing partition', 'replica', 'disk/by-id/data'],
  ['a volume in a shared group', 'plain', 'shared/web'],
  ['a volume in the group of an lvm resource', 'plain', 'san/web'],
  ['the volume of an lvm resource', 'plain', 'vg0/db'],
] as const)('a RAID signature on %s is hidden', async (_, kind, link) => {
  expect(await typeOf(devices[kind], link)).toBe('picket_hidden');
});

test.each([
  ['a volume with a similar name', 'plain', 'vg0/web2'],
  ['a disk below a backing array', 'replica', 'disk/by-id/member'],
  ['a volume below a backing array', 'replica', 'vg0/member'],
  ['a disk that has the name of a backing disk', 'plain', 'disk/by-id/data'],
] as const)("the host's RAID signature on %s stays visible", async (_, kind, link) => {
  expect(await typeOf(devices[kind], link)).toBe('linux_raid_member');
});

test.each([
  ['a backing disk', 'replica', 'data', false, 'picket_hidden'],
  ['a disk below a backing array', 'replica', 'member', false, 'linux_raid_member'],
  ['a partition of a backing disk', 'replica', 'data', true, 'picket_hidden'],
  ['a partition of a disk with old metadata', 'replica', 'other', true, 'linux_raid_member'],
  ['a partition of a former backing disk', 'plain', 'data', true, 'linux_raid_member'],
  ["the host's partition next to a backing partition", 'system', 'data', true, 'linux_raid_member'],
] as const)('%s has the same type in the initramfs and later', async (_, kind, name, isPartition, type) => {
  for (const isInitramfs of [false, true])
    expect(await typeOf(devices[kind], `disk/by-id/${name}`, { isPartition, isInitramfs })).toBe(type);
});

test('a file system that the host may mount keeps its type', async () => {
  expect(await typeOf(devices.plain, 'san/images', { type: 'ext4', usage: 'filesystem' })).toBe('ext4');
});
