/** The retention, the schedule and a restore find silent damage in both stores, and report it. */
import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { targetOf } from '#src/admin/backup/catalog.ts';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { reportDamage, reportingDamage } from '#src/admin/backup/verification/damage.ts';
import { saveVerified } from '#src/admin/backup/verification/replacement.ts';
import { verifyInTurn } from '#src/admin/backup/verification/rotation.ts';
import { createVerifier } from '#src/admin/backup/verification/verifier.ts';
import { MIB } from '#src/admin/storage/values.ts';
import type { BackupReport } from '#src/api/types/backups.ts';
import { listBackups } from '#src/apps/cli/backup/catalog-commands.ts';
import { backUp, DESCRIPTION, expire, exportDisk, OWN, scratchDirectory, writeDisk } from './fixtures.ts';
import { createRepository, PASSWORD } from './restic-repository.ts';

const STORES = ['directory', 'restic'];
const { signal } = new AbortController();
const ignore = () => {};

function setUp(kind = 'directory') {
  const [directory, home] = [scratchDirectory(), scratchDirectory()];
  vi.stubEnv('RESTIC_PASSWORD', PASSWORD);
  vi.stubEnv('RESTIC_CACHE_DIR', scratchDirectory());
  // The time of a restic backup is that of the clock.
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs());
  const store = openStore(kind === 'restic' ? `restic:${createRepository(directory)}` : directory);
  const files = () => globSync(`${directory}/**`);
  let day = 10;

  /** `decay` changes one bit of the data that only this backup has. */
  async function save(guest = 'web0', origin = {}, seed?: string) {
    const [before, time] = [files(), `2026-01-${day++}T02:00:00.000Z`];
    vi.setSystemTime(time);
    // restic shares only the chunks after the first one, which has the time.
    const size = seed === undefined ? MIB : 8 * MIB;
    const disk = await exportDisk(writeDisk(`${home}/${day}`, size, size, seed));
    const { source } = await backUp(store, [disk], { ...OWN, time, ...origin }, guest);
    const [path = ''] = files()
      .filter((one) => !before.includes(one))
      .sort((a, b) => statSync(b).size - statSync(a).size);
    function decay(): void {
      const data = readFileSync(path);
      data.writeUInt8(data.readUInt8(data.length >> 1) ^ 1, data.length >> 1);
      writeFileSync(path, data);
    }
    return { source, decay };
  }

  const reports: BackupReport[] = [];
  const backups = { guests: [{ guest: 'web0' }, { guest: 'db' }], schedules: [{ target: store.location }] };
  const status = { at: Date.parse(DESCRIPTION.time), cluster: DESCRIPTION.cluster, ...OWN, backups };
  const client = {
    status: async () => status,
    backups: { report: async (report: BackupReport) => void reports.push(report) },
  } as unknown as Parameters<typeof reportDamage>[0];

  /** Returns the sources that a scheduled run has read, and those that have failed. */
  async function rotate(budget: number) {
    const read: string[] = [];
    const verifier = createVerifier(store, signal, (line) => read.push(line.replace('Verifying ', '')));
    const positionFile = `${home}/cache/position`;
    await verifyInTurn(store, verifier, { status, clock: { now: () => 0 }, budget, positionFile });
    return { read, failures: verifier.failures };
  }

  const read: string[] = [];
  /** Each hourly run is a new process. */
  const verifierOf = (period: number) =>
    createVerifier(store, signal, (line) => read.push(line), { file: `${home}/cache/results`, period });
  return { directory, home, store, save, client, reports, rotate, read, verifierOf };
}

test.each(STORES)('%s: the retention neither trusts nor counts a backup that has decayed', async (kind) => {
  const { store, save } = setUp(kind);
  const [first, , third, { source }] = [await save(), await save(), await save(), await save()];
  third.decay();
  expect((await expire(store, '2', { source })).removed).toEqual([first.source]);
  const newest = await save();
  newest.decay();
  expect((await expire(store, '1', { source: newest.source })).removed).toEqual([]);
});

test('the retries of a failed removal read nothing, until there is a new backup or period', async () => {
  const { store, save, read, verifierOf } = setUp();
  const locked = { ...store, remove: () => Promise.reject(new Error('locked')) };
  async function countReads(period: number): Promise<number> {
    await expect(expire(locked, '2', {}, {}, false, verifierOf(period))).rejects.toThrow('locked');
    return read.splice(0).length;
  }
  const [first, second, third] = [await save(), await save(), await save()];
  expect([await countReads(1), await countReads(1), await countReads(2)]).toEqual([2, 0, 2]);
  third.decay();
  await save();
  expect((await expire(store, '2', {}, {}, false, verifierOf(2))).removed).toEqual([first.source]);
  expect((await store.list()).map(({ source }) => source)).toContain(second.source);
});

test('restic: a replacement that shares the damage is not repeated hourly, and the remedy works', async () => {
  const { directory, store, save, read, verifierOf } = setUp('restic');
  const saveSame = () => save('web0', {}, 'same');
  // A manual backup to another target has cleared the guest's last failure.
  const status = { backups: { guests: [], schedules: [{ failed: ['web0'] }] } } as never;
  const run = (period: number) => saveVerified(store, verifierOf(period), status, 'web0', saveSame);
  (await saveSame()).decay();
  for (const _ of ['attempt', 'retry'])
    await expect(run(1)).rejects.toThrow(/restic rebuild-index. Then run: picket guest backup web0$/);
  expect([(await store.list()).length, read.length]).toEqual([2, 1]);

  const restic = (...args: string[]) => spawnSync('restic', ['-r', directory, ...args], { encoding: 'utf8' });
  const [pack = ''] = /[\da-f]{64}/.exec(restic('check', '--read-data').stderr) ?? [];
  rmSync(`${directory}/data/${pack.slice(0, 2)}/${pack}`);
  restic('rebuild-index');
  await saveSame();
  await (await openBackup((await run(1)).source)).verify();
});

test('the schedule reads all backups of the cluster in turn, and at least one chain per run', async () => {
  const { save, rotate } = setUp();
  const [web, db, later] = [await save(), await save('db'), await save('db')];
  await save('db', { clusterId: 'twin' });
  expect((await rotate(0)).read).toEqual([db.source]);
  expect((await rotate(0)).read).toEqual([later.source]);
  expect((await rotate(1)).read).toEqual([web.source, db.source, later.source]);
});

test.each(STORES)('%s: the schedule and a restore report damage as a failed backup', async (kind) => {
  const { home, store, save, client, reports, rotate } = setUp(kind);
  const [older, newest] = [await save(), await save()];
  older.decay();
  await reportDamage(client, store, await rotate(1), ignore);
  expect(reports.splice(0)).toMatchObject([{ guest: 'web0', state: 'failed', damage: { isNewest: false } }]);

  newest.decay();
  const target = async () => openStore(await targetOf(newest.source, expect.unreachable));
  const backup = await reportingDamage(client, target, openBackup(newest.source));
  const disk = backup.manifest.disks[0] ?? expect.unreachable();
  await expect(backup.copyDisk(disk, `${home}/missing`)).rejects.toThrow();
  await expect(backup.copyDisk(disk, writeDisk(`${home}/restored`, MIB))).rejects.toThrow(
    /checksum|restic check/,
  );
  expect(reports.at(-1)).toMatchObject({ guest: 'web0', target: store.location, damage: { isNewest: true } });
});

test('the list reports the damage that it shows', async () => {
  const { store, save, client, reports } = setUp();
  writeFileSync(`${(await save()).source}/vda.qcow2`, 'truncated');
  await listBackups(client as Parameters<typeof listBackups>[0], ['web0'], { from: store.location });
  expect(reports).toMatchObject([{ guest: 'web0', state: 'failed', damage: { isNewest: true } }]);
});

test('a repository that has become unavailable is not treated as damaged', async () => {
  const { directory, store, save } = setUp('restic');
  await save();
  const [backup = expect.unreachable()] = await store.list();
  const verifier = createVerifier(store, signal, ignore);
  renameSync(`${directory}/config`, `${directory}/aside`);
  await expect(verifier.isIntact(backup)).rejects.toThrow('cannot open');
  renameSync(`${directory}/aside`, `${directory}/config`);
  expect(await verifier.isIntact(backup)).toBe(true);
});
