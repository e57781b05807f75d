/**
 * Completes package-lock.json after `npm install`.
 *
 * Some registries do not serve the binaries for every platform. npm then omits those optional packages from the lock
 * file, and `npm ci` rejects the file as incomplete. This script adds them as npm would. They are only ever installed
 * on their own platform.
 */
import { readFileSync, writeFileSync } from 'node:fs';

interface Locked {
  readonly version?: string;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
  readonly optional?: boolean;
  readonly dev?: boolean;
  readonly os?: readonly string[];
  readonly cpu?: readonly string[];
  readonly libc?: readonly string[];
}

const SYSTEMS = ['aix', 'android', 'darwin', 'freebsd', 'linux', 'netbsd', 'openbsd', 'openharmony', 'sunos', 'win32'];
const ARCHITECTURES = ['arm64', 'arm', 'ia32', 'loong64', 'mips64el', 'ppc64', 'riscv64', 's390x', 'wasm32', 'x64'];

const path = new URL('../package-lock.json', import.meta.url);
const lock = JSON.parse(readFileSync(path, 'utf8')) as { packages: Record<string, Locked> };
let added = 0;
for (const [parent, { optionalDependencies, dev }] of Object.entries(lock.packages)) {
  for (const [name, version] of Object.entries(optionalDependencies ?? {})) {
    const key = `node_modules/${name}`;
    if (lock.packages[key] !== undefined || lock.packages[`${parent}/${key}`] !== undefined) continue;
    lock.packages[key] = { version, cpu: named(ARCHITECTURES, name), ...(dev && { dev }), ...libc(name), optional: true, os: named(SYSTEMS, name) };
    added++;
  }
}
const [root, ...others] = Object.entries(lock.packages);
const sorted = others.toSorted(([a], [b]) => a.localeCompare(b, 'en'));
lock.packages = Object.fromEntries(root === undefined ? sorted : [root, ...sorted]);
writeFileSync(path, `${JSON.stringify(lock, null, 2)}\n`);
process.stdout.write(`${added} packages of other platforms added to package-lock.json\n`);

/** Returns the operating systems or CPU architectures that appear in the package name. */
function named(candidates: readonly string[], name: string): readonly string[] {
  const parts = name.split(/[-/]/);
  const found = candidates.filter((candidate) => parts.includes(candidate));
  if (found.length === 0) throw new Error(`package-lock.json lacks ${name}, and its name does not identify a platform`);
  return found;
}

function libc(name: string): Pick<Locked, 'libc'> {
  if (!name.includes('linux')) return {};
  return { libc: [/musl/.test(name) ? 'musl' : 'glibc'] };
}
