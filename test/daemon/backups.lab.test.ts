/** Real daemons notice that a scheduled backup was killed, and the suggested command clears the warning. */
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { readProcess } from '#src/host/process-table.ts';
import { runCli } from '#test/cli/run-cli.ts';
import { createCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

test('a killed run is a warning until its schedule is ended', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const [n1, n2] = await cluster.startPair();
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
  expect(await n2.client.backups.claim(claim)).toMatchObject({ due: ['g1'] });
  expect(await n1.client.backups.claim(claim)).not.toHaveProperty('due');

  child.kill('SIGKILL');
  await n2.statusWhere('the run has failed', ({ backups }) => backups?.schedules[0]?.running === false);
  const picket = (...args: string[]) => runCli('picket', args, { socket: cluster.socket('n2') });
  const { stdout } = await picket('status');
  expect(stdout).toContain('the command on n2 exited without a recorded result');
  expect(stdout).not.toContain('secret');
  const suggested = ['guest', 'end-schedule', 'restic:rest:https://nas.example/vms'];
  expect(stdout).toContain(`picket ${suggested.join(' ')}`);

  await n1.event('backup.failed', { node: 'n2' });
  expect((await picket(...suggested)).stdout).toContain('no longer expected');
  expect(await n1.status()).not.toHaveProperty('backups');
  expect((await picket(...suggested)).stderr).toContain('no backup schedule is recorded');
});
