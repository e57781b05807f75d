/** The active version replaces cluster.xml on disk. A draft that exists nowhere else is saved first. */
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { readConfig } from '#src/apps/cli/shared/given-file.ts';
import { openConfiguration } from '#src/apps/daemon/config-source.ts';
import { checksum } from '#src/base/checksum.ts';
import { createFiles } from '#src/host/files.ts';
import { NOTHING_KNOWN } from '#src/membership/ledger-store.ts';
import { makeFixture } from '#test/agents/fixture.ts';
import { SILENT } from '#test/host/silent-log.ts';

test('saves a replaced draft as cluster.xml.old, and does not overwrite it with a previously active version', async () => {
  const fixture = makeFixture();
  const path = fixture.path('cluster.xml');
  const first = await readFile('cluster.xml.example', 'utf8');
  await writeFile(path, first, { mode: 0o600 });
  const files = createFiles();
  const { store, writeFile: replace } = await openConfiguration(
    files,
    SILENT,
    path,
    fixture.path('config'),
    NOTHING_KNOWN,
  );
  const digest = checksum(first);
  await store.put(1, digest, first);
  await store.note({ version: 1, digest, at: 0, by: '', why: '' });
  const next = `${first}<!-- next -->`;
  await replace(next);
  expect(await files.stat(`${path}.old`)).toBeUndefined();

  // The store has a version that was pushed and rejected, but only until the next version is applied.
  await store.put(2, checksum('half a draft'), 'half a draft');
  await writeFile(path, 'half a draft');
  await replace(first);
  await replace(next);
  expect(await readFile(path, 'utf8')).toBe(next);
  expect(await readFile(`${path}.old`, 'utf8')).toBe('half a draft');
  expect((await files.stat(`${path}.old`))?.mode).toBe(0o600);
  fixture.clear();
});

test.each([
  ['<!-- password: x -->', 0o640],
  ['', 0o644],
])(
  'a public file with "%s" has the mode %d after the start, and 0600 after a change',
  async (comment, mode) => {
    const fixture = makeFixture();
    const path = fixture.path('cluster.xml');
    const text = `<cluster name="c" config_version="1">${comment}
    <clusternodes><clusternode name="n1" nodeid="1"><address ip="192.0.2.1"/></clusternode></clusternodes>
    <fence_daemon allow_none="yes"/></cluster>`;
    for (const one of [path, `${path}.old`]) {
      await writeFile(one, text);
      await chmod(one, 0o644);
    }
    const files = createFiles();
    const modes = (): Promise<unknown> =>
      Promise.all([path, `${path}.old`].map(async (one) => (await files.stat(one))?.mode));
    const source = await openConfiguration(files, SILENT, path, fixture.path('config'), NOTHING_KNOWN);
    expect(await modes()).toEqual([mode, 0o640]);
    await source.writeFile(text.replace('"1"', '"2"'));
    expect(await modes()).toEqual([0o600, 0o600]);
    fixture.clear();
  },
);

test('converts a UTF-16 file to UTF-8, with the same digest as a push of that file', async () => {
  const fixture = makeFixture();
  const path = fixture.path('cluster.xml');
  const example = await readFile('cluster.xml.example', 'utf8');
  await writeFile(path, `\uFEFF${example.replace('encoding="UTF-8"', 'encoding="UTF-16"')}`, 'utf16le');
  const files = createFiles();
  const { file } = await openConfiguration(files, SILENT, path, fixture.path('config'), NOTHING_KNOWN);
  expect(file.configuration?.text).toBe(example);
  expect(file.configuration?.digest).toBe(checksum(await readConfig(files, path)));
  fixture.clear();
});
