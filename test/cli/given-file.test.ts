/** Files that a command names: whatever they are, the answer comes at once, and says what may be read. */
import { execFileSync } from 'node:child_process';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readConfig } from '#src/apps/cli/given-file.ts';
import { createFiles } from '#src/host/files.ts';
import { tempFolder } from '#test/api/serve.ts';
import { BIN, runCli } from './run-cli.ts';

const files = createFiles();
const LIMIT = 7 * 1024 * 1024;

test('a device or a named pipe is no file', async () => {
  const pipe = join(await tempFolder(), 'pipe');
  execFileSync('mkfifo', [pipe]);
  await expect(readConfig(files, pipe)).rejects.toThrow(`cannot read ${pipe}: it is a named pipe, no file`);
  await expect(readConfig(files, '/dev/zero')).rejects.toThrow(
    'cannot read /dev/zero: it is a device, no file',
  );
});

test('a cluster.xml may have 7 MiB, in whatever encoding', async () => {
  const path = join(await tempFolder(), 'cluster.xml');
  const refused = 'MiB; a cluster.xml may have 7 MiB (shorten its comments';
  for (const encoding of ['utf8', 'utf16le'] as const) {
    for (const size of [LIMIT - 1, LIMIT]) {
      writeFileSync(path, '<'.padEnd(size), { encoding });
      expect(await readConfig(files, path)).toHaveLength(size);
    }
    writeFileSync(path, '<'.padEnd(LIMIT + 1), { encoding });
    await expect(readConfig(files, path)).rejects.toThrow(refused);
  }
  truncateSync(path, 3 * LIMIT);
  await expect(readConfig(files, path)).rejects.toThrow(`${path}: the file has 21 ${refused}`);
});

test('standard input is read to its end, and no further than a file', async () => {
  const socket = await runCli('picket', ['check', '/dev/stdin'], { input: '<cluster/>' });
  expect(socket.stderr).toContain('/dev/stdin:1:1: error');
  const check = (input: string): string =>
    execFileSync('sh', ['-c', `${input} | "$0" check /dev/stdin 2>&1; :`, `${BIN}/picket`], {
      encoding: 'utf8',
    });
  expect(check('echo "<cluster/>"')).toContain('/dev/stdin:1:1: error');
  expect(check('cat /dev/zero')).toContain('cannot read /dev/stdin: it has more than 64 MiB');
});
