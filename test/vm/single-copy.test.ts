/** A disk that is created while the peer is off, on the kernel's DRBD and without a daemon. Each test continues from the previous one. */
import { readFile, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newDisk } from '#src/admin/storage/disk-create.ts';
import { choosePool, takeInventory } from '#src/admin/storage/inventory.ts';
import type { Cluster } from '#src/admin/storage/node.ts';
import { planNodeRebuild } from '#src/admin/storage/node-rebuild.ts';
import { execute, success } from '#src/admin/storage/plan.ts';
import { shell } from './bare-hosts.ts';
import { boot } from './cluster.ts';
import { createVmLab, type VmLab } from './lab.ts';
import { COMMON, clusterOf, inSync } from './storage-hosts.ts';

const MIB = 2 ** 20;
const DISK_MIB = 32;
const CONTENT = Buffer.alloc(4 * MIB, 'data of the guest\n');
const WRITE = 'dd if=/shared/content of=/dev/drbd0 bs=1M oflag=direct';

let lab: VmLab;
let cluster: Cluster;
let peerBoot: string;
const log = (line: string): void => void process.stderr.write(`${new Date().toISOString()} ${line}\n`);

beforeAll(async () => {
  lab = await createVmLab({
    password: 'unused',
    memory: 1_024,
    disks: [DISK_MIB],
    files: () => ({ 'lvmlocal.conf': '', 'drbd.d/global_common.conf': COMMON }),
  });
  for (const node of lab.nodes)
    await writeFile(
      `${lab.directory}/nodes/${node}/drbd0`,
      Buffer.alloc(DISK_MIB * MIB, `OLD-GUEST of ${node}\n`),
    );
  await writeFile(`${lab.shared}/content`, CONTENT);
  await boot(lab);
  cluster = clusterOf(lab);
  await Promise.all(lab.nodes.map((node) => shell(lab, node, 'vgcreate --addtag picket vg0 /dev/vdc; sync')));
  peerBoot = await lab.reach('n2');
  await lab.powerOff('n2');
});
afterAll(() => lab?.destroy());

/** No daemon would answer the fence-peer handler, so any call would also suspend the I/O or fail the promotion. */
async function expectUsableAlone(): Promise<void> {
  expect(await shell(lab, 'n1', 'drbdadm dstate data')).toBe('UpToDate/Outdated\n');
  const text = await shell(lab, 'n1', `drbdadm primary data; ${WRITE} seek=4 count=1; dmesg`);
  expect(text).toContain('role( Secondary -> Primary )');
  expect(text).not.toMatch(/fence-peer|susp\(/);
}

test('a disk is created, filled and promoted without the peer and without the handler', async () => {
  const client = { drbd: { useData: async () => ({ code: 'SUCCESS' }) } } as unknown as Cluster['client'];
  const absent = cluster.nodes.slice(1);
  const inventory = await takeInventory({ ...cluster, client, nodes: [cluster.local], absent });
  const { steps } = await newDisk(inventory, choosePool(inventory, undefined), {
    name: 'data',
    size: 8 * MIB,
    nodes: inventory.nodes,
    tags: [],
    fill: () => [{ text: 'Fill the disk', run: () => shell(lab, 'n1', WRITE) }],
  });
  await execute({ steps, result: success('') }, log);
  await expectUsableAlone();
});

test('the copy is still UpToDate after a crash', async () => {
  const bootId = await lab.reach('n1');
  await lab.reset('n1');
  await lab.reach('n1', bootId);
  await shell(lab, 'n1', 'modprobe drbd; vgchange --activate y vg0; drbdadm adjust data');
  await expectUsableAlone();
});

test('the returning peer receives a full copy while the disk is in use', async () => {
  await lab.powerOn('n2');
  await lab.reach('n2', peerBoot);
  const plan = await planNodeRebuild(cluster, 'n2', { pending: true, sshKeys: false });
  await execute(plan, log);
  expect(plan.result()).toMatchObject({ ok: true, rebuilt: ['data'] });
  const state = await shell(
    lab,
    'n1',
    `${inSync('data')}; drbdadm role data; lvs --noheadings -o lv_tags vg0`,
  );
  expect(state.split(/\s+/)).toEqual(['Primary/Secondary', 'picket', '']);
  // The volume begins after 1 MiB of LVM's metadata.
  const expected = Buffer.concat([CONTENT, CONTENT.subarray(0, MIB)], 8 * MIB);
  for (const node of lab.nodes) {
    const disk = await readFile(`${lab.directory}/nodes/${node}/drbd0`);
    expect(disk.subarray(MIB, 9 * MIB).equals(expected), node).toBe(true);
  }
});
