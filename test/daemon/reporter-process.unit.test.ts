/** When the core gives up on a reporter that does not respond. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { startProcess } from '#src/apps/daemon/reporter/process.ts';

/** Returns the causes for which the process was killed. It spends that share of the time waiting for a CPU. */
async function silentFor(seconds: number, share: number | undefined) {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const causes: string[] = [];
  const ports = {
    clock: {
      now: () => Date.now(),
      after(delay: number, work: () => void) {
        const timer = setTimeout(work, delay);
        return () => clearTimeout(timer);
      },
    },
    commands: {
      follow(_: unknown, connect: (pid: string) => void) {
        connect('7');
        return () => {};
      },
      dial: () => ({ send() {}, end() {} }),
    },
    files: {
      read: async (path: string) =>
        path === '/proc/7/schedstat' && share !== undefined
          ? Buffer.from(`1 ${(3_600_000 + Date.now() * share) * 1e6} 1\n`)
          : undefined,
    },
  };
  const options = { config: '', state: '', run: '/run/picket' };
  startProcess(ports as never, options as never, {
    ready() {},
    receive() {},
    ended: (_, cause) => causes.push(cause),
  });
  await vi.advanceTimersByTimeAsync(seconds * 1_000);
  return causes;
}

test.each([0, undefined])('a reporter that hangs is killed (CPU wait: %s)', async (share) => {
  expect(await silentFor(15, share)).toEqual(['no response for 10 s']);
});

test('a reporter on an overloaded host gets more time', async () => {
  expect(await silentFor(25, 0.8)).toEqual([]);
});

test('that time is limited', async () => {
  expect(await silentFor(90, 1)).toEqual(['no response for 60 s']);
});
