/** A burst of calls is served by two runs, and the second run sees the effects of all calls. */
import { expect, test } from 'vitest';
import { oncePerBurst } from '#src/cluster/services/once-per-burst.ts';

test.each([
  [1, [1]],
  [100, [1, 100]],
])('%i calls, burst after burst', async (calls, expected) => {
  let done = 0;
  const seen: number[] = [];
  const ask = oncePerBurst(() => void seen.push(done));
  const call = async (): Promise<void> => {
    await Promise.resolve();
    done += 1;
    ask();
  };
  for (let burst = 0; burst < 2; burst++) {
    done = 0;
    await Promise.all(Array.from({ length: calls }, call));
    expect(seen.splice(0)).toEqual(expected);
  }
});
