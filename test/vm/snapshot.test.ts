/** Backups and snapshots on kernel DRBD and LVM, with a power loss at each step. */
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { must } from '#test/lab/run.ts';
import { createBackedUpGuest, newestCount } from './backed-up-guest.ts';
import { nextTick, shell } from './bare-hosts.ts';
import { ownerOf, rejoined, statusWhen } from './cluster.ts';

/** The first disk is copied, and the second one waits for as long as /run/hold exists. */
const HOLD = `printf '%s\\n' '#!/bin/sh' 'case "$*" in *convert*vdb*) while [ -e /run/hold ]; do : >/run/held; sleep 1; done ;; esac' \\
  'exec /usr/bin/qemu-img "$@"' >/usr/local/bin/qemu-img; chmod +x /usr/local/bin/qemu-img; rm -f /run/held; : >/run/hold`;
const HELD = 'timeout 600 sh -c "until [ -e /run/held ]; do sleep 1; done"';

const codesOf = ({ conditions = [] }: StatusDocument) => conditions.map(({ code }) => code);

test('whatever is called usable after a power loss has the data of its source', {
  timeout: 150 * 60_000,
}, async () => {
  const { lab, system, data } = await createBackedUpGuest({ diskMiB: 640 });
  const picket = async (node: string, command: string) =>
    JSON.parse(await shell(lab, node, `picket ${command} --json || :`));
  const step = (text: string) => console.log(`${new Date().toISOString()} ${text}`);

  async function places(): Promise<readonly [owner: string, peer: string]> {
    const status = await statusWhen(lab, 'n1', 'the guest', (one) => ownerOf(one, 'db') !== undefined);
    return ownerOf(status, 'db') === 'n1' ? ['n1', 'n2'] : ['n2', 'n1'];
  }

  /** The fence powers the host on again. */
  async function losePower(node: string, whileDown: () => Promise<unknown>): Promise<void> {
    const boot = await lab.reach(node);
    await lab.powerOff(node);
    await whileDown();
    await rejoined(lab, node, boot);
    const inSync =
      'until [ "$(drbdadm dstate db db-disk2 | sort -u)" = UpToDate/UpToDate ]; do sleep 2; done';
    await shell(lab, node, `virsh domcapabilities >/dev/null; ${inSync}`);
  }

  const failover = (survivor: string) =>
    statusWhen(lab, survivor, 'the failover', (status) => ownerOf(status, 'db') === survivor);

  async function takeSnapshot(node: string): Promise<readonly [before: number, after: number]> {
    const before = await nextTick(lab, 'db');
    step('snapshot');
    expect(await picket(node, 'guest snapshot db --yes')).toMatchObject({ ok: true });
    step('point in time');
    return [before, await nextTick(lab, 'db')];
  }

  function expectPoint(first: Buffer, second: Buffer, [before, after]: readonly [number, number]): void {
    const count = newestCount(first, system);
    expect([0, 1]).toContain(count - newestCount(second, data));
    expect(count).toSatisfy((one: number) => one >= before && one <= after);
    for (const disk of [first, second])
      expect(disk.subarray(data.length).some((byte) => byte !== 0)).toBe(false);
  }

  async function expectSnapshot(owner: string, point: readonly [number, number]): Promise<void> {
    const status = await statusWhen(
      lab,
      owner,
      'the end of the copy',
      (one) => !codesOf(one).includes('snapshot.copying'),
    );
    expect(status.conditions?.filter(({ code }) => code === 'snapshot.failed')).toEqual([]);
    expect(await shell(lab, owner, 'picket disk list')).toMatch(/db-s1 .*snapshot of db.*ready/s);
    for (const node of lab.nodes) {
      const read = async (disk: string): Promise<Buffer> => {
        const size = `$(cat /sys/block/drbd$(drbdadm sh-minor ${disk})/size)`;
        await shell(
          lab,
          node,
          `dd if=/dev/vg0/${disk} of=/shared/copy bs=1M iflag=direct count=$((${size} * 512))B`,
        );
        return readFile(`${lab.shared}/copy`);
      };
      expectPoint(await read('db-s1'), await read('db-s1-disk2'), point);
    }
    step('the snapshot is intact on both nodes');
  }

  let [owner, peer] = await places();
  // The added space has zeros, and the snapshot's disks get the extents of a removed volume.
  await shell(lab, owner, 'picket disk grow db-disk2 32M --yes');
  const garbage =
    'lvcreate -qy -n old -L 160M vg0; yes old | head -c 160M >/dev/vg0/old; sync; lvremove -qy vg0/old';
  for (const node of lab.nodes) await shell(lab, node, garbage);

  await shell(lab, owner, HOLD);
  const first = await takeSnapshot(peer);
  await shell(lab, owner, HELD);
  step('the peer loses power during the copy');
  await losePower(peer, () => shell(lab, owner, 'rm /run/hold'));
  await expectSnapshot(owner, first);
  expect(await picket(peer, 'guest snapshot db --delete --yes')).toMatchObject({ ok: true });

  await shell(lab, owner, HOLD);
  await takeSnapshot(owner);
  await shell(lab, owner, HELD);
  step('the owner loses power during the copy');
  await losePower(owner, async () => {
    await failover(peer);
    await statusWhen(lab, peer, 'the warning', (status) => codesOf(status).includes('snapshot.failed'));
  });
  expect((await picket(peer, 'guest revert db --force --yes')).error).toContain('is incomplete');

  [owner, peer] = await places();
  await expectSnapshot(owner, await takeSnapshot(owner));
  step('the owner loses power after the copy');
  // The stuck BMC keeps the host off after its fence.
  await lab.setStuck(owner, true);
  await losePower(owner, async () => {
    await failover(peer);
    for (const [option, active, kept] of [
      ['', 'db-s1', 'db'],
      ['--undo', 'db', 'db-s1'],
    ]) {
      expect(await picket(peer, `guest revert db ${option} --force --yes`)).toMatchObject({
        node: peer,
        keptDisks: [kept, `${kept}-disk2`],
      });
      await nextTick(lab, 'db');
      expect(await shell(lab, peer, `drbdadm role ${active}; drbdadm role ${kept}`)).toMatch(
        /^Primary.*\nSecondary/,
      );
    }
    step('reverted and undone');
    await lab.setStuck(owner, false);
    await lab.powerOn(owner);
  });

  [owner, peer] = await places();
  const backup = 'guest backup db --to /shared/backups --incremental 0';
  await shell(lab, owner, `${HOLD}; systemd-run picket ${backup}; ${HELD}`);
  step('the owner loses power during a backup');
  await losePower(owner, () => failover(peer));
  [owner, peer] = await places();
  expect(await picket(owner, 'guest verify-backups db --from /shared/backups')).toMatchObject({ ok: true });

  step('a scheduled backup, and an incremental one');
  for (const node of lab.nodes)
    await shell(lab, node, 'cp /usr/lib/picket/packaging/picket-backup.* /etc/systemd/system');
  const schedule = 'picket guest schedule --to /shared/backups --keep 9 --yes; systemctl start picket-backup';
  // A failed backup does not prevent the rest of this long test.
  expect.soft(await shell(lab, peer, schedule).catch(String)).toContain('All guests are backed up');
  // The owner may be leading the run. Without a warning, the scratch space is in the pool.
  await shell(lab, owner, 'systemctl start picket-backup || :');
  const before = await nextTick(lab, 'db');
  const { guests } = await picket(owner, 'guest backup db');
  const after = await nextTick(lab, 'db');
  expect(guests).toMatchObject([{ parent: expect.any(String), warnings: [] }]);
  const saved = async (target: string): Promise<Buffer> => {
    const image = `${guests[0].source.replace('/shared', lab.shared)}/${target}.qcow2`;
    await must(['qemu-img', 'convert', '-f', 'qcow2', image, `${lab.shared}/copy`]);
    return readFile(`${lab.shared}/copy`);
  };
  expectPoint(await saved('vda'), await saved('vdb'), [before, after]);
});
