/** Selects the latest backup in a target that several clusters share. */
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { repositoryOf } from '#src/admin/backup/restic/location.ts';
import { selectBackup } from '#src/admin/backup/restic/snapshots.ts';
import { backUp, OWN, scratchDirectory } from './fixtures.ts';

const LOCAL = { cluster: 'pair', ...OWN };

/** `origins` has one NAME or NAME:ID for each day. */
const described = (origins: string) =>
  origins.split(' ').map((origin, index) => {
    const [cluster = '', clusterId] = origin.split(':');
    return {
      cluster,
      ...(clusterId !== undefined && { clusterId }),
      time: `2026-01-0${index + 1}T02:00:00.000Z`,
    };
  });

async function directoryWith(origins: string): Promise<string> {
  const home = scratchDirectory();
  for (const origin of described(origins)) await backUp(openStore(home), [], origin);
  return `${home}/web0`;
}

async function directory(origins: string, time = '') {
  const { manifest, skipped } = await openBackup((await directoryWith(origins)) + time, LOCAL);
  return { day: new Date(manifest.time).getUTCDate(), skipped };
}

async function restic(origins: string, time = '') {
  const backups = described(origins).map((one) => ({
    ...one,
    time: new Date(one.time),
    guest: 'web0',
    archive: 'a',
    index: 'b',
  }));
  const saved = selectBackup(
    repositoryOf('/srv/restic', {}),
    { backups, unreadable: undefined },
    `web0${time}`,
    LOCAL,
  );
  return { day: saved.time.getUTCDate(), skipped: saved.skipped };
}

describe.each([
  ['a directory', directory],
  ['restic', restic],
] as const)('%s', (_, select) => {
  test.each(['pair:own pair:twin', 'pair:own other'])('prefers this cluster in %s', async (origins) => {
    expect(await select(origins)).toEqual({ day: 1, skipped: expect.stringContaining('01-02T020000Z') });
  });

  test.each(['pair pair:lost', 'old old:lost', 'pair:own pair', 'pair:lost pair:own'])(
    'selects the newest of %s',
    async (origins) => {
      expect(await select(origins)).toEqual({ day: 2 });
    },
  );

  test.each(['pair:lost pair:twin', 'pair other:twin'])('lists the choices in %s', async (origins) => {
    await expect(select(origins)).rejects.toThrow(/Specify one: \S+01T020000Z, \S+02T020000Z$/);
  });

  test('accepts the exact backup of another cluster', async () => {
    expect(await select('pair:own pair:twin', '/2026-01-02T020000Z')).toEqual({ day: 2 });
  });
});

test('a day on which only another cluster has a backup does not select that one', async () => {
  await expect(restic('pair:own pair:twin', '/2026-01-02')).rejects.toThrow('#twin:web0/2026-01-02T020000Z');
});

test('a newer backup of unknown origin is not skipped', async () => {
  const path = await directoryWith('pair:own pair:twin pair:own');
  writeFileSync(`${path}/2026-01-03T020000Z/manifest.json`, '');
  await expect(openBackup(path, LOCAL)).rejects.toThrow(/damaged.*previous backup is \S+01T020000Z$/);
});
