/** Installs the Debian packages that tests require, if possible. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, openSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

function installed(name: string): boolean {
  try {
    const state = execFileSync('dpkg-query', ['-W', '-f', '${Status}', name], { stdio: 'pipe' });
    return state.toString().endsWith(' installed');
  } catch {
    return false;
  }
}

/** Throws if apt-get fails. Returns false if packages are missing and there is no root or apt-get to install them. */
export function installPackages(packages: readonly string[]): boolean {
  const missing = packages.filter((name) => !installed(name));
  if (missing.length === 0) return true;
  if (process.getuid?.() !== 0 || spawnSync('apt-get', ['--version']).error !== undefined) {
    console.log(
      `Not installed: ${missing.join(' ')}; tests with real components need them (run as root on Debian to install).`,
    );
    return false;
  }
  const path = join(mkdtempSync(join(tmpdir(), 'picket-test-')), 'apt.log');
  console.log(`Installing ${missing.join(' ')} (log: ${path}) ...`);
  const log = openSync(path, 'w');
  const options = {
    stdio: ['ignore', log, log] as ['ignore', number, number],
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    timeout: 15 * 60_000,
  };
  try {
    execFileSync('apt-get', ['update'], options);
    execFileSync('apt-get', ['install', '-y', '--no-install-recommends', ...missing], options);
    return true;
  } catch (cause) {
    const tail = readFileSync(path, 'utf8').split('\n').slice(-20).join('\n');
    throw new Error(`Cannot install the required packages. The last lines of ${path}:\n${tail}`, { cause });
  }
}
