/** The guest db with two disks, which is imported into a new cluster and backed up while it writes. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished } from 'vitest';
import { assembleGuest, domainXml } from '#test/lab/guest/guest.ts';
import { asOperator, createBareHosts, DEVICE, initCluster, nextTick, shell } from './bare-hosts.ts';
import { lastConsoles } from './cluster.ts';
import type { VmLab } from './lab.ts';

export interface BackedUpGuest {
  readonly lab: VmLab;
  /** The initial contents of the two disks. */
  readonly system: Buffer;
  readonly data: Buffer;
  /** The guest's counts before and after the backup. */
  readonly before: number;
  readonly after: number;
}

const IMAGES = '/var/lib/libvirt/images';
export const MAC = '52:54:00:12:34:56';
/** two-disks.S writes each count to sector 1 of the next cluster, on both disks. */
const [CLUSTER, CLUSTERS] = [1 << 16, 256];
const countAt = (cluster: number): number => cluster * CLUSTER + 512;

/** Returns the newest count, and verifies that the disk has the counts before it and all of its other data. */
export function newestCount(disk: Buffer, initial: Buffer): number {
  const newest = Math.max(
    ...Array.from({ length: CLUSTERS }, (_, cluster) => disk.readUInt32LE(countAt(cluster))),
  );
  for (let count = newest; count > Math.max(0, newest - CLUSTERS); count--)
    expect(disk.readUInt32LE(countAt(count % CLUSTERS))).toBe(count);
  const others = Buffer.from(disk.subarray(0, initial.length));
  for (let cluster = 0; cluster < CLUSTERS; cluster++)
    initial.copy(others, countAt(cluster), countAt(cluster), countAt(cluster) + 512);
  expect(others.equals(initial)).toBe(true);
  return newest;
}

export async function setUpCluster(lab: VmLab): Promise<void> {
  await initCluster(lab);
  await asOperator(lab, `picket disk init ${DEVICE} --yes`);
}

/** The backup is in /shared/backups/db. The hosts last until the end of the current test. */
export async function createBackedUpGuest(hosts?: { diskMiB: number }): Promise<BackedUpGuest> {
  const lab = await createBareHosts(hosts);
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
    await lab.destroy();
  });

  const data = Buffer.alloc(CLUSTERS * CLUSTER, 'guest data');
  for (let cluster = 0; cluster < CLUSTERS; cluster++) data.writeUInt32LE(0, countAt(cluster));
  const system = Buffer.from(data);
  const source = `${import.meta.dirname}/../integration/backup/two-disks.S`;
  (await readFile(await assembleGuest(lab.shared, source, ['PACE=9']))).copy(system);
  const devices = `<disk type='file'><source file='${IMAGES}/data'/><target dev='vdb' bus='virtio'/><boot order='2'/></disk>
    <interface type='bridge'><mac address='${MAC}'/><source bridge='br0'/><model type='virtio'/></interface>`;
  // The BIOS provides only the disks that have a boot order.
  const definition = domainXml(
    'db',
    { disk: `${IMAGES}/system`, console: '/shared/db.console', isFile: true },
    { memory: 32 },
  )
    .replace("<boot dev='hd'/>", '')
    .replace("type='raw'", "type='qcow2'")
    .replace('</disk>', `<boot order='1'/></disk>${devices}`);
  for (const [name, content] of Object.entries({ system, data, 'db.xml': definition }))
    await writeFile(`${lab.shared}/${name}`, content);
  await shell(
    lab,
    'n1',
    `qemu-img convert -f raw -O qcow2 /shared/system ${IMAGES}/system; cp /shared/data ${IMAGES}; virsh define /shared/db.xml`,
  );

  await setUpCluster(lab);
  await shell(lab, 'n1', 'picket guest import db --yes --set shutdown_timeout=1s priority=7');
  const before = await nextTick(lab, 'db');
  // The hosts' own disks are too small for the scratch files.
  await shell(
    lab,
    'n1',
    'mkdir /shared/backups; picket guest backup db --to /shared/backups --scratch /dev/shm',
  );
  const after = await nextTick(lab, 'db');
  return { lab, system, data, before, after };
}
