/** The results of the lab's files. They are kept in the lab's cache, so that a full run can be spread over several days. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { cacheDirectory } from './image/cache.ts';

export interface Result {
  readonly file: string;
  readonly commit: string;
  readonly date: string;
  readonly seconds: number;
  readonly passed: number;
  readonly failed: number;
  /** Includes the tests that a name pattern excluded. */
  readonly skipped: number;
}

/** A longer file must be split. */
const LONGEST_SECONDS = 20 * 60;

export const RESULTS: string = process.env['PICKET_LAB_RESULTS'] ?? join(cacheDirectory(), 'results.jsonl');

const git = (...args: string[]): string | undefined => {
  const { status, stdout } = spawnSync('git', args, { encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
};

export const commitOf = (revision: string): string | undefined =>
  git('rev-parse', '--verify', '--quiet', '--end-of-options', `${revision}^{commit}`);

/** A result with uncommitted changes belongs to no commit. */
export const testedCommit = (): string =>
  `${commitOf('HEAD') ?? ''}${git('status', '--porcelain') === '' ? '' : '-dirty'}`;

export function addResult(result: Result, path: string = RESULTS): void {
  mkdirSync(dirname(path), { recursive: true });
  appendFileSync(path, `${JSON.stringify(result)}\n`);
}

/** `commit` and the commits that lead from it to HEAD. */
export const commitsSince = (commit: string): ReadonlySet<string> =>
  new Set([commit, ...(git('rev-list', '--ancestry-path', `${commit}..HEAD`)?.split('\n') ?? [])]);

/** The last result of each file on one of these commits. A partial run counts only if it failed. */
export function lastResults(
  commits: ReadonlySet<string>,
  path: string = RESULTS,
): ReadonlyMap<string, Result> {
  const lines = existsSync(path) ? readFileSync(path, 'utf8').split('\n').filter(Boolean) : [];
  const results = lines
    .map((line) => JSON.parse(line) as Result)
    .filter((result) => commits.has(result.commit) && (result.failed > 0 || hasPassed(result)));
  return new Map(results.map((result) => [result.file, result]));
}

export const hasPassed = (result: Result | undefined): boolean =>
  result !== undefined && result.passed > 0 && result.failed === 0 && result.skipped === 0;

export function resultLine(file: string, result: Result | undefined): string {
  if (result === undefined) return `not run  ${file}`;
  const { commit, date, seconds, failed } = result;
  const duration = `${(seconds / 60).toFixed(1)} min${seconds > LONGEST_SECONDS ? ', too long' : ''}`;
  return `${failed > 0 ? 'FAILED' : 'passed'}   ${file} (${commit.slice(0, 8)}, ${date.slice(0, 10)}, ${duration})`;
}
