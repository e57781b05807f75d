/** The backups and snapshots that version 0.3.0 wrote can be restored. README.md describes the archive. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { DESCRIPTION, OWN, scratchDirectory, writeDisk } from '#test/backup/fixtures.ts';
import { must } from '#test/lab/run.ts';
import type { World } from '#test/storage/model/state.ts';
import { COPY, expectOneSet, guestRevert, snapshotDelete } from '#test/storage/snapshots.ts';
import { contentsOf, DESIGNS, succeed } from '#test/storage/worlds.ts';

const KIB = 1024;
/** The byte that fills each of the first 64 KiB blocks of the disk, for each backup. The rest contains zeros. */
const BLOCKS = [
  [1, 1, 1, 1],
  [1, 2, 0, 1],
  [1, 2, 0, 1, 0, 0, 0, 0, 3],
];

async function unpack(): Promise<string> {
  const directory = scratchDirectory();
  await must(['tar', 'xzf', 'test/released/guest-data-0.3.0.tar.gz', '--no-same-owner', '-C', directory]);
  return directory;
}

function reviveCollection(_: string, value: { $map?: [string, unknown][] } | null): unknown {
  return value?.$map === undefined ? value : new Map(value.$map);
}

test('each backup of an incremental chain is restored, and the next backup continues the chain', async () => {
  const directory = await unpack();
  const store = openStore(`${directory}/backups`);
  const chain = await store.list();
  expect(chain.map(({ parent }) => parent)).toEqual([undefined, chain[0]?.source, chain[1]?.source]);
  for (const [index, blocks] of BLOCKS.entries()) {
    const backup = await openBackup(chain[index]?.source ?? '');
    const restored = writeDisk(`${directory}/restored`, 1024 * KIB);
    await backup.copyDisk(backup.manifest.disks[0] ?? expect.unreachable(), restored);
    const written = blocks.map((byte) => Buffer.alloc(64 * KIB, byte));
    expect(readFileSync(restored).equals(Buffer.concat(written, 1024 * KIB)), `backup ${index}`).toBe(true);
  }
  const writer = await store.begin('web0', DESCRIPTION.cluster);
  const basis = await writer.increments?.findBasis({ ...DESCRIPTION, ...OWN }, 14);
  await writer.discard();
  expect(basis).toMatchObject({ parent: expect.anything() });
});

test.each(DESIGNS)('a snapshot is reverted to, left, and deleted (%s)', async (design) => {
  const text = readFileSync(`${await unpack()}/snapshot-${design}.json`, 'utf8');
  const world = JSON.parse(text, reviveCollection) as World;
  expect(contentsOf(world, 'web-s1')[0]).toBe(COPY);
  for (const undo of [false, true]) {
    await succeed(world, guestRevert(undo));
    expect(expectOneSet(world)).toBe(!undo);
    expect(world.hosts[0].running.has('web')).toBe(true);
  }
  await succeed(world, snapshotDelete());
  expect(['web', 'web-s1'].map((name) => contentsOf(world, name)[0])).toEqual(['data of web', undefined]);
});
