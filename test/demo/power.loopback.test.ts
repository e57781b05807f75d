/** The demo's power switch and fence agent kill all processes of a node, and no others. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Cluster, prepareCluster } from '#src/apps/cli/demo/cluster.ts';
import { DEMO_CLUSTER } from '#src/apps/cli/demo/demo-cluster.ts';
import { parseParameters } from '#src/apps/cli/demo/fence-demo.ts';
import { processesOf } from '#src/apps/cli/demo/power.ts';
import { createClock } from '#src/host/clock.ts';
import { createRandom } from '#src/host/random.ts';
import { type RunResult, run } from '#test/lab/run.ts';
import { until } from '#test/lab/until.ts';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await prepareCluster(DEMO_CLUSTER, { clock: createClock(), random: createRandom() });
});
afterEach(() => cluster.end());

const directory = (node: string): string => join(cluster.directory, node);

/** Starts a process on the node, in its own process group and with its output in the node's directory. */
function launch(node: string, script: string): ChildProcess {
  const out = openSync(join(directory(node), 'service.log'), 'a');
  const child = spawn('/bin/sh', ['-c', script], { detached: true, stdio: ['ignore', out, out] });
  closeSync(out);
  return child;
}

function fence(parameters: Readonly<Record<string, string>>): Promise<RunResult> {
  const all = { port: 'node1', directory: cluster.directory, nodename: 'node1', ...parameters };
  const input = Object.entries(all).map(([key, value]) => `${key}=${value}\n`);
  return run([join(cluster.directory, 'fence_demo')], { input: input.join('') });
}

test('off kills all processes of the node, even those that ignore SIGTERM or start a new session', async () => {
  launch('node1', `trap '' TERM; setsid sh -c "sleep 997; true" >/dev/null 2>&1 & sleep 998; true`);
  launch('node1', 'exec sleep 999');
  const other = launch('node2', 'exec sleep 996');
  await until('five processes', () => (processesOf(directory('node1')).length >= 5 ? true : undefined));
  expect((await fence({ action: 'status' })).code).toBe(0);
  expect((await fence({ action: 'off' })).code).toBe(0);
  expect(processesOf(directory('node1'))).toEqual([]);
  expect(processesOf(directory('node2'))).toEqual([other.pid]);
});

test('status reports off only when the power is off and no process is running', async () => {
  writeFileSync(join(directory('node1'), 'power'), 'on\n');
  expect((await fence({ action: 'status' })).code).toBe(0);
  expect((await fence({ action: 'off' })).code).toBe(0);
  const off = await fence({ action: 'status' });
  expect([off.code, off.stdout]).toEqual([2, 'Status: OFF\n']);
  launch('node1', 'exec sleep 995');
  await until('the process', () => (processesOf(directory('node1')).length > 0 ? true : undefined));
  expect((await fence({ action: 'status' })).code).toBe(0);
  expect((await fence({ action: 'reboot' })).code).toBe(0);
  expect(processesOf(directory('node1'))).toEqual([]);
  expect((await fence({ action: 'status' })).code).toBe(0);
});

test('the agent rejects invalid input with an error message', async () => {
  const unknown = await fence({ action: 'explode' });
  expect([unknown.code, unknown.stderr]).toEqual([1, 'Failed: unknown action explode\n']);
  expect((await fence({ action: 'off', port: '' })).code).toBe(1);
  const metadata = await run([join(cluster.directory, 'fence_demo'), '-o', 'metadata']);
  expect(metadata.code).toBe(0);
  expect(metadata.stdout).toContain('<resource-agent name="fence_demo"');
  expect(parseParameters('# comment\n\naction=off\nvalue=a=b\n')).toEqual(
    new Map([
      ['action', 'off'],
      ['value', 'a=b'],
    ]),
  );
});

test('ending a demo stops all of its nodes and removes its directory', async () => {
  const child = launch('node1', 'exec sleep 994');
  const gone = new Promise((resolve) => child.once('exit', resolve));
  await cluster.end();
  await gone;
  expect(existsSync(cluster.directory)).toBe(false);
});

test('the cleanup program removes only demo directories', async () => {
  const stranger = join(cluster.directory, 'precious');
  mkdirSync(stranger);
  const clear = join(import.meta.dirname, '../../src/apps/cli/demo/clear-demo.ts');
  expect((await run([process.execPath, clear, stranger])).code).not.toBe(0);
  expect(existsSync(stranger)).toBe(true);
});
