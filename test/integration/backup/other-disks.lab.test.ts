/** A guest on a SAN is restored to given paths. The tests share a cluster. */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { assembleGuest, guestDisk } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { guestConsole, lab, shell, target, ticks, useHosts } from './hosts.ts';

const SIZE = 4 << 20;

useHosts({
  attributes: 'shutdown_timeout="1s"',
  async prepare(hosts, definition) {
    await addDisk(hosts, 'db', guestDisk(await readFile(await assembleGuest(hosts.directory)), {}), SIZE);
    await addDisk(hosts, 'data', Buffer.from('data'), SIZE);
    await addDisk(hosts, 'used', Buffer.alloc(SIZE, 'earlier data'));
    return definition;
  },
});

/** The guest continues its count from its disk. */
async function countAtBoot(): Promise<number | undefined> {
  await ticks();
  return (await guestConsole()).findLast(({ word }) => word === 'UP')?.count;
}

test('a guest without a pool is rolled back to a new file and a used device', async () => {
  for (const node of lab().nodes) await shell(node, 'ln -s /run/luns /dev/luns');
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
  await expect(restore(`${first} --disk vdb=/run/local.raw`)).rejects.toThrow('do not share /run');
  await expect(restore(`${first} --disk vdb=/dev/luns/used`)).rejects.toThrow('holds data');
  expect(await restore(`${first} --disk vdb=/dev/luns/used --overwrite`)).toContain('Guest db is running');
  expect(await countAtBoot()).toSatisfy((count: number) => count >= before && count <= after);
  await shell('n1', 'cmp /dev/luns/data /dev/luns/used');
});
