/** The .tar.gz, installed over version 0.3.0 in a chroot that has no libatomic. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { buildPackages } from '#test/lab/package.ts';
import { must, run } from '#test/lab/run.ts';
import { addFile, ROOT } from '../../tools/package/tree.ts';

const timeout = 300_000;
const PROGRAMS = 'sh basename cat find grep gzip head mkdir mv readlink rm rmdir sed sort tar timeout uname';
const HOME = '/usr/lib/picket';
/** The command from the manual of 0.3.0. */
const INSTALL = `tar -xzf picket-*.tar.gz -C / && ${HOME}/setup install`;

describe.skipIf(process.getuid?.() !== 0)('the .tar.gz', { timeout }, () => {
  let root: string;
  let libatomic: string;
  const shell = (script: string) =>
    run(['chroot', root, '/bin/sh', '-c', `umask 077; PATH=/bin:/usr/bin; ${script}`], { timeout });
  const copy = (path: string, to = path): void => cpSync(path, `${root}${to}`, { dereference: true });
  /** Lists the checksums of all files except those that the archive itself writes. */
  const installed = (): Promise<string> =>
    must([
      ...['find', `${root}/usr`, '-path', `${root}${HOME}/new`, '-prune', '-o'],
      ...['-type', 'f', '!', '-name', 'setup', '-exec', 'cksum', '{}', '+'],
    ]);

  beforeAll(async () => {
    root = mkdtempSync(`${tmpdir()}/picket-archive-`);
    await buildPackages(root, { '.tar.gz': ['0.4.0'] });
    const programs = PROGRAMS.split(' ').map((name) => `/bin/${name}`);
    const listing = await must(['ldd', `${ROOT}/node_modules/node/bin/node`, ...programs]);
    const libraries = new Set(listing.match(/\/\S+(?= \(0x)/g));
    libatomic = [...libraries].find((path) => path.includes('libatomic')) ?? '';
    for (const path of [...programs, ...libraries]) if (path !== libatomic) copy(path);
    copy('/bin/true', '/bin/systemd-sysusers');
    addFile(`${root}/dev/null`, '', 0o666, 0);
    mkdirSync(`${root}${HOME}`, { recursive: true });
    await must(['tar', '-xzf', `${ROOT}/test/released/2bf7addc.tar.gz`, '-C', `${root}${HOME}`]);
    addFile(`${root}${HOME}/bin/node`, '#!/bin/sh\necho 0.3.0\n', 0o755, 0);
    addFile(`${root}${HOME}/dist/obsolete.mjs`, '', 0o644, 0);
  }, timeout);
  afterAll(() => rmSync(root, { recursive: true, force: true }));

  test('keeps the installed version if the new Node.js cannot run', async () => {
    const before = await installed();
    expect(await shell(INSTALL)).toMatchObject({ code: 1, stderr: expect.stringContaining('libatomic') });
    expect(await shell(`${HOME}/bin/picketd --version`)).toMatchObject({ code: 0, stdout: '0.3.0\n' });
    expect(await installed()).toBe(before);
  });

  test('keeps the installed version if another check fails', async () => {
    copy(libatomic);
    const before = await installed();
    addFile(`${root}/var/lib/picket/ledger`, 'picket-ledger 999\n', 0o600, 0);
    const result = await shell(`${HOME}/setup install`);
    rmSync(`${root}/var/lib/picket/ledger`);
    expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining('format 999') });
    expect(await installed()).toBe(before);
  });

  test('completes an installation that failed halfway', async () => {
    addFile(`${root}/usr/share`, '', 0o644, 0);
    expect((await shell(`${HOME}/setup install`)).code).not.toBe(0);
    rmSync(`${root}/usr/share`);
    expect(await shell(`${HOME}/setup install`)).toMatchObject({ code: 0, stderr: '' });
    expect((await shell(`${HOME}/bin/node --version`)).stdout).toMatch(/^v26\./);
    expect(await shell('picket --version')).toMatchObject({ code: 0, stderr: '' });
    expect(statSync(`${root}/usr/share/doc/picket`).mode & 0o777).toBe(0o755);
    for (const name of ['new', 'dist/obsolete.mjs']) expect(existsSync(`${root}${HOME}/${name}`)).toBe(false);
  });

  test('can be installed again', async () => {
    expect(await shell(`${INSTALL} && ${HOME}/setup install`)).toMatchObject({ code: 0, stderr: '' });
  });

  test('leaves no files after a refused first installation and a removal', async () => {
    rmSync(`${root}${HOME}`, { recursive: true });
    rmSync(`${root}${libatomic}`);
    expect((await shell(INSTALL)).code).toBe(1);
    expect(await shell(`${HOME}/setup remove`)).toMatchObject({ code: 0, stderr: '' });
    expect(existsSync(`${root}${HOME}`)).toBe(false);
  });
});
