/** The names of restic repositories and of the backups in them. */
import { writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { repositoryOf } from '#src/admin/backup/restic/location.ts';
import { failRestic } from '#src/admin/backup/restic/process.ts';
import { openResticBackup } from '#src/admin/backup/restic/reader.ts';
import { type SavedBackup, selectBackup } from '#src/admin/backup/restic/snapshots.ts';
import { scratchDirectory } from './fixtures.ts';

const PASSWORD = { RESTIC_PASSWORD: 'repository-password' };
const REPOSITORY = repositoryOf('/srv/restic', PASSWORD);

test.each([
  '/srv/restic',
  'sftp:backup@nas:/srv/a@b',
  'sftp://backup@[::1]:22//srv',
  'rest:https://me@nas:8000/a',
])('%s has no secret', (name) =>
  expect(repositoryOf(name, {})).toMatchObject({ location: `restic:${name}`, prefix: `restic:${name}` }),
);

test.each([
  'rest:https://me:hunter22@nas/',
  'rest:https://me:hun/ter#22@nas/',
  's3:https://me:hunter22@nas/bucket',
  'rclone::sftp,pass=hunter22:backups',
])('the password in %s is refused as an argument, and hidden if it is from the environment', async (name) => {
  const refusal = /^the name of the restic repository contains a password(?!.*hun)/;
  expect(() => repositoryOf(name, PASSWORD)).toThrow(refusal);
  await expect(openResticBackup(name, PASSWORD)).rejects.toThrow(refusal);
  const { location, prefix, redact } = repositoryOf('', { RESTIC_REPOSITORY: name });
  expect(prefix).toBe('restic:');
  for (const text of [location, redact(`cannot open ${name}`)])
    expect(text).toMatch(/^(?!.*(?:hun|22)).*\*\*\*/);
});

test('the name can come from a file', () => {
  const file = `${scratchDirectory()}/repository`;
  writeFileSync(file, 'rest:https://me:hunter22@nas/\r\n');
  const repository = repositoryOf('', { ...PASSWORD, RESTIC_REPOSITORY_FILE: file });
  expect(repository.location).toBe('restic:rest:https://me:***@nas/');
  expect(repository.environment()).toMatchObject({
    RESTIC_REPOSITORY: 'rest:https://me:hunter22@nas/',
    RESTIC_REPOSITORY_FILE: undefined,
  });
});

test('the name can come from a pipe in pieces', async () => {
  const pipe = `${scratchDirectory()}/pipe`;
  await execa('mkfifo', [pipe]);
  // `read -t 0` succeeds while the pipe has data, so the second piece follows only when the first one has been read.
  const script = 'exec 3<>"$0"; printf /srv/ >&3; while read -t 0 -u 3; do :; done; printf backups >&3';
  const writer = execa('bash', ['-c', script, pipe], { timeout: 30_000 });
  expect(repositoryOf('', { RESTIC_REPOSITORY_FILE: pipe }).location).toBe('restic:/srv/backups');
  await writer;
});

test.each([
  [PASSWORD, 'no restic repository is specified'],
  [{ RESTIC_REPOSITORY: '/srv' }, 'the password of the restic repository is not set'],
  [{ RESTIC_REPOSITORY: '/srv', RESTIC_REPOSITORY_FILE: '/a' }, 'Unset one of them'],
  [{ RESTIC_REPOSITORY_FILE: '/nonexistent' }, 'cannot read RESTIC_REPOSITORY_FILE'],
  [{ RESTIC_REPOSITORY_FILE: '/dev/zero' }, '/dev/zero (RESTIC_REPOSITORY_FILE) is too large'],
  [{ RESTIC_REPOSITORY_FILE: '/dev/null' }, '/dev/null (RESTIC_REPOSITORY_FILE) is empty'],
  [{ ...PASSWORD, RESTIC_REPOSITORY: 'rest:http://me:a/b@nas/' }, 'Percent-encode'],
])('restic is not started with %j', (environment, message) =>
  expect(() => repositoryOf('', environment).environment()).toThrow(message),
);

test('an error has the final message of restic without its stack trace, and a remedy', () => {
  const output =
    'Save(<data/1>) returned error\nFatal: write: no space left on device\nmain.run\n\t/src/main.go:1\n';
  expect(() => failRestic(REPOSITORY, 'write to', output)).toThrow(
    /^cannot write to restic:\/srv\/restic: write: no space left on device\. Free space/,
  );
});

const BACKUPS: readonly SavedBackup[] = [
  ['pair', 'web0', '2026-01-30T02:00:04Z', 'first'],
  ['pair', 'web0', '2026-01-31T02:00:04Z', 'night'],
  ['pair', 'db', '2026-01-31T02:10:00Z', 'db of pair'],
  ['other', 'db', '2026-01-31T02:20:00Z', 'db of other'],
  ['pair', 'web0', '2026-01-31T14:00:00Z', 'afternoon'],
  ['pair', 'web0', '2026-02-01T02:00:04Z', 'without index'],
].map(([cluster = '', guest = '', time = '', archive = '']) => {
  return {
    cluster,
    guest,
    time: new Date(time),
    archive,
    index: archive === 'without index' ? undefined : 'index',
  };
});
const select = (selector: string, unreadable?: string): string =>
  selectBackup(REPOSITORY, { backups: BACKUPS, unreadable }, selector).archive;

test.each([
  ['web0', 'afternoon'],
  ['web0/2026-01-30', 'first'],
  ['web0/2026-01-31', 'afternoon'],
  ['web0/2026-01-31 02:00', 'night'],
  ['pair:web0/2026-01-31T020004Z', 'night'],
  ['web0/2026-02-01', 'without index'],
  ['pair:db', 'db of pair'],
])('#%s selects the backup "%s"', (selector, archive) => expect(select(selector)).toBe(archive));

test.each([
  ['', 'no guest is specified. Write restic:/srv/restic#GUEST with one of these guests: db, web0'],
  ['web', 'contains no backup of web. Write'],
  ['db', 'several clusters. Specify one: restic:/srv/restic#pair:db, restic:/srv/restic#other:db'],
  ['web0/2025', 'from 2025 (UTC). The latest are: restic:/srv/restic#pair:web0/2026-01-30T020004Z, '],
])('#%s is refused', (selector, message) => expect(() => select(selector)).toThrow(message));

test('an unreadable snapshot may be the latest backup, so the time must be exact', () => {
  expect(() => select('web0', 'could not load snapshot 1a2b')).toThrow('cannot determine the latest backup');
  expect(select('web0/2026-01-31T020004Z', 'could not load snapshot 1a2b')).toBe('night');
});
