/** Installs a released version, as its package puts it on a host. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';

type Release = '0.1.0' | 'eb1dfd59';

/** The installation uses the Node.js of the tests. */
export function installReleased(folder: string, release: Release = '0.1.0'): void {
  mkdirSync(folder, { recursive: true });
  execFileSync('tar', ['xzf', `test/released/${release}.tar.gz`, '-C', folder]);
  execFileSync('ln', ['-sfn', process.execPath, `${folder}/bin/node`]);
}
