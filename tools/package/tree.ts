/** Creates the staging tree for all packages, with every file at its installed path. */
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  lutimesSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { manualFiles } from '../manual/files.ts';
import type { Release } from './release.ts';
import { copyRuntime } from './runtime.ts';

export const ROOT: string = resolve(import.meta.dirname, '../..');
const HOME = 'usr/lib/picket';
const DOC = 'usr/share/doc/picket';
const UNITS = [
  ...['picket', 'picket-backup', 'picket-rebuild@', 'picket-shutdown', 'picket-web', 'picket-witness'].map((name) => `${name}.service`),
  'picket-backup.timer',
];
/** The udev rules and their hook for the initramfs, as in PLACES. */
export const UDEV_PLACES: Readonly<Record<string, string>> = {
  'packaging/udev/63-picket-guest-data.rules': 'usr/lib/udev/rules.d/63-picket-guest-data.rules',
  'packaging/udev/picket-is-backing-disk': 'usr/lib/udev/picket-is-backing-disk',
  'packaging/initramfs/picket': 'usr/share/initramfs-tools/hooks/picket',
};
/** Maps source paths to installed paths. */
const PLACES: Readonly<Record<string, string>> = {
  bin: `${HOME}/bin`,
  'packaging/drbd': `${HOME}/packaging/drbd`,
  'packaging/libvirt': `${HOME}/packaging/libvirt`,
  'packaging/needrestart': `${HOME}/packaging/needrestart`,
  'packaging/selinux': `${HOME}/packaging/selinux`,
  ...UDEV_PLACES,
  'packaging/firewalld': 'usr/lib/firewalld/services',
  ...Object.fromEntries(UNITS.map((unit) => [`packaging/${unit}`, `usr/lib/systemd/system/${unit}`])),
  // The name sorts first, so that an operator's drop-ins take precedence.
  'packaging/masked.conf': 'usr/lib/systemd/system/picket.service.d/00-masked.conf',
  'packaging/picket.sysusers': 'usr/lib/sysusers.d/picket.conf',
  ...Object.fromEntries(
    ['README.md', 'CHANGELOG.md', 'ARCHITECTURE.md', 'LICENSE', 'cluster.xml.example', 'docs', 'examples', 'schema'].map(
      (name) => [name, `${DOC}/${name}`],
    ),
  ),
};

/** The program names that package.json declares. */
function programs(): readonly string[] {
  const { bin } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8')) as { readonly bin: object };
  return Object.keys(bin);
}

/**
 * Recreates the tree, with the file modes and modification time (Unix seconds) of an installation. Tests pass an
 * existing bundle as `dist`, in which case man pages and shell completion are omitted.
 */
export function layOutTree(tree: string, { version, epoch, arch = process.arch }: Release, dist?: string): void {
  rmSync(tree, { recursive: true, force: true });
  for (const [from, to] of Object.entries(PLACES))
    cpSync(`${ROOT}/${from}`, `${tree}/${to}`, { recursive: true });
  for (const target of ['poweroff', 'reboot'])
    cpSync(`${ROOT}/packaging/shutdown-timeout.conf`, `${tree}/usr/lib/systemd/system/${target}.target.d/picket.conf`);
  const bundle = `${tree}/${HOME}/dist`;
  if (dist === undefined) {
    execFileSync(process.execPath, [`${ROOT}/tools/bundle.ts`, bundle], { stdio: 'pipe' });
    for (const [path, text] of manualFiles(`${ROOT}/bin`, version))
      addFile(`${tree}/${path}`, text, 0o644, epoch);
  } else cpSync(dist, bundle, { recursive: true, filter: (path) => !path.endsWith('/.cache') });
  const license = copyRuntime(`${ROOT}/node_modules/node`, arch, `${tree}/${HOME}/bin/node`);
  mkdirSync(`${tree}/usr/bin`, { recursive: true });
  for (const name of programs()) symlinkSync(`../lib/picket/bin/${name}`, `${tree}/usr/bin/${name}`);
  // The pages in docs/ link to this path.
  symlinkSync('../../../lib/picket/packaging', `${tree}/${DOC}/packaging`);
  writeFileSync(`${tree}/${DOC}/copyright`, copyrightOf(license, `${bundle}/LICENSES.txt`));
  normalize(tree, epoch);
}

function copyrightOf(node: string, bundled: string): string {
  const parts = [
    ['Picket: see /usr/share/common-licenses/Apache-2.0, or LICENSE in this directory.', ''],
    ['Packages that are part of /usr/lib/picket/dist:', readFileSync(bundled, 'utf8')],
    ['/usr/lib/picket/bin/node, which is Node.js:', node],
  ];
  return parts.map((lines) => lines.join('\n\n').trimEnd()).join('\n\n');
}

/** Lists the relative paths in `tree`, excluding directories. */
export function filesOf(tree: string): readonly string[] {
  // A recursive readdir would follow symlinks to directories.
  const below = (directory: string): readonly string[] =>
    readdirSync(join(tree, directory), { withFileTypes: true }).flatMap((entry) => {
      const path = join(directory, entry.name);
      return entry.isDirectory() ? below(path) : [path];
    });
  return below('').toSorted();
}

/** Normalizes modes and times, so that the package does not depend on the umask or the time of the checkout. */
function normalize(path: string, epoch: number): void {
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    const own = join(path, entry.name);
    if (entry.isDirectory()) normalize(own, epoch);
    else if (!entry.isSymbolicLink()) chmodSync(own, (statSync(own).mode & 0o100) === 0 ? 0o644 : 0o755);
    lutimesSync(own, epoch, epoch);
  }
  chmodSync(path, 0o755);
  lutimesSync(path, epoch, epoch);
}

/** Adds a file that only one kind of package contains, with a fixed mode and time. */
export function addFile(path: string, text: string | Buffer, mode: number, epoch: number): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  chmodSync(path, mode);
  lutimesSync(path, epoch, epoch);
}
