/** After a crash, a durable write leaves the new or the old content. Uses real files, and a full disk if run as root. */
import { execFileSync } from 'node:child_process';
import { linkSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { HostError } from '#src/base/ports.ts';
import { createFiles } from '#src/host/files.ts';

const files = createFiles();
const bytes = (text: string): Uint8Array => Buffer.from(text);
let directory = '';

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'picket-files-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

describe('writing durably', () => {
  it('replaces the content and leaves nothing else in the directory', async () => {
    await files.makeDirectory(join(directory, 'a/b'), 0o700);
    const path = join(directory, 'a/b/ledger');
    await files.writeDurably(path, bytes('old'));
    await files.writeDurably(path, bytes('new'));
    expect(readFileSync(path, 'utf8')).toBe('new');
    expect(await files.list(join(directory, 'a/b'))).toEqual(['ledger']);
  });

  it('sets the requested mode regardless of the umask', async () => {
    const path = join(directory, 'mode');
    await files.writeDurably(path, bytes(''));
    expect(statSync(path).mode & 0o777).toBe(0o600);
    await files.writeDurably(path, bytes(''), 0o666);
    expect(await files.stat(path)).toMatchObject({ mode: 0o666, kind: 'file', size: 0 });
  });

  it('never exposes partial content to a reader', async () => {
    const path = join(directory, 'torn');
    const content = (letter: string): Uint8Array => Buffer.alloc(3_000_000, letter);
    await files.writeDurably(path, content('a'));
    const seen = new Set<string>();
    let writing = true;
    const reader = (async () => {
      while (writing) {
        const now = Buffer.from((await files.read(path)) ?? []);
        const letter = String.fromCharCode(now[0] ?? 0);
        seen.add(now.equals(content(letter)) ? letter : `torn at ${now.length} bytes`);
      }
    })();
    for (const letter of 'bcdefghij') await files.writeDurably(path, content(letter));
    writing = false;
    await reader;
    expect([...seen].filter((found) => found.length > 1)).toEqual([]);
  });

  it('keeps the order of the calls: the last one wins', async () => {
    const path = join(directory, 'order');
    await Promise.all(
      Array.from({ length: 20 }, (_, index) =>
        files.writeDurably(path, bytes(`${index}`.repeat(20_000 * (20 - index)))),
      ),
    );
    expect(readFileSync(path, 'utf8').startsWith('1919')).toBe(true);
  });

  it('succeeds while another process replaces the same file', async () => {
    const path = join(directory, 'shared');
    const others = [createFiles(), createFiles()];
    for (let round = 0; round < 20; round++)
      await Promise.all(others.map((each) => each.writeDurably(path, bytes('the same'))));
    expect(readFileSync(path, 'utf8')).toBe('the same');
  });

  it('replaces a temporary file that a crash left behind', async () => {
    const path = join(directory, 'crashed');
    writeFileSync(`${path}.tmp`, 'half of something much longer than the new content');
    await files.writeDurably(path, bytes('whole'));
    expect(readFileSync(path, 'utf8')).toBe('whole');
  });

  it('fails with a clear message if the directory is missing', async () => {
    const written = files.writeDurably(join(directory, 'none/x'), bytes('x'));
    await expect(written).rejects.toBeInstanceOf(HostError);
    await expect(written).rejects.toThrow(/^cannot write .*none\/x: no such file or directory \(ENOENT\)$/);
  });

  it.runIf(canMount())(
    'keeps the old content when the disk is full, and can write again after room was made',
    async () => {
      const disk = mkdtempSync(join(tmpdir(), 'picket-full-'));
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=256k', 'tmpfs', disk]);
      try {
        const path = join(disk, 'ledger');
        await files.writeDurably(path, bytes('old'));
        await files.writeDurably(join(disk, 'filler'), Buffer.alloc(200_000));
        const written = files.writeDurably(path, Buffer.alloc(100_000));
        await expect(written).rejects.toMatchObject({ code: 'ENOSPC' });
        await expect(written).rejects.toThrow(/no space left on device/);
        expect(readFileSync(path, 'utf8')).toBe('old');
        expect([...(await files.list(disk))].sort()).toEqual(['filler', 'ledger']);
        await files.remove(join(disk, 'filler'));
        await files.writeDurably(path, Buffer.alloc(100_000));
        expect(statSync(path).size).toBe(100_000);
      } finally {
        execFileSync('umount', [disk]);
        rmSync(disk, { recursive: true });
      }
    },
  );
});

describe('writing into reserved space', () => {
  const SIZE = 64 * 1024;
  const filled = (letter: string): Buffer => Buffer.alloc(SIZE, letter);

  it('never overwrites the current content in place, even after an interrupted write', async () => {
    const path = join(mkdtempSync(join(directory, 'reserved-')), 'ledger');
    expect(await files.writeReserved(path, filled('a'))).toBe(false);
    await files.reserve(new Map([[path, SIZE]]));
    await files.writeDurably(path, filled('a'));
    for (const [before, next] of ['ab', 'bc', 'cd', 'de'].map((pair) => [...pair] as [string, string])) {
      // A daemon that is killed before its rename leaves this link behind.
      const unused = [1, 2].map((n) => `${path}.reserve.${n}`).find((one) => statSync(one).nlink === 1);
      linkSync(unused as string, `${path}.link`);
      await using current = await open(path);
      expect(await files.writeReserved(path, filled(next))).toBe(true);
      expect((await current.readFile()).equals(filled(before))).toBe(true);
      expect(readFileSync(path).equals(filled(next))).toBe(true);
    }
  });

  it.runIf(canMount())('releases no space that another program could take', async () => {
    const disk = mkdtempSync(join(tmpdir(), 'picket-full-'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=512k', 'tmpfs', disk]);
    try {
      const path = join(disk, 'ledger');
      await files.reserve(new Map([[path, SIZE]]));
      await files.writeDurably(path, filled('a'));
      for (const letter of 'bcde') {
        const log = files.append(join(disk, 'log'), Buffer.alloc(512 * 1024), { sync: false });
        await expect(log).rejects.toMatchObject({ code: 'ENOSPC' });
        expect(await files.writeReserved(path, filled(letter))).toBe(true);
        expect(readFileSync(path).equals(filled(letter))).toBe(true);
      }
    } finally {
      execFileSync('umount', [disk]);
      rmSync(disk, { recursive: true });
    }
  });
});

describe('rotating', () => {
  it('rotates a file over the limit, keeps only the last lines of a huge one, and skips a small one', async () => {
    const path = join(directory, 'program.log');
    expect(await files.rotate(path, 10)).toBe(false);
    writeFileSync(path, '123456789\n');
    expect(await files.rotate(path, 10)).toBe(false);
    writeFileSync(path, '123456789\nabc');
    expect(await files.rotate(path, 10)).toBe(true);
    expect([readFileSync(path, 'utf8'), readFileSync(`${path}.1`, 'utf8')]).toEqual(['', '123456789\nabc']);
    writeFileSync(path, 'first\nsecond\nthird\nfourth\n');
    expect(await files.rotate(path, 10)).toBe(true);
    expect([readFileSync(path, 'utf8'), readFileSync(`${path}.1`, 'utf8')]).toEqual(['', 'third\nfourth\n']);
  });
});

describe('other files', () => {
  it('that are absent read as undefined, have no stat, and can be removed', async () => {
    const path = join(directory, 'absent');
    expect(await files.read(path)).toBeUndefined();
    expect(await files.stat(path)).toBeUndefined();
    await files.remove(path);
  });

  it('grow by appending', async () => {
    const path = join(directory, 'journal');
    await files.append(path, bytes('one\n'), { sync: true });
    await files.append(path, bytes('two\n'), { sync: false });
    expect(readFileSync(path, 'utf8')).toBe('one\ntwo\n');
  });

  it('can be renamed', async () => {
    const path = join(directory, 'corrupt');
    writeFileSync(path, 'x');
    await files.rename(path, `${path}.1`);
    expect(await files.read(path)).toBeUndefined();
    expect(await files.read(`${path}.1`)).toEqual(Buffer.from('x'));
  });

  it('report why they cannot be read', async () => {
    await expect(files.read(directory)).rejects.toThrow(
      /cannot read .*: illegal operation on a directory \(EISDIR\)/,
    );
    await expect(files.list(join(directory, 'none'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('are read only if they are finite, which excludes devices, named pipes and sockets', async () => {
    const pipe = join(directory, 'pipe');
    execFileSync('mkfifo', [pipe]);
    await expect(files.read(pipe)).rejects.toThrow(
      `cannot read ${pipe}: it is a named pipe, not a regular file`,
    );
    await expect(files.read('/dev/zero')).rejects.toThrow(
      'cannot read /dev/zero: it is a device, not a regular file',
    );
    const long = join(directory, 'long');
    writeFileSync(long, '');
    truncateSync(long, 64 * 1024 * 1024 + 1);
    await expect(files.read(long)).rejects.toThrow(`cannot read ${long}: it is larger than 64 MiB`);
    truncateSync(long, 64 * 1024 * 1024);
    expect((await files.read(long))?.length).toBe(64 * 1024 * 1024);
    expect((await files.read('/proc/self/stat'))?.length).toBeGreaterThan(20);
  });

  it('distinguish directories and devices', async () => {
    expect(await files.stat(directory)).toMatchObject({ kind: 'directory', uid: process.getuid?.() });
    expect(await files.stat('/dev/null')).toMatchObject({ kind: 'other' });
  });
});

function canMount(): boolean {
  try {
    const probe = mkdtempSync(join(tmpdir(), 'picket-probe-'));
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', probe], { stdio: 'ignore' });
    execFileSync('umount', [probe]);
    rmSync(probe, { recursive: true });
    return true;
  } catch {
    return false;
  }
}
