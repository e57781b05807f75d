/** The executables find their installation regardless of the working directory and of symbolic links. */

import { mkdir, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { VERSION } from '#src/wire/version.ts';
import { tempDirectory } from '#test/api/serve.ts';
import { BIN, runCli } from './run-cli.ts';

test('they work through relative and absolute symbolic links, from another directory', async () => {
  const directory = await tempDirectory();
  await mkdir(join(directory, 'sbin'));
  await symlink(join(BIN, 'clustat'), join(directory, 'real'));
  await symlink('../real', join(directory, 'sbin', 'clustat'));
  const command = `cd "${directory}/sbin" && ./clustat -v && PATH="${directory}/sbin:$PATH" clustat -v`;
  expect(await runCli('/bin/sh', ['-c', command])).toEqual({
    code: 0,
    stdout: `clustat version ${VERSION}\n`.repeat(2),
    stderr: '',
  });
});

test('a missing Node.js is reported', async () => {
  const directory = await tempDirectory();
  await mkdir(join(directory, 'bin'));
  const command = `cp "${BIN}/picket" "${directory}/bin/picket" && PATH=/nowhere /bin/sh "${directory}/bin/picket" status`;
  const { code, stderr } = await runCli('/bin/sh', ['-c', command]);
  expect(code).toBe(1);
  expect(stderr).toContain('picket: needs Node.js 26.15 or later (found: none)');
});

test('a stack trace is shown only with PICKET_DEBUG=1', async () => {
  const quiet = await runCli('picket', ['status'], { socket: '/nowhere' });
  expect(quiet.stderr.trimEnd().split('\n')).toHaveLength(1);
  const loud = await runCli('picket', ['status'], { socket: '/nowhere', env: { PICKET_DEBUG: '1' } });
  expect(loud.stderr).toContain('    at ');
});

test.each([
  ['picketd', 'usage: picketd'],
  ['picket', 'Usage: picket'],
  ['clusvcadm', 'usage: clusvcadm'],
  ['clustat', 'usage: clustat'],
  ['fence_node', 'fence_node [options] nodename'],
  ['picket-witness', 'usage: picket-witness'],
  ['picket-web', 'usage: picket-web'],
])('%s supports --help and --version', async (program, usage) => {
  // The other tests of a whole suite start the bundles, so this one starts the sources.
  const help = await runCli(`bin/${program}`, ['--help']);
  expect(help).toMatchObject({ stdout: expect.stringContaining(usage), stderr: '' });
  expect(await runCli(program, ['--version'])).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/^([\w ]+ )?\d+\.\d+\.\d+( \(commit [0-9a-f]{8,}(, modified)?\))?\n$/),
    stderr: '',
  });
});
