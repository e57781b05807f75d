/** Waiting for an outcome with a deadline, for tests of real processes. */
import { missedDeadline } from '#test/runner/deadline.ts';

/**
 * Resolves with the first value that is not undefined, or rejects after `deadline` ms. Polls every `pause` ms, and less often
 * when a check is slow or the wait is long, because the checks would otherwise occupy a CPU.
 */
export async function until<T>(
  what: string,
  check: () => T | undefined | Promise<T | undefined>,
  deadline = 40_000,
  explain: () => string | Promise<string> = () => '',
  pause = 10,
): Promise<T> {
  const start = Date.now();
  const end = start + deadline;
  for (;;) {
    const begun = Date.now();
    const value = await check();
    if (value !== undefined) return value;
    const took = Date.now() - begun;
    if (Date.now() > end)
      throw missedDeadline(new Error(`${what}: not within ${deadline} ms ${await explain()}`));
    const backoff = Math.min((begun - start) / 10, 100);
    await new Promise((resolve) => setTimeout(resolve, Math.max(pause, backoff, Math.min(2 * took, 1_000))));
  }
}
