/**
 * A guest has created an md array on its DRBD disk, and both hosts crash. n1 boots through Debian's initramfs with
 * Picket's udev rules, and n2 has no such rules. No daemon runs.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { adjust } from '#src/admin/storage/designs/replicas.ts';
import type { Commands } from '#src/base/ports.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { mayBelongToGuest } from '#src/preflight/disks/guest-arrays.ts';
import { createRaidParser } from '#src/reporting/hardware/raid.ts';
import { shell } from './bare-hosts.ts';
import { boot } from './cluster.ts';
import { EARLY_MDSTAT, obtainDebianInitramfs } from './debian-initramfs.ts';
import { createVmLab, type VmLab } from './lab.ts';
import { COMMON, clusterOf, inSync } from './storage-hosts.ts';

let lab: VmLab;

const commandsOn = (node: string): Pick<Commands, 'run'> => ({
  run: async ({ file, args }) => ({ kind: 'exited', ...(await lab.exec(node, [file, ...args])) }),
});
const onBoth = (script: string) => Promise.all(lab.nodes.map((node) => shell(lab, node, script)));
const holders = (node: string, volume: string): Promise<string> =>
  shell(lab, node, `udevadm settle; ls /sys/block/$(basename $(realpath /dev/vg0/${volume}))/holders`);
const createArray = (name: string, device: string): string =>
  `mdadm --create /dev/md/${name} --run --metadata=1.2 --bitmap=none --level=1 --raid-devices=2 ${device} missing`;

beforeAll(async () => {
  const initrd = await obtainDebianInitramfs();
  lab = await createVmLab({
    password: 'unused',
    files: () => ({ 'lvmlocal.conf': '', 'drbd.d/global_common.conf': COMMON }),
  });
  const start = `${lab.directory}/nodes/n1/start.sh`;
  await writeFile(start, (await readFile(start, 'utf8')).replace(/'-initrd' '[^']+'/, `-initrd '${initrd}'`));
  const bootIds = await boot(lab);
  const hosts = lab.nodes.map((node) => `on ${node} { address ${lab.address(node, 'lan1')}:7789; }`);
  const resource = `resource web { device minor 0; disk /dev/vg0/web; meta-disk internal; ${hosts.join(' ')} }`;
  await onBoth(`echo '${resource}' >/etc/drbd.d/web.res; modprobe drbd
    vgcreate vg0 /dev/vdc; lvcreate -n web -L 8M vg0; drbdadm create-md web; drbdadm up web; drbdadm wait-connect web`);
  // The host has two arrays of its own. The member of the second one ends with DRBD's metadata.
  await shell(
    lab,
    'n1',
    `drbdsetup new-current-uuid 0 --clear-bitmap; ${inSync('web')}; drbdadm primary web
    ${createArray('guest', '/dev/drbd0')} --homehost=web
    lvcreate -n own -L 8M vg0; ${createArray('own', '/dev/vg0/own')}
    lvcreate -n below -L 8M vg0; ${createArray('below', '/dev/vg0/below')}
    drbdmeta --force 1 v08 /dev/md/below internal create-md; blkid -p -n drbd /dev/vg0/below`,
  );
  await onBoth('sync');
  await Promise.all(lab.nodes.map((node) => lab.reset(node)));
  await Promise.all(lab.nodes.map((node) => lab.reach(node, bootIds[node])));
  await onBoth('modprobe drbd; vgchange --activate y vg0');
});
afterAll(() => lab?.destroy());

test("with the rules, the host assembles its own arrays but not the guest's, and DRBD attaches", async () => {
  const own = (await holders('n1', 'own')).trim();
  expect((await shell(lab, 'n1', `cat ${EARLY_MDSTAT}`)).match(/^md\d+/gm)).toEqual([own]);
  expect(await holders('n1', 'below')).toMatch(/^md/);
  expect(await holders('n1', 'web')).toBe('');
  await shell(lab, 'n1', 'test -e /dev/disk/by-id/dm-name-vg0-web');
  expect(await createDrbd(commandsOn('n1')).adjust('web')).toBeUndefined();
});

test('without the rules, the error names the array, and its command lets DRBD attach', async () => {
  const array = (await holders('n2', 'web')).trim();
  const commands = commandsOn('n2');
  const files = { read: async () => undefined };
  const faults = createRaidParser()(await shell(lab, 'n2', 'cat /proc/mdstat'));
  expect
    .soft(await Promise.all(faults.map((fault) => mayBelongToGuest({ commands, files }, fault))))
    .toEqual([true]);

  const { reason = '' } = (await createDrbd(commands).adjust('web')) ?? {};
  expect(reason).toContain(`cannot attach /dev/mapper/vg0-web, which is held by /dev/${array}.`);
  for (const node of clusterOf(lab).nodes.slice(1)) await expect(adjust(node, 'web')).rejects.toThrow(reason);
  await shell(lab, 'n2', reason.replace(/.*run there: /, ''));
  expect(await holders('n2', 'web')).toBe('drbd0\n');
});

test('an array that is copied to the volume of an lvm resource does not prevent its deactivation', async () => {
  await shell(
    lab,
    'n1',
    `mkdir -p /run/picket; touch /run/picket/lvm:vg0:db; lvcreate -n db -L 8M vg0
    dd if=/dev/vg0/web of=/dev/vg0/db bs=8k count=1 iflag=direct oflag=direct; udevadm trigger --settle /dev/vg0/db`,
  );
  expect(await shell(lab, 'n1', 'lsblk -no FSTYPE /dev/vg0/db')).toBe('picket_hidden\n');
  await shell(lab, 'n1', 'lvchange --activate n vg0/db');
});
