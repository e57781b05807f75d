/** A guest's way into a cluster, into a backup, and onto new hosts. Each Picket command takes minutes here. */
import { readFile, writeFile } from 'node:fs/promises';
import { expect, onTestFinished, test } from 'vitest';
import { assembleGuest, domainXml, guestUuid } from '#test/lab/guest/guest.ts';
import {
  asOperator,
  consoleOf,
  createBareHosts,
  DEVICE,
  initSlowCluster,
  nextTick,
  shell,
  wipeHosts,
} from './bare-hosts.ts';
import { lastConsoles } from './cluster.ts';

const IMAGES = '/var/lib/libvirt/images';
const MAC = '52:54:00:12:34:56';
/** two-disks.S writes each count to sector 1 of the next cluster, on both disks. */
const [CLUSTER, CLUSTERS] = [1 << 16, 256];
const countAt = (cluster: number): number => cluster * CLUSTER + 512;

/** Returns the newest count, and verifies that the disk has the counts before it and all of its other data. */
function newestCount(disk: Buffer, initial: Buffer): number {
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

test('a guest with two disks is imported, backed up while it writes, and restored onto two wiped hosts', {
  timeout: 120 * 60_000,
}, async () => {
  const lab = await createBareHosts();
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') console.error(await lastConsoles(lab));
    await lab.destroy();
  });
  async function setUpCluster(): Promise<void> {
    await initSlowCluster(lab);
    await asOperator(lab, `picket disk init ${DEVICE} --yes`);
  }

  const data = Buffer.alloc(CLUSTERS * CLUSTER, 'guest data');
  for (let cluster = 0; cluster < CLUSTERS; cluster++) data.writeUInt32LE(0, countAt(cluster));
  const system = Buffer.from(data);
  const source = `${import.meta.dirname}/../integration/backup/two-disks.S`;
  (await readFile(await assembleGuest(lab.shared, source))).copy(system);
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

  await setUpCluster();
  await shell(lab, 'n1', 'picket guest import db --yes --set shutdown_timeout=1s priority=7');
  const before = await nextTick(lab, 'db');
  // The hosts' own disks are too small for the scratch files.
  await shell(
    lab,
    'n1',
    'mkdir /shared/backups; picket guest backup db --to /shared/backups --scratch /dev/shm',
  );
  const after = await nextTick(lab, 'db');

  await wipeHosts(lab);
  await setUpCluster();
  // The guest would overwrite its counts, so its only boot device is an empty CD drive at first.
  const drive = "<disk type='file' device='cdrom'><target dev='hdc' bus='ide'/><boot order='1'/></disk>";
  const { length: lines } = await consoleOf(lab, 'db');
  await shell(
    lab,
    'n1',
    `sed "/<boot order/d; s|</devices>|${drive}&|" /shared/backups/db/*/domain.xml >/run/db.xml`,
  );
  const restore =
    'picket guest restore /shared/backups/db --definition /run/db.xml --allow-host-access --yes --json';
  const { node, disks } = JSON.parse(await shell(lab, 'n1', restore));
  expect(await shell(lab, node, 'virsh dumpxml db')).toMatch(new RegExp(`${guestUuid('db')}.*${MAC}`, 's'));
  expect(await shell(lab, node, 'cat /etc/picket/cluster.xml')).toContain('priority="7"');
  for (const size of (await shell(lab, node, `blockdev --getsize64 ${disks.join(' ')}`)).trim().split('\n'))
    expect(Number(size)).toBeGreaterThanOrEqual(data.length);
  for (const host of lab.nodes) {
    await shell(
      lab,
      host,
      'for disk in db db-disk2; do dd if=/dev/vg0/$disk of=/shared/$disk.copy bs=1M iflag=direct; done',
    );
    const first = newestCount(await readFile(`${lab.shared}/db.copy`), system);
    const second = newestCount(await readFile(`${lab.shared}/db-disk2.copy`), data);
    expect([0, 1]).toContain(first - second);
    expect(second).toBeGreaterThanOrEqual(before);
    expect(first).toBeLessThanOrEqual(after);
  }
  expect(await consoleOf(lab, 'db')).toHaveLength(lines);

  const rollback = await shell(lab, 'n1', 'picket guest restore /shared/backups/db --yes --json');
  expect(JSON.parse(rollback)).toMatchObject({ keptDisks: ['db', 'db-disk2'] });
  await nextTick(lab, 'db');

  // A clone gets its only copy while n2 is fenced, and n2 receives the second one without a command.
  const bootId = await lab.reach('n2');
  const alone = await shell(
    lab,
    'n1',
    `cp /usr/lib/picket/packaging/picket-rebuild@.service /etc/systemd/system; picket fence n2 --off --yes
     sed s/db.console/copy.console/ /shared/backups/db/*/domain.xml >/run/copy.xml
     picket guest restore /shared/backups/db --as copy --definition /run/copy.xml --allow-host-access --yes`,
  );
  expect(alone).toContain('It will be replicated automatically');
  await nextTick(lab, 'copy');
  expect(await shell(lab, 'n1', 'picket status --json || :')).toContain('DRBD copy has only one copy');
  await lab.powerOn('n2');
  await lab.reach('n2', bootId);
  await shell(lab, 'n1', 'while systemctl --quiet is-enabled picket-rebuild@n2; do sleep 5; done');
  await nextTick(lab, 'copy');
  await shell(lab, 'n1', 'picket disable service:copy');
  const sums = `for disk in copy copy-disk2; do dd if=/dev/vg0/$disk bs=1M count=16 iflag=direct | cksum; done`;
  expect(await shell(lab, 'n2', sums)).toBe(await shell(lab, 'n1', sums));
  await shell(lab, 'n1', 'picket enable service:copy n2');
  await nextTick(lab, 'copy');
});
