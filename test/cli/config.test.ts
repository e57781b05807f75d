/** `picket config show|diff|push|restore|history`: the real executable against a daemon's socket. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy } from '#test/api/sample-status.ts';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

async function file(text: string): Promise<string> {
  const path = join(await tempDirectory(), 'cluster.xml');
  writeFileSync(path, text);
  return path;
}

test('show prints the file on standard output and its metadata on standard error', async () => {
  const { socketPath } = await serve();
  const { code, stdout, stderr } = await runCli('picket', ['config', 'show'], { socket: socketPath });
  expect(code).toBe(0);
  expect(stdout).toBe('<cluster name="an-cluster" config_version="9">\n</cluster>\n');
  expect(stderr).toMatch(/^version 9 \(999999999999\) is active, since .*, by root on node1: more memory\n/);
  expect(stderr).toContain('not yet applied to: service:web\n');
  expect(stderr).toContain('/etc/picket/cluster.xml differs: it contains version 10 (aaaaaaaaaaaa)');
});

test('show reports a version that is no longer stored', async () => {
  const { socketPath } = await serve();
  const { code, stderr } = await runCli('picket', ['config', 'show', '3'], { socket: socketPath });
  expect(code).toBe(1);
  expect(stderr).toBe('picket: this node does not have cluster.xml version 3\n');
});

test('show and history require operator access', async () => {
  const { socketPath } = await serve({ access: 'read' });
  for (const what of ['show', 'history']) {
    const { code, stderr } = await runCli('picket', ['config', what], { socket: socketPath });
    expect(code).toBe(1);
    expect(stderr).toContain('requires operator access');
  }
});

test('diff lists what would stop and start, and changes nothing', async () => {
  const { socketPath, cluster } = await serve();
  const path = await file('<cluster/>');
  const { code, stdout } = await runCli('picket', ['config', 'diff', path], { socket: socketPath });
  expect(code).toBe(0);
  expect(stdout.split('\n')).toEqual([
    'version 9 (999999999999) -> version 10 (aaaaaaaaaaaa)',
    'service:web is changed (running on node1)',
    '  settings: max_restarts',
    '  ip:10.0.0.1: nic',
    '  stop: ip:10.0.0.1',
    '  start: ip:10.0.0.1',
    'other changes, applied immediately: how node2 is fenced',
    '',
  ]);
  expect(cluster.received).toEqual([]);
});

test('diff of a file with errors prints them with file and line', async () => {
  const { socketPath } = await serve();
  const path = await file('broken');
  const { code, stderr } = await runCli('picket', ['config', 'diff', path], { socket: socketPath });
  expect(code).toBe(1);
  expect(stderr).toBe(`${path}:1:1: error: the file is not XML\n`);
});

test('push sends the file, the user and the reason', async () => {
  const cluster = memoryCluster(healthy());
  const { socketPath } = await serve({ cluster });
  const path = await file('<cluster name="x"/>');
  const args = ['config', 'push', path, '-m', 'more memory'];
  const ran = await runCli('picket', args, { socket: socketPath, env: { SUDO_USER: 'alice' } });
  expect(ran).toEqual({ code: 0, stdout: 'version 10 is active\n', stderr: '' });
  const command = { text: '<cluster name="x"/>', name: path, who: 'alice on node1', why: 'more memory' };
  expect(cluster.received).toEqual([{ kind: 'config-push', ...command }]);
});

test('a refused push shows every reason and exits with 1, also as JSON', async () => {
  const cluster = memoryCluster(healthy());
  const problems = ['node2: cluster.xml:4:2: error: no such thing'];
  cluster.pushResult = { ok: false, code: 'FAIL', message: 'version 10 is refused', problems };
  const { socketPath } = await serve({ cluster });
  const path = await file('<cluster/>');
  const ran = await runCli('picket', ['config', 'push', path], { socket: socketPath });
  expect(ran).toEqual({ code: 1, stdout: '', stderr: `${problems[0]}\npicket: version 10 is refused\n` });
  const json = await runCli('picket', ['config', 'push', '--json', path], { socket: socketPath });
  expect(json.code).toBe(1);
  expect(JSON.parse(json.stdout)).toEqual({
    ok: false,
    code: 'FAIL',
    message: 'version 10 is refused',
    problems,
  });
});

test('restore sends the version, the user and the reason', async () => {
  const { socketPath, cluster } = await serve();
  const args = ['config', 'restore', '8', '-m', 'the new one was wrong'];
  const ran = await runCli('picket', args, { socket: socketPath, env: { SUDO_USER: 'alice' } });
  expect(ran).toEqual({ code: 0, stdout: 'version 10 is active\n', stderr: '' });
  const command = { version: 8, who: 'alice on node1', why: 'the new one was wrong' };
  expect(cluster.received).toEqual([{ kind: 'config-restore', ...command }]);
  const wrong = await runCli('picket', ['config', 'restore', 'old'], { socket: socketPath });
  expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining('config history') });
});

test("restore requires either a version or --file, which restores only this node's file", async () => {
  const { socketPath, cluster } = await serve();
  const restore = (...args: readonly string[]) =>
    runCli('picket', ['config', 'restore', ...args], { socket: socketPath, env: { SUDO_USER: 'alice' } });
  expect(await restore('--file')).toMatchObject({ code: 0, stderr: '' });
  expect(cluster.received).toEqual([{ kind: 'config-restore', file: true, who: 'alice on node1', why: '' }]);
  for (const args of [[], ['8', '--file']])
    expect(await restore(...args)).toMatchObject({ code: 2, stderr: expect.stringContaining('--file') });
  expect(cluster.received).toHaveLength(1);
});

test('push sends a large file unchanged, including its byte order mark', async () => {
  const { socketPath, cluster } = await serve();
  const text = `\uFEFF<cluster>${'<!-- "quoted" -->'.repeat(100_000)}</cluster>`;
  const path = await file(text);
  const { code } = await runCli('picket', ['config', 'push', path, '--quiet'], { socket: socketPath });
  expect(code).toBe(0);
  expect(cluster.received).toMatchObject([{ kind: 'config-push', text }]);
});

test('history lists each version with its user and reason', async () => {
  const { socketPath } = await serve();
  const { code, stdout } = await runCli('picket', ['config', 'history'], { socket: socketPath });
  expect(code).toBe(0);
  expect(stdout).toMatch(
    /^Version +Digest +Since +By +Reason\n9 \* +999999999999 +2027-01-15 08:00:00 +root on node1 +more memory\n$/,
  );
});
