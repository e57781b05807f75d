/** The backup helper reads the disk of a stopped guest on the kernel's storage, without a daemon. The tests share the hosts. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Reply, type Request, runFile } from '#src/admin/backup/source/protocol.ts';
import { domainXml } from '#test/lab/guest/guest.ts';
import { shell } from './bare-hosts.ts';
import { boot } from './cluster.ts';
import { drbdFiles, drbdOf } from './drbd.ts';
import { createVmLab, type VmLab } from './lab.ts';
import { COMMON, inSync } from './storage-hosts.ts';

const MIB = 2 ** 20;
const CONTENT = Buffer.concat([...'ABC'].map((letter) => Buffer.alloc(MIB, letter)));
const write = (path: string): string => `dd if=/shared/content of=${path} bs=1M oflag=direct`;
const WRITE_REPLICATED = `drbdadm primary r0; ${write('/dev/drbd0')}; until drbdadm secondary r0; do :; done`;

let lab: VmLab;

beforeAll(async () => {
  const files = {
    ...(await drbdFiles({ shared: true })),
    'drbd.d/global_common.conf': COMMON,
    'lvmlocal.conf': 'devices { global_filter = [ "a|^/dev/drbd0$|", "r|.*|" ] }\n',
  };
  lab = await createVmLab({ password: 'unused', memory: 1_024, disks: [16, 128], files: () => files });
  await writeFile(`${lab.shared}/content`, CONTENT);
  await boot(lab);
  await drbdOf(lab).create();
  await shell(lab, 'n2', inSync('r0'));
});
afterAll(() => lab?.destroy());

/** Copies the disk on n2, and runs `during` before the copy ends. Rejects unless the helper confirms the copy. */
async function backUp(disk: string, during?: () => Promise<unknown>): Promise<Buffer> {
  const definition = domainXml('db', { disk, console: '', isFile: !disk.startsWith('/dev/') }, {});
  const stopped = { definition, firmware: '', mountPoints: ['/mnt'] };
  const request: Request = { type: 'export', request: { guest: 'db', scratch: '', stopped, dryRun: false } };
  await writeFile(`${lab.shared}/request`, `${JSON.stringify(request)}\n`);
  async function exchange(script: string, type: Reply['type']): Promise<void> {
    const wait = `until grep -E '"(${type}|failed)"' /run/replies; do sleep 0.5; done`;
    const reply = await shell(lab, 'n2', `${script}\n${wait}`);
    if (reply.includes('"failed"')) throw new Error(reply);
  }
  const input = `cat /shared/request; until [ -e /run/finish ]; do echo; sleep 2; done; echo '{"type":"finish"}'`;
  await exchange(
    `rm -f /run/finish; : >/run/replies
    ({ ${input}; } | picket backup-helper >/run/replies || echo '"failed"' >>/run/replies) &>/dev/null &`,
    'exported',
  );
  await during?.();
  const copy = `qemu-img convert -f raw 'nbd+unix:///vda?socket=${runFile('db', 'nbd')}' /run/copy`;
  await exchange(`${copy}; cp /run/copy /shared; touch /run/finish`, 'finished');
  return readFile(`${lab.shared}/copy`);
}

test("a DRBD Secondary has the peer's last writes, and not the metadata", async () => {
  await shell(lab, 'n2', 'cat /dev/vdc >/dev/null');
  await shell(lab, 'n1', WRITE_REPLICATED);
  const copy = await backUp('/dev/drbd0');
  expect(copy.subarray(0, CONTENT.length).equals(CONTENT)).toBe(true);
  expect(copy.length).toBe(512 * Number(await shell(lab, 'n2', 'cat /sys/block/drbd0/size')));
});

test.each([
  ['a write of the peer', 'n1', WRITE_REPLICATED],
  ['a resync', 'n2', `drbdadm invalidate r0; ${inSync('r0')}`],
])('%s is possible during the copy, and invalidates it', async (_, node, script) => {
  await expect(backUp('/dev/drbd0', () => shell(lab, node, script))).rejects.toThrow('changed during');
});

test('an Outdated copy is refused', async () => {
  await shell(lab, 'n2', 'drbdadm disconnect r0; drbdadm outdate r0');
  await expect(backUp('/dev/drbd0')).rejects.toThrow('is Outdated');
  await shell(lab, 'n1', 'drbdadm adjust r0');
  await shell(lab, 'n2', `drbdadm connect r0; ${inSync('r0')}`);
});

const CREATE_VOLUME = `lvcreate --yes -n db -l 1 vg /dev/drbd0:5-5; lvextend -l +2 vg/db /dev/drbd0:0-1
  ${write('/dev/vg/db')}; lvchange -an vg/db`;

test("an inactive volume whose extents are out of order has the peer's last writes", async () => {
  await Promise.all(lab.nodes.map((node) => shell(lab, node, 'drbdadm primary r0')));
  // The kernel keeps the cached pages of a device only while it is open.
  await shell(lab, 'n2', 'sleep 900 </dev/drbd0 &>/dev/null & cat /dev/drbd0 >/dev/null');
  await shell(lab, 'n1', `vgcreate --yes -s 1M vg /dev/drbd0; ${CREATE_VOLUME}`);
  const copy = await backUp('/dev/vg/db', () => shell(lab, 'n2', 'test ! -e /dev/vg/db'));
  expect(copy.equals(CONTENT)).toBe(true);
});

test('a new volume with the same name and extents invalidates the copy', async () => {
  const replace = () => shell(lab, 'n1', `lvremove --yes vg/db; ${CREATE_VOLUME}`);
  await expect(backUp('/dev/vg/db', replace)).rejects.toThrow('changed during');
});

test('a file is read from GFS2, but not from the directory below its mount point', async () => {
  await shell(lab, 'n2', 'truncate -s 3M /mnt/db.raw');
  await expect(backUp('/mnt/db.raw')).rejects.toThrow('not accessible');
  await shell(
    lab,
    'n2',
    `mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 /dev/vdd; mount -t gfs2 /dev/vdd /mnt; ${write('/mnt/db.raw')}`,
  );
  expect((await backUp('/mnt/db.raw')).equals(CONTENT)).toBe(true);
});
