/** The helper confirms an export only after it has verified it, and always releases the guest. */
import { expect, test } from 'vitest';
import { exportGuest } from '#src/admin/backup/source/helper.ts';
import type { ExportRequest } from '#src/admin/backup/source/protocol.ts';
import { exportRunning } from '#src/admin/backup/source/running.ts';
import { disk, domain, Host, PATHS, REQUEST } from './host.ts';

interface Case extends Partial<ExportRequest> {
  readonly before?: (host: Host) => Promise<unknown>;
  readonly during?: (host: Host) => unknown;
  readonly isCommandGone?: boolean;
  readonly isLocked?: boolean;
}

const stopped = { definition: domain(disk('vda')), firmware: '', mountPoints: [] };

test.each<[string, Case, outcome: string, servers: number]>([
  ['a running guest', {}, 'confirmed frozen', 1],
  ['a stopped guest', { stopped }, 'confirmed stopped', 2],
  ['a dry run', { dryRun: true }, 'confirmed frozen', 0],
  ['a dry run for a stopped guest', { stopped, dryRun: true }, 'confirmed stopped', 0],
  [
    'the job of a killed helper',
    { before: ({ context }) => exportRunning(context, REQUEST) },
    'confirmed frozen',
    1,
  ],
  ['a concurrent backup', { isLocked: true }, 'another backup', 0],
  ['a command that is gone', { isCommandGone: true }, 'lost its connection', 1],
  [
    'a cancellation while the command hangs',
    { isCommandGone: true, during: ({ files }) => files.set(PATHS.cancel, 'it must stop') },
    'it must stop',
    1,
  ],
  ['a disk that is written', { stopped, during: ({ inode }) => inode.mtimeNs++ }, 'changed', 2],
])('%s', async (_, { before, during, isCommandGone, isLocked, ...request }, outcome, servers) => {
  const host = new Host();
  await before?.(host);
  const ended = new AbortController();
  let consistency = '';
  host.afterPause = () => host.now >= 1_000 && ended.abort();
  const work = exportGuest(
    { ...REQUEST, ...request },
    {
      ended: ended.signal,
      hasFinished: () => ended.signal.aborted && !isCommandGone,
      exported(result) {
        consistency = result.consistency;
        during?.(host);
      },
    },
    () => Promise.reject(new Error('picketd is not running')),
    async () => (isLocked ? undefined : host.context),
  );
  expect(await work.then(() => `confirmed ${consistency}`, String)).toContain(outcome);
  expect(host.guest).toEqual({ hasJob: false, isFrozen: false });
  expect(host.servers.map((signal) => signal?.aborted)).toEqual(Array(servers).fill(true));
});
