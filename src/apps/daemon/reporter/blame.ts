/**
 * Tracks which part's code is running in the reporter. An uncaught error stops only that part. The name is also kept in
 * a file, from which picketd learns which part to leave out after an endless loop or a leak.
 */
import { createHook, executionAsyncResource } from 'node:async_hooks';
import { openSync, writeSync } from 'node:fs';
import type { Run, Within } from '#src/reporting/runner.ts';
import { MEMORY_LIMIT_BYTES, OUT_OF_MEMORY } from './protocol.ts';

const NAME_BYTES = 32;
/** No process can fill half of its limit in the longer interval. */
const MEMORY_CHECK_MS = { nearLimit: 1, otherwise: 50 };

/** picketd reports the last line of standard error as the cause. */
export function exitWith(cause: unknown): never {
  writeSync(2, `${String(cause).split('\n')[0]}\n`);
  process.exit(1);
}

export interface PartTracker {
  readonly within: Within;
  /** Increases whenever a part has run. */
  activity(): number;
}

export function trackParts(file: string): PartTracker {
  const fd = openSync(file, 'w', 0o600);
  const owners = new WeakMap<object, Run>();
  const outer: (Run | undefined)[] = [];
  let current: Run | undefined;
  let written: Run | undefined;
  let isClearing = false;
  let activity = 0;
  let checkAt = 0;

  function record(): void {
    if (written === current) return;
    written = current;
    try {
      writeSync(fd, (current?.name ?? '').padEnd(NAME_BYTES), 0);
    } catch {
      // On a full file system, the process as a whole is blamed.
    }
  }

  function enter(run: Run | undefined): void {
    outer.push(current);
    current = run;
    record();
  }

  function leave(): void {
    if (current !== undefined) activity += 1;
    // The part that allocates most is the most likely one to cross the limit.
    if (current !== undefined && performance.now() > checkAt) {
      const rss = process.memoryUsage.rss();
      if (rss > MEMORY_LIMIT_BYTES) exitWith(OUT_OF_MEMORY);
      checkAt = performance.now() + MEMORY_CHECK_MS[rss > MEMORY_LIMIT_BYTES / 2 ? 'nearLimit' : 'otherwise'];
    }
    current = outer.pop();
    if (current !== undefined) record();
    else if (written !== undefined && !isClearing) clearSoon();
  }

  /** A part usually runs next, so the name stays until a callback of no part clears it. */
  function clearSoon(): void {
    isClearing = true;
    setImmediate(() => {
      isClearing = false;
    });
  }

  function fail(run: Run | undefined, error: unknown): void {
    record();
    (run?.fail ?? exitWith)(error);
  }

  createHook({
    init: (_id, _type, _trigger, resource) =>
      void (current ? owners.set(resource, current) : owners.delete(resource)),
    before: () => enter(owners.get(executionAsyncResource())),
    after: leave,
  }).enable();
  process.on('uncaughtException', (error) => fail(current, error));
  process.on('unhandledRejection', (error, promise) => fail(owners.get(promise), error));

  const within: Within = (run, work) => {
    enter(run);
    try {
      return work();
    } finally {
      leave();
    }
  };
  return { within, activity: () => activity };
}
