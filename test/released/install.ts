/** Installs the previous release, as its package puts it on a host. */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';

export const RELEASE = { version: '0.3.0', commit: '2bf7addc' } as const;

/** The installation uses the Node.js of the tests. */
export function installReleased(directory: string): void {
  mkdirSync(directory, { recursive: true });
  execFileSync('tar', ['xzf', `test/released/${RELEASE.commit}.tar.gz`, '-C', directory]);
  execFileSync('ln', ['-sfn', process.execPath, `${directory}/bin/node`]);
}
