/** Checking, listing and verifying both stores, with the real qemu-img and restic. */
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { backUp, exportDisk, OWN, scratchDirectory, writeDisk } from './fixtures.ts';
import { createRepository, PASSWORD } from './restic-repository.ts';

const MIB = 2 ** 20;
const CONFIG = '<cluster name="pair"/>';

async function setUp(kind: string) {
  const directory = scratchDirectory();
  vi.stubEnv('RESTIC_PASSWORD', PASSWORD);
  vi.stubEnv('RESTIC_CACHE_DIR', scratchDirectory());
  onTestFinished(() => void vi.unstubAllEnvs());
  const target = kind === 'restic' ? `restic:${createRepository(directory)}` : directory;
  const disk = await exportDisk(writeDisk(`${scratchDirectory()}/vda`, MIB, MIB));
  return { directory, target, store: openStore(target), disk };
}

/** Changes one bit of the largest file. */
function damage(directory: string): void {
  const [path = ''] = globSync(`${directory}/**`).sort((a, b) => statSync(b).size - statSync(a).size);
  const data = readFileSync(path);
  data.writeUInt8(data.readUInt8(data.length >> 1) ^ 1, data.length >> 1);
  writeFileSync(path, data);
}

test.each(['directory', 'restic'])(
  '%s: a pinned backup is listed, and a changed bit is found',
  async (kind) => {
    const { directory, store, disk } = await setUp(kind);
    const before = readdirSync(directory, { recursive: true });
    await store.check();
    expect(readdirSync(directory, { recursive: true })).toEqual(before);
    await expect(openStore(`${store.location}/missing`).check()).rejects.toThrow('missing');

    const { source } = await backUp(store, [disk, { ...disk, target: 'vdb' }], OWN, 'web+0', CONFIG);
    if (kind === 'restic') execFileSync('restic', ['-r', directory, 'tag', '--add', 'keep']);
    else renameSync(source, `${source}.keep`);
    const listed = await store.list();
    expect(listed).toMatchObject([{ guest: 'web+0', isPinned: true, origin: OWN }]);
    expect(listed[0]?.size).toBeGreaterThan(2 * MIB);
    const backup = (await listed[0]?.open()) ?? expect.unreachable();
    expect(String(await backup.readFile(backup.manifest.config ?? expect.unreachable()))).toBe(CONFIG);
    await backup.verify();
    damage(directory);
    await expect(backup.verify()).rejects.toThrow(/checksum|restic check/);
  },
);

test('a lost cluster.xml fails only the verification, and a lost disk is listed with its cause', async () => {
  const { store, disk } = await setUp('directory');
  const { source } = await backUp(store, [disk], OWN, 'web0', CONFIG);
  rmSync(`${source}/cluster.xml`);
  await expect((await openBackup(source)).verify()).rejects.toThrow('cluster.xml is missing');
  rmSync(`${source}/vda.qcow2`);
  expect(await store.list()).toMatchObject([
    { origin: undefined, label: OWN, problem: expect.stringContaining('vda.qcow2 is missing') },
  ]);
});

test('the commands work without a daemon, and succeed only if they have verified what was requested', async () => {
  const { target, store, disk } = await setUp('directory');
  function picket(...args: readonly string[]) {
    const argv = [
      'src/apps/cli/picket.ts',
      'guest',
      ...args,
      '--from',
      target,
      '--json',
      '--socket',
      `${target}/none`,
    ];
    const { status, stdout } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
    return { status, ...JSON.parse(stdout) };
  }
  expect(picket('verify-backups')).toMatchObject({
    status: 1,
    error: expect.stringContaining('nothing was verified'),
  });
  const older = await backUp(store, [disk], { time: '2026-01-30T02:00:00.000Z' });
  damage(target);
  const { source } = await backUp(store, [disk], OWN);
  expect(picket('list-backups')).toMatchObject({
    status: 0,
    backups: [{ source: older.source }, { source, ...OWN }],
  });
  const future = await backUp(store, [disk], { ...OWN, time: '2099-01-30T02:00:00.000Z' });
  expect(picket('verify-backups')).toMatchObject({
    status: 0,
    backups: [{ source, ok: true }, { source: future.source }],
  });
  rmSync(future.source, { recursive: true });
  expect(picket('verify-backups', '--all')).toMatchObject({
    status: 1,
    backups: [{ ok: false }, { ok: true }],
  });
  expect(picket('verify-backups', 'web0/2026-1-30', source, 'wbe0')).toMatchObject({
    status: 1,
    backups: [{ source: older.source, ok: false }, { ok: true }, { source: 'wbe0', ok: false }],
  });
});
