/** `npm run package`: the content of the packages, their reproducibility, and the order of their versions. */

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { VERSION } from '#src/wire/version.ts';
import { must, run } from '#test/lab/run.ts';
import { buildAll } from '../../tools/package/builders.ts';
import { releaseOf } from '../../tools/package/release.ts';
import { addFile, filesOf, layOutTree, ROOT } from '../../tools/package/tree.ts';

const MINUTES = 60_000;
const RELEASE = { version: '0.1.0+20260102030405.abcdef01', epoch: 1_700_000_000 };
/** Only the .deb has these. */
const CONFFILES = [
  'etc/apparmor.d/abstractions/libvirt-qemu.d/picket',
  'etc/needrestart/conf.d/picket.conf',
  'etc/needrestart/restart.d/picket.service',
];
const missing = await run(['rpmbuild', '--version']).then(
  () => undefined,
  () => 'needs rpm',
);

let directory: string;
let tree: string;
let files: readonly string[];
let packages: readonly string[];
/** Replaces Node.js with a small file, because compressing it takes a minute on a busy machine. */
function layOut(): void {
  layOutTree(tree, RELEASE);
  const node = `${tree}/usr/lib/picket/bin/node`;
  expect(execFileSync(node, ['--version'], { encoding: 'utf8' })).toMatch(/^v26\./);
  rmSync(node);
  addFile(node, 'node', 0o755, RELEASE.epoch);
}

beforeAll(() => {
  directory = mkdtempSync(`${tmpdir()}/picket-packages-`);
  tree = `${directory}/tree`;
  layOut();
  files = filesOf(tree);
  packages = buildAll({ ...RELEASE, tree, output: directory, quick: true }).built;
}, 5 * MINUTES);
afterAll(() => rmSync(directory, { recursive: true, force: true }));

test('the tree contains the required files at the expected paths', () => {
  expect(files).toEqual(
    expect.arrayContaining([
      ...['picket', 'picketd', 'clusvcadm', 'clustat', 'fence_node'].map((name) => `usr/bin/${name}`),
      ...[
        'usr/lib/picket/bin/node',
        'usr/lib/picket/dist/picketd.mjs',
        'usr/lib/picket/packaging/libvirt/picket',
        'usr/lib/picket/packaging/selinux/picket.cil',
        'usr/lib/udev/rules.d/63-picket-guest-data.rules',
        'usr/lib/udev/picket-is-backing-disk',
        'usr/share/initramfs-tools/hooks/picket',
        'usr/lib/firewalld/services/picket.xml',
        'usr/lib/systemd/system/picket-backup.timer',
        'usr/lib/systemd/system/picket.service.d/00-masked.conf',
        'usr/lib/systemd/system/poweroff.target.d/picket.conf',
        'usr/lib/systemd/system/reboot.target.d/picket.conf',
      ],
      ...['picket', 'picket-backup', 'picket-rebuild@', 'picket-shutdown', 'picket-witness'].map(
        (name) => `usr/lib/systemd/system/${name}.service`,
      ),
      ...['usr/lib/sysusers.d/picket.conf', 'usr/share/bash-completion/completions/picket'],
      ...['usr/share/man/man1/picket-status.1.gz', 'usr/share/man/man8/picketd.8.gz'],
      ...['README.md', 'copyright', 'cluster.xml.example', 'docs/install.md', 'schema/cluster.rng'].map(
        (name) => `usr/share/doc/picket/${name}`,
      ),
    ]),
  );
  const copyright = readFileSync(`${tree}/usr/share/doc/picket/copyright`, 'utf8');
  for (const text of ['Node.js is licensed for use', '--- xstate ']) expect(copyright).toContain(text);
});

test('SHA256SUMS verifies every package', () => {
  const verified = execFileSync('sha256sum', ['--check', 'SHA256SUMS'], { cwd: directory, encoding: 'utf8' });
  expect(verified.trim().split('\n').toSorted()).toEqual(
    packages.map((path) => `${basename(path)}: OK`).toSorted(),
  );
});

test('the SELinux module labels the DRBD handlers at their installed paths', () => {
  const policy = readFileSync(`${tree}/usr/lib/picket/packaging/selinux/picket.cil`, 'utf8');
  const labeled = [...policy.matchAll(/^\(filecon "\/(.*?)"/gm)].map(([, path]) => path);
  expect(labeled).toEqual(files.filter((path) => path.startsWith('usr/lib/picket/bin/picket-drbd-')));
});

test.skipIf(missing)('all packages have the same files, which belong to root', async () => {
  const [deb = '', rpm = '', archive = ''] = packages;
  const listed = [
    await must(['sh', '-c', 'dpkg-deb --fsys-tarfile "$0" | tar -tv', deb]),
    await must(['rpm', '-qplv', rpm]),
    (await must(['tar', '-tzvf', archive])).replaceAll(' usr/lib/picket/new/', ' '),
  ];
  for (const text of listed) {
    const lines = text
      .trimEnd()
      .split('\n')
      .filter((line) => !line.startsWith('d'));
    expect(lines.filter((line) => !/ root(\/| +)root /.test(line))).toEqual([]);
    const paths = lines.map((line) => / \.?\/?((usr|etc)\/\S+)/.exec(line)?.[1] ?? line);
    const own = ['usr/lib/picket/files', 'usr/lib/picket/setup', 'usr/share/lintian/overrides/picket'];
    const expected = text === listed[0] ? [...CONFFILES, ...files] : files;
    expect(paths.filter((path) => !own.includes(path)).sort()).toEqual(expected);
  }
});

test.skipIf(missing)(
  'the same sources give the same packages',
  async () => {
    const again = `${directory}/again`;
    layOut();
    const { built } = buildAll({ ...RELEASE, tree, output: again, quick: true });
    const sums = (paths: readonly string[]): readonly string[] =>
      paths.map((path) => createHash('sha256').update(readFileSync(path)).digest('hex'));
    expect(sums(built)).toEqual(sums(packages));
  },
  5 * MINUTES,
);

test(
  'a package for another architecture contains its Node.js',
  async () => {
    const [arch, name] = process.arch === 'arm64' ? ['x64', 'amd64'] : ['arm64', 'arm64'];
    const [registry, cross] = [`${directory}/registry`, `${directory}/cross`];
    for (const file of ['bin/node', 'LICENSE'])
      addFile(`${registry}/package/${file}`, arch, 0o755, RELEASE.epoch);
    const pack = `#!/bin/sh\ntar -C ${registry} -czf "$(echo "$3" | tr @ -).tgz" package\n`;
    addFile(`${registry}/npm`, pack, 0o755, RELEASE.epoch);
    vi.stubEnv('PATH', `${registry}:${process.env['PATH']}`);
    layOutTree(cross, { ...RELEASE, arch }, `${tree}/usr/lib/picket/dist`);
    vi.unstubAllEnvs();
    expect(readFileSync(`${cross}/usr/lib/picket/bin/node`, 'utf8')).toBe(arch);
    const [deb = '', ...others] = buildAll({
      ...RELEASE,
      arch,
      tree: cross,
      output: registry,
      quick: true,
    }).built;
    expect(await must(['dpkg-deb', '--field', deb, 'Architecture'])).toBe(`${name}\n`);
    expect(others.at(-1)).toContain(`linux-${arch}.tar.gz`);
  },
  5 * MINUTES,
);

test('without dpkg-deb and rpmbuild, builds the archive and names the missing tools', () => {
  const bin = `${directory}/bin`;
  mkdirSync(bin);
  for (const program of ['tar', 'gzip', 'sh']) symlinkSync(`/bin/${program}`, `${bin}/${program}`);
  symlinkSync('/usr/bin/sha256sum', `${bin}/sha256sum`);
  vi.stubEnv('PATH', bin);
  const small = `${directory}/small`;
  mkdirSync(`${small}/usr/lib/picket`, { recursive: true });
  const { built, missing: others } = buildAll({ ...RELEASE, tree: small, output: directory, quick: true });
  vi.unstubAllEnvs();
  expect(built).toEqual([expect.stringMatching(/\.tar\.gz$/)]);
  expect(others).toEqual([
    'no .deb was built: dpkg-deb is required (package dpkg)',
    'no .rpm was built: rpmbuild is required (package rpm in Debian, rpm-build in Fedora)',
  ]);
});

test.skipIf(missing)('versions sort by age: no known commit, later commits, the next version', async () => {
  const ages = ['0.1.0', '0.1.0+20260102030405.ffffffff', '0.1.0+20260102030406.00000000', VERSION];
  for (const [index, later] of ages.slice(1).entries()) {
    const earlier = ages[index] ?? '';
    await must(['dpkg', '--compare-versions', earlier, 'lt', later]);
    expect(await must(['rpm', '--eval', `%{lua: print(rpm.vercmp("${earlier}", "${later}"))}`])).toBe('-1\n');
  }
});

test('the version combines package.json and the commit', async () => {
  vi.stubEnv('SOURCE_DATE_EPOCH', '1234567890');
  const { version, epoch } = await releaseOf(ROOT);
  vi.unstubAllEnvs();
  expect(version).toMatch(/^\d+\.\d+\.\d+(\+\d{14}\.[0-9a-f]{8,}(\.modified)?)?$/);
  expect(epoch).toBe(1_234_567_890);
});
