/** Derives the suite of a test file from its suffix (`NAME.SUITE.test.ts`), or from its directory if it has no suffix. */
import { globSync } from 'node:fs';
import { join } from 'node:path';

/** Files in all other directories are unit tests. CONTRIBUTING.md describes the suites. */
const DIRECTORIES = {
  unit: [],
  loopback: [],
  programs: [],
  clusters: ['daemon', 'demo', 'integration'],
  simulation: ['cluster', 'reporting', 'whatif'],
  lab: ['lab', 'vm'],
} as const;

export type Suite = keyof typeof DIRECTORIES;
export const SUITES: readonly Suite[] = Object.keys(DIRECTORIES) as Suite[];

const ALL_FILES = globSync('test/**/*.test.ts', { cwd: join(import.meta.dirname, '../..') });

export function suiteOf(file: string): Suite {
  return (
    SUITES.find((suite) => file.endsWith(`.${suite}.test.ts`)) ??
    SUITES.find((suite) => DIRECTORIES[suite].some((directory) => file.startsWith(`test/${directory}/`))) ??
    'unit'
  );
}

export const filesOf = (suite: Suite): string[] => ALL_FILES.filter((file) => suiteOf(file) === suite);

/** The files of `npm run test:lab`. A `.long` file also runs in its own suite, where it may be shortened. */
export const LAB_FILES: readonly string[] = ALL_FILES.filter(
  (file) => suiteOf(file) === 'lab' || file.includes('.long.'),
);
