/** Writes backups to directories, with the real qemu-img and qemu-nbd. Full targets are small mounts, which require root. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { openDirectoryStore } from '#src/admin/backup/directory/writer.ts';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import type { NbdDisk } from '#src/admin/backup/store.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { must } from '#test/lab/run.ts';
import { backUp, DESCRIPTION, exportDisk, scratchDirectory, writeDisk } from './fixtures.ts';

const FIRST = '2026-01-31T020000Z';
const NEXT_DAY = { time: '2026-02-01T02:00:00.000Z' };

async function setUp(mount?: string) {
  const home = scratchDirectory();
  const to = `${home}/my backups: all`;
  mkdirSync(to);
  if (mount !== undefined) {
    await must(['mount', '-t', 'tmpfs', '-o', mount, 'tmpfs', to]);
    onTestFinished(async () => void (await must(['umount', to])));
  }
  const disk = await exportDisk(writeDisk(`${home}/vda`, 64 * MIB, MIB));
  const names = () => readdirSync(`${to}/web0`).filter((name) => name !== '.lock');
  return { home, to, disk, names, store: openStore(to) };
}

const verify = (cwd: string) => must(['sha256sum', '-c', '--strict', 'SHA256SUMS'], { cwd });

/** The IDs of the qemu-img processes that are connected to this export. */
function copiesOf({ socket }: NbdDisk): readonly string[] {
  return readdirSync('/proc').filter((pid) => {
    try {
      const command = readFileSync(`/proc/${pid}/cmdline`, 'utf8');
      return command.startsWith('qemu-img\0') && command.includes(socket);
    } catch {
      return false;
    }
  });
}

test('a backup consists of private, sparse files that standard tools can verify and read', async () => {
  const { home, to, disk, store } = await setUp();
  // The content of a disk must not be interpreted, even if it is an image.
  await must(['sh', '-ec', 'qemu-img create -f qcow2 -F raw -b vda vdb; truncate -s 1G vdb'], { cwd: home });
  const { source, manifest } = await backUp(store, [disk, await exportDisk(`${home}/vdb`, 'vdb')]);

  expect(source).toBe(`${to}/web0/${FIRST}`);
  expect(await verify(source)).toBe('domain.xml: OK\nvda.qcow2: OK\nvdb.qcow2: OK\nmanifest.json: OK\n');
  for (const name of ['vda', 'vdb'])
    await must(['qemu-img', 'compare', '-U', '-f', 'raw', `${home}/${name}`, `${source}/${name}.qcow2`]);
  expect(Math.max(...manifest.disks.map(({ size }) => size))).toBeLessThan(2 * MIB);
  const modes = await must(['find', `${to}/web0`, '-printf', '%y%m ']);
  expect(new Set(modes.trim().split(' '))).toEqual(new Set(['d700', 'f600']));
  expect(await openBackup(`${to}/web0`)).toMatchObject({ source, manifest });
});

test('the last of several backups of the same second is the newest', async () => {
  const { to, store } = await setUp();
  await backUp(store, []);
  for (let count = 2; count < 10; count++)
    cpSync(`${to}/web0/${FIRST}`, `${to}/web0/${FIRST}-${count}`, { recursive: true });
  await backUp(store, []);
  expect((await openBackup(`${to}/web0`)).source).toBe(`${to}/web0/${FIRST}-10`);
});

test("a guest's name cannot lead out of the target", async () => {
  const { to, store } = await setUp();
  expect((await backUp(store, [], {}, '..')).source).toBe(`${to}/%2E./${FIRST}`);
});

test('a second backup of the same guest is refused without harming the first, and other guests proceed', async () => {
  const { to, disk, store, names } = await setUp();
  const first = await store.begin('web0', 'pair');
  await first.addFile('definition', 'domain.xml', Buffer.from('<domain/>'));
  await expect(backUp(openStore(to), [disk])).rejects.toThrow('another backup of web0 is writing to');
  await backUp(store, [disk], {}, 'db');
  await first.addDisk(disk);
  await verify((await first.commit(DESCRIPTION)).source);
  await backUp(store, [disk], NEXT_DAY);
  expect(names()).toHaveLength(2);
});

test('a killed command leaves no process and no false backup, and the next backup removes its files', async () => {
  const { to, disk, store, names } = await setUp();
  const earlier = await backUp(store, [disk]);
  disk.signal('SIGSTOP');
  const script = `import { openStore } from '#src/admin/backup/open.ts';
    await (await openStore(process.argv[1]).begin('web0', 'pair')).addDisk(JSON.parse(process.argv[2]));`;
  const command = spawn(process.execPath, ['--input-type=module', '-e', script, to, JSON.stringify(disk)]);
  onTestFinished(() => void command.kill('SIGKILL'));
  await expect.poll(() => copiesOf(disk)).toHaveLength(1);
  command.kill('SIGKILL');
  await once(command, 'exit');
  await expect.poll(() => copiesOf(disk)).toEqual([]);

  expect(names()).toEqual([FIRST, expect.stringMatching(/^incomplete-/)]);
  await expect(openBackup(`${to}/web0/${names()[1]}`)).rejects.toThrow('is incomplete');
  expect((await openBackup(`${to}/web0`)).source).toBe(earlier.source);
  disk.signal('SIGCONT');
  await backUp(store, [await exportDisk(writeDisk(`${to}/../again`, MIB))], NEXT_DAY);
  expect(names()).toEqual([FIRST, '2026-02-01T020000Z']);
  await verify(earlier.source);
});

test('an aborted copy rejects with the reason, after qemu-img has exited', async () => {
  const { disk, store, names } = await setUp();
  const [writer, abort] = [await store.begin('web0', 'pair'), new AbortController()];
  disk.signal('SIGSTOP');
  const outcome = writer.addDisk(disk, { signal: abort.signal }).catch((error: unknown) => error);
  await expect.poll(() => copiesOf(disk)).toHaveLength(1);
  abort.abort(new Error('the guest is moving'));
  expect(await outcome).toBe(abort.signal.reason);
  expect(copiesOf(disk)).toEqual([]);
  await writer.discard();
  expect(names()).toEqual([]);
});

test('a lost export, or one of another size, fails the backup', async () => {
  const { disk, store, names } = await setUp();
  await expect(backUp(store, [{ ...disk, virtualSize: MIB }])).rejects.toThrow(
    'holds a disk of 67108864 bytes instead of 1048576',
  );
  disk.signal('SIGSTOP');
  const outcome = backUp(store, [disk]).catch(String);
  await expect.poll(() => copiesOf(disk)).toHaveLength(1);
  disk.signal('SIGKILL');
  expect(await outcome).toContain('cannot copy vda of web0');
  expect(names()).toEqual([]);
});

test.for([
  ['exceeds the file system', 16],
  ['would fit, but only by using the reserve', 6],
] as const)('a backup that %s fails, frees its space, and leaves earlier ones intact', async ([, size]) => {
  const { home, to, disk, store, names } = await setUp('size=8500k');
  const earlier = await backUp(store, [disk]);
  const large = await exportDisk(writeDisk(`${home}/large`, size * MIB, size * MIB));
  await expect(backUp(store, [large], NEXT_DAY)).rejects.toThrow(`not enough space in ${to}`);
  expect(names()).toEqual([FIRST]);
  await verify(earlier.source);
  await backUp(store, [disk], NEXT_DAY);
});

test('a copy in progress stops when the free space falls below the reserve, and no other one starts', async () => {
  const { to, disk, store } = await setUp('size=20m');
  disk.signal('SIGSTOP');
  const outcome = backUp(store, [disk]).catch(String);
  await expect.poll(() => copiesOf(disk)).toHaveLength(1);
  writeFileSync(`${to}/log`, Buffer.alloc(18 * MIB));
  expect(await outcome).toContain(`a backup must leave 3 MiB free on ${to}`);
  await expect(store.begin('web0', 'pair')).rejects.toThrow('a backup must leave 3 MiB free');
});

test('a target below a missing mount is refused until that is mounted', async () => {
  const { home, to } = await setUp();
  writeFileSync(
    `${home}/fstab`,
    `# a ${home} b\n/dev/a / ext4\nnas:/b\t${to.replaceAll(' ', '\\040')}/ nfs\n`,
  );
  symlinkSync(to, `${home}/link`);
  const backUpTo = (path: string) => backUp(openDirectoryStore(path, `${home}/fstab`), []);
  for (const path of [to, `${to}/picket`, `${home}/link`])
    await expect(backUpTo(path)).rejects.toThrow(`${to} is listed in ${home}/fstab, but is not mounted`);
  expect(readdirSync(to)).toEqual([]);

  await must(['mount', '-t', 'tmpfs', 'tmpfs', to]);
  onTestFinished(async () => void (await must(['umount', to])));
  expect(statSync((await backUpTo(to)).source).dev).not.toBe(statSync(home).dev);
});

test('a target that is missing, a file, or read-only is refused', async () => {
  const { home, to, store } = await setUp('ro');
  await expect(backUp(store, [])).rejects.toThrow(`cannot write to ${to}: read-only file system`);
  await expect(backUp(openStore(`${home}/typo`), [])).rejects.toThrow('typo does not exist on this node');
  await expect(backUp(openStore(`${home}/vda`), [])).rejects.toThrow('vda is not a directory');
  expect(() => openStore('')).toThrow('the backup target is empty');
});
