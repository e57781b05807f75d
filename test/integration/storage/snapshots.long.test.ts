/** The background copy of snapshots, with real libvirt, systemd and SSH. The tests share the cluster. */
import { readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { readConsole } from '#test/lab/guest/guest.ts';
import { initCluster } from '#test/lab/pair/namespace-hosts.ts';
import type { SystemdHosts } from '#test/lab/systemd-hosts.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import { holding, missing } from '../backup/hosts.ts';
import { createNasHosts, importGuest, mountAtBoot, NAS } from './nas-hosts.ts';

const always = test.skipIf(missing);
let hosts: SystemdHosts;
const shell = (lines: string, node = 'n1') => hosts.shell(node, lines, { timeout: 150_000 });
const picket = async (command: string, node = 'n1') =>
  JSON.parse(await shell(`picket ${command} --yes --json || :`, node));
const lines = async () => readConsole(await readFile(`${hosts.lab.shared}/web.console`, 'utf8'));
const onBoth = (script: string) => Promise.all(hosts.lab.nodes.map((node) => shell(script, node)));
const codes = async (node = 'n1') =>
  (await hosts.status(node)).conditions?.flatMap(({ code }) => (code.startsWith('snapshot.') ? code : []));
const POLL = { timeout: 60_000, interval: 200 };

async function nextTick(): Promise<number> {
  const { length } = await lines();
  return until(
    'a write',
    async () => (await lines()).slice(length).findLast(({ word }) => word === 'TICK')?.count,
  );
}

async function ownerOf(guest: string): Promise<readonly [owner: string, other: string]> {
  const { owner } = (await hosts.status('n1')).services.find(({ id }) => id === `vm:${guest}`) ?? {};
  return owner === 'n2' ? ['n2', 'n1'] : ['n1', 'n2'];
}

/** Starts the command, lets the copy continue once the command waits for it, and returns the output. */
async function afterWaiting(command: string, node: string): Promise<string> {
  const done = shell(`picket ${command} >/run/waiting.log 2>&1`, node);
  await expect.poll(() => shell('cat /run/waiting.log || :', node), POLL).toContain('Waiting');
  await onBoth('rm /run/hold-convert');
  await done;
  return shell('cat /run/waiting.log; rm /run/waiting.log', node);
}

beforeAll(async () => {
  if (missing !== undefined) return;
  hosts = await createNasHosts();
  await mountAtBoot(hosts);
  await initCluster(hosts);
  await shell(`picket disk init ${NAS} --no-lock-check --yes`);
  await onBoth(
    `cat >/usr/local/bin/qemu-img <<'E'\n${holding('qemu-img', 'convert')}E\nchmod +x /usr/local/bin/qemu-img`,
  );
  await importGuest(hosts, 'web');
}, 400_000);
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.error(await hosts.lastOutput());
  await onBoth('rm -f /run/hold-convert');
});
afterAll(() => hosts?.lab.destroy());

always(
  'a snapshot has the state of its command, although the guest writes, reboots and migrates afterward',
  async () => {
    const [owner, other] = await ownerOf('web');
    await onBoth('touch /run/hold-convert');
    const before = await nextTick();
    // The end of the unit kills all of its processes, like the end of a session.
    await shell('systemd-run --quiet --wait picket guest snapshot web --yes', other);
    const after = await nextTick();
    const boots = async () => (await lines()).filter(({ word }) => word === 'UP').length;
    const booted = await boots();
    await shell('virsh reset web', owner);
    await expect.poll(boots, POLL).toBeGreaterThan(booted);
    await until('further writes', async () => (await nextTick()) > after + 2 || undefined);
    expect([await codes(owner), await codes(other)]).toEqual([['snapshot.copying'], ['snapshot.copying']]);
    await expect.poll(() => shell('picket status', other), POLL).toContain('is being copied');
    expect(await shell('picket disk list', other)).toMatch(/web-s1 .*copying.*\nweb .*copying/s);
    expect(await picket('disk create spare --size 4M')).toMatchObject({ ok: true });
    expect(await picket('disk remove web-s1')).toMatchObject({ ok: false });
    await afterWaiting(`move web ${other}`, owner);
    expect([await ownerOf('web'), await codes()]).toEqual([[other, owner], []]);
    expect(await picket('guest revert web')).toMatchObject({ ok: true });
    await nextTick();
    const { count } = (await lines()).findLast(({ word }) => word === 'UP') ?? {};
    expect(count).toSatisfy((value: number) => value >= before && value <= after);
    expect(await picket('guest snapshot web --delete')).toMatchObject({ deletedDisks: ['web'] });
  },
);

always('a copy that the end of its guest interrupts is reported, and is never used', async () => {
  const [owner] = await ownerOf('web');
  await onBoth('touch /run/hold-convert');
  await shell('systemd-run --quiet --wait picket guest snapshot web --yes', owner);
  const revert = shell('picket guest revert web --yes >/run/waiting.log 2>&1 || echo failed', owner);
  await expect.poll(() => shell('cat /run/waiting.log || :', owner), POLL).toContain('Waiting');
  await shell('virsh destroy web', owner);
  await onBoth('rm /run/hold-convert');
  expect(await revert).toContain('failed');
  expect(await shell('cat /run/waiting.log; rm /run/waiting.log', owner)).toContain('nothing was done');
  await expect.poll(() => codes(), POLL).toEqual(['snapshot.failed']);
  expect((await picket('guest revert web')).error).toContain('is incomplete');
  expect(await picket('guest snapshot web --delete')).toMatchObject({ ok: true });
  expect(await codes()).toEqual([]);
});

ifThorough(always)('a deletion stops the copies of several guests, and leaves nothing', async () => {
  await importGuest(hosts, 'db');
  await onBoth('touch /run/hold-convert');
  expect(await picket('guest snapshot --all')).toMatchObject({ ok: true, guests: { length: 2 } });
  expect((await picket('guest snapshot web')).message).toContain('is being copied');
  expect(await picket('guest snapshot --all --delete')).toMatchObject({ deletedDisks: { length: 2 } });
  await expect
    .poll(() => onBoth('pgrep -af "[b]ackup-helper|[s]torage-helper|[q]emu-img" || :'), POLL)
    .toEqual(['', '']);
  expect(await codes()).toEqual([]);
});

ifThorough(always)(
  'a revert, the start of a stopped guest and a rolling reboot wait for the copy',
  async () => {
    for (const [first, command] of [
      ['status', 'guest revert web --yes'],
      ['disable web', 'enable web'],
      ['status', 'reboot --all --yes'],
    ] as const) {
      await shell(`picket ${first} || :; picket guest snapshot web --delete --yes`);
      await onBoth('touch /run/hold-convert');
      expect(await picket('guest snapshot web')).toMatchObject({ ok: true });
      // The reboot of its own node ends the command.
      await afterWaiting(command, 'n1').catch((error) => expect(command, String(error)).toContain('reboot'));
      await expect.poll(() => shell('picket disk list').catch(String), POLL).toMatch(/\b(ready|reverted)\b/);
    }
  },
);
