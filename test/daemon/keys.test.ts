/** Key rotation while services run keeps the view, and a step that would disconnect a node is rejected. */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import type { ReloadResult } from '#src/api/types/config-results.ts';
import { BIN } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';
import { createCluster, type Daemon, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

const run = promisify(execFile);

/** Starts two nodes with separate, initially identical key files. */
async function pair(): Promise<{
  cluster: TestCluster;
  daemons: readonly [Daemon, Daemon];
  keyOf: (node: string) => string;
  reload: (daemon: Daemon) => Promise<ReloadResult>;
  takesItsOwn: (node: string) => Promise<void>;
}> {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const keyOf = (node: string): string => `${cluster.directory}/key-${node}`;
  const text = await readFile(cluster.key, 'utf8');
  const daemons: Daemon[] = [];
  // Both nodes use the same key path. That works because a daemon reads the file only at startup and on reload.
  const takesItsOwn = async (node: string): Promise<void> =>
    writeFile(cluster.key, await readFile(keyOf(node), 'utf8'));
  for (const node of ['n1', 'n2']) {
    await writeFile(keyOf(node), text, { mode: 0o600 });
    daemons.push(await cluster.start(node));
  }
  const [n1, n2] = daemons as [Daemon, Daemon];
  const reload = async (daemon: Daemon): Promise<ReloadResult> => {
    await takesItsOwn(daemon.node);
    return daemon.client.reload();
  };
  for (const daemon of daemons) {
    await daemon.statusWhere('everything runs', ({ view, services }) => {
      return view?.members.length === 2 && services.every(({ state }) => state === 'started');
    });
  }
  return { cluster, daemons: [n1, n2], keyOf, reload, takesItsOwn };
}

async function rewrite(path: string, change: (lines: readonly string[]) => readonly string[]): Promise<void> {
  const lines = (await readFile(path, 'utf8')).split('\n').filter((line) => line !== '');
  await writeFile(path, `${change(lines).join('\n')}\n`);
}

test('rotates a key in three rounds: add it, move it to the top, and remove the old key', async () => {
  const { cluster, daemons, keyOf, reload, takesItsOwn } = await pair();
  const [n1, n2] = daemons;
  const epoch = (await n1.status()).view?.epoch;
  const running = [...(await cluster.processes('service:a')), ...(await cluster.processes('service:b'))];
  const reloadBoth = async (): Promise<void> => {
    for (const daemon of daemons) expect(await reload(daemon)).toMatchObject({ ok: true });
  };

  await run(`${BIN}/picket`, ['keygen', '--add', keyOf('n1')]);
  // This step is premature, because n2 could not authenticate messages from n1.
  await rewrite(keyOf('n1'), (lines) => lines.toReversed());
  expect(await reload(n1)).toMatchObject({
    ok: false,
    problems: [expect.stringContaining('key 2 would be used for sending, but n2 does not accept it yet')],
  });
  await rewrite(keyOf('n1'), (lines) => lines.toReversed());
  await writeFile(keyOf('n2'), await readFile(keyOf('n1'), 'utf8'));
  await reloadBoth();

  await rewrite(keyOf('n1'), (lines) => lines.toReversed());
  // The next heartbeat from n2 reports that it accepts the new key.
  await untilReloaded(reload, n1);
  // This step is premature, because n2 still sends with the old key.
  await rewrite(keyOf('n1'), ([first = '']) => [first]);
  expect(await reload(n1)).toMatchObject({
    ok: false,
    problems: [expect.stringContaining('key 1 would be removed, but n2 still sends with it')],
  });
  await rewrite(keyOf('n2'), (lines) => lines.toReversed());
  await untilReloaded(reload, n2);

  await untilReloaded(reload, n1);
  await rewrite(keyOf('n2'), ([first = '']) => [first]);
  await untilReloaded(reload, n2);

  // Heartbeats and commands still arrive.
  expect(await n1.client.service({ verb: 'restart', service: 'b' })).toMatchObject({ code: 'SUCCESS' });
  for (const daemon of daemons) {
    const status = await daemon.statusWhere('the peer is up', ({ nodes }) =>
      nodes.every(({ peer }) => peer === 'self' || peer === 'up'),
    );
    expect(status.view?.epoch).toBe(epoch);
    expect(daemon.log().filter(({ msg }) => /refus|reject/.test(msg))).toEqual([]);
  }
  expect(await cluster.processes('service:a')).toEqual(running.slice(0, 1));
  expect(await readFile(keyOf('n1'), 'utf8')).toMatch(/^2 [0-9a-f]{64}\n$/);

  // A restarted daemon can open a session and rejoin with only the new key.
  await takesItsOwn('n2');
  await run(`${BIN}/picket`, ['--socket', cluster.socket('n2'), 'restart-daemon']);
  await n1.event('view.active', {}, 20_000);
  await n1.statusWhere('both are members again', ({ view }) => (view?.epoch ?? 0) > (epoch ?? 0));
  expect(await cluster.powerCommands()).toEqual([]);
});

test('an unusable key file leaves the active keys unchanged', async () => {
  const { daemons, keyOf, reload } = await pair();
  await writeFile(keyOf('n1'), '1 tooshort\n');
  expect(await reload(daemons[0])).toMatchObject({
    ok: false,
    message: 'the key file is unusable; the active configuration and keys are unchanged',
    problems: [expect.stringContaining('the key is shorter than 32 characters')],
  });
});

/** Retries the reload until the peers have reported the keys that allow it. */
async function untilReloaded(
  reload: (daemon: Daemon) => Promise<ReloadResult>,
  daemon: Daemon,
): Promise<void> {
  await until('the keys are accepted', async () => ((await reload(daemon)).ok ? true : undefined));
}
