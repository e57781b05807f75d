/** When a daemon restarts, its services keep their processes, and the peer waits instead of fencing it. */
import { execFile } from 'node:child_process';
import { access, chmod, mkdir, readFile, unlink, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { generateKey } from '#src/config/new-key.ts';
import { createRandom } from '#src/host/random.ts';
import { BIN } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';
import { createCluster, type Daemon, type TestCluster } from './harness.ts';
import { SERVICES, TOLERANT } from './settings.ts';

const run = promisify(execFile);

async function everything(cluster: TestCluster): Promise<readonly string[]> {
  return [...(await cluster.processes('service:a')), ...(await cluster.processes('service:b'))];
}

test.each(['n1', 'n2'])(
  'picket restart-daemon on %s keeps services running and fences no node',
  async (node) => {
    const cluster = await createCluster({ heartbeat: TOLERANT });
    const [n1, n2] = await cluster.startPair();
    const running = await everything(cluster);
    expect(running).toHaveLength(2);
    const [daemon, other] = node === 'n1' ? [n1, n2] : [n2, n1];
    const before = (await other.status()).view?.epoch ?? 0;
    const past = await daemon.client.events(0);
    const logged = daemon.log().length;
    const { stdout } = await run(`${BIN}/picket`, ['--socket', cluster.socket(node), 'restart-daemon']);
    expect((await daemon.status()).view?.epoch).toBeGreaterThan(before);
    expect(stdout).toBe(
      `picketd on ${node} is restarting; services keep running\n${node} is a member of the cluster\n`,
    );
    await daemon.logged('picketd is ready', logged);
    const isWhole = (status: Awaited<ReturnType<Daemon['status']>>): boolean =>
      (status.view?.epoch ?? 0) > before && status.view?.members.length === 2;
    for (const one of [n1, n2]) await one.statusWhere('a new view of both', isWhole);
    expect(await everything(cluster)).toEqual(running);
    expect(await cluster.powerCommands()).toEqual([]);
    expect((await daemon.client.events(0)).slice(0, past.length)).toEqual(past);
    const events = await other.client.events(0);
    expect(events.filter(({ name }) => /lost|dead|fence\.s/.test(name))).toEqual([]);
    const announced = other.log().find(({ msg }) => msg.startsWith('a peer is restarting its daemon'));
    expect(announced).toBeDefined();
  },
);

test('picket restart-daemon is refused without the right key, and fails if the node does not rejoin in time', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1] = await cluster.startPair();
  const key = await readFile(cluster.key);
  const restart = (): Promise<unknown> =>
    run(`${BIN}/picket`, ['--socket', cluster.socket('n2'), 'restart-daemon', '--timeout', '1s']);
  await unlink(cluster.key);
  await expect(restart()).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('picketd was not restarted'),
  });
  await writeFile(cluster.key, generateKey(createRandom()), { mode: 0o600 });
  await expect(restart()).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('could not communicate with n1'),
  });
  await writeFile(cluster.key, key);
  n1.signal('SIGSTOP');
  await expect(restart()).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringContaining('n2 did not rejoin the cluster within 1s: '),
  });
  n1.signal('SIGCONT');
});

/** Installs a fake systemctl that records its arguments and lists a job of that type, if any, for picket.service. */
async function systemctl(directory: string, type?: string): Promise<Readonly<Record<string, string>>> {
  await mkdir(`${directory}/bin`, { recursive: true });
  const job = type === undefined ? '' : `echo " 4711 picket.service ${type} running"\n`;
  const text = `#!/bin/sh\necho "$@" >> ${directory}/asked\n${job}`;
  await writeFile(`${directory}/bin/systemctl`, text);
  await chmod(`${directory}/bin/systemctl`, 0o755);
  return { PATH: `${directory}/bin:${process.env['PATH']}`, PICKET_UNIT: 'picket.service' };
}

test('systemctl restart: the daemon exits immediately on SIGTERM, and the peer waits beyond deadtime', async () => {
  const cluster = await createCluster();
  const env = await systemctl(cluster.directory, 'restart');
  const [n1, n2] = await cluster.startPair({ env });
  const running = await everything(cluster);
  n2.signal('SIGTERM');
  expect(await n2.ended).toBe(0);
  expect(await readFile(`${cluster.directory}/asked`, 'utf8')).toBe(
    '--no-pager --no-legend --plain --full list-jobs picket.service\n',
  );
  const waiting = await n1.statusWhere('n2 sends no heartbeat for twice deadtime', ({ nodes }) => {
    return (nodes[1]?.links[0]?.silentFor ?? 0) > 8_000;
  });
  expect(waiting.waits.map(({ what }) => what)).toEqual([
    'n2 is restarting its daemon; its services keep running',
  ]);
  expect(waiting.view?.members).toEqual(['n1', 'n2']);
  const again = await cluster.start('n2', { env });
  await again.statusWhere('both are members', ({ view }) => view?.members.length === 2);
  await n1.statusWhere('no waits remain', ({ view, waits }) => {
    return view?.members.length === 2 && waits.length === 0;
  });
  expect(await everything(cluster)).toEqual(running);
  expect(await cluster.powerCommands()).toEqual([]);
  expect((await n1.client.events(0)).map(({ name }) => name)).not.toContain('node.lost');
});

test('systemctl stop: the same signal makes the node leave', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const env = await systemctl(cluster.directory, 'stop');
  const [n1, n2] = await cluster.startPair({ env });
  n2.signal('SIGTERM');
  expect(await n2.ended).toBe(0);
  await n1.event('service.started', { service: 'service:b', node: 'n1' });
  await until('n2 runs nothing', async () => {
    return (await everything(cluster)).every((one) => one.startsWith('n1 ')) ? true : undefined;
  });
  expect(await cluster.powerCommands()).toEqual([]);
});

test('services keep running when systemd aborts a slow daemon start', async () => {
  const cluster = await createCluster();
  const { directory } = cluster;
  const slow = `#!/bin/sh
case $1 in
  start) touch ${directory}/up ;;
  stop) rm -f ${directory}/up ;;
  status) while [ -e ${directory}/hangs ]; do touch ${directory}/probed; sleep 0.1; done; [ -e ${directory}/up ] || exit 3 ;;
esac
`;
  await writeFile(`${directory}/slow`, slow, { mode: 0o755 });
  const rm = `${SERVICES}<service name="s" domain="second"><script name="s" file="${directory}/slow"/></service>`;
  await cluster.configure({ heartbeat: TOLERANT, rm });
  const env = await systemctl(directory);
  const [n1, n2] = await cluster.startPair({ env });
  const running = await everything(cluster);
  n2.signal('SIGKILL');
  await n2.ended;
  await writeFile(`${directory}/hangs`, '');
  const late = await cluster.start('n2', { env });
  await until('the first probe', () =>
    access(`${directory}/probed`).then(
      () => true,
      () => undefined,
    ),
  );
  late.signal('SIGTERM');
  expect(await late.ended).toBe(1);
  await unlink(`${directory}/hangs`);
  const again = await cluster.start('n2', { env });
  for (const daemon of [n1, again]) {
    await daemon.statusWhere('both are members and everything is started', ({ view, services }) => {
      return view?.members.length === 2 && services.every(({ state }) => state === 'started');
    });
  }
  expect(await everything(cluster)).toEqual(running);
  expect(await cluster.powerCommands()).toEqual([]);
});
