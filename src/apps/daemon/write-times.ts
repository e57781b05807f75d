/** Measures the latency of durable writes, because every cluster decision waits for one. */
import type { SlowWrite } from '#src/api/types/host-facts.ts';
import type { Clock, Files, Millis } from '#src/base/ports.ts';

export interface TimedFiles {
  /** A wrapper that measures durable writes. */
  readonly files: Files;
  /** The slowest write of the last hour, including pending writes. Undefined if there were none. */
  slowest(): SlowWrite | undefined;
}

const KEPT: Millis = 3_600_000;

export function timedFiles(files: Files, clock: Pick<Clock, 'now' | 'wall'>): TimedFiles {
  /**
   * The writes that are or may become the slowest of the last hour, oldest and slowest first. A write is dropped as
   * soon as a slower one follows it.
   */
  let longest: readonly (SlowWrite & { readonly ended: Millis })[] = [];
  const open = new Set<Millis>();

  function note(ms: Millis): void {
    const ended = clock.now();
    const kept = longest.filter((one) => one.ms > ms && ended - one.ended < KEPT);
    longest = [...kept, { ms, at: clock.wall(), ended }];
  }

  return {
    files: {
      ...files,
      async writeDurably(...write) {
        const began = clock.now();
        open.add(began);
        try {
          await files.writeDurably(...write);
        } finally {
          open.delete(began);
          note(clock.now() - began);
        }
      },
    },
    slowest() {
      const now = clock.now();
      const done = longest.find(({ ended }) => now - ended < KEPT);
      const waiting = Math.max(0, ...[...open].map((began) => now - began));
      if (waiting > (done?.ms ?? 0)) return { ms: Math.round(waiting), at: clock.wall() };
      return done && { ms: Math.round(done.ms), at: done.at };
    },
  };
}
