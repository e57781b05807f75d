/** Files in the runtime directory behave as on a disk, and common operations need no worker thread. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Files } from '#src/base/ports.ts';
import { createFiles } from '#src/host/files.ts';
import { memoryFiles } from '#src/host/memory-files.ts';

let directory = '';
let files: Files;
beforeEach(() => {
  directory = mkdtempSync('/dev/shm/picket-test-');
  files = memoryFiles(createFiles(), directory);
});
afterEach(() => rmSync(directory, { recursive: true }));

test('a small file is written, read, inspected and removed without the fallback', async () => {
  const quick = memoryFiles({} as Files, directory);
  const path = `${directory}/note`;
  expect([await quick.read(path), await quick.stat(path)]).toEqual([undefined, undefined]);
  await quick.writeDurably(path, Buffer.from('old'));
  await quick.writeDurably(path, Buffer.from('new'), 0o666);
  await quick.append(path, Buffer.from('er'), { sync: false });
  expect(String(await quick.read(path))).toBe('newer');
  expect(await quick.stat(path)).toEqual(await createFiles().stat(path));
  expect(await quick.stat(path)).toMatchObject({ mode: 0o666 });
  expect(await quick.list(`${directory}/`)).toEqual(['note']);
  expect(await quick.rotate(path, 5)).toBe(false);
  await quick.remove(path);
  await quick.remove(path);
  expect(await quick.list(`${directory}/`)).toEqual([]);
});

test('a directory that is not in memory, and paths outside the directory, use the fallback', async () => {
  const read = vi.fn(async () => undefined);
  await memoryFiles({ ...createFiles(), read }, '/proc').read('/proc/version');
  await memoryFiles({ ...createFiles(), read }, directory).read(`${directory}-other/note`);
  expect(read).toHaveBeenCalledTimes(2);
});

test("the kernel's uptime is read without the fallback", async () => {
  expect(String(await memoryFiles({} as Files, directory).read('/proc/uptime'))).toMatch(/^\d+\.\d+ /);
  const schedstat = `/proc/${process.pid}/schedstat`;
  expect(String(await memoryFiles({} as Files, directory).read(schedstat))).toMatch(/^\d+ \d+ /);
});

test('errors have clear messages, and a named pipe is not opened', async () => {
  await expect(files.writeDurably(`${directory}/none/note`, Buffer.from('x'))).rejects.toMatchObject({
    name: 'HostError',
    code: 'ENOENT',
  });
  execFileSync('mkfifo', [`${directory}/pipe`]);
  await expect(files.read(`${directory}/pipe`)).rejects.toThrow('a named pipe');
});

test('links are followed, directories are created and long logs are rotated', async () => {
  await files.makeDirectory(`${directory}/a/b`);
  writeFileSync(`${directory}/a/b/log`, 'one\ntwo\n');
  symlinkSync(`${directory}/a/b/log`, `${directory}/link`);
  expect(await files.stat(`${directory}/link`)).toMatchObject({ kind: 'file', size: 8 });
  expect(await files.rotate(`${directory}/a/b/log`, 4)).toBe(true);
});

test('the last write wins, even after a long write or a crash that left the temporary file', async () => {
  const path = `${directory}/note`;
  await Promise.all([
    files.writeDurably(path, new Uint8Array(2 * 1024 * 1024)),
    files.writeDurably(path, Buffer.from('last')),
  ]);
  expect(readFileSync(path).length).toBe(4);
  writeFileSync(`${path}.tmp`, 'torn and longer');
  await files.writeDurably(path, Buffer.from('whole'));
  expect(readFileSync(path, 'utf8')).toBe('whole');
});
