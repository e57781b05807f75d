/** chrt fails if one of the daemon's threads exits while chrt is working through them. */
import { afterEach, expect, test, vi } from 'vitest';
import type { Commands } from '#src/base/ports.ts';
import { requestRealTime } from '#src/host/real-time.ts';

const GONE = "chrt: failed to set tid 298's policy: No such process";

afterEach(() => vi.unstubAllEnvs());

test.each([
  [1, undefined],
  [Infinity, GONE],
])('after %d failures of chrt, the result is %s', async (failures, result) => {
  vi.stubEnv('PICKET_REALTIME_PRIORITY', '10');
  let calls = 0;
  const run: Commands['run'] = async () => {
    calls += 1;
    return { kind: 'exited', code: calls > failures ? 0 : 1, stdout: '', stderr: `${GONE}\n` };
  };
  expect(await requestRealTime({ run })).toBe(result);
});
