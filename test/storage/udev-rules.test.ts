/** The rules in packaging/udev, evaluated by the real udev and blkid for a loop device, in a private mount namespace. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Agent, Operation } from '#src/agents/agent.ts';
import { hidingContent } from '#src/agents/mapped/hidden-volumes.ts';
import { createFiles } from '#src/host/files.ts';
import { must } from '#test/lab/run.ts';

const RULES = `${import.meta.dirname}/../../packaging/udev`;
const SIZE = 4 << 20;
const directory = mkdtempSync(`${tmpdir()}/picket-udev-`);
const devices = { plain: '', replica: '' };

beforeAll(async () => {
  for (const kind of ['plain', 'replica'] as const) {
    const content = Buffer.alloc(SIZE);
    // The magic number of DRBD 8.4 after a crash, and the bytes per bit of its bitmap.
    if (kind === 'replica') content.writeUInt32BE(0x8374026c, SIZE - 4096 + 60);
    content.writeUInt32BE(4096, SIZE - 4096 + 80);
    writeFileSync(`${directory}/${kind}`, content);
    devices[kind] = (await must(['losetup', '--find', '--show', `${directory}/${kind}`])).trim();
  }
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

/** Returns the type that the later rules see. `link` is `GROUP/VOLUME`, or the symlink of another device. */
async function typeOf(
  device: string,
  link: string,
  type = 'linux_raid_member',
  usage = 'raid',
): Promise<string | undefined> {
  const [group, volume] = link.split('/');
  const names = group === 'disk' ? '' : `, ENV{DM_VG_NAME}="${group}", ENV{DM_LV_NAME}="${volume}"`;
  const script = `cp -a ${device} /dev/null ${directory}
    for path in /dev /run /usr/lib/udev /etc/udev /usr/local/sbin /sys/kernel; do mount -t tmpfs none $path; done
    mv ${directory}/loop* ${directory}/null /dev
    mkdir -p /etc/udev/rules.d /sys/kernel/dlm/lvm_shared; ln -s ${directory} /run/picket
    cp ${RULES}/*.rules /etc/udev/rules.d; cp ${RULES}/picket-* /usr/lib/udev
    echo 'SYMLINK+="${link}", ENV{ID_FS_TYPE}="${type}", ENV{ID_FS_USAGE}="${usage}"${names}' >/etc/udev/rules.d/60-blkid.rules
    echo 'echo /dev/vg0/web /dev/disk/by-id/data /dev/md0' >/usr/local/sbin/drbdadm; chmod +x /usr/local/sbin/drbdadm
    udevadm test ${device.replace('/dev', '/sys/block')}`;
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

test('a file system that the host may mount keeps its type', async () => {
  expect(await typeOf(devices.plain, 'san/images', 'ext4', 'filesystem')).toBe('ext4');
});
