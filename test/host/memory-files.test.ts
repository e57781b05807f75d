/** The run folder's files: the same outcomes as on a disk, and the usual ones without a thread. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createFiles } from '#src/host/files.ts';
import { memoryFiles } from '#src/host/memory-files.ts';
import type { Files } from '#src/host/ports.ts';

let folder = '';
let files: Files;
beforeEach(() => {
  folder = mkdtempSync('/dev/shm/picket-test-');
  files = memoryFiles(createFiles(), folder);
});
afterEach(() => rmSync(folder, { recursive: true }));

test('a note is written, read, looked at and removed without the ordinary files', async () => {
  const quick = memoryFiles({} as Files, folder);
  const path = `${folder}/note`;
  expect([await quick.read(path), await quick.stat(path)]).toEqual([undefined, undefined]);
  await quick.writeDurably(path, Buffer.from('old'));
  await quick.writeDurably(path, Buffer.from('newer'), 0o666);
  expect(String(await quick.read(path))).toBe('newer');
  expect(await quick.stat(path)).toEqual(await createFiles().stat(path));
  expect(await quick.stat(path)).toMatchObject({ mode: 0o666 });
  expect(await quick.list(`${folder}/`)).toEqual(['note']);
  expect(await quick.rotate(path, 5)).toBe(false);
  await quick.remove(path);
  await quick.remove(path);
  expect(await quick.list(`${folder}/`)).toEqual([]);
});

test('a folder that is not memory, and what lies beside the folder, are left to the ordinary files', async () => {
  const read = vi.fn(async () => undefined);
  await memoryFiles({ ...createFiles(), read }, '/proc').read('/proc/version');
  await memoryFiles({ ...createFiles(), read }, folder).read(`${folder}-other/note`);
  expect(read).toHaveBeenCalledTimes(2);
});

test("the kernel's uptime is read without the ordinary files", async () => {
  expect(String(await memoryFiles({} as Files, folder).read('/proc/uptime'))).toMatch(/^\d+\.\d+ /);
});

test('errors have their words, and a named pipe is not opened', async () => {
  await expect(files.writeDurably(`${folder}/none/note`, Buffer.from('x'))).rejects.toMatchObject({
    name: 'HostError',
    code: 'ENOENT',
  });
  execFileSync('mkfifo', [`${folder}/pipe`]);
  await expect(files.read(`${folder}/pipe`)).rejects.toThrow('a named pipe');
});

test('links are followed, folders made and long logs moved', async () => {
  await files.makeDirectory(`${folder}/a/b`);
  writeFileSync(`${folder}/a/b/log`, 'one\ntwo\n');
  symlinkSync(`${folder}/a/b/log`, `${folder}/link`);
  expect(await files.stat(`${folder}/link`)).toMatchObject({ kind: 'file', size: 8 });
  expect(await files.rotate(`${folder}/a/b/log`, 4)).toBe(true);
});

test('the last write stands, also after a long one and after a crash that left the temporary file', async () => {
  const path = `${folder}/note`;
  await Promise.all([
    files.writeDurably(path, new Uint8Array(2 * 1024 * 1024)),
    files.writeDurably(path, Buffer.from('last')),
  ]);
  expect(readFileSync(path).length).toBe(4);
  writeFileSync(`${path}.tmp`, 'torn and longer');
  await files.writeDurably(path, Buffer.from('whole'));
  expect(readFileSync(path, 'utf8')).toBe('whole');
});
