/** A guest on a SAN is restored to given paths, and is reverted to a snapshot. The tests share a cluster. */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { DEFINITION_FILE } from '#src/admin/storage/guest-addition.ts';
import { PICKET_WITH_POOL } from '#test/lab/cloud/hosts.ts';
import { assembleGuest, guestDisk } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { expectReleased, guestConsole, lab, startedOn, target, ticks, useHosts } from './hosts.ts';

const SIZE = 4 << 20;

useHosts({
  attributes: 'shutdown_timeout="1s"',
  async prepare(hosts, definition) {
    await addDisk(
      hosts,
      'db',
      guestDisk(await readFile(await assembleGuest(hosts.directory)), { deaf: true }),
      SIZE,
    );
    await addDisk(hosts, 'data', Buffer.from('data'), SIZE);
    await addDisk(hosts, 'used', Buffer.alloc(SIZE, 'earlier data'));
    for (const name of ['db-s1', 'db-s1-disk2']) await addDisk(hosts, name, Buffer.alloc(0), SIZE);
    return definition;
  },
});

async function shell(node: string, lines: string): Promise<string> {
  const { code, stdout, stderr } = await lab().exec(node, ['bash', '-ec', lines], { timeout: 120_000 });
  if (code !== 0) throw new Error(`${node}: exit code ${code}\n${stdout}${stderr}`);
  return stdout;
}

const linkPool = (node: string): Promise<string> =>
  shell(
    node,
    `mkdir -p ${lab().shared}/tags; ln -s ${lab().shared}/tags /run/lun-tags; ln -s /run/luns /dev/luns`,
  );
const picket = (node: string, command: string): Promise<string> =>
  shell(node, `${PICKET_WITH_POOL} ${command} 2>&1`);

/** The guest continues its count from its disk. */
async function countAtBoot(): Promise<number | undefined> {
  await ticks();
  return (await guestConsole()).findLast(({ word }) => word === 'UP')?.count;
}

test('a guest without a pool is rolled back to a new file and a used device', async () => {
  for (const node of lab().nodes) await linkPool(node);
  const before = await ticks();
  await shell('n1', `picket guest backup db --to ${target()}`);
  const after = await ticks();
  const restore = (options: string) =>
    shell('n2', `picket guest restore ${target()}/db --yes ${options} 2>&1`);
  const first = `--disk vda=${lab().shared}/new.raw`;
  await expect(restore('')).rejects.toThrow('--disk vda=PATH --disk vdb=PATH');
  await expect(restore(`${first} --disk vdb=/dev/luns/data --overwrite`)).rejects.toThrow(
    'used by the guest db',
  );
  await expect(restore(`${first} --disk vdb=/run/local.raw`)).rejects.toThrow('is not the same directory');
  await expect(restore(`${first} --disk vdb=/dev/luns/used`)).rejects.toThrow('holds data');
  await shell('n1', 'picket disable db --force');
  expect(await restore(`${first} --disk vdb=/dev/luns/used --overwrite`)).toContain('Guest db is running');
  expect(await countAtBoot()).toSatisfy((count: number) => count >= before && count <= after);
  await shell('n1', 'cmp /dev/luns/data /dev/luns/used');
});

test('a snapshot whose copy is killed releases the guest, and cannot be reverted to', async () => {
  await shell(
    'n1',
    `touch /run/hold-convert; ${PICKET_WITH_POOL} guest snapshot db --yes
    until [ -e /run/held-convert ]; do sleep 0.1; done; systemctl kill --signal=KILL 'run-*.scope'`,
  );
  await expectReleased('n1');
  await shell('n1', 'rm /run/hold-convert');
  await expect.poll(() => picket('n1', 'guest revert db --yes').catch(String)).toContain('is incomplete');
});

test('a hung guest is reverted on the survivor, and the returned node undoes that despite an interruption', async () => {
  await shell(
    'n1',
    `sed 's/shutdown_timeout="1s"/shutdown_timeout="1h"/; s/config_version="[0-9]*"/config_version="50"/' /etc/picket/cluster.xml >/run/new.xml
    picket config push /run/new.xml`,
  );
  const before = await ticks();
  await picket('n1', 'guest snapshot db --yes');
  const after = await ticks();
  await expect.poll(() => picket('n1', 'disk list')).toMatch(/db-s1 .*snapshot of db.*ready/s);
  await shell('n1', 'cmp /dev/luns/data /dev/luns/db-s1-disk2');

  await lab().setDropsOn('n1', true);
  await lab().powerOff('n1');
  await startedOn('n2');
  const latest = await ticks();
  const revert = 'guest revert db --yes --shutdown-timeout 1s';
  expect(await picket('n2', revert)).toContain('was powered off');
  expect(await countAtBoot()).toSatisfy((count: number) => count >= before && count <= after);
  expect(await picket('n2', revert)).toContain('were not switched');

  await lab().setDropsOn('n1', false);
  await lab().boot('n1');
  const records = (node: string) => shell(node, 'ls /var/lib/libvirt/images/picket/db/snapshot-*.json');
  await expect
    .poll(() => records('n1'), { timeout: 120_000, interval: 1_000 })
    .toContain(await records('n2'));
  await linkPool('n1');
  // The lab's shared directory appears to be a local file system, so the undo requires --force.
  // A directory in place of the temporary file makes the switch fail while the guest is out of cluster.xml.
  await shell('n1', `mkdir ${DEFINITION_FILE}`);
  await expect
    .poll(() => picket('n1', `${revert} --undo --force`).catch(String))
    .toContain(`cannot write ${DEFINITION_FILE}`);
  await shell('n1', `rmdir ${DEFINITION_FILE}`);
  await expect
    .poll(() => shell('n2', 'picket status | tr -s "[:space:]" " "'))
    .toContain('picket guest revert db --undo --force');
  await picket('n2', 'guest revert db --undo --force --yes');
  expect(await countAtBoot()).toBeGreaterThanOrEqual(latest);
  expect(await picket('n1', 'guest snapshot db --delete --yes')).toContain('only copy');
  expect(await picket('n2', 'disk list')).toContain('There are no disks');
});
