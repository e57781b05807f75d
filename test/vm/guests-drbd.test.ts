/**
 * A guest on its own DRBD device while hosts lose power, links and daemons. It never runs twice and never loses a write.
 * Each test continues from the state that the previous one left.
 */
import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { statusWhen, WAIT_MS } from './cluster.ts';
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
test('its host loses power: it boots from its disk on the peer once that host is off', async () => {
  const [reached, host] = [await guest.ticks(), await guest.place()];
  const killed = await lab.kill(host);
  await guest.runsOn(peerOf(host));
  expect(await guest.ticks()).toBeGreaterThan(reached);
  expect(await guest.starts()).toBe(2);
  const [order] = await lab.orders(host);
  expect(order?.order).toBe('set power 0');
  expect(order?.at).toBeGreaterThanOrEqual(killed);
  await guest.returned(host);
  await guest.settled(peerOf(host));
});

test('it migrates back and forth, and only one Primary is allowed after each migration', async () => {
  const starts = await guest.starts();
  for (let round = 0; round < 20; round++) {
    const to = peerOf(await guest.place());
    await guest.migrate(to);
    await guest.settled(to);
    await guest.ticks();
  }
  expect(await guest.starts()).toBe(starts);
});

test('the replication cable is cut: the peer outdates its copy, and no host is fenced', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
  const peer = peerOf(host);
  await lab.cut(peer, 'lan1');
  await guest.drbd.when(host, 'I/O without the peer', /ds:UpToDate\/Outdated C r/);
  expect(await guest.drbd.state(peer)).toContain('ds:Outdated/');
  await guest.ticks();
  await lab.heal(peer, 'lan1');
  await guest.settled(host);
  expect(await ordersOf(lab)).toEqual(before);
  expect(await guest.place()).toBe(host);
  expect(await guest.starts()).toBe(starts);
});

test('a daemon is killed during a migration: one copy runs, and no node is fenced', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
  const moving = guest.order(peerOf(host), peerOf(host)).catch(String);
  await until(
    'a copy that waits for its memory',
    async () =>
      (await lab.exec(peerOf(host), ['virsh', 'domstate', 'web0'])).stdout.startsWith('paused')
        ? true
        : undefined,
    WAIT_MS,
    () => guest.findings(),
    200,
  );
  const killed = (await shell(host, 'systemctl show -P MainPID picket')).trim();
  await shell(host, `kill -KILL ${killed}`);
  await moving;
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

/** Call this while the host reboots and the guest runs on its peer. */
async function continuesWithout(node: string): Promise<void> {
  const peer = peerOf(node);
  await guest.drbd.when(peer, `${node} away`, /cs:WFConnection ro:Primary/);
  // These blocks must be resynced before the guest may return. If I/O were suspended, this would wait for the peer.
  await shell(peer, 'dd if=/dev/urandom of=/dev/drbd0 bs=1M seek=8 count=48 oflag=direct conv=notrunc');
  expect(await guest.drbd.state(peer)).toMatch(/cs:WFConnection ro:Primary/);
  await guest.ticks();
  if (node === 'n1') await shell(peer, LIVE_FAILBACK);
}

test('each host is rebooted: I/O is never suspended, and the guest fails back after the resync', async () => {
  if ((await guest.place()) !== 'n2') await guest.migrate('n2');
  await guest.settled('n2');
  const [starts, before] = [await guest.starts(), await ordersOf(lab)];
  for (const node of ['n1', 'n2']) {
    await Promise.all([shell(peerOf(node), `picket reboot ${node} --timeout 15m`), continuesWithout(node)]);
    await guest.returned(node);
    await guest.runsOn('n1');
    await guest.settled('n1');
  }
  expect(await guest.starts()).toBe(starts);
  expect(await ordersOf(lab)).toEqual(before);
});

test('one host returns alone after a power outage: an operator chooses its copy', async () => {
  const [host, reached, starts] = [await guest.place(), await guest.ticks(), await guest.starts()];
  const peer = peerOf(host);
  // Otherwise the returning host would power on its peer.
  await lab.setStuck(peer, true);
  await Promise.all(lab.nodes.map((node) => lab.powerOff(node)));
  await lab.powerOn(host);
  guest.boots[host] = await lab.reach(host, guest.boots[host]);
  await statusWhen(lab, host, 'its wait', ({ waits }) => waits.some(({ steps }) => steps !== undefined));
  await guest.drbd.when(host, 'a copy that may be old', /ds:Consistent\//);
  await shell(host, `picket confirm-down ${peer} --yes`);
  expect(await guest.starts()).toBe(starts);
  await shell(host, `picket drbd use-data r0 ${host} --yes`);
  await guest.runsOn(host);
  expect(await guest.ticks()).toBeGreaterThan(reached);
  await lab.setStuck(peer, false);
  await lab.powerOn(peer);
  await guest.returned(peer);
  await guest.settled(host);
  expect(await guest.starts()).toBe(starts + 1);
});

test('after a manually caused split brain, the guest keeps running and status shows the remedy', async () => {
  const host = await guest.place();
  const peer = peerOf(host);
  await shell(
    peer,
    `drbdadm disconnect r0; drbdadm primary --force r0 &&
     dd if=/dev/urandom of=/dev/drbd0 bs=1M seek=40 count=1 oflag=direct conv=notrunc && drbdadm secondary r0; drbdadm connect r0`,
  );
  const output = await until(
    'its explanation',
    async () => {
      const { stdout } = await lab.exec(host, ['picket', 'status'], { timeout: WAIT_MS });
      return /split brain/.test(stdout) ? stdout : undefined;
    },
    WAIT_MS,
    () => guest.findings(),
    1_000,
  );
  expect(output).toContain('drbdadm connect --discard-my-data r0');
  await guest.ticks();
  expect(await guest.place()).toBe(host);
  await shell(peer, 'drbdadm disconnect r0; drbdadm secondary r0; drbdadm connect --discard-my-data r0');
  await shell(host, 'drbdadm connect r0');
  await guest.settled(host);
});

test('a drill powers off its host, and it returns there without a restart', async () => {
  const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
  await guest.settled(host);
  await shell(peerOf(host), `picket drill ${host} --yes`);
  await guest.returned(host);
  await guest.runsOn(host);
  await guest.settled(host);
  expect(await guest.starts()).toBe(starts);
  expect(await ordersOf(lab)).toEqual({
    ...before,
    [host]: [...(before[host] ?? []), 'set power 0', 'set power 1'],
  });
});

test('both disks are identical at the end', async () => {
  const host = await guest.place();
  await guest.drbd.drbdadm(host, 'verify', 'r0');
  await guest.drbd.when(host, 'the comparison over', /cs:Connected /);
  for (const node of lab.nodes) expect(await guest.drbd.state(node)).toContain('oos:0');
  expect(await shell(host, 'dmesg')).toMatch(/Online verify done/);
});
