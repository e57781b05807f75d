/** `picket events`: the event history, and the timeline of one failover. */
import { expect, test } from 'vitest';
import { healthy, NOW, wounded } from '#test/api/sample-status.ts';
import { type Served, serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

async function withHistory(): Promise<Served> {
  const served = await serve();
  const { cluster } = served;
  cluster.emit({ at: NOW - 60_000, name: 'peer.up', node: 'node2', message: 'node2 is up on bcn' });
  cluster.emit({
    at: NOW,
    name: 'peer.dead',
    node: 'node2',
    failover: 'f1',
    message: 'no heartbeat for 10 s',
  });
  cluster.emit({
    at: NOW + 1_520,
    name: 'fence.succeeded',
    node: 'node2',
    failover: 'f1',
    message: 'node2 is off',
  });
  return served;
}

test('each event is one line with its time', async () => {
  const { socketPath } = await withHistory();
  const { stdout, code } = await runCli('picket', ['events'], { socket: socketPath });
  expect(code).toBe(0);
  expect(stdout.split('\n')).toEqual([
    '2026-11-21 02:12:20.000 +00:00  peer.up            node2 is up on bcn',
    '2026-11-21 02:13:20.000 +00:00  peer.dead          no heartbeat for 10 s',
    '2026-11-21 02:13:21.520 +00:00  fence.succeeded    node2 is off',
    '',
  ]);
});

test('a failover is shown with times relative to its start', async () => {
  const { socketPath } = await withHistory();
  const { stdout } = await runCli('picket', ['events', '--failover', 'f1'], { socket: socketPath });
  expect(stdout.split('\n')).toEqual([
    '+   0.000 s  peer.dead          no heartbeat for 10 s',
    '+   1.520 s  fence.succeeded    node2 is off',
    '',
  ]);
  const none = await runCli('picket', ['events', '--failover', 'f9'], { socket: socketPath });
  expect(none).toMatchObject({ code: 1, stdout: '' });
  expect(none.stderr).toContain('no stored events belong to failover f9');
});

test('without an ID, the most recent failover is shown with its time', async () => {
  const served = await withHistory();
  const { socketPath, cluster } = served;
  const ask = (...more: readonly string[]) =>
    runCli('picket', ['events', '--failover', ...more], { socket: socketPath });
  const none = await ask();
  expect(none).toMatchObject({ code: 1, stdout: '' });
  expect(none.stderr).toBe('picket: node1 has no record of a failover\n');
  const [fence] = wounded().fences;
  if (fence !== undefined) cluster.document = healthy({ fences: [{ ...fence, node: 'node1', by: 'node2' }] });
  expect((await ask()).stderr).toBe('picket: node1 has no record of a failover. Run this command on node2\n');

  const about = { node: 'node2', failover: '9-2' };
  cluster.emit({ ...about, at: NOW + 60_000, name: 'peer.dead', message: 'node2 is dead' });
  cluster.emit({ ...about, at: NOW + 60_010, name: 'node.lost', message: 'node2 is lost' });
  cluster.emit({ at: NOW + 60_020, name: 'service.started', failover: 'f1', message: 'a late one' });
  expect((await ask()).stdout.split('\n')).toEqual([
    'failover 9-2, 2026-11-21 02:14:20.000 +00:00',
    '+   0.000 s  peer.dead          node2 is dead',
    '+   0.010 s  node.lost          node2 is lost',
    '',
  ]);
  const objects = (await ask('--json')).stdout.trim().split('\n');
  expect(objects.map((text) => (JSON.parse(text) as { name: string }).name)).toEqual([
    'peer.dead',
    'node.lost',
  ]);
});

test('--json prints one object per line, and --after omits earlier events', async () => {
  const { socketPath } = await withHistory();
  const { stdout } = await runCli('picket', ['events', '--json', '--after', '2'], { socket: socketPath });
  expect(JSON.parse(stdout)).toMatchObject({ sequence: 3, name: 'fence.succeeded' });
});

test('--follow prints new events, and reports when the daemon closes the stream', async () => {
  const { socketPath, cluster, server } = await withHistory();
  let emitted = false;
  let closing: Promise<void> = Promise.resolve();
  const { code, stdout, stderr } = await runCli('picket', ['events', '--follow'], {
    socket: socketPath,
    enough: (text) => {
      if (!emitted) {
        emitted = true;
        cluster.emit({ at: NOW, name: 'view.active', message: 'something new' });
      }
      if (text.includes('something new')) closing = server.close();
      return false;
    },
  });
  await closing;
  expect(stdout).toContain('peer.up');
  expect(stdout).toContain('something new');
  expect(code).toBe(1);
  expect(stderr).toBe(`picket: picketd closed the event stream at ${socketPath}\n`);
});

test('--service, --since and --until select events, also with --json and --follow', async () => {
  const { socketPath, cluster } = await withHistory();
  const about = { service: 'vm:gone', node: 'node1' };
  const emit = (seconds: number, name: 'service.starting' | 'service.started'): void => {
    const cause = `step ${seconds}`;
    cluster.emit({
      ...about,
      at: NOW + seconds * 1_000,
      name,
      message: `vm:gone: ${cause}`,
      parts: { cause },
    });
  };
  emit(10, 'service.starting');
  emit(12, 'service.started');
  const json = await runCli(
    'picket',
    ['events', '--json', '--service', 'gone', '-U', '2026-11-21 02:13:31'],
    {
      socket: socketPath,
    },
  );
  expect(JSON.parse(json.stdout)).toMatchObject({ name: 'service.starting' });

  emit(20, 'service.starting');
  const { stdout } = await runCli(
    'picket',
    ['events', '-f', '--service', 'gone', '-S', '2026-11-21 02:13:35'],
    {
      socket: socketPath,
      enough(text) {
        if (text.split('\n').length === 2) emit(23, 'service.started');
        return text.includes('started on');
      },
    },
  );
  expect(stdout.split('\n').map((line) => line.slice(32))).toEqual([
    'service.starting   vm:gone: step 20',
    'service.started    vm:gone started on node1 in 3.0 s: step 20',
    '',
  ]);
});

test('--service reports the period before the last start of the daemon', async () => {
  const { socketPath, cluster } = await withHistory();
  cluster.emit({ at: NOW + 60_000, name: 'service.started', service: 'vm:db', message: 'vm:db is started' });
  cluster.document = healthy({ eventsAfter: 3 });
  const hint = async (...more: readonly string[]): Promise<string> =>
    (await runCli('picket', ['events', '--service', 'vm:db', ...more], { socket: socketPath })).stderr;
  expect(await hint()).toMatch(/^node1 recorded no events from .*02:13:21 to .*02:14:20, .* another node/);
  expect(await hint('--json')).toBe('');
  expect(await hint('--since', '2026-11-21 02:15')).toBe('');
});
