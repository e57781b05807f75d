/** `picket standby|online|lock|unlock|maintenance`: the requests, their output, and their effect on the status. */
import { spawn } from 'node:child_process';
import { expect, test } from 'vitest';
import { condition } from '#src/conditions/full-catalog.ts';
import { healthy, NOW, node, reporting } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { BIN, runCli } from './run-cli.ts';

const ENV = { SUDO_USER: 'erika' };

const WORDS: readonly (readonly [args: string, reports: object])[] = [
  ['standby node2', { verb: 'standby', node: 'node2', wait: false, stop: false }],
  ['standby node2 --wait --stop -q', { verb: 'standby', node: 'node2', wait: true, stop: true }],
  ['online node2', { verb: 'online', node: 'node2' }],
  ['lock', { verb: 'lock' }],
  ['unlock', { verb: 'unlock' }],
  ['maintenance on', { verb: 'maintenance-on' }],
  ['maintenance off', { verb: 'maintenance-off' }],
];

test.each(WORDS)('picket %s sends the name of the requesting user', async (args, reports) => {
  const { socketPath, cluster } = await serve();
  cluster.outcome = () => ({ code: 'SUCCESS', message: 'it is done', owner: null });
  const ran = await runCli('picket', args.split(' '), { socket: socketPath, env: ENV });
  expect(ran).toMatchObject({ code: 0, stderr: '' });
  expect(ran.stdout).toMatch(/^\S+: it is done\n$/);
  expect(cluster.received).toEqual([{ kind: 'restrict', who: 'erika', ...reports }]);
});

test('a service that cannot be moved is reported with exit code 1, also with --json', async () => {
  const { socketPath, cluster } = await serve();
  const message = 'node2 is in standby; service:a stays (no other node can take it: node1: not a member)';
  cluster.outcome = () => ({ code: 'FAIL', message, owner: null });
  const args = ['standby', 'node2', '--wait'];
  const text = await runCli('picket', args, { socket: socketPath });
  expect(text).toEqual({ code: 1, stdout: '', stderr: `picket: ${message}\n` });
  const json = await runCli('picket', [...args, '--json'], { socket: socketPath });
  expect(JSON.parse(json.stdout)).toEqual({ code: 'FAIL', message, owner: null });
  expect(json.code).toBe(1);
});

test.each(['maintenance', 'maintenance maybe', 'standby', 'online'])(
  'picket %s is a usage error',
  async (args) => {
    expect((await runCli('picket', args.split(' '), { socket: '/nowhere' })).code).toBe(2);
  },
);

test('standby --wait prints only the result on standard output', async () => {
  const { socketPath, cluster } = await serve();
  cluster.outcome = async () => {
    const message = 'service:a is stopping on node2: node2 is in standby';
    cluster.emit({ at: NOW, name: 'service.stopping', service: 'service:a', node: 'node2', message });
    await new Promise((resolve) => setImmediate(resolve));
    return { code: 'SUCCESS', message: 'node2 is in standby and empty', owner: null };
  };
  const ran = await runCli('picket', ['standby', 'node2', '--wait'], { socket: socketPath });
  expect(ran.stdout).toBe('node2 is in standby and empty\n');
});

test('Ctrl-C stops waiting and reports that the operation continues', async () => {
  const { socketPath, cluster } = await serve();
  const asked = Promise.withResolvers<void>();
  let done = false;
  const end = Promise.withResolvers<void>();
  cluster.outcome = async () => {
    asked.resolve();
    await end.promise;
    done = true;
    return { code: 'SUCCESS', message: 'done', owner: 'node1' };
  };
  const child = spawn(`${BIN}/picket`, ['restart', 'web'], {
    env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin', PICKET_SOCKET: socketPath },
  });
  let stderr = '';
  child.stderr.on('data', (data) => {
    stderr += data;
  });
  const closed = new Promise<number | null>((resolve) => child.on('close', resolve));
  await asked.promise;
  child.kill('SIGINT');
  expect(await closed).toBe(130);
  expect(stderr).toBe('Interrupted. The operation continues in the background; see picket status\n');
  end.resolve();
  await new Promise((resolve) => setImmediate(resolve));
  expect(done).toBe(true);
});

test('status and clustat show the active restrictions', async () => {
  const { socketPath, cluster } = await serve();
  const directive = { who: 'erika', since: NOW - 60_000 };
  const { view } = healthy();
  cluster.document = healthy({
    view: view && {
      ...view,
      mayStart: false,
      reason: 'the cluster is in maintenance by erika: picket maintenance off',
    },
    nodes: [node(1), node(2, { standby: directive })],
    locked: directive,
    maintenance: directive,
    ...reporting(condition('cluster.locked', directive)),
  });
  const status = (await runCli('picket', ['status'], { socket: socketPath })).stdout;
  expect(status).toContain(
    'MAINTENANCE, LOCKED\nservice starts are blocked: the cluster is in maintenance by erika',
  );
  expect(status).toMatch(/node2 +member: put in standby by erika \(to end it: picket online node2\)/);
  expect(status).toContain('no redundancy: node2 in standby (requested by erika) since 02:12:20');
  expect(status).toContain('Fix:    run: picket unlock');
  const clustat = (await runCli('clustat', [], { socket: socketPath })).stdout;
  expect(clustat).toContain('    2 Online, rgmanager, Standby\n');
  expect(clustat).toContain('    1 Online, Local, rgmanager\n');
  const xml = (await runCli('clustat', ['-x'], { socket: socketPath })).stdout;
  expect(xml).toContain('nodeid="0x00000002" standby="1"/>');
});

test('a rebalance executes the possible moves, and exits with 1 if others are prevented', async () => {
  const { socketPath, cluster } = await serve();
  const moves = [{ service: 'vm:b', action: 'migrate', from: 'node1', to: 'node2', why: '' }];
  const prevented = 'Cannot migrate vm:a: no route';
  cluster.outcome = ({ kind }) => ({
    code: 'SUCCESS',
    message: 'Migrated 1 guest',
    owner: null,
    ...(kind === 'rebalance-plan' && { moves, prevented }),
  });
  const ran = await runCli('picket', ['rebalance', '--yes', '-q'], { socket: socketPath });
  expect(ran).toEqual({ code: 1, stdout: '', stderr: `picket: Migrated 1 guest. ${prevented}\n` });
  expect(cluster.received.at(-1)).toMatchObject({ kind: 'rebalance', moves: [{ service: 'vm:b' }] });
});
