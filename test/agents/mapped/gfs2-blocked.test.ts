/** GFS2 blocks until a lost node is confirmed off, and so does the OCF agent that monitors it. */
import { expect, it } from 'vitest';
import { instanceName } from '#src/agents/instance.ts';
import { createExistingTypes } from '#src/agents/rgmanager-types.ts';
import type { Agent, MonitorResult, Operation } from '#src/config/agent.ts';

const MOUNTS = '51 29 253:0 / /images rw,relatime shared:9 - gfs2 /dev/mapper/vg1-images rw,localflocks\n';
const SILENT: MonitorResult = { status: 'unknown', reason: 'monitor timed out after 40 s' };

interface Look {
  readonly depth?: number;
  readonly mountpoint?: string;
  /** The result of the OCF agent. */
  readonly output?: MonitorResult;
  /** Overrides for the kernel's files. */
  readonly kernel?: Readonly<Record<string, string>>;
}

function check({ depth = 0, mountpoint = '/images', output = SILENT, kernel }: Look): Promise<MonitorResult> {
  const texts: Readonly<Record<string, string>> = {
    '/proc/self/mountinfo': MOUNTS,
    '/sys/fs/gfs2/vm:images/id': '253:0\n',
    ...kernel,
  };
  const service = 'service:storage@n2';
  const users = [instanceName(service, 'images')];
  const files = {
    read: async (path: string) => new TextEncoder().encode(texts[path]),
    list: async (directory: string) => (directory === '/sys/fs/gfs2' ? ['vm:images'] : users),
    stat: async () => ({}),
  };
  // readlink
  const commands = { run: async () => ({ kind: 'exited', code: 0, stdout: '/images', stderr: '' }) };
  const operation = {
    resource: { type: 'gfs2', name: 'images', attributes: { mountpoint, device: '/dev/vg1/images' } },
    service,
    nodeName: 'n2',
    runDirectory: '/run/picket',
    ports: { files, commands },
  } as unknown as Operation;
  const types = createExistingTypes({ monitor: async () => output } as unknown as Agent);
  return (types.find(({ type }) => type === 'gfs2') as Agent).monitor(operation, depth);
}

it.each<[string, Look, MonitorResult['status']]>([
  ['that is mounted runs', {}, 'running'],
  ['behind a link runs', { mountpoint: '/srv/images' }, 'running'],
  ['whose deeper check times out is degraded', { depth: 20 }, 'degraded'],
  [
    'whose deeper check fails has failed',
    { depth: 20, output: { status: 'failed', reason: 'EIO' } },
    'failed',
  ],
  ['that has withdrawn has failed', { kernel: { '/sys/fs/gfs2/vm:images/withdraw': '1\n' } }, 'failed'],
  ['that is not mounted is left to the agent', { kernel: { '/proc/self/mountinfo': '' } }, 'unknown'],
  ['of another type is left to the agent', { kernel: { '/sys/fs/gfs2/vm:images/id': '253:1' } }, 'unknown'],
])('a file system %s', async (_, how, status) => expect((await check(how)).status).toBe(status));
