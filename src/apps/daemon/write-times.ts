/** Measures how long it takes until something is on the disk: each decision of the cluster waits for that. */
import type { Clock, Files, Millis } from '#src/host/ports.ts';
import type { SlowWrite } from '#src/preflight/host-facts.ts';

export interface TimedFiles {
  /** The same files; their durable writes are measured. */
  readonly files: Files;
  /** The longest write of the last hour, also one that is not done yet; undefined without any. */
  slowest(): SlowWrite | undefined;
}

const KEPT: Millis = 3_600_000;

export function timedFiles(files: Files, clock: Pick<Clock, 'now' | 'wall'>): TimedFiles {
  /** Longest first, and each later than the one before: the others can't become the longest any more. */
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
