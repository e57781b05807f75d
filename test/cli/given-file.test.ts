/** Files named on the command line. Reading them never blocks, and errors state the limits. */
import { execFileSync } from 'node:child_process';
import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readConfig } from '#src/apps/cli/shared/given-file.ts';
import { createFiles } from '#src/host/files.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { BIN, runCli } from './run-cli.ts';

const files = createFiles();
const LIMIT = 7 * 1024 * 1024;

test('devices and named pipes are rejected', async () => {
  const pipe = join(await tempDirectory(), 'pipe');
  execFileSync('mkfifo', [pipe]);
  await expect(readConfig(files, pipe)).rejects.toThrow(
    `cannot read ${pipe}: it is a named pipe, not a regular file`,
  );
  await expect(readConfig(files, '/dev/zero')).rejects.toThrow(
    'cannot read /dev/zero: it is a device, not a regular file',
  );
});

test('the limit for cluster.xml is 7 MiB in every encoding', async () => {
  const path = join(await tempDirectory(), 'cluster.xml');
  const refused = 'MiB; the limit for cluster.xml is 7 MiB (shorten the comments';
  for (const encoding of ['utf8', 'utf16le'] as const) {
    for (const size of [LIMIT - 1, LIMIT]) {
      writeFileSync(path, '<'.padEnd(size), { encoding });
      expect(await readConfig(files, path)).toHaveLength(size);
    }
    writeFileSync(path, '<'.padEnd(LIMIT + 1), { encoding });
    await expect(readConfig(files, path)).rejects.toThrow(refused);
  }
  truncateSync(path, 3 * LIMIT);
  await expect(readConfig(files, path)).rejects.toThrow(`${path}: the file is 21 ${refused}`);
});

test('standard input is read to its end, with the same limit as a file', async () => {
  const socket = await runCli('picket', ['check', '/dev/stdin'], { input: '<cluster/>' });
  expect(socket.stderr).toContain('/dev/stdin:1:1: error');
  const check = (input: string): string =>
    execFileSync('sh', ['-c', `${input} | "$0" check /dev/stdin 2>&1; :`, `${BIN}/picket`], {
      encoding: 'utf8',
    });
  expect(check('echo "<cluster/>"')).toContain('/dev/stdin:1:1: error');
  expect(check('cat /dev/zero')).toContain('cannot read /dev/stdin: it is larger than 64 MiB');
});
