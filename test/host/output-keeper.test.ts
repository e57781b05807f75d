/** Command output files are truncated and kept while they have a writer, and then closed. Uses real processes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  unlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, it } from 'vitest';
import { OUTPUT_LIMIT } from '#src/base/ports.ts';
import { createOutputKeeper, type OutputFile } from '#src/host/output-keeper.ts';
import { until } from '#test/host/until.ts';

const directory = mkdtempSync(join(tmpdir(), 'picket-outputs-'));
const children: ChildProcess[] = [];
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});
afterAll(() => rmSync(directory, { recursive: true }));

function open(suffix = ''): OutputFile & { readonly path: string } {
  const name = `picket-${randomBytes(9).toString('hex')}`;
  const path = join(directory, `${name}${suffix}`);
  return { fd: openSync(path, 'ax+', 0o600), name, path };
}

function unnamed(): OutputFile {
  const file = open();
  unlinkSync(file.path);
  return file;
}

/** Writes 5 MB to the file, and then keeps it open until it is killed. */
function writer({ fd }: OutputFile): ChildProcess {
  const child = spawn('sh', ['-c', 'head -c 5000000 /dev/zero; exec sleep 60'], {
    stdio: ['ignore', fd, 'ignore'],
  });
  children.push(child);
  return child;
}

it('a file is kept while another process has it open, and then closed', async () => {
  const keeper = createOutputKeeper(20);
  const [held, free] = [unnamed(), unnamed()];
  for (const file of [held, free]) keeper.add(file);
  const child = writer(held);
  for (const file of [held, free]) keeper.release(file);
  await until('the other is closed', () => !keeper.holds(free.name));
  expect(keeper.holds(held.name)).toBe(true);
  await until('it is cut', () => {
    const { size } = fstatSync(held.fd);
    return size > 0 && size <= 2 * OUTPUT_LIMIT;
  });
  child.kill('SIGKILL');
  await until('it is closed', () => !keeper.holds(held.name));
  expect(() => fstatSync(held.fd)).toThrow('EBADF');
});

it('files from a previous daemon are adopted, and a similar unrelated file is not touched', async () => {
  const theirs = unnamed();
  const other = open(' (deleted)');
  const [first, second] = [writer(theirs), writer(other)];
  for (const { fd } of [theirs, other]) closeSync(fd);
  const size = (child: ChildProcess): number => statSync(`/proc/${child.pid}/fd/1`).size;
  await until('the other is written', () => size(second) === 5_000_000);
  const keeper = createOutputKeeper(20);
  const own = unnamed();
  keeper.add(own);
  keeper.release(own);
  await until('it is found', () => keeper.holds(theirs.name));
  await until('it is cut', () => size(first) > 0 && size(first) <= 2 * OUTPUT_LIMIT);
  expect(size(second)).toBe(5_000_000);
  expect(existsSync(other.path)).toBe(true);
  first.kill('SIGKILL');
  await until('it is closed', () => !keeper.holds(theirs.name));
});

it('a discarded file is closed immediately, and not a second time on release', () => {
  const keeper = createOutputKeeper(60_000);
  const file = unnamed();
  keeper.add(file);
  keeper.discard(file);
  expect(() => fstatSync(file.fd)).toThrow('EBADF');
  keeper.release(file);
  expect(keeper.holds(file.name)).toBe(false);
});
