/**
 * The kernel's DRBD 8.4 with `fencing resource-and-stonith` and Picket's handlers. A Primary that loses its peer suspends
 * I/O until the peer has outdated its copy or is confirmed off.
 */
import { readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { bootTogether, createVmCluster, lastConsoles, ownerOf, statusWhen, WAIT_MS } from './cluster.ts';
import { drbdFiles, drbdOf, type VmDrbd } from './drbd.ts';
import type { VmLab } from './lab.ts';

/** This service only gives n1 the higher fencing priority. */
const RM = `  <rm>
    <failoverdomains>
      <failoverdomain name="only-n1" restricted="1"><failoverdomainnode name="n1"/></failoverdomain>
    </failoverdomains>
    <service name="base" domain="only-n1" priority="10">
      <process name="base" command="/bin/sleep 1000000"/>
    </service>
  </rm>`;
/** Logs a line for each block that DRBD has written to both disks, or to one after it was allowed to continue. */
const WRITER = `while :; do
  dd if=/dev/zero of=/dev/drbd0 bs=4k count=1 oflag=direct conv=notrunc 2>/dev/null && echo written >>/shared/writes
  sleep 0.5
done
`;

/** The handler allows a cut link deadtime + 5 s to recover, and everything is slow here. */
const DEADTIME = '60s';

let lab: VmLab;
let drbd: VmDrbd;
let boot: string;

beforeAll(async () => {
  const files = { ...(await drbdFiles()), writer: WRITER };
  lab = await createVmCluster({ rm: RM, deadtime: DEADTIME, agent: 'fence_ipmi', files });
  drbd = drbdOf(lab);
  boot = (await bootTogether(lab))['n2'] ?? '';
  await drbd.create();
  await drbd.drbdadm('n1', 'primary', 'r0');
  await lab.must('n1', ['sh', '-c', 'setsid sh /disk/writer >/dev/null 2>&1 </dev/null &']);
  await written(2);
  await statusWhen(lab, 'n1', 'base on n1', (status) => ownerOf(status, 'base') === 'n1');
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  console.error(await lastConsoles(lab));
  console.error((await lab.exec('n1', ['sh', '-c', 'cat /proc/drbd; dmesg | grep drbd | tail -40'])).stdout);
});
afterAll(async () => lab?.destroy());

const drbdWhen = (what: string, fits: RegExp): Promise<string> => drbd.when('n1', what, fits);
const connected = (): Promise<string> => drbdWhen('DRBD connected', /cs:Connected .* r[-a-z]{5} /);
const frozen = (): Promise<string> => drbdWhen('frozen I/O', / C s/);
const writes = async (): Promise<number> =>
  (await readFile(`${lab.shared}/writes`, 'utf8').catch(() => '')).split('\n').length - 1;
/** Resolves when this many more blocks have been written. */
async function written(more: number): Promise<void> {
  const end = (await writes()) + more;
  await until(
    `${more} more writes`,
    async () => ((await writes()) >= end ? true : undefined),
    WAIT_MS,
    async () => `${await drbd.state('n1')}\n${await lastConsoles(lab)}`,
    200,
  );
}
/** How often the handler has exited with this code, according to the kernel log. */
const handlerEnded = async (code: number): Promise<number> =>
  (await lab.must('n1', ['dmesg'])).split(`fence-peer r0 exit code ${code} `).length - 1;

/** n2 boots again after it was killed, and its disk is brought up to date. */
async function returns(): Promise<void> {
  boot = await lab.reach('n2', boot);
  await statusWhen(lab, 'n1', 'a view of both', ({ view }) => view?.members.length === 2);
  await drbd.drbdadm('n2', 'up', 'r0');
  await drbdWhen('both disks up to date', /cs:Connected ro:Primary\/Secondary ds:UpToDate\/UpToDate C r/);
}

test('the peer dies: writes wait until it is powered off and the handler exits with 7', async () => {
  await lab.kill('n2');
  await frozen();
  const before = await writes();
  expect((await lab.orders('n2')).length).toBe(0);
  await drbdWhen('I/O to resume', / C r/);
  await written(2);
  expect(before).toBeGreaterThan(0);
  expect((await lab.orders('n2'))[0]?.order).toBe('set power 0');
  expect(await handlerEnded(7)).toBe(1);
  await returns();
});

test('the replication link is cut: the peer outdates its copy and the handler exits with 4', async () => {
  const powerCommands = (await lab.orders('n2')).length;
  await lab.cut('n2', 'lan1');
  await drbdWhen('I/O without the peer', /ds:UpToDate\/Outdated C r/);
  expect(await handlerEnded(4)).toBe(1);
  expect((await lab.exec('n2', ['drbdadm', 'primary', 'r0'])).stderr).toContain('Need access to UpToDate');
  await written(2);
  await lab.heal('n2', 'lan1');
  await connected();
  await written(2);
  expect((await lab.orders('n2')).length).toBe(powerCommands);
  await drbdWhen('both disks up to date', /ds:UpToDate\/UpToDate C r/);
});

test('a peer cannot be fenced: I/O stays suspended and is reported until an operator confirms it down', async () => {
  await lab.setStuck('n2', true);
  await lab.kill('n2');
  await frozen();
  const shown = await statusWhen(lab, 'n1', 'a wait for the fence', ({ waits }) =>
    waits.some((wait) => JSON.stringify(wait).includes('r0')),
  );
  expect(JSON.stringify(shown.waits)).toContain('n2');
  await statusWhen(lab, 'n1', 'two failed attempts', ({ fences }) => (fences[0]?.attempts ?? 0) >= 2);
  const before = await writes();
  await frozen();
  expect(await writes()).toBe(before);
  // The stuck BMC still reports on.
  const confirmation = ['picket', 'confirm-down', 'n2', '--although-power-is-on', '--yes'];
  await lab.must('n1', confirmation, { timeout: WAIT_MS });
  await drbdWhen('I/O to resume', / C r/);
  await written(2);
});
