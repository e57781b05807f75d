/**
 * Tracks which part's code is running in the reporter. An uncaught error stops only that part. The name is also kept in
 * a file, from which picketd learns which part to leave out after an endless loop or a leak.
 */
import { createHook, executionAsyncResource } from 'node:async_hooks';
import { openSync, writeSync } from 'node:fs';
import type { Run, Within } from '#src/reporting/runner.ts';
import { MEMORY_LIMIT_BYTES, OUT_OF_MEMORY } from './protocol.ts';

const NAME_BYTES = 32;
const MEMORY_CHECK_MS = 1;

/** picketd reports the last line of standard error as the cause. */
export function exitWith(cause: unknown): never {
  writeSync(2, `${String(cause).split('\n')[0]}\n`);
  process.exit(1);
}

export function trackParts(file: string): Within {
  const fd = openSync(file, 'w', 0o600);
  const owners = new WeakMap<object, Run>();
  const outer: (Run | undefined)[] = [];
  let current: Run | undefined;
  let checkedAt = 0;

  function switchTo(next: Run | undefined): void {
    if (next === current) return;
    // The part that allocates most is the most likely one to cross the limit.
    if (current !== undefined && performance.now() - checkedAt > MEMORY_CHECK_MS) {
      checkedAt = performance.now();
      if (process.memoryUsage.rss() > MEMORY_LIMIT_BYTES) exitWith(OUT_OF_MEMORY);
    }
    current = next;
    try {
      writeSync(fd, (next?.name ?? '').padEnd(NAME_BYTES), 0);
    } catch {
      // On a full file system, the process as a whole is blamed.
    }
  }

  function enter(run: Run | undefined): void {
    outer.push(current);
    switchTo(run);
  }

  const leave = (): void => switchTo(outer.pop());
  const fail = (run: Run | undefined, error: unknown): void => (run?.fail ?? exitWith)(error);

  createHook({
    init: (_id, _type, _trigger, resource) =>
      void (current ? owners.set(resource, current) : owners.delete(resource)),
    before: () => enter(owners.get(executionAsyncResource())),
    after: leave,
  }).enable();
  process.on('uncaughtException', (error) => fail(current, error));
  process.on('unhandledRejection', (error, promise) => fail(owners.get(promise), error));

  return (run, work) => {
    enter(run);
    try {
      return work();
    } finally {
      leave();
    }
  };
}
