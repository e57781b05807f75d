/** Runs the real `picket` executable against a control socket. */
import { expect, test } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy, NOW, reporting, service, worded, wounded } from '#test/api/sample-status.ts';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

test('status shows waits and problems first', async () => {
  const { socketPath } = await serve({ cluster: memoryCluster(wounded()) });
  const { code, stdout, stderr } = await runCli('picket', ['status'], { socket: socketPath });
  expect(stderr).toBe('');
  expect(code).toBe(0);
  await expect(stdout).toMatchFileSnapshot('golden/status-wounded.txt');
  const at = (text: string): number => stdout.indexOf(text);
  expect(at('node2 is lost')).toBeGreaterThan(0);
  expect(at('picket confirm-down node2')).toBeLessThan(at('Nodes'));
  expect(at('service:old')).toBeLessThan(at('service:web'));
  expect(stdout).toMatch(/service:db +owner lost +node2/);
});

test('status of a healthy cluster has no colors in a pipe', async () => {
  const { socketPath } = await serve();
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath });
  await expect(stdout).toMatchFileSnapshot('golden/status-healthy.txt');
  expect(stdout).not.toContain('\x1b');
});

test('status shows which resources of a running service are down, and why', async () => {
  const partial = [
    { resource: 'ip:10.0.0.80', state: 'stopped', why: 'no carrier' },
    { resource: 'script:stats', state: 'may-run', why: 'its stop timed out' },
  ] as const;
  const services = [service('service:well'), service('service:web', { partial })];
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ services })) });
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath, env: { COLUMNS: '200' } });
  expect(stdout).toMatch(
    /service:web +started \[partial\] +node1 .*ip:10.0.0.80 is stopped \(no carrier\), script:stats may still be running \(its stop timed out\)\n/,
  );
  // Services that need attention come first.
  expect(stdout.indexOf('service:web')).toBeLessThan(stdout.indexOf('service:well'));
});

test('status shows migration progress and failed migrations', async () => {
  const migration = { to: 'node2', by: 'operator', since: NOW, percent: 43.9, words: '1 GiB left' } as const;
  const services = [
    service('vm:a', { state: 'migrating', why: 'operator: migrate', migration }),
    service('vm:b', { notTo: [{ node: 'node2', at: NOW, why: 'no route to host' }] }),
  ];
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ services })) });
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath, env: { COLUMNS: '200' } });
  expect(stdout).toMatch(/vm:a +migrating +node1 > node2 .*43 %, 1 GiB left; operator: migrate\n/);
  expect(stdout).toMatch(/vm:b +started +node1 .*could not migrate to node2: no route to host\n/);
});

test('status wraps long reasons at the width of the terminal', async () => {
  const { socketPath } = await serve({ cluster: memoryCluster(wounded()) });
  const { stdout } = await runCli('picket', ['status', '--all'], {
    socket: socketPath,
    env: { COLUMNS: '100' },
  });
  await expect(stdout).toMatchFileSnapshot('golden/status-100-columns.txt');
  for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(100);
});

test('agent output cannot inject terminal escape sequences', async () => {
  const evil = healthy({
    services: [service('service:x', { state: 'failed', why: 'bad\x1b[2Jthing\nsecond' })],
  });
  const { socketPath } = await serve({ cluster: memoryCluster(evil) });
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath });
  expect(stdout).not.toContain('\x1b');
  expect(stdout).toContain('bad [2Jthing second');

  const { socketPath: refusing, cluster } = await serve();
  cluster.outcome = () => ({ code: 'FAIL', message: 'ended: \x1b[2J\u202efdp.exe', owner: null });
  const refused = await runCli('picket', ['enable', 'service:web'], { socket: refusing });
  expect(refused.stderr).toBe('picket: service:web: ended: \\u001b[2J\\u202efdp.exe\n');
});

test('status --json is the whole document', async () => {
  const { socketPath } = await serve();
  const { stdout } = await runCli('picket', ['status', '--json', '--socket', socketPath]);
  expect(JSON.parse(stdout)).toEqual(healthy());
});

test('status --watch refreshes with new data', async () => {
  const { socketPath, cluster } = await serve();
  const { stdout } = await runCli('picket', ['status', '--watch'], {
    socket: socketPath,
    enough: (text) => {
      if (text.includes('Services'))
        cluster.document = healthy(reporting(worded('config.behind', 'something new')));
      return text.includes('something new');
    },
  });
  expect(stdout).toContain('something new');
});

test('status --all shows a thousand services', async () => {
  const services = Array.from({ length: 1000 }, (_, index) =>
    service(
      `service:s${String(index).padStart(4, '0')}`,
      index === 700 ? { state: 'failed', why: 'broken' } : {},
    ),
  );
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ services })) });
  const { stdout } = await runCli('picket', ['status', '--all'], { socket: socketPath });
  const lines = stdout.split('\n').filter((line) => /^ {2}service:s\d{4}/.test(line));
  expect(lines).toHaveLength(1000);
  expect(lines[0]).toContain('service:s0700');
  expect(stdout).toContain('Services: 999 started, 1 failed');
});

test('a command is sent with all its arguments, and shows its progress and result', async () => {
  const { socketPath, cluster } = await serve();
  const event = (id: string, message: string): Omit<ClusterEvent, 'sequence'> => ({
    at: 1,
    name: 'service.started',
    service: id,
    message,
  });
  cluster.outcome = async () => {
    cluster.emit(event('service:other', 'not of interest'));
    cluster.emit(event('service:web', 'service:web: fs started'));
    // The stream and the response use separate connections, so the response is delayed until the events are sent.
    await new Promise((resolve) => setImmediate(resolve));
    return { code: 'SUCCESS', message: 'service:web is now running on node2', owner: 'node2' };
  };
  const { code, stdout, stderr } = await runCli('picket', ['relocate', 'web', 'node2'], {
    socket: socketPath,
  });
  expect(cluster.received).toEqual([
    { kind: 'service', verb: 'relocate', service: 'service:web', node: 'node2', who: expect.any(String) },
  ]);
  expect(stdout).toBe('service:web is now running on node2\n');
  expect(stderr).not.toContain('not of interest');
  expect(code).toBe(0);
});

test('the cleanup on the source node is not shown after a migration', async () => {
  const { socketPath, cluster } = await serve();
  cluster.outcome = async () => {
    const about = { at: 1, service: 'vm:web' };
    cluster.emit({ ...about, name: 'service.started', message: 'vm:web is started on node2' });
    cluster.emit({ ...about, name: 'resource.stopping', message: 'stop of vm:web on node1' });
    await new Promise((resolve) => setImmediate(resolve));
    return { code: 'SUCCESS', message: 'vm:web is now running on node2', owner: 'node2' };
  };
  const { stderr } = await runCli('picket', ['migrate', 'vm:web', 'node2'], { socket: socketPath });
  expect(stderr).not.toContain('stop of vm:web');
});

test('a refused command exits with 1 and prints the reason on one line', async () => {
  const { socketPath, cluster } = await serve();
  cluster.outcome = () => ({
    code: 'FROZEN',
    message: 'it is frozen; picket thaw service:web first',
    owner: 'node1',
  });
  const text = await runCli('picket', ['restart', 'service:web'], { socket: socketPath });
  expect(text).toEqual({
    code: 1,
    stdout: '',
    stderr: 'picket: service:web: it is frozen; picket thaw service:web first\n',
  });
  const json = await runCli('picket', ['restart', 'service:web', '--json'], { socket: socketPath });
  expect(json.code).toBe(1);
  expect(JSON.parse(json.stdout)).toEqual({
    code: 'FROZEN',
    message: 'it is frozen; picket thaw service:web first',
    owner: 'node1',
  });
});

test('enabling a running service succeeds', async () => {
  const { socketPath, cluster } = await serve();
  cluster.outcome = () => ({
    code: 'RUN',
    message: 'service:web is already running on node1',
    owner: 'node1',
  });
  expect(await runCli('picket', ['enable', 'web'], { socket: socketPath })).toMatchObject({ code: 0 });
});

test.each(['repair', 'convalesce'])('%s starts the stopped resources of a running service', async (verb) => {
  const { socketPath, cluster } = await serve();
  expect(await runCli('picket', [verb, 'web'], { socket: socketPath })).toMatchObject({ code: 0 });
  expect(cluster.received).toMatchObject([{ verb: 'convalesce', service: 'service:web' }]);
});

test('reload shows the errors in the new file', async () => {
  const { socketPath, cluster } = await serve();
  expect(await runCli('picket', ['reload'], { socket: socketPath })).toMatchObject({
    code: 0,
    stdout: 'version 10 is active\n',
  });
  expect(await runCli('picket', ['reload', '--no-wait'], { socket: socketPath })).toMatchObject({ code: 0 });
  expect(cluster.received).toEqual([true, false].map((wait) => ({ kind: 'reload', wait })));
  cluster.reloadResult = {
    ok: false,
    message: 'cluster.xml has 1 error',
    problems: ['cluster.xml:4:24: error: no'],
  };
  expect(await runCli('picket', ['reload'], { socket: socketPath })).toEqual({
    code: 1,
    stdout: '',
    stderr: 'cluster.xml:4:24: error: no\npicket: cluster.xml has 1 error\n',
  });
});

test('without a daemon, commands print one line with the remedy and exit with 1, also with --json', async () => {
  const socket = `${await tempDirectory()}/control.sock`;
  const line = `picketd is not running on this host (cannot connect to ${socket}). Start it with systemctl start picket; if it exits again, check journalctl -u picket`;
  for (const args of [
    ['status'],
    ['enable', 'web'],
    ['events', '--follow'],
    ['fence', 'node2', '--yes'],
    ['reload'],
  ]) {
    expect(await runCli('picket', args, { socket })).toEqual({
      code: 1,
      stdout: '',
      stderr: `picket: ${line}\n`,
    });
  }
  const json = await runCli('picket', ['status', '--json'], { socket });
  expect(json.code).toBe(1);
  expect(JSON.parse(json.stdout)).toEqual({ ok: false, kind: 'no-daemon', error: line });
});

test('an invalid socket path is reported without a stack trace', async () => {
  for (const socket of ['/etc/passwd', '/nowhere/at/all', `/tmp/${'x'.repeat(300)}`, '/']) {
    const { code, stderr } = await runCli('picket', ['status'], { socket });
    expect(code).toBe(1);
    expect(stderr.trimEnd().split('\n')).toHaveLength(1);
    expect(stderr).toContain(socket);
  }
});

test.each([
  [['status', '--josn']],
  [['explode']],
  [['enable']],
  [['restart', 'web', 'node2']],
  [['events', '--after', 'x']],
  [['fence', 'node2', '--off', '--reboot']],
  [[]],
])('usage error %j exits with 2 and prints to standard error', async (args) => {
  const { code, stdout, stderr } = await runCli('picket', args, { socket: '/nowhere' });
  expect(code).toBe(2);
  expect(stdout).toBe('');
  expect(stderr).not.toBe('');
  expect(stderr).not.toContain('    at ');
});

test.each(
  ['status', 'enable', 'disable', 'restart', 'relocate', 'repair', 'freeze', 'thaw'].concat([
    'fence',
    'confirm-down',
    'events',
    'reload',
    'check',
    'keygen',
  ]),
)('%s --help has an example', async (name) => {
  const { code, stdout } = await runCli('picket', [name, '--help']);
  expect(code).toBe(0);
  expect(stdout).toMatch(new RegExp(`Examples?:\\n  picket ${name}`));
  expect(stdout).toContain('--json');
});

test('a closed output pipe is not an error', async () => {
  const services = Array.from({ length: 5000 }, (_, index) => service(`service:s${index}`));
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ services })) });
  const command = `"${process.cwd()}/bin/picket" status --all | head -1; exit 0`;
  const { stdout, stderr } = await runCli('/bin/sh', ['-c', command], { socket: socketPath });
  expect(stdout).toBe('Cluster an-cluster: quorate, coordinator node1, view 7\n');
  expect(stderr).toBe('');
});

test('fences shows each fence in full, newest first, optionally for one node', async () => {
  const document = healthy({
    fences: [
      ...wounded().fences,
      {
        id: '2-1',
        node: 'node1',
        state: 'fenced',
        by: 'node2',
        method: 'pdu',
        device: 'pdu-a',
        why: 'requested by an operator',
        asked: true,
        agentMs: 900,
        began: NOW - 86_400_000,
        ended: NOW - 86_400_000 + 14_200,
        attempts: 1,
        lastError: 'ipmi/ipmi_n01: no answer',
        evidence: 'status read off twice on pdu-a',
      },
    ],
  });
  const { socketPath } = await serve({ cluster: memoryCluster(document) });
  const all = await runCli('picket', ['fences'], { socket: socketPath });
  await expect(all.stdout).toMatchFileSnapshot('golden/fences.txt');
  const one = await runCli('picket', ['fences', 'node1', '--json'], { socket: socketPath });
  expect(JSON.parse(one.stdout)).toEqual([document.fences[1]]);
  const none = await runCli('picket', ['fences', 'node9'], { socket: socketPath });
  expect(none.code).toBe(1);
  expect(none.stderr).toContain('unknown node node9. The cluster nodes are node1, node2');
});

test.each<readonly [program: 'picket' | 'fence_node', args: readonly string[], reports: object]>([
  ['picket', ['relocate', 'web', 'Node2'], { kind: 'service', verb: 'relocate', node: 'node2' }],
  ['picket', ['standby', 'NODE2'], { kind: 'restrict', verb: 'standby', node: 'node2' }],
  ['picket', ['online', 'NODE2'], { kind: 'restrict', verb: 'online', node: 'node2' }],
  ['picket', ['reboot', 'Node2', '--no-wait'], { kind: 'restrict', verb: 'reboot', node: 'node2' }],
  ['picket', ['fence', 'Node2', '--yes'], { kind: 'fence', node: 'node2' }],
  ['picket', ['fence', 'Node2', '--test'], { kind: 'fence-test', node: 'node2' }],
  ['picket', ['confirm-down', 'Node2', '--yes'], { kind: 'confirm-down', node: 'node2' }],
  ['fence_node', ['Node2'], { kind: 'fence', node: 'node2' }],
])('%s %j ignores the case of the node name', async (program, args, reports) => {
  const cluster = memoryCluster(healthy());
  const { socketPath } = await serve({ cluster });
  await runCli(program, [...args], { socket: socketPath });
  expect(cluster.received).toEqual([expect.objectContaining(reports)]);
});
