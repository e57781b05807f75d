/** A regular file acts as the watchdog of a real daemon. Each byte feeds the watchdog, and V disarms it. */
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { BIN } from '#test/cli/run-cli.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { bothAreMembers, createCluster, type TestCluster } from './harness.ts';
import { type Settings, SOON_LATE, TOLERANT } from './settings.ts';

const run = promisify(execFile);

interface Guarded extends TestCluster {
  readonly device: string;
  /** Returns everything written to the device so far. */
  fed(): Promise<string>;
  /** Resolves when the watchdog has been fed `more` additional times. */
  feedings(more: number): Promise<void>;
}

/** `cman` holds attributes of <cman>. Only n1 gets the file, so the watchdog of n2 cannot be armed. */
async function guarded(
  settings: Settings = { heartbeat: TOLERANT },
  cman = '',
  times = 'timeout="40s"',
): Promise<Guarded> {
  const cluster = await createCluster();
  const device = `${cluster.directory}/watchdog`;
  const element = `<cman ${cman}/><watchdog device="${device}-of-n2" ${times}/>`;
  await cluster.configure({ ...settings, spoil: [['<clusternodes>', `${element}<clusternodes>`]] });
  await writeFile(device, '');
  const fed = (): Promise<string> => readFile(device, 'latin1');
  const feedings = async (more: number): Promise<void> => {
    const before = (await fed()).length;
    await until(`${more} feedings`, async () => ((await fed()).length >= before + more ? true : undefined));
  };
  return { ...cluster, device, fed, feedings };
}

test('the watchdog is shown in the status, and is fed except while the daemon is stalled', async () => {
  const cluster = await guarded({ heartbeat: SOON_LATE });
  const n1 = await cluster.start('n1', { watchdog: cluster.device });
  const n2 = await cluster.start('n2');
  await bothAreMembers(n1, n2);
  await cluster.feedings(5);
  const status = await n1.statusWhere(
    'n2 has reported its watchdog',
    ({ nodes }) => nodes[1]?.watchdog !== undefined,
  );
  expect(status.nodes[0]?.watchdog).toMatchObject({ armed: true, timeout: 40_000, why: '' });
  expect(status.warnings).toContain('the watchdog is a regular file, so it cannot reset this node');
  n1.signal('SIGSTOP');
  // The signal is asynchronous, so wait until the process state shows that it has stopped.
  await until('n1 is stopped', async () => {
    return / T /.test(await readFile(`/proc/${n1.pid}/stat`, 'latin1')) ? true : undefined;
  });
  const before = await cluster.fed();
  // By the time n2 reports n1 as late, more than one feeding interval has passed.
  await n2.event('peer.late', { node: 'n1' });
  expect(await cluster.fed()).toBe(before);
  n1.signal('SIGCONT');
  await cluster.feedings(1);
  expect(await cluster.fed()).toMatch(/^\0+$/);
});

test('the watchdog stays armed during a daemon restart, and the new daemon feeds it', async () => {
  const cluster = await guarded();
  const [n1] = await cluster.startPair({}, { watchdog: cluster.device });
  await cluster.feedings(1);
  const logged = n1.log().length;
  await run(`${BIN}/picket`, ['--socket', cluster.socket('n1'), 'restart-daemon']);
  await n1.logged('picketd is ready', logged);
  await cluster.feedings(3);
  expect(await cluster.fed()).toMatch(/^\0+$/);
  expect(await cluster.powerCommands()).toEqual([]);
});

test('a node that leaves cleanly disarms the watchdog', async () => {
  const cluster = await guarded();
  const [n1] = await cluster.startPair({}, { watchdog: cluster.device });
  await cluster.feedings(2);
  n1.signal('SIGTERM');
  expect(await n1.ended).toBe(0);
  expect(await cluster.fed()).toMatch(/^\0+V$/);
});

ifThorough(test)('a file fails the drill, and its node rejoins without a fence', async () => {
  const cluster = await guarded(undefined, '', 'timeout="10s"');
  const [, n2] = await cluster.startPair({}, { watchdog: cluster.device });
  await n2.statusWhere('the watchdog of n1 is armed', ({ nodes }) => nodes[0]?.watchdog?.armed === true);
  const drill = ['--socket', cluster.socket('n2'), 'drill', 'n1', '--watchdog', '--allow-restart', '--yes'];
  await expect(run(`${BIN}/picket`, drill)).rejects.toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/n1 failed the watchdog drill.*firmware/s),
  });
  expect((await n2.status()).warnings.join()).toContain('the watchdog did not reset n1 in a drill');
  expect(await cluster.fed()).toMatch(/^\0+V\0V\0*$/);
  expect(await cluster.powerCommands()).toEqual([]);
});

test('a killed daemon does not disarm the watchdog', async () => {
  const cluster = await guarded();
  const [n1] = await cluster.startPair({}, { watchdog: cluster.device });
  await cluster.feedings(2);
  n1.signal('SIGKILL');
  await n1.ended;
  expect(await cluster.fed()).toMatch(/^\0+$/);
});

test('the watchdog is no longer fed if a service fails to stop after quorum is lost', async () => {
  const cluster = await guarded(
    {},
    'no_quorum_policy="stop" no_quorum_grace="1s" expected_votes="3" two_node="0"',
  );
  const stubborn = '<service name="a"><script name="a" file="DIRECTORY/stubborn"/></service>';
  const text = await readFile(cluster.config, 'utf8');
  const rm = text.replace(
    /<rm [\s\S]*<\/rm>/,
    `<rm>${stubborn.replace('DIRECTORY', cluster.directory)}</rm>`,
  );
  await writeFile(cluster.config, rm);
  const script = `#!/bin/sh\ncase $1 in stop) echo >> ${cluster.directory}/stops; exit 1;; status) [ -e ${cluster.directory}/up ] || exit 3;; start) touch ${cluster.directory}/up;; esac\n`;
  await writeFile(`${cluster.directory}/stubborn`, script, { mode: 0o755 });
  const stops = async (): Promise<number> =>
    (await readFile(`${cluster.directory}/stops`, 'latin1').catch(() => '')).length;
  const n1 = await cluster.start('n1', { watchdog: cluster.device });
  const n2 = await cluster.start('n2');
  await n1.statusWhere('the service runs', ({ services }) => services[0]?.state === 'started');
  expect((await n1.status()).services[0]?.owner).toBe('n1');
  await cluster.feedings(2);
  // A host that reported a closed port would still count toward a majority.
  n2.signal('SIGSTOP');
  const starving = await n1.event('watchdog.starving');
  expect(starving.message).toMatch(/^the watchdog will reset this node in [\d.]+ s: /);
  const before = await cluster.fed();
  const status = await n1.status();
  expect(status.waits.map(({ what }) => what).join()).toContain('the watchdog is about to reset this node: ');
  // The next stop attempt comes after five seconds, which is twenty feeding intervals.
  await until('the second stop', async () => ((await stops()) > 1 ? true : undefined));
  expect(await cluster.fed()).toBe(before);
  expect(before).not.toContain('V');
  n2.signal('SIGKILL');
});
