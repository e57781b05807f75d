/** A persistent shell runs several scripts with one login, and reports its own error message when it exits. */
import { expect, onTestFinished, test } from 'vitest';
import type { Shell } from '#src/base/ports.ts';
import { openShell } from '#src/host/shell.ts';

const TIMEOUT_MS = 20_000;
const env = { PATH: process.env['PATH'] ?? '/usr/bin:/bin' };

function shellOf(file: string, ...args: readonly string[]): Shell {
  const shell = openShell({ file, args, env });
  onTestFinished(() => shell.close());
  return shell;
}

test('several scripts run one after the other, each with its output and exit code', async () => {
  const shell = shellOf('sh');
  expect(await shell.run('echo one; exit 3', TIMEOUT_MS)).toEqual({ code: 3, stdout: 'one\n' });
  expect(await shell.run('printf "no line end"', TIMEOUT_MS)).toEqual({ code: 0, stdout: 'no line end' });
  // Otherwise cat would read the next script.
  expect(await shell.run('cat; echo read', TIMEOUT_MS)).toEqual({ code: 0, stdout: 'read\n' });
});

test('login output is not mistaken for a result', async () => {
  const shell = shellOf('sh', '-c', 'echo Welcome to this host; exec sh');
  expect(await shell.run('echo mine', TIMEOUT_MS)).toEqual({ code: 0, stdout: 'mine\n' });
});

test.each([
  [
    'a login that is refused',
    ['sh', '-c', 'echo "root@n2: Permission denied (publickey)." >&2; exit 255'],
    /^root@n2: Permission denied/,
  ],
  [
    'a changed host key',
    [
      'sh',
      '-c',
      'printf "%s\\r\\n" "$0" "$1" >&2; exit 255',
      'Host key for 192.0.2.2 has changed and you have requested strict checking.',
      'Host key verification failed.',
    ],
    /has changed.*ssh-keygen -R '192.0.2.2'/,
  ],
  ['a program that is not there', ['/no/such/ssh'], /cannot start \/no\/such\/ssh/],
])('%s is reported with its own message', async (_what, [file = '', ...args], message) => {
  const shell = shellOf(file, ...args);
  await expect(shell.run('true', TIMEOUT_MS)).rejects.toThrow(message);
  await expect(shell.run('true', TIMEOUT_MS)).rejects.toThrow(message);
});

test('a script that hangs is aborted together with the shell', async () => {
  const shell = shellOf('sh');
  await expect(shell.run('sleep 100', 50)).rejects.toThrow('timed out after 0.05 s');
  await expect(shell.run('true', TIMEOUT_MS)).rejects.toThrow('timed out');
});
