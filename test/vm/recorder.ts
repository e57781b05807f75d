/** Stores the result of each file as soon as it ends, so that an interrupted run loses only its current file. */
import type { Reporter, TestModule } from 'vitest/node';
import { countTests } from '#test/runner/reporter.ts';
import { addResult, testedCommit } from './results.ts';

export default class Recorder implements Reporter {
  readonly #commit = testedCommit();

  onTestModuleEnd(module: TestModule): void {
    const { duration, collectDuration } = module.diagnostic();
    addResult({
      file: module.relativeModuleId,
      commit: this.#commit,
      date: new Date().toISOString(),
      seconds: Math.round((collectDuration + duration) / 1000),
      ...countTests([module]),
    });
  }
}
