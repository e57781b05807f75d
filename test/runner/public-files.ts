/** Test data that belongs to other projects. It is read from clones of their repositories, and is never copied into this one. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

/** The GitHub repositories, and the commits that the tests were written for. */
const COMMITS = {
  'ClusterLabs/pacemaker': '0a519a6e6b',
  'NVIDIA/libredfish': 'c094c9e683',
  'HewlettPackard/ilo-redfish-emulator': '578997c2c4',
} as const;

export type Repository = keyof typeof COMMITS;

const CLONES = resolve(process.env['PICKET_PUBLIC_FILES'] ?? '../shared/cases/public');

/** Returns the path of a file in the clone. Throws the commands that fetch it if it is missing. */
export function publicFile(repository: Repository, path: string): string {
  const clone = resolve(CLONES, repository.split('/')[1] ?? '');
  if (existsSync(resolve(clone, path))) return resolve(clone, path);
  throw new Error(
    [
      `This test needs ${path} from ${repository}. To get it, run:`,
      `  git clone --filter=blob:none https://github.com/${repository} ${clone}`,
      `  git -C ${clone} checkout ${COMMITS[repository]}`,
      'To keep the clones in another directory, set PICKET_PUBLIC_FILES.',
    ].join('\n'),
  );
}
