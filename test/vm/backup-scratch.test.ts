/** The scratch volume of a running guest with the real LVM, DRBD and libvirt, without a daemon. The tests share the hosts. */
import { writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Reply, type Request, runFile } from '#src/admin/backup/source/protocol.ts';
import { planDiskCreate } from '#src/admin/storage/disk-create.ts';
import { planDiskGrow } from '#src/admin/storage/disk-grow.ts';
import { takeInventory } from '#src/admin/storage/inventory.ts';
import { execute } from '#src/admin/storage/plan.ts';
import { domainXml } from '#test/lab/guest/guest.ts';
import { shell } from './bare-hosts.ts';
import { boot } from './cluster.ts';
import { createVmLab, type VmLab } from './lab.ts';
import { COMMON, clusterOf } from './storage-hosts.ts';

const MIB = 2 ** 20;
const MOUNTED = '/run/picket-scratch+*';

let lab: VmLab;
const n1 = (script: string): Promise<string> => shell(lab, 'n1', script);
const waitUntil = (condition: string): Promise<string> =>
  n1(`until ${condition}; do [ $SECONDS -lt 150 ]; sleep 1; done`);
const reply = async (type: Reply['type']): Promise<Reply> =>
  JSON.parse(await waitUntil(`grep -E '"(${type}|failed)"' /run/replies`));
const overwrite = (pattern: number): Promise<string> =>
  n1(
    `virsh qemu-monitor-command db --hmp 'qemu-io -d virtio-disk0/virtio-backend "write -P ${pattern} 0 16M"'`,
  );
const createDisk = async (name: string, size: number): Promise<unknown> =>
  execute(await planDiskCreate(clusterOf(lab), name, { size, pool: 'vg-0' }), () => {});

async function startGuest(disk: string): Promise<void> {
  const files = { disk, console: '/shared/db.console', isFile: !disk.startsWith('/dev/') };
  await writeFile(`${lab.shared}/db.xml`, domainXml('db', files, {}));
  await n1('virsh destroy db || true; virsh create /shared/db.xml');
}

beforeAll(async () => {
  const files = { 'lvmlocal.conf': '', 'drbd.d/global_common.conf': COMMON };
  lab = await createVmLab({
    password: 'unused',
    memory: 1_024,
    guests: true,
    sparseDisk: 2 ** 22,
    files: () => files,
  });
  await boot(lab);
  await Promise.all(lab.nodes.map((node) => shell(lab, node, 'vgcreate vg-0 /dev/disk/by-id/virtio-sparse')));
  await createDisk('db', 128 * MIB);
  await n1('drbdadm primary db');
  await startGuest('/dev/drbd0');
});
afterAll(() => lab?.destroy());

async function begin(warnings: readonly unknown[] = []): Promise<void> {
  const request: Request = {
    type: 'export',
    request: { guest: 'db', scratch: '/var/lib/libvirt/images', preferPool: true, dryRun: false },
  };
  await writeFile(`${lab.shared}/request`, `${JSON.stringify(request)}\n`);
  const input = `cat /shared/request; until [ -e /run/finish ]; do echo; sleep 2; done; echo '{"type":"finish"}'`;
  await n1(`rm -f /run/finish; : >/run/replies
    ({ ${input}; } | picket backup-helper >/run/replies & echo $! >/run/helper) &>/dev/null`);
  const answer = await reply('exported');
  expect(answer.type === 'exported' ? answer.export.warnings : answer).toEqual(warnings);
}

async function expectReleased(): Promise<void> {
  await waitUntil('! ls /dev/mapper /run | grep -q scratch');
  expect(await n1('lvs; cat /proc/mounts')).not.toContain('scratch');
  expect(await n1('virsh "domstate db; domjobinfo db; domblkerror db"')).toMatch(/running.*None.*No errors/s);
}

async function finish(): Promise<void> {
  await n1('touch /run/finish');
  expect(await reply('finished')).toEqual({ type: 'finished' });
  await expectReleased();
}

const scratchSpace = async (field: 'used' | 'avail'): Promise<number> =>
  Number(await n1(`df -B1 --output=${field} ${MOUNTED} | tail -1`));

test('overwritten blocks go to a local volume, which is not listed as a disk', async () => {
  await overwrite(1);
  await begin();
  expect(await scratchSpace('avail')).toBeGreaterThan(160 * MIB);
  await overwrite(2);
  expect(await n1(`timeout 60 picket backup-helper --release=other; ls -d ${MOUNTED}`)).toContain('scratch');
  expect(await scratchSpace('used')).toBeGreaterThan(16 * MIB);
  await n1(`qemu-io -r -f raw -c 'read -P 1 0 16M' 'nbd+unix:///vda?socket=${runFile('db', 'nbd')}'`);
  expect((await takeInventory(clusterOf(lab))).disks.map(({ name }) => name)).toEqual(['db']);
  await finish();
});

test("a new disk on the volume's extents has only zeros", async () => {
  await createDisk('next', 32 * MIB);
  for (const node of lab.nodes) await shell(lab, node, 'cmp -n 32M /dev/vg-0/next /dev/zero');
});

test('the volume of a killed helper is removed', async () => {
  await begin();
  await overwrite(3);
  await n1(`mountpoint ${MOUNTED}; kill -KILL $(cat /run/helper)`);
  await expectReleased();
});

test("a disk that grows onto the volume's extents gains only zeros", async () => {
  await n1('drbdadm primary next');
  await execute(await planDiskGrow(clusterOf(lab), 'next', { bytes: 32 * MIB, isRelative: true }), () => {});
  for (const node of lab.nodes)
    await shell(lab, node, 'dd if=/dev/vg-0/next bs=1M count=64 iflag=direct | cmp -n 64M - /dev/zero');
});

test('a full pool leaves the scratch space in the directory', async () => {
  await n1('lvcreate --yes -n filler -l 100%FREE vg-0');
  await begin([expect.stringContaining('volume group vg-0 has 0 KiB free')]);
  await finish();
  await n1('lvremove --yes vg-0/filler');
});

test('the backup of 4 TiB on GFS2 is aborted before its volume is full', async () => {
  await n1(`virsh destroy db; mkfs.gfs2 -O -K -q -p lock_nolock -j 1 -J 8 /dev/drbd0; mount -t gfs2 /dev/drbd0 /mnt
    truncate -s 4T /mnt/db.raw`);
  await startGuest('/mnt/db.raw');
  await overwrite(4);
  await begin();
  const available = await scratchSpace('avail');
  expect(available).toBeGreaterThan(1_000 * 2 ** 30);
  await n1(`cd ${MOUNTED}; fallocate -l ${available - (4_096 + 8) * MIB} filler`);
  expect(await n1('cat /run/replies')).not.toContain('failed');
  await overwrite(5);
  expect(await reply('failed')).toMatchObject({ message: expect.stringContaining('almost full') });
  await expectReleased();
});

test('the next backup removes the volume of a crashed host, and no other', async () => {
  await begin();
  await n1('lvcreate --yes -n picket-scratch+00000000+1 -l 1 vg-0');
  const bootId = await lab.reach('n1');
  await lab.reset('n1');
  await lab.reach('n1', bootId);
  const names = async (): Promise<string[]> => (await n1('lvs --noheadings -o lv_name')).trim().split(/\s+/);
  expect(await names()).toHaveLength(4);
  await n1('truncate -s 16M /var/lib/libvirt/images/db.raw');
  await startGuest('/var/lib/libvirt/images/db.raw');
  await begin();
  expect(await names()).toEqual(['db', 'next', 'picket-scratch+00000000+1']);
});
