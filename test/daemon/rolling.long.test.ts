/** `picket config edit` and `picket key rotate` with real daemons, each of which has its own files. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFile, mkdir, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { keysIn } from '#src/admin/setup/witness-host.ts';
import { editCommand } from '#src/apps/cli/rolling/edit-command.ts';
import { fitsKeys } from '#src/wire/witness-key-file.ts';
import { dialog } from '#test/cli/dialog.ts';
import { BIN, type RunOptions, runCli } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { createCluster, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

async function startPair(cluster: TestCluster, more = '') {
  const { directory } = cluster;
  // The path of the key is the same on all nodes, so it leads through each daemon's working directory.
  const spoil = [
    [cluster.key, '/proc/self/cwd/key'],
    ['<clusternodes>', `${more}<clusternodes>`],
    ['plug="n1"', 'plug="n1" passwd="hunter2"'],
  ] as const;
  await cluster.configure({ heartbeat: TOLERANT, spoil });
  const prepare = async (node: string) => {
    const cwd = `${directory}/${node}`;
    await mkdir(cwd);
    await copyFile(cluster.key, `${cwd}/key`);
    await copyFile(cluster.config, `${cwd}/cluster.xml`);
    return { cwd, config: `${cwd}/cluster.xml`, env: { PICKET_LOG: 'debug' } };
  };
  const daemons = await cluster.startPair(await prepare('n2'), await prepare('n1'));
  const processes = async () => [await cluster.processes('service:a'), await cluster.processes('service:b')];
  const before = await processes();
  return {
    daemons,
    read: (file: string) => readFile(`${directory}/${file}`, 'utf8'),
    picket: (node: string, args: string, options: RunOptions = {}) =>
      runCli('/usr/bin/env', ['-C', `${directory}/${node}`, `${BIN}/picket`, ...args.split(' ')], {
        ...options,
        socket: cluster.socket(node),
        deadline: 90_000,
        env: { XDG_STATE_HOME: directory, ...options.env },
      }),
    async undisturbed() {
      expect(await processes()).toEqual(before);
      expect(await cluster.powerCommands()).toEqual([]);
    },
  };
}

ifThorough(test)(
  'a timing change that was killed is finished on the other node',
  async () => {
    const { daemons, picket, read, undisturbed } = await startPair(await createCluster());
    for (const [EDITOR, cause] of [
      ['sed -i s,cwd/key,cwd/other,', 'other is missing'],
      ['sed -i d', 'is empty'],
      ['false', 'the editor failed'],
    ] as const)
      expect(await picket('n1', 'config edit --yes', { env: { EDITOR } })).toMatchObject({
        code: 1,
        stderr: expect.stringContaining(cause),
      });

    const env = { EDITOR: `sed -i 's/deadtime="20s"/deadtime="25s"/; s/plug="n2"/& passwd="swordfish"/'` };
    const dry = await picket('n1', 'config edit --dry-run --json', { env });
    expect(JSON.parse(dry.stdout)).toMatchObject({ ok: true, changed: false, restarts: ['n1', 'n2'] });
    expect(await read('n1/cluster.xml')).toContain('deadtime="20s"');

    const killed = await picket('n1', 'config edit --yes', {
      env,
      enough: (text) => text.includes('restarting'),
    });
    expect(killed).toMatchObject({ code: null, stdout: expect.stringMatching(/^\+.*deadtime="25s"/m) });
    expect(dry.stdout + killed.stdout).not.toMatch(/hunter2|swordfish/);
    expect(await picket('n2', 'config edit --yes', { env })).toMatchObject({ code: 0 });
    for (const daemon of daemons) {
      expect(await daemon.status()).toMatchObject({ configVersion: 2, timing: { deadtime: 25_000 } });
      expect(await read(`${daemon.node}/cluster.xml`)).toMatch(/hunter2.*swordfish/s);
    }
    const again = await picket('n1', 'config apply cluster.xml --json');
    expect(JSON.parse(again.stdout)).toMatchObject({ ok: true, changed: false });

    const text = (await read('n1/cluster.xml')).replace('config_version="2"', 'config_version="3"');
    expect(await picket('n2', 'restart-daemon')).toMatchObject({ code: 0 });
    expect(await daemons[0].client.config.push({ text, who: 'root', why: '' })).toMatchObject({ ok: true });
    await undisturbed();
  },
  180_000,
);

test('an invalid edit is kept privately, reopened, and merged with a concurrent change', async () => {
  const { daemons, picket, read } = await startPair(await createCluster());
  const edit = (node: string, script: string) =>
    picket(node, 'config edit --yes', { env: { EDITOR: `sed -i '${script}'` } });
  const failed = await edit('n1', 's/service name="a"/& recovery="relocateXX"/');
  expect(failed).toMatchObject({ code: 1, stderr: expect.stringContaining('recovery must be') });
  const draft = /saved in (\S+)\. /.exec(failed.stderr)?.[1] ?? '';
  expect((await stat(dirname(draft))).mode & 0o077).toBe(0);
  expect(await readFile(draft, 'utf8')).not.toContain('hunter2');
  expect(await edit('n2', 's/fence_loop_limit="0"/fence_loop_limit="5"/')).toMatchObject({ code: 0 });

  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('XDG_STATE_HOME', draft.slice(0, draft.lastIndexOf('/picket/')));
  vi.stubEnv('VISUAL', 'sed -i s/relocateX/relocate/');
  const asker = dialog(['Continue with it', ''], ['Reopen the editor', ''], ['Apply this change', 'y']);
  expect(await editCommand(daemons[0].client, {}, asker)).toBe(0);
  await expect.poll(() => read('n2/cluster.xml')).toMatch(/version="3".*limit="5".*hunter2.*"relocate"/s);
  expect(await readdir(dirname(dirname(draft)))).toEqual([]);

  const other = `EDITOR='sed -i /fence_daemon/s/5/6/' ${BIN}/picket config edit --yes`;
  const conflict = await picket('n1', 'config edit --yes', {
    env: { EDITOR: `${other}; sed -i /fence_daemon/s/5/7/` },
  });
  expect(conflict).toMatchObject({ code: 1, stderr: expect.stringContaining('resolve the conflicts') });
  expect((await daemons[0].client.config.show()).text).toContain('limit="6"');
}, 180_000);

test('the key is rotated on the nodes and the witness, with and without SSH', async () => {
  const cluster = await createCluster();
  const { directory, port } = cluster;
  const address = cluster.address('n9');
  await copyFile(cluster.key, `${directory}/authkey`);
  let witness: ChildProcess | undefined;
  onTestFinished(() => void witness?.kill('SIGKILL'));
  const restartWitness = async (): Promise<void> => {
    if (witness?.kill('SIGKILL')) await once(witness, 'close');
    const args = `--cluster ${directory.slice(-6)} --key authkey --state vote --listen ${address} --port ${port}`;
    const child = spawn(`${BIN}/picket-witness`, args.split(' '), { cwd: directory });
    witness = child;
    await once(child.stdout, 'data');
  };
  await restartWitness();
  const { daemons, picket, read, undisturbed } = await startPair(
    cluster,
    `<witness address="${address}" port="${port}"/>`,
  );
  const rotate = async (node: string, ssh: string) => {
    await writeFile(`${directory}/ssh`, `#!/bin/sh\n${ssh}\n`, { mode: 0o755 });
    return picket(node, 'key rotate --yes', { env: { PATH: `${directory}:${process.env['PATH']}` } });
  };
  const keys = async (file: string) => (await read(file)).match(/\b\w{64}\b/g);
  const expectSameKey = async (): Promise<string> => {
    const [key = ''] = (await keys('n1/key')) ?? [];
    for (const file of ['n1/key', 'n2/key']) expect(await keys(file)).toEqual([key]);
    expect(fitsKeys(await read('authkey'), keysIn(await read('n1/key')))).toBe(true);
    for (const daemon of daemons) expect(daemon.stdout()).not.toContain(key);
    return key;
  };
  const first = await expectSameKey();

  const denied = 'echo Permission denied >&2; exit 255';
  expect(await rotate('n1', denied)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('picket witness key'),
  });
  await rm(`${directory}/authkey`);
  const written = await picket('n1', `witness key ${directory}/authkey --config ${directory}/n1/cluster.xml`);
  expect(written).toMatchObject({ code: 0 });
  await restartWitness();
  await until('the witness uses the new key', async () => {
    const { plan } = await daemons[1].client.rolling.rotateKey({ dryRun: true });
    return plan?.witness === undefined || undefined;
  });
  expect(await rotate('n2', denied)).toMatchObject({ code: 0 });
  const second = await expectSameKey();
  expect(daemons[0].log()).toContainEqual(expect.objectContaining({ msg: 'session closed' }));

  // This stand-in for ssh runs the commands on the files of the test.
  const rotated = rotate(
    'n1',
    `sed -u 's|/etc/picket|${directory}|g; s|systemctl restart picket-witness|touch ${directory}/restart|; s|picket-witness|${BIN}/&|; s|^sync$|:|' | sh | sed -u 's|${directory}|/etc/picket|'`,
  );
  await until('the restart of the witness', () => read('restart').catch(() => undefined), 60_000);
  await restartWitness();
  expect(await rotated).toMatchObject({ code: 0 });
  const third = await expectSameKey();
  expect(new Set([first, second, third]).size).toBe(3);
  expect(await read('authkey')).not.toContain(third);
  expect(await picket('n2', 'restart-daemon')).toMatchObject({ code: 0 });
  await daemons[1].statusWhere('the witness responds', (status) => status.witness?.reachable === true);
  await undisturbed();
}, 180_000);
