/** `picket status` and `--check` with two nodes and thirty guests, both healthy and during failures. */
import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import { frameOf, step } from '#src/apps/cli/status/watch.ts';
import { check, checkLine } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy, reporting, service, worded } from '#test/api/sample-status.ts';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { BIN, runCli } from './run-cli.ts';
import { guests, SITUATIONS } from './status-situations.ts';

test.each(Object.keys(SITUATIONS))('%s fits a screen', async (name) => {
  const document = SITUATIONS[name]?.() ?? healthy();
  const { socketPath } = await serve({ cluster: memoryCluster(document) });
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath, env: { COLUMNS: '80' } });
  await expect(stdout).toMatchFileSnapshot(`golden/status-${name}.txt`);
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
  for (const width of [80, 130])
    expect(statusText(document, { width, palette: palette() }).split('\n').length).toBeLessThanOrEqual(50);
});

test('a held node is not called offline, because its services keep running', () => {
  const status = SITUATIONS['taken-over']?.() ?? healthy();
  const nodes = status.nodes.map((node) =>
    node.name === 'node2' ? ({ ...node, standing: 'held', peer: 'up' } as const) : node,
  );
  const text = statusText({ ...status, nodes }, { width: 130, palette: palette() });
  expect(text).toMatch(/no redundancy: node2 held since .*; its services keep running/);
  expect(text).not.toContain('node2 offline');
});

test.each([
  ['two-services', 0, 'PICKET OK: 2 nodes, 2 services started'],
  ['not-fenced', 2, 'PICKET CRITICAL: node2 is lost and not fenced yet (15 services waiting); no redundancy'],
  ['taken-over', 1, 'PICKET WARNING: no redundancy: node2 offline since '],
  [
    'flapping',
    2,
    'PICKET CRITICAL: 1 service failed: service:old; 1 service failing repeatedly: service:shop',
  ],
  ['no-storage', 2, 'PICKET CRITICAL: 30 services not started: vm:guest01, '],
  ['blackout', 2, 'PICKET CRITICAL: node1 has no view of the cluster: waiting for node2'],
])('--check reports %s with exit code %i', (name, code, text) => {
  const verdict = check(SITUATIONS[name]?.() ?? healthy());
  expect(checkLine(verdict)).toContain(text);
  expect(verdict.code).toBe(code);
});

test('status --check prints one line, and reports UNKNOWN without a daemon', async () => {
  const warning = reporting(worded('config.behind', 'a | b\nc'));
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ ...warning, services: guests() })) });
  expect(await runCli('picket', ['status', '--check'], { socket: socketPath })).toEqual({
    code: 1,
    stdout: 'PICKET WARNING: a / b c\n',
    stderr: '',
  });
  const socket = `${await tempDirectory()}/control.sock`;
  const { code, stdout, stderr } = await runCli('picket', ['status', '--check'], { socket });
  expect({ code, stderr }).toEqual({ code: 3, stderr: '' });
  expect(stdout).toMatch(/^PICKET UNKNOWN: picketd is not running on this host .*\n$/);
});

test("a node that is not the coordinator shows the coordinator's waits", async () => {
  const document = healthy({
    services: [service('service:web', { state: 'stopped', owner: null, why: 'its start failed' })],
  });
  const view = document.view && { ...document.view, coordinator: 'node2' };
  const cluster = memoryCluster({ ...document, view });
  const waits = 'node1: /srv is not mounted';
  cluster.explain = async () => ({
    code: 'SUCCESS',
    message: '',
    owner: null,
    explanations: [
      { service: 'service:web', state: 'stopped', owner: null, why: '', waits, rules: [], nodes: [] },
    ],
  });
  const { socketPath } = await serve({ cluster });
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath });
  expect(stdout).toContain(`no node can run service:web: ${waits}\n`);
  expect(stdout).toContain('picket explain service:web');
});

test('keys scroll a long text, but not beyond its ends', () => {
  const lines = Array.from({ length: 100 }, (_, index) => `${index + 1}`);
  const first = frameOf(lines, 0, 11);
  expect(first.lines).toHaveLength(11);
  expect(first.lines.at(-1)).toContain('lines 1 to 10 of 100');
  const shown = (top: number, key: string): string | undefined =>
    frameOf(lines, top + step(key, 11), 11).lines[0];
  expect(['down', 'pagedown', 'end', 'home', 'up', 'x'].map((key) => shown(20, key))).toEqual([
    ...['22', '30', '91', '1', '20', '21'],
  ]);
  expect([shown(0, 'up'), shown(90, 'down')]).toEqual(['1', '91']);
  expect(frameOf(lines, 50, 100)).toEqual({ top: 0, lines });
});

test.each([
  ['q', 0],
  ['\x03', 130],
])('status --watch restores the terminal after %j', async (key, code) => {
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ services: guests() })) });
  const watch = `"${BIN}/picket" status --all --watch; echo "code $?"`;
  const command = `stty rows 10 cols 80; old=$(stty -g); ${watch}; [ "$old" = "$(stty -g)" ] && echo as before`;
  const child = spawn('/usr/bin/script', ['-qec', command, '/dev/null'], {
    env: { PATH: process.env['PATH'], PICKET_SOCKET: socketPath, TERM: 'xterm', SHELL: '/bin/sh' },
    timeout: 30_000,
  });
  let seen = '';
  let typed = false;
  child.stdout.on('data', (data) => {
    seen += data;
    if (typed || !seen.includes('scroll with the arrow and page keys')) return;
    typed = true;
    child.stdin.write(key);
  });
  await new Promise((resolve) => child.on('close', resolve));
  // The main screen and the cursor are restored before the shell continues.
  expect(seen.slice(seen.lastIndexOf('\x1b[?25h'))).toBe(`\x1b[?25h\x1b[?1049lcode ${code}\r\nas before\r\n`);
});
