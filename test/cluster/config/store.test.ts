/** Versions on a node's disk are stored atomically and eventually pruned. */
import { expect, test } from 'vitest';
import { checksum } from '#src/base/checksum.ts';
import { createConfigStore } from '#src/cluster/base/config-store.ts';
import { createFiles } from '#src/host/files.ts';
import { makeFixture } from '#test/agents/fixture.ts';
import { SILENT } from '#test/host/silent-log.ts';

const entry = (version: number, text: string) => {
  return { version, digest: checksum(text), at: version, by: 'root on node1', why: `v${version}` };
};

test('a text is found by its digest, unless it is corrupt', async () => {
  const fixture = makeFixture();
  const files = createFiles();
  const store = createConfigStore(files, fixture.path('config'), SILENT);
  expect(await store.get(checksum('a'))).toBeUndefined();
  await store.put(1, checksum('a'), 'a');
  expect(await store.get(checksum('a'))).toBe('a');
  const [name = ''] = await files.list(fixture.path('config'));
  expect((await files.stat(`${fixture.path('config')}/${name}`))?.mode).toBe(0o600);
  await files.writeDurably(`${fixture.path('config')}/${name}`, Buffer.from('b'));
  expect(await store.get(checksum('a'))).toBeUndefined();
  fixture.clear();
});

test('the history lists author and reason, newest first, and prunes old texts but not a pending one', async () => {
  const fixture = makeFixture();
  const store = createConfigStore(createFiles(), fixture.path('config'), SILENT);
  for (let version = 1; version <= 25; version++) {
    const text = `text ${version}`;
    await store.put(version, checksum(text), text);
    if (version === 25) await store.put(26, checksum('next'), 'next');
    await store.note(entry(version, text));
    await store.note(entry(version, text));
  }
  const history = await store.history();
  expect(history.map(({ version }) => version)).toEqual(Array.from({ length: 20 }, (_, index) => 25 - index));
  expect(history[0]).toEqual(entry(25, 'text 25'));
  expect(await store.get(checksum('text 5'))).toBeUndefined();
  expect(await store.get(checksum('text 6'))).toBe('text 6');
  expect(await store.get(checksum('next'))).toBe('next');
  fixture.clear();
});

test.each([
  ['{}', []],
  ['null', []],
  ['[null]', []],
  ['[[[', []],
  ['{"version":2,"entries":[]}', []],
  [JSON.stringify([entry(3, 'text 3'), null]), [3]],
])('a history of %s does not affect other entries, and old texts are still pruned', async (text, left) => {
  const fixture = makeFixture();
  const files = createFiles();
  const store = createConfigStore(files, fixture.path('config'), SILENT);
  const push = async (version: number) => {
    await store.put(version, checksum(`text ${version}`), `text ${version}`);
    await store.note(entry(version, `text ${version}`));
  };
  for (let version = 1; version <= 20; version++) await push(version);
  await files.writeDurably(fixture.path('config/history.json'), Buffer.from(text));
  expect((await store.history()).map(({ version }) => version)).toEqual(left);
  for (let version = 21; version <= 25; version++) await push(version);
  expect((await store.history()).map(({ version }) => version)).toEqual([25, 24, 23, 22, 21, ...left]);
  expect((await files.list(fixture.path('config'))).filter((name) => name.endsWith('.xml')).length).toBe(20);
  expect(await store.get(checksum('text 12'))).toBe('text 12');
  fixture.clear();
});

test.each(['{"version":2,"entries":[]}', '[{"format":2,"picket":"99.0.0","digest":"x"}]'])(
  'a history in a newer format prevents startup: %s',
  async (text) => {
    const fixture = makeFixture();
    const files = createFiles();
    const store = createConfigStore(files, fixture.path('config'), SILENT);
    await store.open();
    await store.note(entry(1, 'text 1'));
    await store.open();
    await files.writeDurably(fixture.path('config/history.json'), Buffer.from(text));
    await expect(store.open()).rejects.toThrow(
      /history\.json was written in format 2 by .*, but Picket .* reads only format 1/,
    );
    fixture.clear();
  },
);
