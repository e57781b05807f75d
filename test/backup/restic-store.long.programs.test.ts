/** The restic store, with the real restic, nbdcopy and qemu-nbd. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { DEFINITION_FILE } from '#src/admin/backup/manifest.ts';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { readTar, tarHeader } from '#src/admin/backup/restic/tar.ts';
import type { Backup, NbdDisk } from '#src/admin/backup/store.ts';
import { readProcess } from '#src/host/process-table.ts';
import { ifThorough } from '#test/runner/full-length.ts';
import {
  backUp,
  DEFINITION,
  DESCRIPTION,
  expire,
  exportDisk,
  OTHER_UUID,
  OWN,
  scratchDirectory,
  writeDisk,
} from './fixtures.ts';
import { createRepository, documentedCommand, PASSWORD } from './restic-repository.ts';

const MIB = 2 ** 20;

function setUp(directory = scratchDirectory()) {
  const repository = createRepository(`${directory}/repository`);
  vi.stubEnv('RESTIC_REPOSITORY', repository);
  vi.stubEnv('RESTIC_PASSWORD', PASSWORD);
  vi.stubEnv('RESTIC_CACHE_DIR', scratchDirectory());
  onTestFinished(() => void vi.unstubAllEnvs().useRealTimers());
  const work = scratchDirectory();
  const shell = (lines: string): string =>
    execFileSync('bash', ['-e', '-o', 'pipefail', '-c', lines], {
      cwd: work,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  return {
    repository,
    work,
    shell,
    store: openStore('restic:'),
    disk: (target: string, size: number, filled = size): ReturnType<typeof exportDisk> =>
      exportDisk(writeDisk(`${work}/${target}`, size, filled), target),
    snapshots: (): readonly string[] =>
      JSON.parse(shell('restic snapshots --json --no-lock'))
        .map((one: { time: string; hostname: string; paths: string[] }) =>
          [one.time.slice(5, 10), one.hostname, one.paths].join(' '),
        )
        .sort(),
    async restore(backup: Backup, index: number): Promise<string> {
      const disk = backup.manifest.disks[index] ?? expect.unreachable();
      const path = writeDisk(`${work}/restored`, disk.virtualSize);
      await backup.copyDisk(disk, path);
      expect(readFileSync(path).equals(readFileSync(`${work}/${disk.target}`))).toBe(true);
      return path;
    },
  };
}

test('a backup is restored sparsely in any order, and without Picket', async () => {
  const { store, disk, restore, work, shell, repository } = setUp();
  const disks = [await disk('vda', 20 * MIB, MIB + 7), await disk('vdb', 5 * MIB + 512)];
  shell('echo end | dd of=vda bs=1 seek=$((20 * 1024 * 1024 - 4)) conv=notrunc');
  const summary = await backUp(store, disks);
  expect(summary.source).toMatch(new RegExp(`^restic:${repository}#pair:web0/\\d{4}-\\d\\d-\\d\\dT\\d{6}Z$`));
  const backup = await openBackup(summary.source);
  expect(backup.latestOf).toBeUndefined();
  expect(backup).toMatchObject(summary);
  expect(backup.manifest).toMatchObject(DESCRIPTION);
  expect(await Promise.all(backup.manifest.files.map(backup.readFile))).toEqual([DEFINITION]);
  expect(statSync(await restore(backup, 0)).blocks * 512).toBeLessThan(2 * MIB);
  for (const index of [1, 0, 0]) await restore(backup, index);
  const cancel = new AbortController();
  const transfer = { signal: cancel.signal, onProgress: () => cancel.abort(new Error('canceled')) };
  const [first = expect.unreachable()] = backup.manifest.disks;
  await expect(backup.copyDisk(first, `${work}/restored`, transfer)).rejects.toThrow(/^canceled$/);

  expect(shell(documentedCommand('restic dump'))).toBe(
    'domain.xml: OK\nvda.raw: OK\nvdb.raw: OK\nmanifest.json: OK\n',
  );
  expect(statSync(`${work}/vda.raw`).mode & 0o777).toBe(0o600);
  await restore(await openBackup(work), 0);
  expect(readdirSync(`${repository}/locks`)).toEqual([]);
});

test('retention removes whole backups of its own cluster and guest, and failed backups displace none', async () => {
  const { store, disk, shell, snapshots, restore } = setUp();
  const [vda, vdb] = [await disk('vda', MIB), await disk('vdb', MIB)];
  const at = (time: string): void => void vi.setSystemTime(`2026-01-${time}:00:00Z`);
  for (const [time, origin] of [
    ['01T02', OWN],
    ['02T02', {}],
    ['03T02', { ...OWN, uuid: OTHER_UUID }],
    ['04T02', OWN],
    ['04T02', { clusterId: 'twin' }],
  ] as const) {
    at(time);
    await backUp(store, [], origin);
    if (time === '01T02') shell('restic tag --add keep --path /web0.tar');
  }
  at('11T03');
  await backUp(store, [vda, vdb], OWN);
  at('11T05');
  await expect(backUp(store, [vda, { ...vdb, exportName: 'gone' }], OWN)).rejects.toThrow(
    'cannot read the disk vdb',
  );
  vi.useRealTimers();
  await expect(openBackup('restic:#web0/2026-01-04')).rejects.toThrow('#twin:web0/2026-01-04T020000Z');

  expect((await expire(store, '1', {})).removed).toHaveLength(1);
  expect(snapshots()).toEqual(
    ['01', '02', '03', '04', '11'].flatMap((day) => [
      `01-${day} pair /web0.index`,
      `01-${day} pair /web0.tar`,
    ]),
  );
  expect((await openBackup('restic:#twin:web0')).manifest.clusterId).toBe('twin');
  const backup = await openBackup('restic:#pair:web0', { cluster: 'pair', ...OWN });
  expect(backup.latestOf).toBe('');
  expect(backup.source).toMatch(/T030000Z$/);
  for (const index of [0, 1]) await restore(backup, index);
});

test('a killed command leaves no snapshot and no process, and the next backup removes its lock', async () => {
  const { store, disk, snapshots, repository } = setUp();
  const vda = await disk('vda', 32 * MIB, MIB);
  const command = spawn(process.execPath, ['test/backup/restic-command.ts', 'restic:', JSON.stringify(vda)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void command.kill('SIGKILL'));
  await once(command.stdout, 'data');
  const children = readFileSync(`/proc/${command.pid}/task/${command.pid}/children`, 'utf8')
    .trim()
    .split(' ');
  const commandLines = children.map((pid) => readFileSync(`/proc/${pid}/cmdline`, 'utf8')).join();
  expect(commandLines).toContain('restic\0backup');
  expect(commandLines).not.toContain(repository);
  command.kill('SIGKILL');
  await expect.poll(() => children.filter((pid) => readProcess(Number(pid)) !== undefined)).toEqual([]);
  expect(snapshots()).toEqual([]);
  expect(readdirSync(`${repository}/locks`)).toHaveLength(1);
  await (await store.begin('web0', 'pair')).discard();
  expect(readdirSync(`${repository}/locks`)).toEqual([]);
});

test('a backup whose disk is canceled, or has another size, cannot be committed', async () => {
  const { store, disk, snapshots, repository } = setUp();
  const vda = await disk('vda', 32 * MIB, MIB);
  const cancel = new AbortController();
  const cases: readonly (readonly [NbdDisk, string])[] = [
    [{ ...vda, virtualSize: 33 * MIB }, 'it ended 1048576 bytes early'],
    [{ ...vda, virtualSize: MIB }, 'it is larger than 1048576 bytes'],
    [{ ...vda, target: 'vdb' }, 'canceled'],
  ];
  for (const [source, message] of cases) {
    const writer = await store.begin('web0', 'pair');
    await writer.addFile('definition', DEFINITION_FILE, DEFINITION);
    const onProgress = (): void => void (message === 'canceled' && cancel.abort(new Error(message)));
    await expect(writer.addDisk(source, { signal: cancel.signal, onProgress })).rejects.toThrow(message);
    await expect(writer.commit(DESCRIPTION)).rejects.toThrow('cannot write to restic:');
    await writer.discard();
  }
  expect(snapshots()).toEqual([]);
  // restic ignores the temporary file of a lock that it was still writing.
  expect(readdirSync(`${repository}/locks`).filter((name) => !name.includes('-tmp-'))).toEqual([]);
});

test('a backup without its index is usable, and a truncated or damaged one is refused', async () => {
  const { store, disk, shell, restore, repository } = setUp();
  await backUp(store, [await disk('vda', 3 * MIB)]);
  // A later snapshot can have a larger pack, which this backup does not need.
  const [pack = ''] = globSync(`${repository}/data/*/*`).toSorted(
    (a, b) => statSync(b).size - statSync(a).size,
  );
  const [index] = JSON.parse(shell('restic snapshots --no-lock --json --path /web0.index'));
  rmSync(`${repository}/snapshots/${index.id}`);
  const backup = await openBackup('restic:#web0');
  await restore(backup, 0);

  shell('restic dump --no-lock latest /web0.tar > whole; cp whole changed');
  shell('echo changed | dd of=changed bs=1 seek=5000 conv=notrunc');
  shell('head -c 2000000 whole | restic backup --stdin --stdin-filename short.tar --tag picket');
  shell('restic backup --stdin --stdin-filename changed.tar --tag picket < changed');
  await expect(openBackup('restic:#short')).rejects.toThrow('is incomplete: it has no manifest.json');
  await expect(restore(await openBackup('restic:#changed'), 0)).rejects.toThrow(
    'checksum of vda.raw does not match',
  );

  chmodSync(pack, 0o600);
  // The order of the blobs varies, but only the disk's are large enough to reach the middle.
  const middle = statSync(pack).size >> 1;
  writeFileSync(pack, readFileSync(pack).fill(0, middle, middle + 100));
  await expect(restore(backup, 0)).rejects.toThrow(/^cannot read from restic:.*Run restic check/);
});

test('an unusable repository is refused before the guest is touched', async () => {
  const { work, repository } = setUp();
  const begin = (): Promise<unknown> => openStore('restic:').begin('web0', 'pair');
  await expect(openBackup('restic:#web0')).rejects.toThrow('contains no backups of Picket');
  vi.stubEnv('RESTIC_PASSWORD', 'mistyped');
  await expect(begin()).rejects.toThrow(
    `cannot open restic:${repository}: wrong password or no key found. Correct the password`,
  );
  vi.stubEnv('RESTIC_PASSWORD', 'wrong');
  await expect(begin()).rejects.toThrow('no key found. Correct the password');
  vi.stubEnv('RESTIC_REPOSITORY', `${work}/unmounted`);
  await expect(begin()).rejects.toThrow(/unmounted.*create the repository with restic init$/);
  mkdirSync(`${work}/bin`);
  execFileSync('sh', ['-c', 'ln -s "$(command -v setpriv)" "$(command -v nbdcopy)" "$0"', `${work}/bin`]);
  vi.stubEnv('PATH', `${work}/bin`);
  await expect(begin()).rejects.toThrow('restic is not installed on this node');
  rmSync(`${work}/bin/nbdcopy`);
  await expect(begin()).rejects.toThrow('Install the package libnbd-bin');
});

ifThorough(test)('the error for an unreachable server has no password', async () => {
  setUp();
  const server = createServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  await once(server.close(), 'close');
  vi.stubEnv('RESTIC_REPOSITORY', `rest:http://me:hunter%2F22@127.0.0.1:${port}/`);
  await expect(openStore('restic:').begin('web0', 'pair')).rejects.toThrow(
    /^(?!.*hunter)cannot open restic:rest:http:\/\/me:\*\*\*@.*refused.*can reach the server$/,
  );
});

ifThorough(test.skipIf(process.getuid?.() !== 0))(
  'a full repository fails the backup, and earlier ones are restored',
  async () => {
    const directory = scratchDirectory();
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=4m', 'tmpfs', directory]);
    onTestFinished(() => void execFileSync('umount', [directory]));
    const { store, disk, snapshots, restore, shell } = setUp(directory);
    await backUp(store, [await disk('vda', MIB)]);
    await expect(backUp(store, [await disk('vdb', 8 * MIB)])).rejects.toThrow(
      /no space left on device.*Free space/,
    );
    shell(`cat /dev/zero > ${directory}/rest || true`);
    expect(snapshots()).toHaveLength(2);
    await restore(await openBackup('restic:#web0'), 0);
  },
);

test.each([2 ** 33 - 512, 2 ** 33, 8 * 2 ** 40])(
  'GNU tar and Picket read the size %d of a disk',
  async (size) => {
    const header = tarHeader({ name: 'vda.raw', size }, new Date(0));
    const listing = execFileSync('sh', ['-c', 'tar -tv 2>&1 || true'], { input: header, encoding: 'utf8' });
    expect(listing).toMatch(new RegExp(`^-rw------- 0/0 +${size} .* vda\\.raw$`, 'm'));
    expect(await readTar(Readable.from([header])[Symbol.asyncIterator]()).next()).toEqual({
      name: 'vda.raw',
      size,
    });
  },
);
