/** Checks before a GFS2 mount, which cannot be killed while it waits for locks. */
import { expect, it } from 'vitest';
import { mountingGfs2 } from '#src/agents/mapped/gfs2.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';

interface Superblock {
  readonly protocol?: string;
  readonly table?: string;
}

interface Mounted {
  readonly result: OperationResult;
  /** The programs that ran, and the mount options if a mount was attempted. */
  readonly asked: readonly string[];
  readonly options: string | undefined;
}

async function start(
  attributes: Readonly<Record<string, string>>,
  { protocol = 'lock_dlm', table = 'vm:images' }: Superblock = {},
  { mounts = true, service = 'service:storage@n1' } = {},
): Promise<Mounted> {
  const asked: string[] = [];
  let options: string | undefined;
  const agent = mountingGfs2({
    start: async (operation: Operation): Promise<OperationResult> => {
      options = operation.resource.attributes['options'];
      return mounts ? { ok: true } : { ok: false, reason: 'mount failed', timedOut: false };
    },
  } as unknown as Agent);
  const run = async ({ file, args }: { file: string; args: readonly string[] }): Promise<object> => {
    asked.push([file, ...args].join(' '));
    const stdout =
      file === 'tunegfs2'
        ? `Lock protocol: ${protocol}\nLock table: ${table}\n`
        : 'Block #Journal Status:\njournal0: 0x12 128MB clean.\n';
    return { kind: 'exited', code: 0, stdout, stderr: '' };
  };
  const result = await agent.start({
    resource: { type: 'gfs2', name: 'images', attributes: { mountpoint: '/images', ...attributes } },
    service,
    nodeName: 'n1',
    clusterName: 'vm',
    timeout: 1,
    ports: { commands: { run } },
  } as unknown as Operation);
  return { result, asked, options };
}

it('mounts a file system of this cluster, with local file locks', async () => {
  expect(await start({ device: '/dev/drbd0', options: 'noatime' })).toEqual({
    result: { ok: true },
    asked: ['tunegfs2 -l /dev/drbd0'],
    options: 'noatime,localflocks',
  });
});

it.each([
  ['LABEL=vm:images', '/dev/disk/by-label/vm:images'],
  ['-U 1b-2c', '/dev/disk/by-uuid/1b-2c'],
])('checks the device that %s refers to', async (device, path) => {
  const { asked, result } = await start({ device }, { table: 'old:images' });
  expect(asked).toEqual([`tunegfs2 -l ${path}`]);
  expect(result).toMatchObject({ ok: false, reason: expect.stringContaining(`locktable=vm:images ${path}`) });
});

it.each<[string, Superblock, string]>([
  ["another cluster's", { table: 'old:images' }, 'belongs to cluster "old"'],
  [
    'one for a single node',
    { protocol: 'lock_nolock', table: '' },
    'created for a single node (lock_nolock)',
  ],
])('rejects %s, and suggests the command that fixes it', async (_, superblock, output) => {
  const { result, options } = await start({ device: '/dev/drbd0' }, superblock);
  expect(result).toMatchObject({ ok: false, unable: 6, reason: expect.stringContaining(output) });
  expect(result).toMatchObject({ reason: expect.stringContaining('lockproto=lock_dlm,locktable=vm:images') });
  expect(options).toBeUndefined();
});

it('counts the journals when the mount fails', async () => {
  const { result } = await start({ device: '/dev/drbd0' }, {}, { mounts: false });
  expect(result).toMatchObject({
    reason: expect.stringContaining('has 1 journal and needs one per node. To add one, run gfs2_jadd'),
  });
});

it('is never mounted without locks by a service that runs on each node', async () => {
  const asked = { device: '/dev/drbd0', options: 'lockproto=lock_nolock' };
  expect((await start(asked)).result).toMatchObject({
    ok: false,
    reason: expect.stringContaining('one node at a time'),
  });
  expect((await start(asked, {}, { service: 'service:web' })).result).toEqual({ ok: true });
});
