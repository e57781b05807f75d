/** `picket service add` stops at a refused dry run, before it changes any unit or cluster.xml. */
import { expect, test, vi } from 'vitest';
import type { ControlClient } from '#src/api/client.ts';
import { serviceAddCommand } from '#src/apps/cli/setup/service-command.ts';
import { createRandom } from '#src/host/random.ts';
import { clusterXml } from '#test/whatif/support.ts';
import { fakeDevices } from './fake-devices.ts';

test('a running unit is not disabled', async () => {
  const client = {
    status: async () => ({ node: 'node1' }),
    config: { show: async () => ({ text: clusterXml({ rm: '' }) }), check: async () => ({ nodes: [] }) },
    rolling: { applyConfig: async () => ({ state: 'refused', message: 'not now', problems: ['a reason'] }) },
  } as unknown as ControlClient;
  const run = vi.fn(async (_script: string) => ({ code: 0, stdout: 'ActiveState=active\n' }));
  const ports = { ...fakeDevices({}), open: () => ({ run, close() {} }), random: createRandom() };
  const options = { unit: 'nginx', yes: true, json: true };
  await expect(serviceAddCommand(client, { kind: 'web', name: 'shop' }, options, ports)).rejects.toThrow(
    /not now.*a reason/s,
  );
  const scripts = run.mock.calls.join('\n');
  expect(scripts).toContain('systemctl show');
  expect(scripts).not.toContain('systemctl disable');
});
