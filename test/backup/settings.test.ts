/** The settings of the schedule: in cluster.xml, in the backup.env of 0.3.0, and in the options of `picket guest schedule`. */
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { legacySettings, withDropIns } from '#src/admin/backup/legacy-settings.ts';
import { changedSettings, guestsToOmit, withSecrets } from '#src/admin/backup/schedule-settings.ts';
import { environmentOf, parseIncremental, parseRate, resticEnvironment } from '#src/admin/backup/settings.ts';
import { storedSchedule } from '#src/admin/backup/stored-schedule.ts';
import { good } from '#src/admin/setup/cluster-files.ts';
import type { Node } from '#src/admin/storage/node.ts';
import { differingNodes } from '#src/apps/cli/backup/schedule-migration.ts';
import { checksum } from '#src/base/checksum.ts';
import { parseVariables } from '#src/base/environment-file.ts';
import { createConfigStore } from '#src/cluster/base/config-store.ts';
import { createFiles } from '#src/host/files.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { scratchDirectory } from './fixtures.ts';

const legacy = (text: string) => legacySettings(parseVariables(text), 'Europe/Berlin');
const nodeWith = (files: Readonly<Record<string, string>>) =>
  ({
    read: async (path: string) => (path in files ? Buffer.from(files[path] ?? '') : undefined),
    run: async ([file = '', ...args]: readonly string[]) => execFileSync(file, args, { encoding: 'utf8' }),
  }) as unknown as Node;

test.each([
  ['A=1\nA=2', { A: '2' }],
  ['  A = two words  \r\nB=\r\n', { A: 'two words', B: '' }],
  ['#A=1\n;B=2\nexport C=3\nD', {}],
  ['A=x # no comment', { A: 'x # no comment' }],
  ['A="one\nB=\\"two\\" \\$ \\n"', { A: 'one\nB="two" $ \\n' }],
  ["A='a\\' \"b\"c'd'", { A: "a\\bc'd'" }],
  ['A=one \\\ntwo\\ ', { A: 'one two ' }],
])('%j is read as systemd reads it', (text, expected) => expect(parseVariables(text)).toEqual(expected));

test('a new schedule removes old backups, but a migrated one does not start to', () => {
  const changed = (present: Parameters<typeof changedSettings>[0], options: object) =>
    environmentOf(changedSettings(present, options, {}, 'Asia/Tokyo'));
  expect(changed(undefined, { to: '/b' })).toMatchObject({
    KEEP: 'within=2d,daily=7,weekly=4',
    INCREMENTAL: '14',
    SCHEDULE: '02:00 Asia/Tokyo',
  });
  expect(changed(undefined, { to: '/b', keep: '' })).toMatchObject({ KEEP: '' });
  expect(changed(legacy('TARGET=/b').backup, { to: '/c', at: '12:00' })).toMatchObject({
    KEEP: '',
    INCREMENTAL: '0',
    SCHEDULE: '12:00 Europe/Berlin',
  });
});

test('a migration keeps every setting and variable, and takes over the password file', async () => {
  const { backup, guests } = legacy(`TARGET=restic:
    RESTIC_REPOSITORY=s3:example.org/vms
    RESTIC_PASSWORD_FILE=/etc/picket/restic-password
    GUESTS="web db"
    SCHEDULE='Mon..Fri 22:00 UTC'
    KEEP=daily=7, weekly=4
    RATE=100M
    SCRATCH=/srv/scratch
    HOOK=https://example.org/abc
    AFTER='curl "$HOOK"'`);
  const nodes = [nodeWith({}), nodeWith({ '/etc/picket/restic-password': 'swordfish\n' })];
  const stored = await withSecrets(backup, {}, nodes);
  expect(guests).toEqual(['web', 'db']);
  expect(stored.variables.map(({ kind }) => kind)).toEqual(['value', 'secret_content', 'secret']);
  const environment = environmentOf(stored);
  expect(environment).toMatchObject({
    TARGET: 'restic:',
    RESTIC_REPOSITORY: 's3:example.org/vms',
    SCHEDULE: 'Mon..Fri 22:00 UTC',
    KEEP: 'daily=7,weekly=4',
    RATE: '100M',
    SCRATCH: '/srv/scratch',
    HOOK: 'https://example.org/abc',
    AFTER: 'curl "$HOOK"',
  });
  expect(readFileSync(environment['RESTIC_PASSWORD_FILE'] ?? '', 'utf8')).toBe('swordfish\n');
  await expect(withSecrets(backup, {}, [nodeWith({})])).rejects.toThrow('does not exist on any node');
  expect(await withSecrets({ ...backup, to: '/b' }, {}, [nodeWith({})])).toMatchObject({
    variables: { length: 2 },
  });
});

test("a migration leaves a password in systemd's credentials, also behind a link", async () => {
  const credential = '/run/credentials/picket-backup.service/restic';
  const link = `${scratchDirectory()}/restic-password`;
  symlinkSync(credential, link);
  for (const path of [credential, link]) {
    const { backup } = legacy(`TARGET=restic:/b\nRESTIC_PASSWORD_FILE=${path}`);
    const { variables } = await withSecrets(backup, {}, [nodeWith({ [path]: 'swordfish' })]);
    expect(variables).toEqual([{ name: 'RESTIC_PASSWORD_FILE', kind: 'value', text: path }]);
  }
});

test('a migration takes the settings of a drop-in, but not its variables', () => {
  const own = parseVariables('TARGET=restic:/b\nKEEP=7\nAWS_PROFILE=a\nRESTIC_PASSWORD=\nSCRATCH=/s');
  const unit = { ...own, KEEP: '9', SCRATCH: '/t', RESTIC_PASSWORD: 'swordfish' };
  expect(legacySettings(withDropIns(own, unit), 'UTC').backup).toMatchObject({
    keep: '9',
    scratch: '/t',
    variables: [{ name: 'AWS_PROFILE', text: 'a' }],
  });
});

test('a variable that cluster.xml accepts only as a secret is stored as one', async () => {
  const { variables } = await withSecrets(legacy('TARGET=/b\nTOKEN_DIR=/t\nTMPDIR=/t').backup, {}, []);
  expect(variables.map(({ kind }) => kind)).toEqual(['secret', 'value']);
});

test('the files of two nodes differ only if they have another meaning', () => {
  const texts = [
    'TARGET=/b\nA=1\nB=2',
    '# new\nB=2\nA=1\nTARGET=/b/\nGUESTS=--all',
    'TARGET=/b\nA=1\nB=2\nGUESTS=db',
  ];
  expect(differingNodes(texts.map((text, index) => ({ node: `n${index + 1}`, ...legacy(text) })))).toEqual([
    'n3',
  ]);
});

test('only --except omits a guest', () => {
  const config = good(`<cluster name="c" config_version="1"><fence_daemon allow_none="yes"/>
    <clusternodes><clusternode name="n1" nodeid="1"><address ip="10.0.0.1"/></clusternode></clusternodes>
    <rm><vm name="web"/><vm name="db"/><vm name="tmp"/></rm></cluster>`);
  expect(() => guestsToOmit(config, ['tmp'], ['db'], {})).toThrow(
    /end the backups of web\..* --except web --except tmp$/,
  );
  expect(() => guestsToOmit(config, [], [], { except: ['tpm'] })).toThrow('there is no guest tpm');
  expect(guestsToOmit(config, ['tmp'], [], { except: ['db'] })).toEqual(['db']);
  expect(guestsToOmit(config, ['tmp', 'db'], ['web', 'db'], {})).toEqual(['tmp']);
  expect(guestsToOmit(config, ['tmp'], [], { at: '12:00' })).toEqual(['tmp']);
  expect(guestsToOmit(config, ['tmp'], [], { all: true })).toEqual([]);
});

test("the schedule comes from the daemon's active version, and not from a rejected one", async () => {
  const directory = scratchDirectory();
  const store = createConfigStore(createFiles(), directory, SILENT);
  expect(storedSchedule(directory)).toBeUndefined();
  for (const version of [1, 2, 3]) {
    const text = `<cluster><backup to="/${version}"/></cluster>`;
    await store.put(version, checksum(text), text);
    if (version < 3) await store.note({ version, digest: checksum(text), at: 0, by: '', why: '' });
  }
  expect(storedSchedule(directory)?.to).toBe('/2');
});

test("restic's variables come from the settings, unless the operator has specified others", () => {
  const stored = { RESTIC_REPOSITORY: 's3:a', RESTIC_PASSWORD_FILE: '/p', AWS_PROFILE: 'a' };
  const own = { RESTIC_PASSWORD: 'secret' };
  expect(resticEnvironment('', {}, () => stored)).toEqual(stored);
  expect(resticEnvironment('s3:b', own, () => stored)).toEqual(own);
  expect(resticEnvironment('', own, () => stored)).toMatchObject({
    ...stored,
    ...own,
    RESTIC_PASSWORD_FILE: '',
  });
});

test('an invalid rate or count names its option', () => {
  expect(['', '0', '2M', '1 GiB/s'].map(parseRate)).toEqual([undefined, undefined, 2 ** 21, 2 ** 30]);
  expect(() => parseRate('100')).toThrow('--rate');
  for (const text of ['yes', '-1', '1.5', '101'])
    expect(() => parseIncremental(text)).toThrow('--incremental');
});

test('the deletion recipe of version 0.2.0 cannot be combined with incremental backups', () => {
  const recipe = 'find "$guest" -maxdepth 1 -print0 | sort -z | head -z -n -7 | xargs -0 rm -rf';
  expect(parseIncremental('', recipe)).toBe(0);
  expect(() => parseIncremental('6', recipe)).toThrow('Replace it with --keep');
});
