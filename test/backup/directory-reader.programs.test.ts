/** Reads backups from directories, with the real qemu-img. format-1 is a backup that every release must be able to restore. */
import { createHash } from 'node:crypto';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import type { Manifest } from '#src/admin/backup/manifest.ts';
import { openBackup, openStore } from '#src/admin/backup/open.ts';
import { MIB } from '#src/admin/storage/values.ts';
import { must } from '#test/lab/run.ts';
import { backUp, DEFINITION, exportDisk, scratchDirectory, writeDisk } from './fixtures.ts';

async function setUp() {
  const home = scratchDirectory();
  const disk = await exportDisk(writeDisk(`${home}/vda`, 8 * MIB, MIB));
  const store = openStore(home);
  const { source } = await backUp(store, [disk]);
  return { home, disk, store, source };
}

/** Returns a copy of format-1. */
function storedBackup() {
  const source = `${scratchDirectory()}/backup`;
  cpSync(`${import.meta.dirname}/format-1`, source, { recursive: true });
  for (const name of ['vda.qcow2', 'vdb.qcow2']) {
    const encoded = readFileSync(`${source}/${name}.gz.base64`, 'utf8');
    writeFileSync(`${source}/${name}`, gunzipSync(Buffer.from(encoded, 'base64')));
  }
  return { source, shell: (script: string) => must(['sh', '-ec', script], { cwd: source }) };
}

/** Reads every file of a backup, and returns the contents by name. */
async function restore(source: string): Promise<Readonly<Record<string, Buffer>>> {
  const backup = await openBackup(source);
  const contents: Record<string, Buffer> = {};
  for (const file of backup.manifest.files) contents[file.name] = Buffer.from(await backup.readFile(file));
  for (const disk of backup.manifest.disks) {
    const path = writeDisk(`${scratchDirectory()}/disk`, disk.virtualSize);
    await backup.copyDisk(disk, path);
    contents[disk.target] = readFileSync(path);
  }
  return contents;
}

/** Makes the sizes and checksums of the disks match their files again. */
function rewriteManifest(source: string): void {
  const manifest: Manifest = JSON.parse(readFileSync(`${source}/manifest.json`, 'utf8'));
  const disks = manifest.disks.map((disk) => {
    const data = readFileSync(`${source}/${disk.name}`);
    return { ...disk, size: data.length, sha256: createHash('sha256').update(data).digest('hex') };
  });
  writeFileSync(`${source}/manifest.json`, JSON.stringify({ ...manifest, disks }));
  rmSync(`${source}/SHA256SUMS`);
}

test('a backup returns what was stored', async () => {
  const { home, source } = await setUp();
  const contents = await restore(source);
  expect(contents['domain.xml']).toEqual(DEFINITION);
  expect(contents['vda']?.equals(readFileSync(`${home}/vda`))).toBe(true);
});

test('the stored backup of format 1 is restored', async () => {
  const { source } = storedBackup();
  const texts = Object.entries(await restore(source)).map(([name, data]) => [
    name,
    data.toString().replaceAll('\0', ''),
  ]);
  expect(Object.fromEntries(texts)).toEqual({
    'domain.xml': expect.stringContaining('<name>web0</name>'),
    'nvram.fd': 'UEFI variables\n',
    'tpm-tpm2_tpm2-00.permall': 'TPM state\n',
    vda: 'first disk\n',
    vdb: 'second disk\n',
  });
});

test("a guest's directory means its newest complete backup, and damage to that is not hidden", async () => {
  const { home, disk, store, source } = await setUp();
  const newest = await backUp(store, [disk], { time: '2026-02-01T02:00:00.000Z' });
  expect(await openBackup(`${home}/web0/`)).toMatchObject({
    source: newest.source,
    latestOf: '',
  });
  expect((await openBackup(newest.source)).latestOf).toBeUndefined();

  rmSync(`${newest.source}/vda.qcow2`);
  await expect(openBackup(`${home}/web0`)).rejects.toThrow(
    `backup ${newest.source} is damaged: vda.qcow2 is missing. Use another backup, or another copy of this one. The previous backup is ${source}`,
  );
  rmSync(`${newest.source}/manifest.json`);
  await expect(openBackup(newest.source)).rejects.toThrow('is incomplete: it has no manifest.json');
  expect((await openBackup(`${home}/web0`)).source).toBe(source);
});

test('a path that is no backup is refused with advice', async () => {
  const { home, source } = await setUp();
  await expect(openBackup(home)).rejects.toThrow(`Specify the directory of a guest, such as ${home}/web0`);
  await expect(openBackup(`${home}/db`)).rejects.toThrow('does not exist on this node');
  await expect(openBackup(`${source}/vda.qcow2`)).rejects.toThrow('is not a directory');
  await expect(openBackup(scratchDirectory())).rejects.toThrow('contains no complete backup');
});

test.for([
  ['truncate -s 1000 vda.qcow2', 'vda.qcow2 has 1000 bytes instead of'],
  ['rm domain.xml', 'domain.xml is missing'],
  ['sed -i s/prefer-n1/prefer-n2/ manifest.json', 'manifest.json does not match its checksum in SHA256SUMS'],
  ['truncate -s 1G manifest.json', 'manifest.json is larger than 1 MiB'],
  ['dd if=/dev/zero of=vda.qcow2 count=1 conv=notrunc', 'vda.qcow2 is not a qcow2 image'],
  ['mv vda.qcow2 ..; ln -s ../vda.qcow2 .', 'vda.qcow2 is a symbolic link'],
  ['mv domain.xml ..; ln -s ../domain.xml .', 'domain.xml is a symbolic link'],
  ['mv manifest.json ..; ln -s ../manifest.json .', 'manifest.json is a symbolic link'],
  ['rm vda.qcow2; mkfifo vda.qcow2', 'vda.qcow2 is not a regular file'],
  ['rm manifest.json; mkfifo manifest.json', 'manifest.json is not a regular file'],
  ['rm domain.xml; mkdir domain.xml', 'domain.xml is not a regular file'],
] as const)('after "%s", the backup is not even opened', async ([script, cause]) => {
  const { source, shell } = storedBackup();
  await shell(script);
  await expect(openBackup(source)).rejects.toThrow(`backup ${source} is damaged: ${cause}`);
});

test.for([
  ['-F raw -b domain.xml vda.qcow2 8M', 'refers to a backing file'],
  ['-o data_file=../outside,data_file_raw=on vda.qcow2 8M', 'refers to an external data file'],
  ['vda.qcow2 9M', 'holds a disk of 9437184 bytes instead of'],
] as const)(
  'an image from "qemu-img create %s" is refused despite a valid checksum',
  async ([args, cause]) => {
    const { source, shell } = storedBackup();
    await shell(`qemu-img create -f qcow2 ${args}`);
    rewriteManifest(source);
    await expect(openBackup(source)).rejects.toThrow(`vda.qcow2 ${cause}`);
  },
);

test('a file that is replaced after the backup was opened is checked again', async () => {
  const { source, shell } = storedBackup();
  const backup = await openBackup(source);
  await shell('mv vda.qcow2 ..; ln -s ../vda.qcow2 .');
  const [disk = expect.unreachable()] = backup.manifest.disks;
  await expect(backup.copyDisk(disk, writeDisk(`${source}/new`, disk.virtualSize))).rejects.toThrow(
    'vda.qcow2 is a symbolic link',
  );
});

test.for([
  ['domain.xml', 10],
  ['vda.qcow2', 330_000],
  // qemu-img itself rejects this cluster size.
  ['vda.qcow2', 20],
] as const)('a changed byte in %s at offset %i is reported as damage', async ([name, offset]) => {
  const { source } = storedBackup();
  const data = readFileSync(`${source}/${name}`);
  data.writeUInt8(data.readUInt8(offset) ^ 0xff, offset);
  writeFileSync(`${source}/${name}`, data);
  await expect(restore(source)).rejects.toThrow(`is damaged: ${name} does not match its checksum`);
});

test('a copy reports its progress, and fails for a target that is too small or for an abort', async () => {
  const { home, source } = await setUp();
  const backup = await openBackup(source);
  expect(backup.manifest.disks).toHaveLength(1);
  for (const disk of backup.manifest.disks) {
    const remaining: number[] = [];
    const path = writeDisk(`${home}/new`, 9 * MIB);
    await backup.copyDisk(disk, path, { onProgress: (left) => remaining.push(left) });
    expect([remaining[0], remaining.at(-1)]).toEqual([8 * MIB, 0]);

    const abort = new AbortController();
    const onProgress = (): void => abort.abort(new Error('interrupted'));
    await expect(backup.copyDisk(disk, path, { signal: abort.signal, onProgress })).rejects.toThrow(
      /^interrupted$/,
    );
    await expect(backup.copyDisk(disk, writeDisk(path, MIB))).rejects.toThrow(`vda.qcow2 to ${path}`);
  }
});
