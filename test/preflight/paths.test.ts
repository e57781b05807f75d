/** Probing paths with a real shell. */
import { execFileSync } from 'node:child_process';
import { chmod, mkdir, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createCommands } from '#src/host/commands.ts';
import { inspectPaths } from '#src/preflight/paths.ts';
import { tempDirectory } from '#test/api/serve.ts';

test('each path is classified correctly regardless of its name', async () => {
  const directory = await tempDirectory();
  const at = (name: string): string => join(directory, name);
  await mkdir(at('a directory'));
  for (const name of ['$(reboot)', "it's", 'plain']) await writeFile(at(name), '');
  await chmod(at('$(reboot)'), 0o755);
  execFileSync('mkfifo', [at('pipe')]);
  await symlink(at('gone'), at('to-gone'));
  const paths = [
    'a directory',
    '$(reboot)',
    "it's",
    'plain',
    'pipe',
    'to-gone',
    'gone',
    'gone/deeper',
    'sleep',
    '-n',
  ];
  const seen = await inspectPaths({ commands: createCommands() }, [
    ...paths.map(at),
    'sleep',
    'slep',
    'cd',
    '-n',
  ]);
  const elsewhere = expect.stringMatching(/^\/.*bin\/sleep$/);
  expect(Object.fromEntries(seen)).toEqual({
    [at('a directory')]: { is: 'directory' },
    [at('$(reboot)')]: { is: 'program' },
    [at("it's")]: { is: 'file' },
    [at('plain')]: { is: 'file' },
    [at('pipe')]: { is: 'other' },
    [at('to-gone')]: { is: 'missing', dangles: true },
    [at('gone')]: { is: 'missing' },
    [at('gone/deeper')]: { is: 'missing' },
    [at('sleep')]: { is: 'missing', elsewhere },
    [at('-n')]: { is: 'missing' },
    sleep: { is: 'program' },
    slep: { is: 'missing' },
    cd: { is: 'program' },
    '-n': { is: 'missing' },
  });
});

test('more paths than fit in one shell command', async () => {
  const paths = Array.from({ length: 5_000 }, (_, index) => `/nowhere/${index % 300}/${index}`);
  expect((await inspectPaths({ commands: createCommands() }, paths)).size).toBe(5_000);
});
