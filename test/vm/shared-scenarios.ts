/**
 * A guest on shared storage: GFS2 on one DRBD device, with Picket controlling the kernel's lock manager. Hosts lose power,
 * links, daemons and the file system. Each test continues from the state that the previous one left.
 */
import { expect, test } from 'vitest';
import { until } from '#test/lab/until.ts';
import { boot, statusWhen, together, WAIT_MS } from './cluster.ts';
import { DESIGNS } from './designs.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import type { VmLab } from './lab.ts';
import { pausesDuring, reportRecovery, writeOnce } from './pauses.ts';
import { defineScenarios, ordersOf, peerOf } from './scenarios.ts';

type Scenario =
  | 'migration'
  | 'power loss'
  | 'reset'
  | 'cable'
  | 'daemons'
  | 'reboot'
  | 'outage'
  | 'withdrawal'
  | 'shutdown';

/** Every file ends with fsck. `defineOwn` adds tests that run before the selected ones, while the guest is on n1. */
export function defineSharedScenarios(
  design: 'gfs2' | 'clvm',
  selected: readonly Scenario[],
  defineOwn?: (guest: () => DrbdGuest) => void,
): void {
  function scenario(name: Scenario, title: string, body: () => Promise<void>): void {
    if (selected.includes(name)) test(title, body);
  }

  let guest: DrbdGuest;
  let lab: VmLab;

  /** After a withdrawal, a guest whose disk is a file on GFS2 sees I/O errors. */
  let isWithdrawn = false;
  defineScenarios(
    design,
    (made) => {
      guest = made;
      lab = made.lab;
    },
    (text) => isWithdrawn && text.includes('IO-ERROR'),
  );

  const shell = (node: string, script: string): Promise<string> =>
    lab.must(node, ['sh', '-c', script], { timeout: WAIT_MS });
  /** Resolves with the checksum of what the host has written. The host also takes the lock on its `.held` file. */
  const write = (node: string): Promise<string> =>
    shell(
      node,
      `cd /images && date | tee -a ${node}.log >${node}.held && sync ${node}.* && md5sum $PWD/${node}.log`,
    );
  /** How often that host's kernel has replayed a journal. */
  const replays = async (node: string): Promise<number> =>
    [...(await shell(node, 'dmesg')).matchAll(/jid=\d+: Journal replayed in/g)].length;

  /** A file system that was only blocked must not have been restarted with all its guests. */
  async function hasNotFailed(node: string): Promise<void> {
    expect(await lab.console(node)).not.toMatch(/gfs2:images of \S+ failed on/);
  }

  /** Resolves when both hosts have the file system mounted, each reads its peer's writes, and both disks are in sync. */
  async function whole(on: string): Promise<void> {
    await guest.settled(on);
    for (const node of lab.nodes) {
      await statusWhen(lab, node, 'the file system on both', ({ services }) =>
        services.every(({ state }) => state === 'started'),
      );
      const sum = await write(node);
      // This verifies that locks move between the hosts, because a blocked host can still write with the locks it holds.
      expect(await shell(peerOf(node), `md5sum /images/${node}.log`)).toBe(sum);
    }
  }

  test("both hosts write, and each reads its peer's writes", () => whole('n1'));

  defineOwn?.(() => guest);

  scenario('migration', 'the guest migrates back and forth without a restart', async () => {
    const starts = await guest.starts();
    for (let round = 0; round < 2; round++) {
      await guest.migrate(peerOf(await guest.place()));
      await guest.ticks();
    }
    expect(await guest.starts()).toBe(starts);
  });

  scenario(
    'power loss',
    "its host loses power: the file system keeps that host's writes, and the guest restarts",
    async () => {
      const [reached, host, starts] = [await guest.ticks(), await guest.place(), await guest.starts()];
      const peer = peerOf(host);
      const [before, sum] = [await replays(peer), await write(host)];
      await lab.kill(host);
      await reportRecovery(lab, peer, await writeOnce(lab, peer, `/images/${host}.held`));
      await guest.runsOn(peer);
      expect(await guest.ticks()).toBeGreaterThan(reached);
      expect(await guest.starts()).toBe(starts + 1);
      expect(await replays(peer)).toBe(before + 1);
      await hasNotFailed(peer);
      expect(await shell(peer, `md5sum /images/${host}.log`)).toBe(sum);
      await guest.returned(host);
      await whole(peer);
    },
  );

  scenario(
    'reset',
    "its host is reset: the file system keeps that host's writes, and the host mounts it again",
    async () => {
      const [reached, host, starts] = [await guest.ticks(), await guest.place(), await guest.starts()];
      const peer = peerOf(host);
      const [before, sum] = [await replays(peer), await write(host)];
      await lab.reset(host);
      // This write completes once the host has either returned or been fenced.
      await reportRecovery(lab, peer, await writeOnce(lab, peer, `/images/${host}.held`));
      expect(await shell(peer, `md5sum /images/${host}.log`)).toBe(sum);
      await guest.returned(host);
      await whole(await guest.place());
      expect(await guest.ticks()).toBeGreaterThan(reached);
      expect(await guest.starts()).toBe(starts + 1);
      expect(await replays(peer)).toBe(before + 1);
      await hasNotFailed(peer);
    },
  );

  scenario(
    'cable',
    'the replication cable is cut: one host is fenced once, and the guest runs on the survivor',
    async () => {
      const before = await ordersOf(lab);
      await lab.cut('n2', 'lan1');
      const fenced = await until(
        'a host that is off',
        async () => {
          const now = await ordersOf(lab);
          return lab.nodes.find((node) => (now[node]?.length ?? 0) > (before[node]?.length ?? 0));
        },
        WAIT_MS,
        () => guest.findings(),
        500,
      );
      await guest.runsOn(peerOf(fenced));
      await lab.heal('n2', 'lan1');
      await guest.returned(fenced);
      await whole(peerOf(fenced));
      expect(await ordersOf(lab)).toEqual({
        ...before,
        [fenced]: [...(before[fenced] ?? []), 'set power 0', 'set power 1'],
      });
    },
  );

  scenario(
    'daemons',
    'the daemons restart, then die: the file system stays mounted, and no node is fenced',
    async () => {
      const [starts, before] = [await guest.starts(), await ordersOf(lab)];
      for (const node of lab.nodes) {
        await pausesDuring(lab, `systemctl restart picket on ${node}`, async () => {
          await shell(node, 'systemctl restart picket');
          await together(lab);
        });
      }
      await whole(await guest.place());
      await Promise.all(lab.nodes.map((node) => shell(node, 'systemctl kill -s KILL picket')));
      await until(
        'other daemons',
        async () => {
          const states = lab.nodes.map((node) => shell(node, 'systemctl is-active picket || true'));
          return (await Promise.all(states)).every((state) => state.trim() === 'active') ? true : undefined;
        },
        WAIT_MS,
        () => guest.findings(),
        1_000,
      );
      await whole(await guest.place());
      await guest.ticks();
      expect(await guest.starts()).toBe(starts);
      expect(await ordersOf(lab)).toEqual(before);
    },
  );

  scenario(
    'reboot',
    'each host is rebooted: it unmounts first, its peer keeps writing, and no node is fenced',
    async () => {
      const [starts, before] = [await guest.starts(), await ordersOf(lab)];
      for (const node of lab.nodes) {
        const replayed = await replays(peerOf(node));
        // By then the guest is on n2, where systemd must keep the lock services running until it has migrated.
        if (node === 'n2') await lab.exec(node, ['systemctl', 'reboot']);
        else await shell('n2', `picket reboot ${node} --stay --timeout 15m`);
        await guest.returned(node);
        expect(await lab.console(node)).not.toMatch(/lvmlock[ds]\.service: .*timed out/);
        expect(await replays(peerOf(node))).toBe(replayed);
        await whole(await guest.place());
      }
      expect(await guest.starts()).toBe(starts);
      expect(await ordersOf(lab)).toEqual(before);
    },
  );

  scenario(
    'outage',
    'one host returns alone after a power outage: after confirm-down and use-data, it has all writes',
    async () => {
      const [reached, peer, starts] = [await guest.ticks(), await guest.place(), await guest.starts()];
      const host = peerOf(peer);
      const sums = (await write('n1')) + (await write('n2'));
      // Otherwise the returning host would power on its peer.
      await lab.setStuck(peer, true);
      await Promise.all(lab.nodes.map((node) => lab.powerOff(node)));
      await lab.powerOn(host);
      guest.boots[host] = await lab.reach(host, guest.boots[host]);
      await guest.drbd.choose(host, peer, async () => expect(await guest.starts()).toBe(starts));
      await guest.runsOn(host);
      expect(await guest.ticks()).toBeGreaterThan(reached);
      expect(await shell(host, 'md5sum /images/n1.log /images/n2.log')).toBe(sums);
      await lab.setStuck(peer, false);
      await lab.powerOn(peer);
      await guest.returned(peer);
      await whole(host);
      expect(await guest.starts()).toBe(starts + 1);
      // The host replays its own journal and its peer's.
      expect(await replays(host)).toBe(2);
    },
  );

  scenario(
    'withdrawal',
    'GFS2 withdraws on its host: the peer replays its journal, starts the guest, and resets the host',
    async () => {
      const [host, starts] = [await guest.place(), await guest.starts()];
      const peer = peerOf(host);
      await whole(host);
      const [before, orders] = [await replays(peer), await ordersOf(lab)];
      // Frozen, the file system is not monitored. The replay therefore cannot be the result of the reset.
      await shell(peer, 'picket freeze storage');
      const sum = await write(host);
      isWithdrawn = true;
      await shell(host, 'echo 1 >/sys/fs/gfs2/vm:images/withdraw');
      // Linux 7.3.8 hits a BUG on the withdrawing node if a peer reads its files before it has left the lockspace.
      await until(
        'the journal replay',
        async () => ((await replays(peer)) > before ? true : undefined),
        WAIT_MS,
        () => guest.findings(),
        1_000,
      );
      expect(await shell(peer, `md5sum /images/${host}.log`)).toBe(sum);
      expect(await ordersOf(lab)).toEqual(orders);
      await shell(peer, 'picket thaw storage');
      await guest.runsOn(peer);
      expect(await guest.starts()).toBe(starts + 1);
      await guest.returned(host);
      await whole(peer);
    },
  );

  scenario(
    'shutdown',
    'picket shutdown powers off both hosts, and the guest starts in place without a recovery',
    async () => {
      const [host, starts, before] = [await guest.place(), await guest.starts(), await ordersOf(lab)];
      await shell(host, 'systemd-run picket shutdown --poweroff --yes');
      for (const node of lab.nodes) {
        const isOff = async () => (await lab.power(node)) === 'off' || undefined;
        await until(`the poweroff of ${node}`, isOff, WAIT_MS, () => guest.findings(), 1_000);
      }
      Object.assign(guest.boots, await boot(lab));
      expect(await guest.place()).toBe(host);
      await guest.ticks();
      await whole(host);
      expect(await guest.starts()).toBe(starts + 1);
      expect(await Promise.all(lab.nodes.map(replays))).toEqual([0, 0]);
      expect(await ordersOf(lab)).toEqual(before);
    },
  );

  test('the file system is consistent and both disks are identical at the end', async () => {
    await shell('n1', 'picket disable web0; picket freeze storage');
    for (const node of lab.nodes) await shell(node, 'umount /images');
    await shell('n1', `fsck.gfs2 -n ${DESIGNS[design].device}`);
    await guest.drbd.drbdadm('n1', 'verify', 'r0');
    await guest.drbd.when('n1', 'the comparison over', /cs:Connected /);
    for (const node of lab.nodes) expect(await guest.drbd.state(node)).toContain('oos:0');
  });
}
