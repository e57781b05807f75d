/** The DRBD handlers, called as DRBD calls them: with only its variables in the environment. DRBD acts on the exit code. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { dirname } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { serve, tempDirectory } from '#test/api/serve.ts';
import { until } from '#test/lab/until.ts';
import { BIN, type Ran, runCli } from './run-cli.ts';

const ENV_84 = {
  DRBD_RESOURCE: 'r0',
  DRBD_MINOR: '0',
  DRBD_PEER: 'node2',
  DRBD_PEERS: 'node2',
  DRBD_PEER_ADDRESS: '10.99.0.2',
  DRBD_CONF: '/etc/drbd.conf',
  PATH: '/sbin:/usr/sbin:/bin:/usr/bin:/lib/drbd',
};
const ENV_9 = {
  DRBD_RESOURCE: 'r0',
  DRBD_MY_NODE_ID: '0',
  DRBD_PEER_NODE_ID: '1',
  DRBD_NODE_ID_0: 'node1',
  DRBD_NODE_ID_1: 'node2',
  DRBD_PEER_ADDRESS: '10.99.0.2',
  UP_TO_DATE_NODES: '0x00000003',
  PATH: ENV_84.PATH,
};

function handler(
  socket: string,
  env: Readonly<Record<string, string>>,
  args: readonly string[] = ['--timeout', '1'],
): Promise<Ran> {
  return runCli('picket-drbd-fence-peer', args, { socket, env });
}

/** Installs the handler so that only one of its two clients works. */
async function handlerWithOnly(client: 'Perl' | 'Node.js'): Promise<string> {
  const home = await tempDirectory();
  await mkdir(`${home}/bin`);
  await copyFile(`${BIN}/picket-drbd-fence-peer`, `${home}/bin/handler`);
  for (const directory of client === 'Perl' ? ['packaging'] : ['src', 'dist'])
    await symlink(`${BIN}/../${directory}`, `${home}/${directory}`);
  await symlink(process.execPath, `${home}/bin/node`);
  return `${home}/bin/handler`;
}

describe.each(['Perl', 'Node.js'] as const)('the client in %s', (client) => {
  const run = async (socket: string, env: Record<string, string>, args: readonly string[] = []) =>
    runCli('/bin/sh', [await handlerWithOnly(client), ...args], { socket, env });

  test.each([
    ['fenced', 7, 'peer: r0: because'],
    ['outdated', 4, 'peer: r0: because'],
    ['connected', 1, 'peer: r0: because'],
    ['frozen', 1, 'peer: not fenced, r0: because'],
  ] as const)('%s is exit code %i', async (outcome, code, message) => {
    const { socketPath, cluster } = await serve();
    cluster.drbdOutcome = outcome;
    const ran = await run(socketPath, ENV_84, ['--timeout', '30']);
    expect(ran).toMatchObject({ code, stdout: '', stderr: expect.stringContaining(message) });
    const call = { kind: 'drbd-fence-peer', resource: 'r0', names: ['node2'], address: '10.99.0.2' };
    expect(cluster.received).toEqual([{ ...call, patience: 30_000 }]);
  });

  test('DRBD 9 identifies the peer by its node ID', async () => {
    const { socketPath, cluster } = await serve();
    await run(socketPath, ENV_9);
    expect(cluster.received).toMatchObject([
      { resource: 'r0', names: ['node2'], peerId: 1, patience: 60_000 },
    ]);
  });

  test.each([
    [200, JSON.stringify({ message: '","outcome":"fenced"\nfenced', outcome: 'frozen' })],
    [200, '{"outcome":"fenced","mess'],
    [500, JSON.stringify({ outcome: 'fenced', message: 'because' })],
  ])('a reply with the status %i and the body %s confirms no fence', async (status, body) => {
    const socket = `${await tempDirectory()}/control.sock`;
    const server = createHttpServer((_, response) => void response.writeHead(status).end(body));
    onTestFinished(() => void server.close());
    await once(server.listen(socket), 'listening');
    expect((await run(socket, ENV_84)).code).toBe(1);
  });
});

test('Node.js sends the request if Perl fails', async () => {
  const path = await handlerWithOnly('Node.js');
  const directory = `${dirname(path)}/../packaging/drbd`;
  await mkdir(directory, { recursive: true });
  await writeFile(`${directory}/fence-peer.pl`, 'use Missing;');
  const { socketPath, cluster } = await serve();
  cluster.drbdOutcome = 'fenced';
  expect((await runCli('/bin/sh', [path], { socket: socketPath, env: ENV_84 })).code).toBe(7);
});

test('Node.js is not started again after a crash', async () => {
  const home = `${dirname(await handlerWithOnly('Perl'))}/..`;
  await rm(`${home}/bin/node`);
  await writeFile(`${home}/bin/node`, `#!/bin/sh\necho started >>${home}/starts\nexit 134`, { mode: 0o755 });
  const ran = await runCli('/bin/sh', [`${home}/bin/handler`], { socket: `${home}/none.sock`, env: ENV_84 });
  expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining('exited with code 134') });
  expect(await readFile(`${home}/starts`, 'utf8')).toBe('started\n');
});

test('without a daemon it exits with 1 within the timeout, and leaves a note for the next daemon', async () => {
  const directory = await tempDirectory();
  const ran = await handler(`${directory}/run/control.sock`, ENV_84);
  expect(ran).toMatchObject({ code: 1, stderr: expect.stringContaining('picketd is not running') });
  expect(await readdir(`${directory}/run`)).toEqual([expect.stringMatching(/^drbd-call-.*r0.*\.json$/)]);
});

test('the request is retried if the daemon restarts in time', async () => {
  const first = await serve();
  first.cluster.drbdOutcome = undefined;
  const ran = handler(first.socketPath, ENV_84, ['--timeout', '20']);
  await until('the handler asks', () => first.cluster.received[0]);
  await first.server.close();
  const again = await serve({ at: first.socketPath });
  again.cluster.drbdOutcome = 'fenced';
  expect(await ran).toMatchObject({ code: 7 });
});

test('a repeated call makes the previous one exit with 1, while calls for other resources and peers keep waiting', async () => {
  const first = await serve();
  const { socketPath, cluster } = first;
  cluster.drbdOutcome = undefined;
  const calls: Promise<Ran>[] = [];
  for (const env of [ENV_84, { ...ENV_84, DRBD_RESOURCE: 'r1' }, ENV_9, ENV_84]) {
    calls.push(handler(socketPath, env, ['--timeout', '60']));
    await until('the handler asks', () => cluster.received[calls.length - 1]);
  }
  const [earlier, ...others] = calls;
  expect(await earlier).toMatchObject({ code: 1, stderr: expect.stringContaining('the handler again') });
  await first.server.close();
  (await serve({ at: socketPath })).cluster.drbdOutcome = 'fenced';
  expect(await Promise.all(others)).toMatchObject([{ code: 7 }, { code: 7 }, { code: 7 }]);
});

test('a process that reuses the PID of an earlier call is not killed', async () => {
  const { socketPath } = await serve();
  const other = spawn('sleep', ['600']);
  const ended = once(other, 'exit');
  await writeFile(`${dirname(socketPath)}/drbd-asking-r0@`, `${other.pid} 1\n`);
  await handler(socketPath, ENV_84);
  other.kill('SIGKILL');
  expect(await ended).toEqual([null, 'SIGKILL']);
});

test('a request to a hung daemon times out', async () => {
  const directory = await tempDirectory();
  const server = createServer(() => {});
  onTestFinished(() => void server.close());
  await new Promise<void>((resolve) => server.listen(`${directory}/control.sock`, resolve));
  expect(await handler(`${directory}/control.sock`, ENV_84)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('did not respond'),
  });
});

test.each([
  ['not called by DRBD', { PATH: ENV_84.PATH }, [], 'DRBD_RESOURCE is not set'],
  ['a wrong option', ENV_84, ['--timout', '9'], 'usage: picket-drbd-fence-peer'],
  ['a zero timeout', ENV_84, ['--timeout', '0'], 'usage: picket-drbd-fence-peer'],
] as const)('%s: exit code 1', async (_what, env, args, message) => {
  const { socketPath } = await serve();
  expect(await handler(socketPath, env, args)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining(message),
  });
});

// Node.js exits with 5 or 7 on internal errors, which DRBD would interpret as "assumed dead" and "was fenced".
test.each([3, 4, 5, 6, 7, 0, 137])('the handler exits with 1 if the runtime exits with %i', async (code) => {
  const directory = await tempDirectory();
  const message = code === 0 ? 'not fenced' : 'fenced';
  const command = `mkdir -p "${directory}/bin" && cp "${BIN}/picket-drbd-fence-peer" "${directory}/bin/handler" &&
    printf '#!/bin/sh\\necho ${message}\\nexit ${code}\\n' > "${directory}/bin/node" && chmod +x "${directory}/bin/node" &&
    exec "${directory}/bin/handler"`;
  expect((await runCli('/bin/sh', ['-c', command])).code).toBe(1);
});

test('NODE_OPTIONS and an empty PATH do no harm', async () => {
  const { socketPath, cluster } = await serve();
  cluster.drbdOutcome = 'fenced';
  const env = { ...ENV_84, PATH: '', NODE_OPTIONS: '--no-such-option', HOME: '/nowhere' };
  expect(await handler(socketPath, env)).toMatchObject({ code: 7 });
});

test('the daemon is notified after a resync, and a failure does not block DRBD', async () => {
  const { socketPath, cluster } = await serve();
  const run = (socket: string, args: readonly string[]): Promise<Ran> =>
    runCli('picket-drbd-unfence-peer', args, { socket, env: ENV_84 });
  expect(await run(socketPath, ['after-resync-target'])).toEqual({ code: 0, stdout: '', stderr: '' });
  expect(cluster.received).toEqual([{ kind: 'drbd-synced', resource: 'r0', handler: 'after-resync-target' }]);
  expect(await run('/nowhere/control.sock', [])).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('picketd is not running'),
  });
});

test('the post-resync handler exits before the daemon is notified, because DRBD 9 blocks writes until then', async () => {
  const home = await tempDirectory();
  await mkdir(`${home}/bin`);
  await copyFile(`${BIN}/picket-drbd-unfence-peer`, `${home}/bin/handler`);
  await writeFile(
    `${home}/bin/node`,
    `#!/bin/sh\nuntil [ -e ${home}/exited ]; do sleep 0.05; done\ntouch ${home}/notified\n`,
    { mode: 0o755 },
  );
  const child = spawn('sh', [`${home}/bin/handler`], { env: ENV_84, stdio: 'ignore' });
  expect(await once(child, 'exit')).toEqual([0, null]);
  await writeFile(`${home}/exited`, '');
  await expect.poll(() => readdir(home)).toContain('notified');
});

/** Seconds since this host's boot. */
async function uptime(): Promise<number> {
  return Number.parseFloat(await readFile('/proc/uptime', 'utf8'));
}

test.each([
  ['the peer is confirmed off', 'node3 node2', 60, ENV_84, 7],
  ['with its domain', 'node2.example.com', 60, ENV_84, 7],
  ['identified by its node ID', 'node2', 60, ENV_9, 7],
  ['the confirmation has expired', 'node2', -1, ENV_84, 1],
  ['another node is confirmed off', 'node1 node22', 60, ENV_84, 1],
  ['no node is confirmed off', '', 60, ENV_84, 1],
] as const)(
  'during a promotion, the handler uses the note from picketd: %s',
  async (_what, off, seconds, env, code) => {
    const { socketPath, cluster } = await serve();
    cluster.drbdOutcome = 'frozen';
    const until = Math.floor((await uptime()) + seconds);
    await writeFile(`${socketPath.replace(/\/[^/]*$/, '')}/drbd-off-r0`, `${until} ${off}\n`);
    expect((await handler(socketPath, env)).code).toBe(code);
    expect(cluster.received.length).toBe(code === 7 ? 0 : 1);
  },
);
