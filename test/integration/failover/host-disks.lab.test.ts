/** Guests on a host whose system disk, a real ext4 file system, fills up or becomes read-only, or whose data disk fails. */
import { writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { drbdMissing } from '#test/lab/drbd.ts';
import { createGuestHosts, type GuestHosts } from '#test/lab/guest-hosts.ts';
import type { Lab } from '#test/lab/lab.ts';
import { LONG_DEADTIME, picketd } from '#test/lab/picket.ts';

const missing = await drbdMissing();
const WITHIN = 90_000;
let hosts: GuestHosts;

const imageOf = (lab: Lab, node: string): string => `${lab.directory}/nodes/${node}/state.img`;
const mountState = (lab: Lab, node: string): string =>
  `mount -o loop,errors=remount-ro ${imageOf(lab, node)} ${lab.disk(node)}`;

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createGuestHosts(
    { g1: { home: 'n1', drbd: true }, g2: { home: 'n2', drbd: true } },
    {
      deadtime: LONG_DEADTIME,
      // The fixture reads the start counter from outside the host, where the mount is not visible.
      daemon: (lab, node) => `echo 1 >${lab.disk(node)}/starts
        mkfs.ext4 -q ${imageOf(lab, node)} 64M; ${mountState(lab, node)}
        echo $$ >/run/picketd.pid; exec ${picketd(lab, node)}\n`,
    },
  );
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts?.logs());
});
afterAll(async () => hosts?.destroy());

async function shell(node: string, lines: string): Promise<string> {
  const { code, stdout, stderr } = await hosts.lab.exec(node, ['sh', '-ec', lines]);
  expect(code, stderr).toBe(0);
  return stdout.trim();
}

async function picket(...args: readonly string[]): Promise<void> {
  const { code, stdout, stderr } = await hosts.picket('n1', ...args);
  expect(code, stdout + stderr).toBe(0);
}

async function expectNoOutage(): Promise<void> {
  for (const name of ['g1', 'g2']) {
    await hosts.guest(name).ticks();
    expect(await hosts.boots(name)).toBe(1);
  }
  for (const node of hosts.lab.nodes) expect(await hosts.lab.orders(node)).toEqual([]);
  await hosts.neverTwice();
}

test.skipIf(missing)('a host with a full disk is reported early, and can be drained', async () => {
  const disk = hosts.lab.disk('n2');
  await shell('n2', `fallocate -l $(($(df --output=avail -k ${disk} | tail -n 1) - 2048))K ${disk}/log.1`);
  await hosts.statusShows('n1', /is nearly full on n2/, WITHIN);
  await shell(
    'n2',
    `setsid sh -c 'until [ -e /run/stop ]; do cat /dev/zero >>${disk}/log; dd if=/dev/zero bs=1k oflag=dsync >>${disk}/log; sleep 0.1; done; rm ${disk}/log*' >/dev/null 2>&1 &`,
  );
  await hosts.statusShows('n1', /the system disk of n2 is full/, WITHIN);
  await hosts.statusShows('n1', /is full, so services may fail to start on n2/, WITHIN);
  await picket('standby', 'n2', '--wait');
  await hosts.started('g2', 'n1');
  expect(await shell('n2', `stat -c %h ${disk}/ledger`)).toBe('2');
  await shell('n2', 'touch /run/stop');
  await picket('online', 'n2');
  await hosts.statusShows('n1', /Failover ready/, WITHIN);
  await expectNoOutage();
});

test.skipIf(missing)(
  'a host with a read-only disk keeps its guest, and rejoins after the repair',
  async () => {
    const { lab } = hosts;
    const { services } = await hosts.status('n1');
    if (services.some(({ id, owner }) => id === 'service:g2' && owner !== 'n2'))
      await picket('migrate', 'g2', 'n2');
    await hosts.started('g2', 'n2');
    const loop = await shell('n2', `findmnt -no SOURCE ${lab.disk('n2')}`);
    await writeFile(`/sys/fs/ext4/${basename(loop)}/trigger_fs_error`, 'test');
    const status = await hosts.statusShows('n1', /n2 is left out of the view/, WITHIN);
    expect(status).toContain('read-only file system');
    expect(status).not.toContain('Failover ready');
    await picket('freeze', 'g1');
    await picket('thaw', 'g1');
    await expectNoOutage();
    // e2fsck exits with 1 when it has corrected errors.
    await shell(
      'n2',
      `umount -l ${lab.disk('n2')}; mount -t tmpfs -o ro tmpfs ${lab.disk('n2')}
    e2fsck -fy ${imageOf(lab, 'n2')} || [ $? = 1 ]; ${mountState(lab, 'n2')}`,
    );
    await hosts.together();
    await hosts.statusShows('n1', /Failover ready/, WITHIN);
    await expectNoOutage();
  },
);

test.skipIf(missing)('a guest whose data disk fails migrates live to the good copy', async () => {
  hosts.drbd.failDisk('n1', 'g1');
  await hosts.started('g1', 'n2');
  await hosts.drbd.when('n1', 'g1', 'Secondary', ({ role }) => role === 'Secondary');
  expect(hosts.watch.places('g1')[0]).toBe('n1');
  await expectNoOutage();
});
