/** Tests wait for a condition with a deadline, never for a fixed time. */
import { missedDeadline } from '#test/runner/deadline.ts';

/** Rejects when `fact` is not true within `deadline` ms. */
export async function until(what: string, fact: () => boolean, deadline = 30_000): Promise<void> {
  const end = performance.now() + deadline;
  while (!fact()) {
    if (performance.now() > end) throw missedDeadline(new Error(`not within ${deadline} ms: ${what}`));
    await new Promise((next) => setTimeout(next, 5));
  }
}

/** Blocks the event loop until `fact` is true, so that a short timeout cannot expire before a child process is ready for it. */
export function blockUntil(what: string, fact: () => boolean): void {
  const end = performance.now() + 30_000;
  while (!fact()) {
    if (performance.now() > end) throw missedDeadline(new Error(`not within 30 s: ${what}`));
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
  }
}
