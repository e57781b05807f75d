/** The host has activated a guest's md array on the backing disk of DRBD. */
import { expect, test } from 'vitest';
import { createDrbdAgent } from '#src/agents/drbd/drbd.ts';
import type { Commands } from '#src/base/ports.ts';
import { unreadyServices } from '#src/cluster/drbd/unready.ts';
import { condition } from '#src/conditions/catalog.ts';
import type { Operation } from '#src/config/agent.ts';
import { createDrbd } from '#src/drbd/drbd-tools.ts';
import { mayBelongToGuest } from '#src/preflight/disks/guest-arrays.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { text9 } from './samples.ts';

const BUSY = 'open(/dev/sdb) failed: Device or resource busy';
const device = (name: string, type: string, ...children: readonly object[]) => ({
  name: `/dev/${name}`,
  type,
  mountpoint: null,
  children,
});
const ARRAY = device('sdb', 'disk', device('md127', 'raid1'));

function host(disk: object): Pick<Commands, 'run' | 'follow'> {
  const outputs: Readonly<Record<string, string>> = {
    drbdadm: '/dev/sdb\n',
    drbdsetup: text9({ role: 'Secondary', disks: ['Diskless'] }),
    lsblk: JSON.stringify({ blockdevices: [disk] }),
  };
  return {
    run: async ({ file, args }) =>
      args[0] === 'adjust'
        ? { kind: 'exited', code: 1, stdout: '', stderr: BUSY }
        : { kind: 'exited', code: 0, stdout: outputs[file] ?? '', stderr: '' },
    follow: () => () => {},
  };
}

test('the holders are released from the top', async () => {
  const volume = { ...device('mapper/guest-root', 'lvm'), mountpoint: '/mnt' };
  const disk = device(
    'sdb',
    'disk',
    device('sdb1', 'part', device('md127', 'raid1', device('md127p1', 'md', volume))),
  );
  expect((await createDrbd(host(disk)).adjust('r0'))?.reason).toBe(
    'DRBD r0 cannot attach /dev/sdb, which is held by /dev/md127, /dev/mapper/guest-root and the mount /mnt. Unless the host needs that for its own data, run there: umount /dev/mapper/guest-root && dmsetup remove /dev/mapper/guest-root && mdadm --stop /dev/md127 && drbdadm adjust r0',
  );
});

test('the users of an attached volume are not holders', async () => {
  const disk = device('sdb', 'disk', { ...device('drbd0', 'disk'), mountpoint: '/srv' });
  expect((await createDrbd(host(disk)).adjust('r0'))?.reason).toContain(BUSY);
});

test('the status names the holder instead of advising a new disk', async () => {
  const operation = {
    resource: { type: 'drbd', name: 'r0', attributes: {} },
    ports: { clock: manualClock(), commands: host(ARRAY) },
    log: SILENT,
  } as unknown as Operation;
  const { prerequisites } = createDrbdAgent();
  await prerequisites?.restore(operation);
  const state = await prerequisites?.check(operation);
  const copies = {
    resource: 'r0',
    boot: '',
    own: { node: 'n2', record: undefined, memberBoot: '' },
    peers: [],
  };
  const {
    start,
    move: cause = '',
    copy,
  } = unreadyServices([{ service: 'web', state, copies, stall: undefined }])['web'] ?? {};
  const warning =
    copy?.fault === 'diskless'
      ? condition('drbd.copy-unusable', { ...copy, fault: copy.fault, service: 'web', node: 'n2', cause })
      : undefined;
  for (const text of [start, warning?.text]) {
    expect(text).toContain('mdadm --stop /dev/md127');
    expect(text).not.toMatch(/repair|rebuild/);
  }
});

test.each([
  ['on a backing disk', true, ARRAY],
  ['that is a backing disk', false, device('md127', 'raid1')],
])('an array %s may belong to a guest: %s', async (_, expected, disk) => {
  const ports = { commands: host(disk), files: { read: async () => undefined } };
  const fault = { name: 'md127', members: ['sdb'] };
  expect(await mayBelongToGuest(ports, fault)).toBe(expected);
});

test.each([
  ['/dev/disk/by-id/lun', true],
  ['/srv/image', false],
])('an array may belong to the guest whose disk is %s: %s', async (source, expected) => {
  const lun = host(device('sdb', 'disk', device('sdb1', 'part', device('md127', 'raid1'))));
  const run: Commands['run'] = async (command) =>
    command.args.includes(source) ? lun.run(command) : { kind: 'not-started', reason: 'missing' };
  const ports = { commands: { run }, files: { read: async () => undefined } };
  expect(await mayBelongToGuest(ports, { name: 'md127', members: ['sdb1'] }, [source])).toBe(expected);
});
