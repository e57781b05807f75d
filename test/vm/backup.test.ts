/** A guest's way into a cluster, into a backup, and onto new hosts. Each Picket command takes minutes here. */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { guestUuid } from '#test/lab/guest/guest.ts';
import { createBackedUpGuest, MAC, newestCount, setUpCluster } from './backed-up-guest.ts';
import { consoleOf, shell, wipeHosts } from './bare-hosts.ts';

test('a guest with two disks is imported, backed up while it writes, and restored onto two wiped hosts', async () => {
  const { lab, system, data, before, after } = await createBackedUpGuest();
  await wipeHosts(lab);
  await setUpCluster(lab);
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
});
