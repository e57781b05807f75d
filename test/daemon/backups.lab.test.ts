/** Real daemons notice that a scheduled backup was killed, and the suggested command clears the warning. */
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { readProcess } from '#src/host/process-table.ts';
import { runCli } from '#test/cli/run-cli.ts';
import { installReleased } from '#test/released/install.ts';
import { bothAreMembers, createCluster, type Daemon, type StartOptions } from './harness.ts';
import { TOLERANT } from './settings.ts';

test('a killed run is a warning until its schedule is ended, also with a release as the coordinator', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, first] = await cluster.startPair();
  const child = spawn('sleep', ['infinity']);
  onTestFinished(() => void child.kill());
  const { pid = 0 } = child;
  const target = 'restic:rest:https://me:secret@nas.example/vms';
  const claim = {
    target,
    pid,
    startTicks: readProcess(pid)?.startTicks ?? 0,
    since: 1,
    start: 1,
    next: 2,
    guests: ['g1'],
  };
  expect(await first.client.backups.claim(claim)).toMatchObject({ due: ['g1'] });
  expect(await n1.client.backups.claim(claim)).not.toHaveProperty('due');

  /** The peer becomes the coordinator. */
  async function restart(daemon: Daemon, peer: Daemon, options: StartOptions = {}): Promise<Daemon> {
    daemon.signal('SIGKILL');
    await daemon.ended;
    const next = await cluster.start(daemon.node, options);
    await bothAreMembers(next, peer);
    return next;
  }
  installReleased(`${cluster.directory}/released`, 'd5b010b7');
  const released = await restart(n1, first, { picketd: `${cluster.directory}/released/bin/picketd` });
  const n2 = await restart(first, released);
  expect((await n2.status()).view?.coordinator).toBe('n1');
  child.kill('SIGKILL');
  await n2.statusWhere('the run has failed', ({ backups }) => backups?.schedules[0]?.running === false);
  const picket = (...args: string[]) => runCli('picket', args, { socket: cluster.socket('n2') });
  const { stdout } = await picket('status');
  expect(stdout).toContain('the command on n2 exited without a recorded result');
  expect(stdout).not.toContain('secret');
  const suggested = ['guest', 'end-schedule', 'restic:rest:https://nas.example/vms'];
  expect(stdout).toContain(`picket ${suggested.join(' ')}`);

  expect((await picket(...suggested)).stderr).toContain('does not record backups');

  const upgraded = await restart(released, n2);
  await n2.event('backup.failed', { node: 'n2' });
  expect((await picket(...suggested)).stdout).toContain('no longer expected');
  expect(await upgraded.status()).not.toHaveProperty('backups');
  expect((await picket(...suggested)).stderr).toContain('no backup schedule is recorded');
});
