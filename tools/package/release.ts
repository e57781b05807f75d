/** Derives the package version from package.json, and adds the commit unless it is a tagged release. */
import { execFileSync } from 'node:child_process';
import { readFileSync, realpathSync, statSync } from 'node:fs';

export interface Release {
  /** `0.1.0` or `0.1.0+20261222110026.fe60613f`, plus `.modified` for local changes. dpkg and rpm sort it by age. */
  readonly version: string;
  /** The modification time of all files, in Unix seconds. */
  readonly epoch: number;
  /** The architecture in the terms of `process.arch`. The default is that of this machine. */
  readonly arch?: string;
}

export function releaseOf(root: string): Release {
  const manifest = `${root}/package.json`;
  const { version } = JSON.parse(readFileSync(manifest, 'utf8')) as { readonly version: string };
  const wanted = Number(process.env['SOURCE_DATE_EPOCH'] ?? Number.NaN);
  const git = (...args: readonly string[]): string =>
    execFileSync('git', ['-C', root, ...args], { encoding: 'utf8', stdio: 'pipe' }).trim();
  try {
    // A source archive may have been unpacked inside an unrelated repository.
    if (realpathSync(git('rev-parse', '--show-toplevel')) !== realpathSync(root)) throw new Error('no clone');
    const [time = '', commit = ''] = git('log', '-1', '--format=%ct %h', '--abbrev=8').split(' ');
    const isModified = git('status', '--porcelain', '--untracked-files=no') !== '';
    const isRelease = !isModified && git('tag', '--points-at', 'HEAD').split('\n').includes(`v${version}`);
    const date = new Date(Number(time) * 1000).toISOString().replaceAll(/\D/g, '').slice(0, 14);
    return {
      version: isRelease ? version : `${version}+${date}.${commit}${isModified ? '.modified' : ''}`,
      epoch: Number.isInteger(wanted) ? wanted : Number(time),
    };
  } catch {
    const epoch = Math.floor(statSync(manifest).mtimeMs / 1000);
    return { version, epoch: Number.isInteger(wanted) ? wanted : epoch };
  }
}
