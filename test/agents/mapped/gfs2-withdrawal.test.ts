/** Detection of a withdrawn GFS2 file system through the kernel's files. */
import { expect, it } from 'vitest';
import { detectingWithdrawal } from '#src/agents/mapped/gfs2-mounts.ts';
import type { Files } from '#src/base/ports.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';

const MOUNTS = '51 29 253:0 / /images rw,relatime shared:9 - gfs2 /dev/mapper/vg1-images rw,localflocks\n';

function operation(withdraw: string): Operation {
  const files: Readonly<Record<string, string>> = {
    '/proc/self/mountinfo': MOUNTS,
    '/sys/fs/gfs2/vm:other/id': '253:1\n',
    '/sys/fs/gfs2/vm:other/withdraw': '1\n',
    '/sys/fs/gfs2/vm:images/id': '253:0\n',
    '/sys/fs/gfs2/vm:images/withdraw': withdraw,
  };
  const ports = {
    // readlink
    commands: { run: async () => ({ kind: 'exited', code: 0, stdout: '/images', stderr: '' }) },
    files: {
      read: async (path: string) => new TextEncoder().encode(files[path]),
      list: async () => ['vm:other', 'vm:images'],
    } satisfies Pick<Files, 'read' | 'list'>,
  };
  const attributes = { mountpoint: '/images/' };
  return {
    resource: { type: 'gfs2', name: 'images', attributes },
    nodeName: 'n2',
    ports,
  } as unknown as Operation;
}

const OK: OperationResult = { ok: true };
const agent = detectingWithdrawal({
  monitor: async () => ({ status: 'running', reason: '' }),
  stop: async () => OK,
} as unknown as Agent);

it('does not interfere with a healthy file system', async () => {
  expect(await agent.monitor(operation('0\n'), 0)).toEqual({ status: 'running', reason: '' });
  expect(await agent.stop(operation('0\n'))).toEqual(OK);
});

it('reports a withdrawn file system as failed until a reset, and a stop does not block on it', async () => {
  const reason = expect.stringContaining('n2 must be reset before it can use the file system again');
  expect(await agent.monitor(operation('1\n'), 0)).toEqual({ status: 'failed', reason, needsReset: true });
  expect(await agent.stop(operation('1\n'))).toEqual({
    ok: false,
    reason,
    timedOut: false,
    needsReset: true,
  });
});
