/**
 * A guest on its own DRBD device while hosts are reset and daemons are killed. It never runs twice and never loses a write.
 * Each test continues from the state that the previous one left.
 */
import { expect, test } from 'vitest';
import { dropMigrationData } from '#test/lab/migration-cut.ts';
import { until } from '#test/lab/until.ts';
import { WAIT_MS } from './cluster.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import type { VmLab } from './lab.ts';
import { defineScenarios, ordersOf, peerOf } from './scenarios.ts';

let guest: DrbdGuest;
let lab: VmLab;

defineScenarios('drbd', (made) => {
  guest = made;
  lab = made.lab;
});

const shell = (node: string, script: string): Promise<string> =>
  lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });

test('it migrates back and forth, and only one Primary is allowed after each migration', async () => {
  const starts = await guest.starts();
  for (let round = 0; round < 2; round++) {
    const to = peerOf(await guest.place());
    await guest.migrate(to);
    await guest.settled(to);
    await guest.ticks();
  }
  expect(await guest.starts()).toBe(starts);
});

test('a daemon is killed during a migration: one copy runs, and no node is fenced', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
  const killed = (await shell(host, 'systemctl show -P MainPID picket')).trim();
  const peer = peerOf(host);
  const waitsForMemory = async () =>
    (await lab.exec(peer, ['virsh', 'domstate', 'web0'])).stdout.startsWith('paused');
  const { ended } = await guest.beginMigration(peer, peer, waitsForMemory);
  await shell(host, `kill -KILL ${killed}`);
  await ended;
  await until(
    'another daemon',
    async () => {
      const pid = await shell(host, 'systemctl show -P MainPID picket');
      return ['0', killed].includes(pid.trim()) ? undefined : true;
    },
    WAIT_MS,
    () => guest.findings(),
    1_000,
  );
  await guest.settled(await guest.place());
  await guest.ticks();
  expect(await guest.starts()).toBe(starts);
  expect(await ordersOf(lab)).toEqual(before);
});

test('the replication link fails during a migration: the guest stays, and no node is fenced', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
  const peer = peerOf(host);
  // The guest is so small that its migration would otherwise complete before the cut.
  const passMigrationData = await dropMigrationData(lab);
  const isSending = async () =>
    (await lab.exec(host, ['virsh', 'domjobinfo', 'web0'])).stdout.includes('Memory processed');
  const { ended } = await guest.beginMigration(peer, host, isSending);
  await lab.cut(peer, 'lan1');
  await guest.drbd.when(host, 'continuing alone', /ro:Primary\/Unknown ds:UpToDate\/Outdated C r/);
  expect(await guest.drbd.state(peer)).toContain('ro:Secondary/Unknown ds:Outdated/');
  await passMigrationData();
  await ended;
  await guest.runsOn(host);
  await guest.ticks();
  await lab.heal(peer, 'lan1');
  await guest.settled(host);
  expect(await shell(peer, 'dmesg')).not.toContain('Split-Brain');
  // The reconnection must have ended the target's suspension.
  await guest.migrate(peer);
  await guest.settled(peer);
  await guest.ticks();
  expect(await guest.starts()).toBe(starts);
  expect(await ordersOf(lab)).toEqual(before);
});

test('its host is reset: it starts again from its disk', async () => {
  const [host, reached, starts] = [await guest.place(), await guest.ticks(), await guest.starts()];
  await lab.reset(host);
  await guest.returned(host);
  await guest.settled(await guest.place());
  expect(await guest.ticks()).toBeGreaterThan(reached);
  expect(await guest.starts()).toBe(starts + 1);
});

/** Enables automatic failback where it causes no downtime. */
const LIVE_FAILBACK = `sed 's/auto_failback="off"/auto_failback="live"/; s/config_version="1"/config_version="2"/' \\
  /etc/picket/cluster.xml >/run/next.xml && picket config push /run/next.xml`;

/** Call this while n1 reboots and the guest runs on n2. */
async function continuesAlone(): Promise<void> {
  await guest.drbd.when('n2', 'n1 away', /cs:WFConnection ro:Primary/);
  // These blocks must be resynced before the guest may return. If I/O were suspended, this would wait for the peer.
  await shell('n2', 'dd if=/dev/urandom of=/dev/drbd0 bs=1M seek=8 count=48 oflag=direct conv=notrunc');
  expect(await guest.drbd.state('n2')).toMatch(/cs:WFConnection ro:Primary/);
  await guest.ticks();
  await shell('n2', LIVE_FAILBACK);
}

test('a host is rebooted: I/O is never suspended, and the guest fails back after the resync', async () => {
  if ((await guest.place()) !== 'n2') await guest.migrate('n2');
  await guest.settled('n2');
  const [starts, before] = [await guest.starts(), await ordersOf(lab)];
  await Promise.all([shell('n2', 'picket reboot n1 --timeout 15m'), continuesAlone()]);
  await guest.returned('n1');
  await guest.runsOn('n1');
  await guest.settled('n1');
  expect(await guest.starts()).toBe(starts);
  expect(await ordersOf(lab)).toEqual(before);
});

test('both disks are identical at the end', async () => {
  const host = await guest.place();
  await guest.drbd.drbdadm(host, 'verify', 'r0');
  await guest.drbd.when(host, 'the comparison over', /cs:Connected /);
  for (const node of lab.nodes) expect(await guest.drbd.state(node)).toContain('oos:0');
  expect(await shell(host, 'dmesg')).toMatch(/Online verify done/);
});
