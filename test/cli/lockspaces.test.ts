/** The lockspaces of shared file systems and volume groups in `picket status`. */
import { expect, test } from 'vitest';
import type { LockspaceStatus } from '#src/api/types/status.ts';
import { memoryCluster } from '#test/api/memory-cluster.ts';
import { healthy, NOW } from '#test/api/sample-status.ts';
import { serve } from '#test/api/serve.ts';
import { runCli } from './run-cli.ts';

const running = (name: string): LockspaceStatus => ({
  name,
  state: 'running',
  nodes: ['node1', 'node2'],
  waitsFor: [],
  since: NOW - 3_600_000,
  why: '',
});
const blocked: LockspaceStatus = {
  name: 'images',
  state: 'blocked',
  nodes: ['node2'],
  waitsFor: ['node1'],
  since: NOW - 12_000,
  why: 'node1 may still be using it',
};

/** The lines of `picket status` about lockspaces. */
async function linesOn(...lockspaces: readonly LockspaceStatus[]): Promise<readonly string[]> {
  const { socketPath } = await serve({ cluster: memoryCluster(healthy({ lockspaces })) });
  const { stdout } = await runCli('picket', ['status'], { socket: socketPath });
  const lines = stdout.trimEnd().split('\n');
  const first = lines.findIndex((line) => line.startsWith('Lockspaces'));
  if (first === -1) return [];
  const end = lines.indexOf('', first);
  return lines.slice(first, end === -1 ? undefined : end);
}

test('status shows running lockspaces on one line, and nothing if there are none', async () => {
  expect(await linesOn(running('images'), running('lvm_vg0'))).toEqual([
    'Lockspaces:  2 running (images, lvm_vg0)',
  ]);
  expect(await linesOn()).toEqual([]);
});

test('status shows which node blocks a lockspace, and since when', async () => {
  expect(await linesOn(blocked, running('lvm_vg0'))).toEqual([
    'Lockspaces',
    '  Lockspace  State    Nodes         Since                  Why',
    '  images     blocked  node2         02:13:08 (12 s ago)    node1 may still be using it',
    '  lvm_vg0    running  node1, node2  01:13:20 (60 min ago)',
  ]);
});
