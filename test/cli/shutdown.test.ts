/** `picket shutdown` against a test's own socket. Decoys come first in PATH, so that no bug can power off this machine. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, expect, test, vi } from 'vitest';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

const decoys = mkdtempSync(`${tmpdir()}/picket-shutdown-`);
for (const name of ['systemctl', 'poweroff'])
  writeFileSync(`${decoys}/${name}`, `#!/bin/sh\n: >${decoys}/called\n`, { mode: 0o755 });
const env = { SUDO_USER: 'erika', PATH: `${decoys}:${process.env['PATH']}` };
const shutdown = (socket: string, args: string) =>
  runCli('picket', ['shutdown', ...args.split(' ')], { socket, env });

afterAll(() => rmSync(decoys, { recursive: true }));

test('--dry-run prints the plan and changes nothing', async () => {
  const { socketPath, cluster } = await serve();
  expect(
    (await shutdown(socketPath, '--dry-run --poweroff --within 5min')).stdout,
  ).toBe(`1. Stop service:web on node1
2. Power off node1, node2
Guests that are still running after 5min are destroyed, but each first gets at least 15 s to shut down.
Warning: all services stay stopped until you run: picket unlock
`);
  expect(cluster.received).toEqual([]);
});

test('the plan shows the unit of a limit that has none', async () => {
  const { socketPath } = await serve();
  expect((await shutdown(socketPath, '--dry-run --within 5')).stdout).toContain('after 5 seconds');
});

test.each([
  ['--yes --poweroff --within 90s', { kind: 'shutdown', poweroff: true, within: 90_000, wait: true }],
  ['--cancel', { kind: 'shutdown-cancel' }],
])('%s sends its request', async (args, request) => {
  const { socketPath, cluster } = await serve();
  const ran = await shutdown(socketPath, `${args} --json`);
  expect([ran.code, ran.stderr, JSON.parse(ran.stdout).code]).toEqual([0, '', 'SUCCESS']);
  expect(cluster.received).toEqual([{ ...request, who: 'erika' }]);
});

test.each([
  ['--poweroff', 'Use --yes'],
  ['--yes --within soon', 'invalid --within soon'],
  ['--cancel --dry-run', 'cannot be used with'],
])('%s is a usage error', async (args, message) => {
  const { socketPath, cluster } = await serve();
  expect(await shutdown(socketPath, args)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(message),
  });
  expect(cluster.received).toEqual([]);
});

test.each([
  ['SUCCESS', 0],
  ['FAIL', 1],
] as const)('the result %s names a forced power-off', async (code, exitCode) => {
  const { socketPath, cluster } = await serve();
  const event = { name: 'service.forced-off', service: 'vm:db', message: 'vm:db was forcibly powered off' };
  vi.spyOn(cluster.shutdown, 'begin').mockImplementation(async () => {
    cluster.emit({ ...event, at: 0 });
    return { code, message: 'done', owner: null };
  });
  const ran = await shutdown(socketPath, '--yes --json');
  expect([ran.code, JSON.parse(ran.stdout)]).toMatchObject([
    exitCode,
    { message: `done. Warning: ${event.message}`, forcedOff: ['vm:db'] },
  ]);
});

test('does not power off this host for a missing daemon on another socket', async () => {
  expect((await shutdown(`${decoys}/missing.sock`, '--poweroff --yes')).code).toBe(1);
  expect(existsSync(`${decoys}/called`)).toBe(false);
});
