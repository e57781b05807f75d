/** fence and confirm-down list the affected services and require confirmation. */
import { expect, test } from 'vitest';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy, wounded } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { BIN, type Ran, runCli } from './run-cli.ts';

/** Runs picket at a terminal provided by script(1), and enters `typed`. */
function atTerminal(socket: string, line: string, typed: string): Promise<Ran> {
  return runCli('/usr/bin/script', ['-qec', `${BIN}/picket ${line}`, '/dev/null'], {
    socket,
    input: typed,
    // A Ctrl-D that arrives earlier is lost when the terminal switches to raw mode.
    prompt: 'to continue: ',
  });
}

test('confirm-down warns, and continues once the node name is typed', async () => {
  const { socketPath, cluster } = await serve({ cluster: memoryCluster(wounded()) });
  cluster.outcome = () => ({ code: 'SUCCESS', message: 'node2 is recorded as down', owner: null });
  const { code, stdout } = await atTerminal(socketPath, 'confirm-down node2', 'node2\n');
  expect(stdout).toContain('Continue only if you have verified that node2 is powered off');
  expect(stdout).toContain('It owns service:db.');
  expect(stdout).toContain('node2 is recorded as down');
  expect(code).toBe(0);
  expect(cluster.received).toMatchObject([{ kind: 'confirm-down', node: 'node2' }]);
});

test.each(['yes\n', 'node1\n', '\n', '\x04'])('confirm-down does nothing on the answer %j', async (typed) => {
  const { socketPath, cluster } = await serve({ cluster: memoryCluster(wounded()) });
  const { code, stdout } = await atTerminal(socketPath, 'confirm-down node2', typed);
  expect(code).toBe(1);
  expect(stdout).toContain('nothing was changed');
  expect(cluster.received).toEqual([]);
});

test('without a terminal, --yes is required', async () => {
  const { socketPath, cluster } = await serve({ cluster: memoryCluster(wounded()) });
  for (const args of [
    ['confirm-down', 'node2'],
    ['fence', 'node2'],
  ]) {
    const { code, stderr } = await runCli('picket', args, { socket: socketPath, input: 'node2\n' });
    expect(code).toBe(2);
    expect(stderr).toContain('--yes');
  }
  expect(cluster.received).toEqual([]);
});

test('the record names the confirming user, even under sudo', async () => {
  const { socketPath, cluster } = await serve({ cluster: memoryCluster(wounded()) });
  const env = { USER: 'root', SUDO_USER: 'erika' };
  await runCli('picket', ['confirm-down', 'node2', '--yes'], { socket: socketPath, env });
  expect(cluster.received).toEqual([{ kind: 'confirm-down', node: 'node2', who: 'erika' }]);
});

test('an unknown node is rejected with the list of nodes', async () => {
  const { socketPath, cluster } = await serve();
  const { code, stderr } = await runCli('picket', ['fence', 'nod2', '--yes'], { socket: socketPath });
  expect(code).toBe(1);
  expect(stderr).toBe('picket: unknown node nod2. The cluster nodes are node1, node2\n');
  expect(cluster.received).toEqual([]);
});

test('fence reboots the node unless --off is given', async () => {
  const { socketPath, cluster } = await serve();
  await runCli('picket', ['fence', 'node2', '--yes'], { socket: socketPath });
  await runCli('picket', ['fence', 'node2', '--yes', '--off'], { socket: socketPath });
  expect(cluster.received).toEqual([
    { kind: 'fence', node: 'node2', action: 'reboot' },
    { kind: 'fence', node: 'node2', action: 'off' },
  ]);
});

test('fence --test does not prompt, prints every fence path, and fails if one of them fails', async () => {
  const cluster = memoryCluster(healthy());
  const about = { method: 'ipmi', device: 'ipmi_n02', right: 'yes', belongs: 'yes' } as const;
  const good = 'power is on; power control allowed (OPERATOR); belongs to node2 (same GUID)';
  cluster.testResult = {
    code: 'FAIL',
    message: '1 of 2 paths to fence node2 failed the test',
    owner: null,
    paths: [
      { ...about, from: 'node1', ok: true, result: good, ms: 212 },
      { ...about, from: 'node3', ok: false, result: 'Connection timed out', ms: 20_100 },
    ],
  };
  const { socketPath } = await serve({ cluster });
  const env = { USER: 'erika' };
  const { code, stdout } = await runCli('picket', ['fence', 'node2', '--test'], { socket: socketPath, env });
  expect(code).toBe(1);
  await expect(stdout).toMatchFileSnapshot('golden/fence-test.txt');
  expect(cluster.received).toMatchObject([{ kind: 'fence-test', node: 'node2' }]);
  cluster.testResult = {
    ...cluster.testResult,
    code: 'SUCCESS',
    paths: cluster.testResult.paths.slice(0, 1),
  };
  const json = await runCli('picket', ['fence', 'node2', '--test', '--json'], { socket: socketPath, env });
  expect(json.code).toBe(0);
  expect(JSON.parse(json.stdout)).toEqual({ ok: true, ...cluster.testResult });
});

test('fence --test reports why it could not run', async () => {
  const { socketPath } = await serve({ cluster: memoryCluster(healthy()) });
  const { code, stderr } = await runCli('picket', ['fence', 'node1', '--test'], { socket: socketPath });
  expect(code).toBe(1);
  expect(stderr).toContain('node1 has no fence method in cluster.xml');
});

test.each(['--off', '--reboot'])(
  'fence --test with %s is rejected before any request is sent',
  async (option) => {
    const cluster = memoryCluster(healthy());
    const { socketPath } = await serve({ cluster });
    const { code } = await runCli('picket', ['fence', 'node2', '--yes', '--test', option], {
      socket: socketPath,
    });
    expect(code).toBe(2);
    expect(cluster.received).toEqual([]);
  },
);
