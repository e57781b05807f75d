/**
 * Answers questions in turns on the daemon's thread: after each the thread is free for as long as that one took, so
 * that heartbeats leave in time however many ask.
 */
import type { Clock } from '#src/host/ports.ts';

/** Calls each `work` once, in the order they came; never within the call itself. */
export function createTurns(clock: Clock): (work: () => void) => void {
  const waiting: (() => void)[] = [];
  let busy = false;
  const next = (): void => {
    const work = waiting.shift();
    busy = work !== undefined;
    if (work === undefined) return;
    const began = clock.now();
    work();
    clock.after(clock.now() - began, next);
  };
  return (work) => {
    waiting.push(work);
    if (busy) return;
    busy = true;
    clock.after(0, next);
  };
}
