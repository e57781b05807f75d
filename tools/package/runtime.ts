/** Provides the Node.js that a package contains. */
import { execFileSync } from 'node:child_process';
import { constants, copyFileSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Copies the program to `target`, and returns its license. `directory` is the npm package `node`. */
export function copyRuntime(directory: string, arch: string, target: string): string {
  if (arch !== process.arch) return downloadRuntime(directory, arch, target);
  const [license] = globSync(`${directory}/node_modules/node-linux-*/LICENSE`);
  try {
    execFileSync(`${directory}/bin/node`, ['--version'], { stdio: 'pipe' });
  } catch {
    throw new Error(`Cannot run ${directory}/bin/node. Install it with npm ci, and allow npm to run scripts.`);
  }
  if (license === undefined) throw new Error(`The Node.js LICENSE file is missing from ${directory}`);
  copyFileSync(`${directory}/bin/node`, target, constants.COPYFILE_FICLONE);
  return readFileSync(license, 'utf8');
}

/** Downloads the npm package that `npm ci` would install on that architecture. */
function downloadRuntime(directory: string, arch: string, target: string): string {
  const { version } = JSON.parse(readFileSync(`${directory}/package.json`, 'utf8')) as { readonly version: string };
  const cwd = mkdtempSync(join(tmpdir(), 'picket-runtime-'));
  try {
    execFileSync('npm', ['pack', '--loglevel=error', `node-linux-${arch}@${version}`], { cwd, stdio: 'pipe' });
    const archive = `node-linux-${arch}-${version}.tgz`;
    execFileSync('tar', ['-xzf', archive, 'package/bin/node', 'package/LICENSE'], { cwd, stdio: 'pipe' });
    copyFileSync(`${cwd}/package/bin/node`, target);
    return readFileSync(`${cwd}/package/LICENSE`, 'utf8');
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
