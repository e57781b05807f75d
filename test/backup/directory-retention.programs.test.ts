/** `--keep` with a real directory. restic-store.long.programs.test.ts covers restic. */
import { existsSync, readdirSync, renameSync, truncateSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Description } from '#src/admin/backup/manifest.ts';
import { openStore } from '#src/admin/backup/open.ts';
import { requireNothingExpired } from '#src/admin/backup/retention/default-policy.ts';
import { parsePolicy } from '#src/admin/backup/retention/policy.ts';
import { isUnsafeRetention } from '#src/config/backup-recipes.ts';
import { backUp, DESCRIPTION, expire, OTHER_UUID, OWN, scratchDirectory } from './fixtures.ts';

function setUp() {
  const directory = scratchDirectory();
  const store = openStore(directory);
  const save = async (day: number, changes: Partial<Description> = OWN): Promise<string> =>
    (await backUp(store, [], { time: `2026-01-${day}T02:00:00.000Z`, ...changes })).source;
  return { directory, store, save };
}

test('only the good backups of the same cluster and guest are counted and removed', async () => {
  const { directory, store, save } = setUp();
  const [pinned, oldest, previous, damaged] = [
    await save(10),
    await save(15),
    await save(16),
    await save(17),
  ];
  renameSync(pinned, `${pinned}.keep`);
  truncateSync(`${damaged}/domain.xml`);
  const others = [`${pinned}.keep`, await save(30)];
  for (const origin of [
    {},
    { clusterId: 'twin' },
    { ...OWN, cluster: 'other' },
    { ...OWN, uuid: OTHER_UUID },
  ])
    others.push(await save(11, origin), await save(18, origin));
  const source = await save(20);
  const { removed, warnings } = await expire(store, '2', { source });
  expect(removed).toEqual([oldest]);
  expect(
    readdirSync(`${directory}/web0`)
      .map((name) => `${directory}/web0/${name}`)
      .sort(),
  ).toEqual([`${directory}/web0/.lock`, previous, damaged, source, ...others].sort());
  expect(warnings).toEqual([
    expect.stringContaining(damaged),
    expect.stringContaining('without a cluster ID'),
  ]);
});

test('the last good backup stays, however old, if the new one is damaged', async () => {
  const { store, save } = setUp();
  const [first, , source] = [await save(10), await save(11), await save(20)];
  truncateSync(`${source}/manifest.json`);
  expect((await expire(store, 'within=1d', { source })).removed).toEqual([]);
  expect((await expire(store, 'within=1d', {})).removed).toEqual([first]);
});

test('the default policy of a new schedule is refused if it would remove earlier backups', async () => {
  const { store, save } = setUp();
  const status = { at: Date.parse(DESCRIPTION.time), cluster: DESCRIPTION.cluster, ...OWN };
  await save(10, { clusterId: 'twin' });
  for (const day of [13, 30]) await save(day);
  await requireNothingExpired(store, ['web0'], status);
  for (const day of [14, 26, 27, 28, 29]) await save(day);
  await expect(requireNothingExpired(store, ['web0'], status)).rejects.toThrow(/2026-01-13.*--keep all/);
  await requireNothingExpired(store, ['db'], status);
  expect(await store.list()).toHaveLength(8);
});

test('a dry run counts the next backup, and nothing is removed during a restore', async () => {
  const { store, save } = setUp();
  const [first, source] = [await save(10), await save(11)];
  expect((await expire(store, '2', { uuid: DESCRIPTION.uuid }, {}, true)).removed).toEqual([first]);
  const operations = [{ kind: 'storage', summary: '', who: '', node: null, since: 0 }] as const;
  expect((await expire(store, '1', { source }, { operations })).warnings).toHaveLength(1);
  expect(existsSync(first)).toBe(true);
});

// The 5th of January is a Monday.
const TIMES = [
  '2026-01-06T14',
  '2026-01-06T02',
  '2026-01-05T02',
  '2026-01-04T02',
  '2025-12-01T02',
  '2025-06-01T02',
];

test.each([
  [' 2 ', [0, 1]],
  ['within=2d', [0, 1, 2]],
  ['daily=2', [0, 2]],
  ['weekly=2', [0, 3]],
  ['monthly=3', [0, 4, 5]],
  ['last=2, yearly=9', [0, 1, 4]],
])('--keep %j keeps the backups %j', (text, indexes) => {
  const times = TIMES.map((time) => Date.parse(`${time}:00:00Z`));
  expect([...new Set(parsePolicy(text)?.(times))].map((time) => times.indexOf(time))).toEqual(indexes);
});

test.each([
  '0',
  '-1',
  '7d',
  '1,000',
  '7 days',
  '7,daily',
  'daily=0',
  'daily=7d',
  'within=2',
  'daily=7,weakly=4',
])('--keep %j is refused', (text) =>
  expect(() => parsePolicy(text)).toThrow(`"${text}" is not a valid value`),
);

const FORGET = 'restic unlock && restic forget --tag=picket --keep-within 2d --keep-daily 7 --prune';

test('a clock that jumps ahead does not expire the recent backups', () => {
  const kept = (days: readonly number[]) =>
    parsePolicy('within=3d')?.(days.map((day) => day * 86_400_000)).map((time) => time / 86_400_000);
  expect(kept([400, 10, 9, 8, 7])).toEqual([400, 10, 9, 8]);
  expect(kept([403, 402, 401, 400, 10, 9, 8])).toEqual([403, 402, 401]);
});

test.each([
  [FORGET, true],
  [
    'for guest in /mnt/backup/*/; do\n find "$guest" -maxdepth 1 -print0 | sort -z | head -z -n -7 | xargs -0 rm -rf; done',
    true,
  ],
  ['restic forget --host pair --keep-last 3', true],
  ['restic forget --tag cluster=1a2b --keep-last 3', false],
])('%j deletes the backups of other clusters: %s', (command, expected) => {
  expect(isUnsafeRetention(command)).toBe(expected);
});
