/** Comparisons with a parent that fails. directory-chains.programs.test.ts covers their results. */
import { hash } from 'node:crypto';
import {
  existsSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { type Decision, planIncrement } from '#src/admin/backup/capture/capture.ts';
import { DEFINITION_FILE } from '#src/admin/backup/manifest.ts';
import { openStore } from '#src/admin/backup/open.ts';
import type { Tracking } from '#src/admin/backup/source/protocol.ts';
import {
  type BackupStore,
  type BackupSummary,
  type Transfer,
  UnusableParent,
} from '#src/admin/backup/store.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { must } from '#test/lab/run.ts';
import { backUp, DEFINITION, DESCRIPTION, exportDisk, scratchDirectory, writeDisk } from './fixtures.ts';

const LATER = { ...DESCRIPTION, time: '2026-02-01T02:00:00.000Z', tracking: { id: 'b', sequence: 1 } };

const RESTARTED: Tracking = { state: 'started', reason: 'restarted' };

async function nextDecision(store: BackupStore, tracking: Tracking): Promise<Decision> {
  const writer = await store.begin('web0', DESCRIPTION.cluster);
  const basis = await writer.increments?.findBasis(DESCRIPTION, 100);
  await writer.discard();
  const disks = basis?.parent?.manifest.disks ?? [];
  const time = '2026-03-01T02:00:00.000Z';
  return planIncrement(basis).decide({ ...DESCRIPTION, time, disks, files: [], warnings: [], tracking });
}

/** The first disk has been compared. The test continues with the second. */
async function setUp() {
  const [home, store] = [scratchDirectory(), openStore(scratchDirectory())];
  const serve = (name: string, filled: number) =>
    exportDisk(writeDisk(`${home}/${name}`, 2 * filled, filled), name);
  // The second disk has more data than a comparison requests in advance.
  const [vda, vdb] = [await serve('vda', MIB), await serve('vdb', 10 * MIB)];
  const parent = await backUp(store, [vda, vdb], { tracking: { id: 'a', sequence: 0 } });
  const writer = await store.begin('web0', DESCRIPTION.cluster);
  onTestFinished(writer.discard);
  const { addChanges } = writer.increments ?? expect.unreachable();
  await writer.addFile('definition', DEFINITION_FILE, DEFINITION);
  expect(await addChanges(vda, parent)).toMatchObject({ bytesChanged: 0 });
  return {
    store,
    writer,
    vdb,
    parent: parent.source,
    compare: (transfer?: Transfer) => addChanges(vdb, parent, transfer),
    async expectFullBackup(): Promise<void> {
      for (const disk of [vda, vdb]) await writer.addDisk(disk);
      const { source, manifest } = await writer.commit(LATER);
      expect(manifest).toMatchObject({ format: 1, disks: [{ target: 'vda' }, { target: 'vdb' }] });
      for (const name of ['vda', 'vdb'])
        await must(['qemu-img', 'compare', '-F', 'raw', `${source}/${name}.qcow2`, `${home}/${name}`]);
    },
  };
}

test.each<[string, (size: number) => number]>([
  ['refcounts, which the comparison does not need', () => 0x20000],
  ['L1 table', () => 0x30001],
  ['L2 table', () => 0x40002],
  ['last byte', (size) => size - 1],
])('damage in the %s is marked, and the backup becomes a full one', async (_, positionIn) => {
  const { parent, compare, expectFullBackup } = await setUp();
  const image = `${parent}/vdb.qcow2`;
  const data = readFileSync(image);
  const position = positionIn(data.length);
  writeFileSync(image, data.fill(data.readUInt8(position) ^ 0x80, position, position + 1));
  await expect(compare()).rejects.toThrow(UnusableParent);
  expect(existsSync(`${parent}/damaged`)).toBe(true);
  await expectFullBackup();
});

test('the backup becomes a full one if the parent is removed before the comparison', async () => {
  const { parent, compare, expectFullBackup } = await setUp();
  rmSync(parent, { recursive: true });
  await expect(compare()).rejects.toThrow(UnusableParent);
  await expectFullBackup();
});

test('the backup fails if the parent is removed during the comparison', async () => {
  const { writer, parent, compare } = await setUp();
  await compare({ onProgress: () => rmSync(parent, { recursive: true, force: true }) });
  await expect(writer.commit(LATER)).rejects.toThrow('was removed');
});

test.each(['interrupted', 'cannot read the changes'])(
  'a comparison that fails with "%s" leaves the parent usable',
  async (message) => {
    const { store, writer, vdb, parent, compare } = await setUp();
    const stop = new AbortController();
    const onProgress = () =>
      message === 'interrupted' ? stop.abort(new Error(message)) : vdb.signal('SIGKILL');
    await expect(compare({ onProgress, signal: stop.signal })).rejects.toThrow(message);
    await writer.discard();
    expect(await store.list()).toMatchObject([{ source: parent, problem: undefined }]);
    expect(readdirSync(`${parent}/..`).filter((name) => name.startsWith('incomplete'))).toEqual([]);
  },
);

test('a comparison that has not finished is not repeated, because it may fail every time', async () => {
  const { store, writer, vdb, compare } = await setUp();
  await expect(compare({ signal: AbortSignal.abort(new Error('no scratch space')) })).rejects.toThrow();
  await writer.discard();
  await backUp(store, [vdb], { time: LATER.time });
  expect((await nextDecision(store, RESTARTED)).fullReason).toMatch(/did not finish/);
  expect((await nextDecision(store, { state: 'continued' })).parent).toBeDefined();
  await backUp(store, [vdb], LATER);
  expect((await nextDecision(store, RESTARTED)).comparisonReason).toBe('restarted');
});

test('a chain with far more than the data of a sparse disk continues only with bitmaps', async () => {
  const store = openStore(scratchDirectory());
  const vda = await exportDisk(writeDisk(`${scratchDirectory()}/vda`, 32 * 1024 * MIB, MIB));
  const parent = await backUp(store, [vda], { tracking: { id: 'a', sequence: 0 } });
  const writer = await store.begin('web0', DESCRIPTION.cluster);
  onTestFinished(writer.discard);
  await writer.addFile('definition', DEFINITION_FILE, DEFINITION);
  await writer.increments?.addChanges(vda, parent);
  const increment = await writer.commit(LATER);
  expect((await nextDecision(store, RESTARTED)).comparisonReason).toBe('restarted');
  // The decision does not read the images, so a hole can replace the changes of many days.
  truncateSync(`${increment.source}/vda.qcow2`, 8 * 1024 * MIB);
  acceptImage(increment);
  expect((await nextDecision(store, RESTARTED)).fullReason).toMatch(/too large/);
  expect((await nextDecision(store, { state: 'continued' })).parent).toBeDefined();
});

test('a cluster that has become zeros hides a cluster that an operator has compressed', async () => {
  const [home, store] = [scratchDirectory(), openStore(scratchDirectory())];
  const path = `${home}/vda`;
  writeFileSync(path, Array.from({ length: MIB / 8 }, (_, index) => String(index).padEnd(8)).join(''));
  const vda = await exportDisk(path);
  const full = await backUp(store, [vda], { tracking: { id: 'a', sequence: 0 } });
  const image = `${full.source}/vda.qcow2`;
  await must(['qemu-img', 'convert', '-c', '-f', 'raw', '-O', 'qcow2', path, image]);
  const parent = acceptImage(full, hash('sha256', readFileSync(image)));
  const writer = await store.begin('web0', DESCRIPTION.cluster);
  onTestFinished(writer.discard);
  await writer.addFile('definition', DEFINITION_FILE, DEFINITION);
  const zeros = writeDisk(`${home}/zeros`, MIB);
  await writer.increments?.addChanges(await exportDisk(zeros), parent);
  const { source } = await writer.commit(LATER);
  await must(['qemu-img', 'compare', '-F', 'raw', `${source}/vda.qcow2`, zeros]);
});

/** Edits the manifest, so that it describes the changed image of its only disk. */
function acceptImage({ source, manifest: original }: BackupSummary, sha256?: string): BackupSummary {
  const disks = original.disks.map((disk) => {
    const { size, mtime } = statSync(`${source}/${disk.name}`);
    return { ...disk, size, sha256: sha256 ?? disk.sha256, modified: mtime.toISOString() };
  });
  const manifest = { ...original, disks };
  writeFileSync(`${source}/manifest.json`, JSON.stringify(manifest));
  rmSync(`${source}/SHA256SUMS`);
  return { source, manifest };
}
