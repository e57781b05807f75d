/** The real programs: `picket web` creates links, and picket-web grants access only through them. */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { askForLink } from '#src/api/web-links.ts';
import { serve } from '#test/api/serve.ts';
import { runCli } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';

interface Link {
  readonly url: string;
  readonly right: string;
}

const PROGRAM = 'bin/picket-web';
const READ_ONLY = { right: 'look', length: 60_000, who: 'erika' } as const;

/** Starts picket-web with its socket next to the daemon's, and kills it when the test ends. */
function startWeb(socket: string, ...args: readonly string[]): ChildProcess {
  const child = spawn(PROGRAM, ['--socket', socket, ...args], { stdio: 'ignore' });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

test('picket web prints a link that opens the page, even after a restart, until it is revoked', async () => {
  const { socketPath: socket, directory } = await serve();
  const first = startWeb(socket, '--listen', '127.0.0.1:0');
  await until('picket-web', () => askForLink(join(directory, 'web.sock'), READ_ONLY));
  const { stdout, stderr } = await runCli('picket', ['web', '--look', '--hours', '2'], { socket });
  const { origin, hash } = new URL(stdout.trim());
  expect(stderr).toContain('read-only');
  expect((await runCli('picket', ['web', '--read-only'], { socket })).stderr).toContain('read-only');
  const enter = async (at: string): Promise<number> => {
    const headers = { 'content-type': 'application/json', origin: at };
    const body = JSON.stringify({ token: hash.slice(1) });
    return (await fetch(`${at}/session`, { method: 'POST', headers, body })).status;
  };
  expect(await enter(origin)).toBe(200);
  // The token appears neither in the process arguments nor in the stored links.
  expect(await readFile(`/proc/${first.pid}/cmdline`, 'latin1')).not.toContain(hash.slice(1));
  expect(await readFile(join(directory, 'web-links'), 'utf8')).not.toContain(hash.slice(1));

  first.kill('SIGKILL');
  await until('its end', () => first.signalCode ?? undefined);
  startWeb(socket, '--listen', '127.0.0.1:0');
  const again = await until('the next one', () => askForLink(join(directory, 'web.sock'), READ_ONLY));
  const next = new URL(again.url).origin;
  expect(await enter(next)).toBe(200);
  expect(await runCli('picket', ['web', '--revoke'], { socket })).toMatchObject({
    code: 0,
    stdout: expect.stringContaining("revoked this node's local links"),
  });
  expect(await enter(next)).toBe(401);
});

test('only a named link depends on picketd, and a revocation reports what it has left valid', async () => {
  const { socketPath, directory, cluster } = await serve();
  const revoke = (socket: string, ...args: string[]) =>
    runCli('picket', ['web', '--revoke', ...args], { socket });
  expect(await revoke(join(directory, 'stopped.sock'))).toMatchObject({
    code: 0,
    stdout: 'revoked no links\n',
  });
  expect(await revoke(socketPath, 'alice')).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/picket-web is not running.*on each node: picket web --revoke alice/s),
  });
  cluster.webLinks.issue = async () => ({ code: 'SUCCESS', message: '', owner: null });
  startWeb(socketPath, '--listen', '127.0.0.1:0');
  const socket = join(directory, 'web.sock');
  expect(await until('picket-web', () => askForLink(socket, READ_ONLY))).toMatchObject({ local: true });
  expect(await askForLink(socket, { ...READ_ONLY, by: 'root' })).toMatchObject({ local: false });
});

test('picket web starts picket-web if necessary, and reports why it cannot', async () => {
  const { socketPath: socket, directory } = await serve();
  const refused = await runCli('picket', ['web', '--listen', '0.0.0.0:0'], { socket });
  expect(refused).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('specify --certificate and --key'),
  });
  const { code, stdout, stderr } = await runCli('picket', ['web', '--json'], { socket });
  expect(code, stderr).toBe(0);
  const { url, right } = JSON.parse(stdout) as Link;
  expect(right).toBe('command');
  expect((await fetch(new URL(url).origin)).status).toBe(200);
  const [pid] = /(?<="pid":)\d+/.exec(await readFile(join(directory, 'web.log'), 'utf8')) ?? [];
  process.kill(Number(pid), 'SIGKILL');
});

test('on a non-loopback address it uses TLS, and accepts only the names in its certificate', async () => {
  const { socketPath: socket, directory } = await serve();
  const [cert, key] = [join(directory, 'cert.pem'), join(directory, 'key.pem')];
  await promisify(execFile)('openssl', [
    ...['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '2'],
    ...[
      '-subj',
      '/CN=node1',
      '-addext',
      'subjectAltName=DNS:node1.example.org',
      '-keyout',
      key,
      '-out',
      cert,
    ],
  ]);
  startWeb(socket, '--listen', '0.0.0.0:0', '--certificate', cert, '--key', key);
  const { url, port } = await until('picket-web', () => askForLink(join(directory, 'web.sock'), READ_ONLY));
  expect(url).toMatch(/^https:\/\/node1\.example\.org:\d+\/#/);
  expect(port).toBeNull();
  const ca = await readFile(cert);
  const status = (host: string): Promise<number | undefined> =>
    new Promise((done, failed) => {
      const at = { host: '127.0.0.1', port: new URL(url).port, servername: 'node1.example.org' };
      const sent = request({ ...at, path: '/', ca, headers: { host }, agent: false }, (response) => {
        response.resume();
        done(response.statusCode);
      });
      sent.on('error', failed).end();
    });
  expect(await status('node1.example.org')).toBe(200);
  expect(await status('evil.example')).toBe(403);
});
