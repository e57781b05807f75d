/** `picket init` reports the options that have no effect because the cluster already exists. */
import { expect, test, vi } from 'vitest';
import { initCommand } from '#src/apps/cli/setup/init-command.ts';
import type { InitOptions } from '#src/apps/cli/setup/options.ts';
import { createRandom } from '#src/host/random.ts';
import { clusterXml } from '#test/whatif/support.ts';
import { fakeDevices } from './fake-devices.ts';

const XML = clusterXml({
  rm: '',
  fence: (node) => `<method name="pdu"><device name="pdu" port="${node}"/></method>`,
  devices:
    '<fencedevice name="pdu" agent="fence_apc" ip="192.168.9.9" username="a" password_script="/bin/cat /etc/picket/pdu"/>',
});

async function notesOf(options: InitOptions): Promise<string> {
  const open = (reach?: string) => ({
    close() {},
    run: async (script: string) => ({
      code: 0,
      stdout: script.includes('part name')
        ? `== name\nnode${reach === undefined ? 1 : 2}\n== user\n0\n== files\ncluster.xml\n`
        : `file 600 /etc/picket/cluster.xml\n${Buffer.from(XML).toString('base64')}\n`,
    }),
  });
  const devices = fakeDevices({});
  const output = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await initCommand({ ...options, dryRun: true }, { ...devices, open, random: createRandom() }).finally(() =>
    output.mockRestore(),
  );
  return devices.notes.join('\n');
}

test('a remedy for a power loss is not silently ignored', async () => {
  expect(await notesOf({ watchdogFallback: true, witness: '10.0.0.9' })).toMatch(
    /ignored.*--watchdog-fallback and --witness.*picket witness add 10\.0\.0\.9.*docs\/power-loss\.md/s,
  );
});

test('a corrected password is not silently ignored', async () => {
  expect(await notesOf({ pduPasswordFile: '/root/new' })).toMatch(
    /--pdu-password-file.*\/etc\/picket\/pdu on every node/s,
  );
});

test('defaults and options that still apply are not reported', async () => {
  expect(await notesOf({ fencing: true, ping: true, bmcWatchdog: false, start: true, yes: true })).toBe('');
});
