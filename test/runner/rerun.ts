/**
 * Decides which test files `npm test` reruns alone. Several real clusters on two CPUs occasionally miss a deadline, so a file is
 * rerun if missed deadlines are its only failures and its audits found nothing (deadline.ts). Every other failure is final.
 * The tests after a missed deadline are skipped (each-file.ts), so only a rerun of the whole file can make it pass.
 */
import type { TestModule } from 'vitest/node';
import { DEADLINE_ERROR } from './deadline.ts';

declare module 'vitest' {
  interface TaskMeta {
    /** The findings of a file's audits. Undefined if the file ended before they could run. */
    findings?: readonly string[];
  }
}

/** The counts of a file's first run. */
export interface Again {
  readonly file: string;
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

const LINE = /^again: (\S+) (\d+) passed, (\d+) failed, (\d+) skipped$/gm;

/** The reporter's lines for a file: a request to run.ts for a rerun, or the findings that prevent one. */
export function againLines(module: TestModule): readonly string[] {
  const tests = [...module.children.allTests()].map((test) => test.result());
  const hooks = [module, ...module.children.allSuites()].flatMap((one) => one.errors());
  const errors = [...tests.flatMap((result) => result.errors ?? []), ...hooks];
  const count = (state: string): number => tests.filter((result) => result.state === state).length;
  const { findings } = module.meta();
  if (errors.length === 0 || errors.some(({ name }) => name !== DEADLINE_ERROR)) return [];
  if (findings === undefined || count('pending') > 0) return [];
  const file = module.relativeModuleId;
  if (findings.length > 0) return findings.map((finding) => `${file} is not rerun: ${finding}`);
  const failed = count('failed') + hooks.length;
  return [`again: ${file} ${count('passed')} passed, ${failed} failed, ${count('skipped')} skipped`];
}

export function readAgain(output: string): readonly Again[] {
  return [...output.matchAll(LINE)].map(([, file = '', passed, failed, skipped]) => ({
    file,
    passed: Number(passed),
    failed: Number(failed),
    skipped: Number(skipped),
  }));
}
