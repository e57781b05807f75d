/** `picket guest backup` with real libvirt, SSH and systemd, while a guest writes to two disks. The tests share a cluster. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runFile } from '#src/admin/backup/source/protocol.ts';
import { assembleGuest } from '#test/lab/guest/guest.ts';
import { addDisk } from '#test/lab/libvirt.ts';
import { until } from '#test/lab/until.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import {
  backUp,
  diskOf,
  expectReleased,
  guestConsole,
  helperPids,
  holdingStep,
  intactBackups,
  lab,
  missing,
  type Result,
  SCRATCH,
  shell,
  startedOn,
  ticks,
  useHosts,
} from './hosts.ts';

const CLUSTER = 1 << 16;
const CLUSTERS = 256;
const always = test.skipIf(missing);
const labTest = ifThorough(always);

useHosts({
  attributes: 'priority="7" shutdown_timeout="1s"',
  async prepare(hosts, definition) {
    const disk = Buffer.alloc(CLUSTERS * CLUSTER, 'guest data');
    for (let cluster = 0; cluster < CLUSTERS; cluster++) disk.writeUInt32LE(0, cluster * CLUSTER + 512);
    await addDisk(hosts, 'data', disk);
    (await readFile(await assembleGuest(hosts.directory, `${import.meta.dirname}/two-disks.S`))).copy(disk);
    await addDisk(hosts, 'db', disk);
    await addDisk(hosts, 'scratch', Buffer.alloc(0), 64 << 20);
    return definition;
  },
});

/** Returns the newest count, and verifies that the disk has all the counts before it. */
function newestCount(disk: Buffer): number {
  const counts = Array.from({ length: CLUSTERS }, (_, cluster) => disk.readUInt32LE(cluster * CLUSTER + 512));
  const newest = Math.max(...counts);
  for (let count = newest; count > Math.max(0, newest - CLUSTERS); count--)
    expect(counts[count % CLUSTERS]).toBe(count);
  return newest;
}

async function expectOnePointInTime(node: string): Promise<Result | undefined> {
  const before = await ticks();
  let held = 0;
  const result = await holdingStep(
    node,
    'convert',
    () => backUp(node),
    async () => {
      held = await ticks();
      await ticks(10);
    },
  );
  const [first, second] = [
    newestCount(await diskOf(result, 'vda')),
    newestCount(await diskOf(result, 'vdb')),
  ];
  expect([0, 1]).toContain(first - second);
  expect(second).toBeGreaterThanOrEqual(before);
  expect(first).toBeLessThanOrEqual(held);
  return result;
}

/** Interrupts a backup from n2 of the guest on n1. The guest must not reboot, and the next backup must succeed. */
async function interrupt(backup: () => Promise<Result | undefined>): Promise<string | undefined> {
  const boots = async () => (await guestConsole()).filter(({ word }) => word === 'UP');
  const before = [await intactBackups(), await boots()];
  const result = await backup();
  expect(result?.ok).not.toBe(true);
  await expectReleased('n1');
  expect([await intactBackups(), await boots()]).toEqual(before);
  await expectOnePointInTime('n2');
  return result?.error;
}

const duringCopy = (action: () => Promise<unknown>, ...options: readonly string[]) =>
  holdingStep('n2', 'convert', () => backUp('n2', ...options), action);

async function smallFileSystem(node: string, size: string): Promise<string> {
  const path = await shell(node, 'mktemp -d /run/small-XXXX');
  await shell(node, `mount -t tmpfs -o size=${size} tmpfs ${path}`);
  return path;
}

always('a backup from the other node has one point in time, the definition and the settings', async () => {
  const { source } = (await expectOnePointInTime('n2')) ?? {};
  expect(JSON.parse(await readFile(`${source}/manifest.json`, 'utf8'))).toMatchObject({
    cluster: 'guests',
    consistency: 'crash-consistent',
    service: { domain: 'first', attributes: { priority: '7', shutdown_timeout: '1s' } },
  });
  expect(await readFile(`${source}/domain.xml`, 'utf8')).toContain('/run/luns/data');
  await expectReleased('n1');
});

labTest('so does a backup on the node that runs the guest, and a dry run changes nothing', async () => {
  await expectOnePointInTime('n1');
  const before = await intactBackups();
  expect(await backUp('n2', '--dry-run')).toMatchObject({
    ok: true,
    node: 'n1',
    disks: [{ target: 'vda' }, { target: 'vdb' }],
  });
  expect(await intactBackups()).toEqual(before);
});

labTest('a full target', async () => {
  const path = await smallFileSystem('n2', '24m');
  expect(await interrupt(() => backUp('n2', '--to', path))).toContain(path);
  expect(await shell('n2', `ls ${path}/db`)).toBe('');
});

labTest('a scratch disk that fills up aborts the backup', async () => {
  const path = await smallFileSystem('n1', '16m');
  const error = await interrupt(() => duringCopy(() => expectReleased('n1'), '--scratch', path));
  expect(error).toMatch(/scratch directory .* has less than/);
});

labTest('a guest that a full scratch disk has paused continues, even if the helper hangs', async () => {
  const path = await smallFileSystem('n1', '64m');
  async function fillUp(): Promise<void> {
    const pids = await helperPids('n1');
    await shell('n1', `kill -STOP ${pids}; cat /dev/zero >${path}/filler || true`);
    await expect
      .poll(() => shell('n1', 'journalctl -u picket'))
      .toContain('its scratch space has failed or is full');
    await ticks();
    await shell('n1', `kill -CONT ${pids}`);
  }
  expect(await interrupt(() => duringCopy(fillUp, '--scratch', path))).toContain(
    'its scratch space has failed or is full',
  );
});

/** EXT4_IOC_SHUTDOWN, after which every access to the file system fails with EIO. */
const SHUT_DOWN = `import fcntl, os, struct, sys
directory, device = os.open(sys.argv[1], 0), os.stat("/run/luns/scratch").st_rdev
assert os.fstat(directory).st_dev == device
fcntl.ioctl(directory, 0x8004587d, struct.pack("I", 2))`;

always('a scratch disk that fails ends the backup, and the guest gets no error', async () => {
  const path = '/run/failing';
  await shell('n1', `mkfs.ext4 -q /run/luns/scratch; mount -o X-mount.mkdir /run/luns/scratch ${path}`);
  async function fail(): Promise<void> {
    await ticks();
    await shell('n1', `python3 -c '${SHUT_DOWN}' ${path}`);
    await expectReleased('n1');
  }
  expect(await interrupt(() => duringCopy(fail, '--scratch', path))).toContain('scratch space has failed');
  await shell('n1', `umount ${path}`);
});

always('a directory on the root file system is refused unless it is marked', async () => {
  await shell('n1', 'mkdir /mnt/usb');
  expect((await backUp('n1', '--to /mnt/usb'))?.error).toContain('create the file /mnt/usb/.system-disk');
  expect(await shell('n1', 'ls -A /mnt/usb; touch /mnt/usb/.system-disk')).toBe('');
  expect(await backUp('n1', '--to /mnt/usb --dry-run')).toMatchObject({ ok: true });
});

always('other users cannot take the locks of the storage commands', async () => {
  expect(await shell('n1', 'stat -c %a /run/picket-storage.lock /run/picket-extents.lock')).toBe('600\n600');
});

labTest('a killed command', async () => {
  await interrupt(() => duringCopy(() => shell('n2', 'systemctl kill --signal KILL backup')));
});

labTest("killed processes on the guest's node", async () => {
  const error = await interrupt(() =>
    duringCopy(async () => shell('n1', `kill -KILL ${await helperPids('n1')}`)),
  );
  expect(error).toContain('connection to the backup helper on n1 was lost');
});

labTest('an SSH connection that goes silent', async () => {
  async function silence(): Promise<void> {
    const pid = await shell('n2', `ss -xlp | grep -F ${runFile('db', '')} | grep -oP 'pid=\\K\\d+'`);
    await shell('n2', `kill -STOP ${pid}`);
    await expectReleased('n1');
    await shell('n2', `kill -CONT ${pid}`);
  }
  expect(await interrupt(() => duringCopy(silence))).toContain('lost its connection');
});

/** Requests 8 MiB through NBD, and never reads the replies. */
async function stalledReader(node: string): Promise<void> {
  const socket = connect(await lab().inside(node, runFile('db', 'nbd'))).on('error', () => {});
  onTestFinished(() => void socket.destroy());
  await once(socket, 'readable');
  const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');
  const read = hex('25609513 0000 0000 0000000000000001 0000000000000000 00800000');
  socket.write(
    Buffer.concat([
      hex('00000003'),
      Buffer.from('IHAVEOPT'),
      hex('00000001 00000003'),
      Buffer.from('vda'),
      read,
    ]),
  );
  await until('the first data', () => socket.readableLength > 4096 || undefined);
}

labTest('a stalled reader delays neither a pause nor a migration, which cancels the backup', async () => {
  const result = await duringCopy(async () => {
    await stalledReader('n1');
    await shell('n1', 'virsh suspend db; virsh resume db');
    await ticks();
    await shell('n1', 'picket migrate vm:db n2');
  });
  expect(result?.error).toContain('the guest is migrating to n2');
  await expectReleased('n2');
  await expectOnePointInTime('n1');
  await shell('n1', 'picket migrate vm:db n1');
});

labTest('a stop cancels the backup', async () => {
  const result = await duringCopy(() => shell('n1', 'picket disable --force vm:db'));
  expect(result?.error).toContain('the guest is being stopped');
});

always('a stopped guest is copied exactly, and a start discards the copy', async () => {
  await shell('n1', 'picket disable --force vm:db');
  const result = await backUp('n2');
  expect(result?.consistency).toBe('stopped');
  expect((await diskOf(result, 'vda')).equals(await readFile(`${lab().shared}/db.raw`))).toBe(true);
  expect((await diskOf(result, 'vdb')).equals(await readFile(`${lab().shared}/data.raw`))).toBe(true);
  const before = await intactBackups();
  const started = await duringCopy(() => shell('n1', 'picket enable vm:db n1'));
  expect(started?.error).toMatch(/was started|is running/);
  await expectReleased('n1');
  expect(await intactBackups()).toEqual(before);
});

labTest('a host crash leaves no scratch file, and the survivor backs the guest up alone', async () => {
  const before = await intactBackups();
  const result = await duringCopy(async () => {
    await lab().setBootDelay('n1', 'never');
    await lab().kill('n1');
    await startedOn('n2');
  });
  expect(result?.error).toContain('n1');
  expect(await intactBackups()).toEqual(before);
  expect(await shell('n2', `ls -A ${lab().directory}/nodes/n1/system/changes${SCRATCH}`)).toBe('');
  // The guest counts from 1 again after its reboot, so it must first overwrite the old counts.
  await ticks(CLUSTERS);
  await expectOnePointInTime('n2');
});
