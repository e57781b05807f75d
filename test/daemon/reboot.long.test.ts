/** `picket reboot` with real daemons. systemctl is simulated, and a reboot is a change of the boot ID. */
import { execFile } from 'node:child_process';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { BIN } from '#test/cli/run-cli.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { createCluster, type TestCluster } from './harness.ts';
import { TOLERANT } from './settings.ts';

/** Installs a fake systemctl that records its arguments and then runs `end`. */
async function systemctl(directory: string, end = 'exit 0'): Promise<Readonly<Record<string, string>>> {
  await mkdir(`${directory}/bin`, { recursive: true });
  await writeFile(`${directory}/bin/systemctl`, `#!/bin/sh\necho "$@" >> ${directory}/asked\n${end}\n`);
  await chmod(`${directory}/bin/systemctl`, 0o755);
  return { PATH: `${directory}/bin:${process.env['PATH']}`, PICKET_UNIT: 'picket.service' };
}

interface Ran {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs `picket reboot` on the node `at`. */
function reboot(cluster: TestCluster, at: string, node: string): Promise<Ran> {
  return new Promise((resolve) => {
    const args = ['--socket', cluster.socket(at), 'reboot', node, '--timeout', '60s'];
    execFile(`${BIN}/picket`, args, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

function asked(cluster: TestCluster): Promise<string> {
  return readFile(`${cluster.directory}/asked`, 'utf8').catch(() => '');
}

test('the node hands over its services, leaves, reboots and rejoins', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const env = await systemctl(cluster.directory);
  const [n1, n2] = await cluster.startPair({ env });
  const ran = reboot(cluster, 'n2', 'n1');
  expect(await n1.ended).toBe(0);
  expect(await asked(cluster)).toBe('reboot\n');
  const away = await n2.statusWhere('n1 has left, and everything runs', ({ nodes, services }) => {
    return nodes[0]?.standing === 'left' && services.every(({ state }) => state === 'started');
  });
  expect(await cluster.processes('service:a')).toEqual([expect.stringMatching(/^n2 /)]);
  expect(away.waits.map(({ what }) => what).join()).toMatch(/n1 is rebooting \(requested by .+\)/);
  await cluster.start('n1', { env, boot: 2 });
  const { code, stdout, stderr } = await ran;
  expect(code, stderr).toBe(0);
  expect(stdout).toMatch(/^n1 has rejoined and can run services again\n {2}service:a is running on n2\n/);
  expect(stderr).toContain('n1 has no services left and is leaving the cluster to reboot\n');
  expect(await cluster.powerCommands()).toEqual([]);
  expect((await n2.status()).nodes[0]?.standby).toBeUndefined();
  await expect.poll(async () => (await n2.status()).waits).toEqual([]);
});

ifThorough(test)('on the rebooting node itself, the command exits when the daemon does', async () => {
  const cluster = await createCluster({ heartbeat: TOLERANT });
  const env = await systemctl(cluster.directory);
  const [n1] = await cluster.startPair({ env });
  const { code, stdout, stderr } = await reboot(cluster, 'n1', 'n1');
  expect(code, stderr).toBe(0);
  expect(stdout).toBe('n1 is rebooting and will rejoin automatically. Check with: picket status\n');
  expect(await n1.ended).toBe(0);
  expect(await asked(cluster)).toBe('reboot\n');
});

ifThorough(test)(
  'if the reboot fails, the node rejoins, leaves standby, and the cause is reported',
  async () => {
    const cluster = await createCluster({ heartbeat: TOLERANT });
    const env = await systemctl(cluster.directory, 'echo "Failed to reboot: Access denied" >&2; exit 1');
    const [n1, n2] = await cluster.startPair({ env });
    const { code, stderr } = await reboot(cluster, 'n2', 'n1');
    expect(code).toBe(1);
    expect(stderr).toContain('picket: n1 could not be rebooted: ');
    const why = '"systemctl reboot" failed: Failed to reboot: Access denied';
    await n2.statusWhere('the reason', ({ nodes }) => nodes[0]?.reboot?.failed === why);
    for (const daemon of [n1, n2])
      await daemon.statusWhere('both are members', ({ view, nodes }) => {
        return view?.members.length === 2 && nodes[0]?.standby === undefined;
      });
    expect(await asked(cluster)).toBe('reboot\n');
    expect(await cluster.powerCommands()).toEqual([]);
    expect(await n2.client.restrict({ verb: 'online', node: 'n1', who: 'erika' })).toMatchObject({
      code: 'SUCCESS',
    });
    await expect.poll(async () => (await n2.status()).waits).toEqual([]);
  },
);
