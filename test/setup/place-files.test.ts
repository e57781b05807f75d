/** Files are copied to a host completely or not at all, and never overwrite existing files. */
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { fetchFiles, type HostFile, placeFiles } from '#src/admin/setup/place-files.ts';
import type { Shell } from '#src/base/ports.ts';
import { openShell } from '#src/host/shell.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { until } from '#test/lab/until.ts';

let directory = '';
let shell: Shell;
beforeEach(async () => {
  directory = `${await tempDirectory()}/it's new`;
  shell = openShell({ file: 'sh', args: [], env: { PATH: process.env['PATH'] ?? '' } });
  onTestFinished(() => shell.close());
});

const files = (): readonly HostFile[] => [
  { path: `${directory}/authkey`, text: `1 ${'ab'.repeat(200)}\n`, mode: '600' },
  { path: `${directory}/hook.sh`, text: "#!/bin/sh\necho 'END-OF-FILE' \\ $HOME\n", mode: '700' },
  { path: `${directory}/cluster.xml`, text: '<cluster name="ä"/>', mode: '600' },
];
const placed = async (): Promise<readonly (string | undefined)[]> => {
  const found = await placeFiles(shell, files());
  return files().map(({ path }) => found.get(path));
};

test('a new host receives exactly the files, with their modes', async () => {
  expect(await placed()).toEqual(['written', 'written', 'written']);
  expect(
    await fetchFiles(
      shell,
      files().map(({ path }) => path),
    ),
  ).toEqual(files());
  expect((await readdir(directory)).sort()).toEqual(['authkey', 'cluster.xml', 'hook.sh']);
  expect((await stat(directory)).mode & 0o777).toBe(0o700);
});

test('a second run writes only the missing files', async () => {
  await placed();
  expect(await placed()).toEqual(['same', 'same', 'same']);
  await shell.run(`rm "${directory}/hook.sh"`, 10_000);
  expect(await placed()).toEqual(['same', 'written', 'same']);
});

test('a different key is kept, and no other file is written', async () => {
  await mkdir(directory);
  await writeFile(`${directory}/authkey`, 'mine');
  expect(await placed()).toEqual(['other', 'left', 'left']);
  expect(await readdir(directory)).toEqual(['authkey']);
  expect(await readFile(`${directory}/authkey`, 'utf8')).toBe('mine');
});

test('a file is replaced only if it has the expected old content', async () => {
  await placed();
  const path = `${directory}/cluster.xml`;
  const change = (instead: string) => placeFiles(shell, [{ path, text: 'new', mode: '600', instead }]);
  expect([...(await change('<cluster/>'))]).toEqual([[path, 'other']]);
  expect([...(await change('<cluster name="ä"/>'))]).toEqual([[path, 'written']]);
  expect(await readFile(path, 'utf8')).toBe('new');
  expect((await readdir(directory)).sort()).toEqual(['authkey', 'cluster.xml', 'hook.sh']);
});

test('an interrupted copy leaves all files or none', async () => {
  const placing = placed().catch(() => []);
  await until('the first file', async () =>
    (await readdir(directory).catch(() => [])).length > 0 ? true : undefined,
  );
  shell.close();
  await placing;
  const names = await until('an end', async () => {
    const found = await readdir(directory);
    return found.some((name) => /\.(?:new|old-text)$/.test(name)) ? undefined : found;
  });
  expect([[], ['authkey', 'cluster.xml', 'hook.sh']]).toContainEqual(names.toSorted());
});

test('if one file cannot be written, none is left, and the reason is reported', async () => {
  await mkdir(`${directory}/cluster.xml.new`, { recursive: true });
  await expect(placed()).rejects.toThrow(/cluster\.xml\.new/);
  expect(await readdir(directory)).toEqual(['cluster.xml.new']);
});
