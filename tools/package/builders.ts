/** Builds one package of each kind from the tree. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Release } from './release.ts';
import { scriptOf } from './scripts.ts';
import { addFile, filesOf } from './tree.ts';

interface Order extends Release {
  readonly tree: string;
  /** Folder for the package. */
  readonly output: string;
  /** Packages that are installed at once and thrown away need not be small. */
  readonly quick?: boolean;
}

interface Builder {
  readonly kind: '.deb' | '.rpm' | '.tar.gz';
  readonly program: string;
  /** The package that has it. */
  readonly from: string;
  /** Returns the path of the package. */
  readonly build: (order: Order) => string;
}

export const BUILDERS: readonly Builder[] = [
  { kind: '.deb', program: 'dpkg-deb', from: 'dpkg', build: buildDeb },
  { kind: '.rpm', program: 'rpmbuild', from: 'rpm in Debian, rpm-build in Fedora', build: buildRpm },
  { kind: '.tar.gz', program: 'tar', from: 'tar', build: buildArchive },
];

/** Builds what this machine can: the paths, and what is missing for the others. */
export function buildAll(order: Order): {
  readonly built: readonly string[];
  readonly missing: readonly string[];
} {
  const isThere = ({ program }: Builder): boolean =>
    spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined;
  return {
    built: BUILDERS.filter(isThere).map(({ build }) => build(order)),
    missing: BUILDERS.filter((builder) => !isThere(builder)).map(
      ({ kind, program, from }) => `no ${kind}: it takes ${program}, from the package ${from}`,
    ),
  };
}

const SUMMARY = 'high-availability resource manager for small clusters of virtualization hosts';
const DESCRIPTION = [
  'One daemon on each of two to sixteen hosts. When a host dies it is fenced, and',
  'only then its virtual machines and services start on another one. Reads the',
  'cluster.conf of rgmanager. Brings its own Node.js.',
];
/** The names of this machine's architecture, as the runtime is built for it. */
const ARCHITECTURES: Readonly<Record<string, readonly [deb: string, rpm: string]>> = {
  x64: ['amd64', 'x86_64'],
  arm64: ['arm64', 'aarch64'],
  ppc64: ['ppc64el', 'ppc64le'],
  s390x: ['s390x', 's390x'],
};

function architecture(): readonly [deb: string, rpm: string] {
  const names = ARCHITECTURES[process.arch];
  if (names === undefined)
    throw new Error(`there is no name for the architecture ${process.arch} in tools/package`);
  return names;
}

function run(order: Order, command: readonly string[]): string {
  const [file = '', ...words] = command;
  const env = { ...process.env, SOURCE_DATE_EPOCH: String(order.epoch), LC_ALL: 'C', TZ: 'UTC' };
  return execFileSync(file, words, { env, encoding: 'utf8', stdio: 'pipe', maxBuffer: 1 << 26 });
}

/** A folder beside the package, for what it is made of; removed at the end, so that a failure leaves nothing. */
function within<T>(order: Order, work: (folder: string) => T): T {
  mkdirSync(order.output, { recursive: true });
  const folder = mkdtempSync(join(tmpdir(), 'picket-package-'));
  try {
    return work(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function buildDeb(order: Order): string {
  const [arch] = architecture();
  const { tree, version, epoch, output, quick } = order;
  const control = [
    'Package: picket',
    `Version: ${version}`,
    `Architecture: ${arch}`,
    'Maintainer: Picket <root@localhost>',
    `Installed-Size: ${run(order, ['du', '-sk', '--apparent-size', tree]).split('\t')[0]}`,
    'Depends: libc6 (>= 2.28), libstdc++6 (>= 8), libgcc-s1 | libgcc1, systemd (>= 240)',
    'Recommends: iputils-ping',
    'Suggests: ipmitool, fence-agents, resource-agents, libvirt-daemon-system, libvirt-clients',
    'Section: admin',
    'Priority: optional',
    `Description: ${SUMMARY}`,
    ...DESCRIPTION.map((line) => ` ${line}`),
  ];
  const folder = `${tree}/DEBIAN`;
  try {
    addFile(`${folder}/control`, `${control.join('\n')}\n`, 0o644, epoch);
    // libvirt's hook, where libvirt comes later.
    const triggers = ['libvirtd', 'virtqemud'].map((name) => `interest-noawait /usr/sbin/${name}\n`);
    addFile(`${folder}/triggers`, triggers.join(''), 0o644, epoch);
    for (const name of ['preinst', 'postinst', 'prerm', 'postrm'])
      addFile(`${folder}/${name}`, scriptOf(name), 0o755, epoch);
    const file = `${output}/picket_${version}_${arch}.deb`;
    mkdirSync(output, { recursive: true });
    // xz would save a quarter, and take minutes where gzip takes seconds.
    const form = quick === true ? 'none' : 'gzip';
    run(order, ['dpkg-deb', '--root-owner-group', `-Z${form}`, '--build', tree, file]);
    return file;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function buildRpm(order: Order): string {
  const [, arch] = architecture();
  const { tree, version, output, quick } = order;
  return within(order, (folder) => {
    const values = {
      VERSION: version,
      TREE: tree,
      DESCRIPTION: DESCRIPTION.join('\n'),
      FILES: ownedPaths(tree).join('\n'),
    };
    writeFileSync(`${folder}/picket.spec`, scriptOf('picket.spec', values));
    const macros = {
      _topdir: folder,
      _rpmdir: folder,
      _buildhost: 'localhost',
      _build_id_links: 'none',
      _binary_payload: quick === true ? 'w.ufdio' : 'w6.gzdio',
      use_source_date_epoch_as_buildtime: '1',
      clamp_mtime_to_source_date_epoch: '1',
      // The files are ready: nothing is to be stripped or compressed.
      __os_install_post: '%{nil}',
      debug_package: '%{nil}',
    };
    const defines = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
    run(order, ['rpmbuild', '-bb', '--target', `${arch}-linux`, ...defines, `${folder}/picket.spec`]);
    const [built = ''] = globSync(`${folder}/${arch}/*.rpm`);
    const file = `${output}/${basename(built)}`;
    cpSync(built, `${file}.new`);
    renameSync(`${file}.new`, file);
    return file;
  });
}

/** Picket's own folders as a whole, and single files in those of the system. */
function ownedPaths(tree: string): readonly string[] {
  const folders = ['usr/lib/picket', 'usr/share/doc/picket'];
  const single = filesOf(tree).filter((path) => !folders.some((folder) => path.startsWith(`${folder}/`)));
  return [...folders, ...single].map((path) => `%attr(-, root, root) "/${path}"`);
}

function buildArchive(order: Order): string {
  const { tree, version, epoch, output, quick } = order;
  const file = `${output}/picket-${version}-linux-${process.arch}.tar.gz`;
  const added = ['usr/lib/picket/setup', 'usr/lib/picket/files'].map((path) => `${tree}/${path}`);
  const [setup = '', files = ''] = added;
  try {
    addFile(setup, scriptOf('setup'), 0o755, epoch);
    addFile(files, '', 0o644, epoch);
    addFile(files, `${filesOf(tree).join('\n')}\n`, 0o644, epoch);
    mkdirSync(output, { recursive: true });
    const owner = ['--owner=root:0', '--group=root:0', '--sort=name', `--mtime=@${epoch}`, '--format=gnu'];
    const gzip = `gzip -n ${quick === true ? '-1' : '-6'}`;
    run(order, ['tar', '-C', tree, ...owner, '-I', gzip, '-cf', file, 'usr']);
    return file;
  } finally {
    for (const path of added) rmSync(path, { force: true });
  }
}
