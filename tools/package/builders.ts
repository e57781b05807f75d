/** Builds one package of each kind from the tree. */
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, cpSync, globSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import type { Release } from './release.ts';
import { scriptOf } from './scripts.ts';
import { addFile, filesOf, ROOT } from './tree.ts';

interface BuildOptions extends Release {
  readonly tree: string;
  /** The output directory. */
  readonly output: string;
  /** Skips or reduces compression, for packages that are installed immediately and then discarded. */
  readonly quick?: boolean;
}

interface Builder {
  readonly kind: '.deb' | '.rpm' | '.tar.gz';
  readonly program: string;
  /** The distribution package that provides the program. */
  readonly from: string;
  /** Returns the path of the package. */
  readonly build: (options: BuildOptions) => string;
}

export const BUILDERS: readonly Builder[] = [
  { kind: '.deb', program: 'dpkg-deb', from: 'dpkg', build: buildDeb },
  { kind: '.rpm', program: 'rpmbuild', from: 'rpm in Debian, rpm-build in Fedora', build: buildRpm },
  { kind: '.tar.gz', program: 'tar', from: 'tar', build: buildArchive },
];

/** Builds each kind of package whose tool is installed. Returns their paths, and a message for each missing tool. */
export function buildAll(options: BuildOptions): {
  readonly built: readonly string[];
  readonly missing: readonly string[];
} {
  const isInstalled = ({ program }: Builder): boolean =>
    spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined;
  const built = BUILDERS.filter(isInstalled).map(({ build }) => build(options));
  if (built.length > 0) writeChecksums(options.output);
  return {
    built,
    missing: BUILDERS.filter((builder) => !isInstalled(builder)).map(
      ({ kind, program, from }) => `no ${kind} was built: ${program} is required (package ${from})`,
    ),
  };
}

/** Covers every package in the directory, because each architecture is built by a separate command. */
function writeChecksums(cwd: string): void {
  const names = readdirSync(cwd).filter((name) => /^picket[-_].*\.(deb|rpm|tar\.gz)$/.test(name));
  writeFileSync(`${cwd}/SHA256SUMS`, execFileSync('sha256sum', names.toSorted(), { cwd }));
}

const SUGGESTED = [
  // From Debian 13 on, each fence agent has its own package, and fence-agents installs all of them.
  ...['ipmitool', 'ethtool', 'fence-agents-common | fence-agents', 'resource-agents'],
  ...['libvirt-daemon-system', 'libvirt-clients'],
  // `picket guest create` uses these packages, and only its option --location uses the second group.
  ...['virt-install | virtinst', 'qemu-utils', 'xorriso', 'ovmf'],
  ...['curl', 'grub-pc-bin', 'grub-efi-amd64-bin', 'mtools'],
  // `picket guest backup --to restic:` uses these packages.
  ...['restic', 'libnbd-bin'],
];

const SUMMARY = 'high-availability resource manager for small clusters of virtualization hosts';
const DESCRIPTION = [
  'One daemon runs on each of two to sixteen hosts. A failed host is fenced before',
  'its virtual machines and services start on another host. Picket can read the',
  'cluster.conf of rgmanager, and includes its own Node.js.',
];
/** The deb and rpm names of each Node.js architecture. The bundled runtime determines the architecture. */
export const ARCHITECTURES: Readonly<Record<string, readonly [deb: string, rpm: string]>> = {
  x64: ['amd64', 'x86_64'],
  arm64: ['arm64', 'aarch64'],
  ppc64: ['ppc64el', 'ppc64le'],
  s390x: ['s390x', 's390x'],
};

function architecture({ arch = process.arch }: Release): readonly [deb: string, rpm: string] {
  const names = ARCHITECTURES[arch];
  if (names === undefined) throw new Error(`tools/package does not support the architecture ${arch}`);
  return names;
}

function run(options: BuildOptions, command: readonly string[]): string {
  const [file = '', ...args] = command;
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(options.epoch), LC_ALL: 'C', TZ: 'UTC' };
  return execFileSync(file, args, { env, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 26 });
}

/** Runs `work` in a temporary directory, which is removed even if the build fails. */
function within<T>(options: BuildOptions, work: (directory: string) => T): T {
  mkdirSync(options.output, { recursive: true });
  const directory = mkdtempSync(join(tmpdir(), 'picket-package-'));
  try {
    return work(directory);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The files below packaging/ that the .deb installs below /etc, with their modes. Their programs read no other directory. */
const CONFFILES = {
  'apparmor.d/abstractions/libvirt-qemu.d/picket': 0o644,
  'needrestart/conf.d/picket.conf': 0o644,
  'needrestart/restart.d/picket.service': 0o755,
};

function addConffiles({ tree, epoch }: BuildOptions): void {
  for (const [path, mode] of Object.entries(CONFFILES)) {
    addFile(`${tree}/etc/${path}`, readFileSync(`${ROOT}/packaging/${path}`), mode, epoch);
    for (let parent = dirname(`etc/${path}`); parent !== '.'; parent = dirname(parent)) chmodSync(`${tree}/${parent}`, 0o755);
  }
  const lines = Object.keys(CONFFILES).map((path) => `/etc/${path}\n`);
  addFile(`${tree}/DEBIAN/conffiles`, lines.join(''), 0o644, epoch);
}

function buildDeb(options: BuildOptions): string {
  const [arch] = architecture(options);
  const { tree, version, epoch, output, quick } = options;
  // du would include the directories, whose sizes depend on the order in which their files were written.
  const bytes = filesOf(tree).reduce((sum, path) => sum + lstatSync(join(tree, path)).size, 0);
  const control = [
    'Package: picket',
    `Version: ${version}`,
    `Architecture: ${arch}`,
    'Maintainer: Picket <root@localhost>',
    `Installed-Size: ${Math.ceil(bytes / 1024)}`,
    // dpkg checks Depends only after it has replaced the Node.js that a running daemon needs.
    'Pre-Depends: libatomic1',
    'Depends: libc6 (>= 2.28), libstdc++6 (>= 8), libgcc-s1 | libgcc1, systemd (>= 240), iproute2',
    // gnu-coreutils exists only on Ubuntu (src/base/coreutils.ts).
    'Recommends: iputils-ping, iputils-arping, gnu-coreutils',
    `Suggests: ${SUGGESTED.join(', ')}`,
    'Section: admin',
    'Priority: optional',
    `Description: ${SUMMARY}`,
    ...DESCRIPTION.map((line) => ` ${line}`),
  ];
  const directory = `${tree}/DEBIAN`;
  const lintian = `${tree}/usr/share/lintian`;
  try {
    addFile(`${lintian}/overrides/picket`, scriptOf('lintian-overrides'), 0o644, epoch);
    for (const path of [lintian, `${lintian}/overrides`]) chmodSync(path, 0o755);
    addFile(`${directory}/control`, `${control.join('\n')}\n`, 0o644, epoch);
    addConffiles(options);
    // The triggers install the libvirt hook if libvirt is installed after Picket.
    const triggers = ['libvirtd', 'virtqemud'].map((name) => `interest-noawait /usr/sbin/${name}\n`);
    // The initramfs needs the udev rules.
    triggers.push('activate-noawait update-initramfs\n');
    addFile(`${directory}/triggers`, triggers.join(''), 0o644, epoch);
    for (const name of ['preinst', 'postinst', 'prerm', 'postrm'])
      addFile(`${directory}/${name}`, scriptOf(name), 0o755, epoch);
    const file = `${output}/picket_${version}_${arch}.deb`;
    mkdirSync(output, { recursive: true });
    // xz would reduce the size by a quarter, but takes minutes instead of seconds.
    const form = quick === true ? 'none' : 'gzip';
    run(options, ['dpkg-deb', '--root-owner-group', `-Z${form}`, '--build', tree, file]);
    return file;
  } finally {
    for (const path of [directory, lintian, `${tree}/etc`]) rmSync(path, { recursive: true, force: true });
  }
}

function buildRpm(options: BuildOptions): string {
  const [, arch] = architecture(options);
  const { tree, version, output, quick } = options;
  return within(options, (directory) => {
    const values = {
      VERSION: version,
      TREE: tree,
      DESCRIPTION: DESCRIPTION.join('\n'),
      FILES: ownedPaths(tree).join('\n'),
    };
    writeFileSync(`${directory}/picket.spec`, scriptOf('picket.spec', values));
    const macros = {
      _topdir: directory,
      _rpmdir: directory,
      _buildhost: 'localhost',
      _build_id_links: 'none',
      _binary_payload: quick === true ? 'w.ufdio' : 'w6.gzdio',
      use_source_date_epoch_as_buildtime: '1',
      clamp_mtime_to_source_date_epoch: '1',
      // The files are final, so rpmbuild must not strip or compress them.
      __os_install_post: '%{nil}',
      debug_package: '%{nil}',
    };
    const defines = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
    run(options, ['rpmbuild', '-bb', '--target', `${arch}-linux`, ...defines, `${directory}/picket.spec`]);
    const [built = ''] = globSync(`${directory}/${arch}/*.rpm`);
    const file = `${output}/${basename(built)}`;
    cpSync(built, `${file}.new`);
    renameSync(`${file}.new`, file);
    return file;
  });
}

/** The package owns Picket's directories entirely, but only individual files in system directories. */
function ownedPaths(tree: string): readonly string[] {
  const directories = ['usr/lib/picket', 'usr/share/doc/picket'];
  const single = filesOf(tree).filter((path) => !directories.some((directory) => path.startsWith(`${directory}/`)));
  return [...directories, ...single].map((path) => `%attr(-, root, root) "/${path}"`);
}

/** Unpacking replaces only `setup`, which runs its checks and then moves the other files from `new` into place. */
function buildArchive(options: BuildOptions): string {
  const { tree, version, epoch, output, quick } = options;
  const file = `${output}/picket-${version}-linux-${options.arch ?? process.arch}.tar.gz`;
  const [setup, list, staged] = ['usr/lib/picket/setup', 'usr/lib/picket/files', 'usr/lib/picket/new'];
  return within(options, (directory) => {
    addFile(`${directory}/${setup}`, scriptOf('setup'), 0o755, epoch);
    mkdirSync(`${directory}/${staged}`);
    for (let path = staged; path !== '.'; path = dirname(path)) chmodSync(`${directory}/${path}`, 0o755);
    try {
      addFile(`${tree}/${list}`, `${[...filesOf(tree), setup, list].toSorted().join('\n')}\n`, 0o644, epoch);
      const owner = ['--owner=root:0', '--group=root:0', '--sort=name', `--mtime=@${epoch}`, '--format=gnu'];
      const gzip = `gzip -n ${quick === true ? '-1' : '-6'}`;
      // Only the names from the tree begin with "./". S excludes the targets of symlinks.
      const members = [`--transform=s,^\\./,${staged}/,S`, '-C', directory, 'usr', '-C', resolve(tree), './usr'];
      run(options, ['tar', ...owner, '-I', gzip, '-cf', file, ...members]);
      return file;
    } finally {
      rmSync(`${tree}/${list}`, { force: true });
    }
  });
}
