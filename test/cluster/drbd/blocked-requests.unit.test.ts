/** Requests that never complete must not keep DRBD suspended. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createLivePeer } from '#src/cluster/drbd/live-peer.ts';
import { verifySlice } from '#src/reporting/verify/devices.ts';

const cancel = new AbortController().signal;

function fakeClock() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  return {
    now: () => Date.now(),
    after(ms: number, callback: () => void) {
      const timer = setTimeout(callback, ms);
      return () => clearTimeout(timer);
    },
  };
}

test.each([
  [true, 45_000, 0],
  [true, 61_000, 1],
  [false, 3_000, 1],
])('a hung probe of the state disk (configured: %s, after %i ms)', async (isConfigured, ms, rounds) => {
  const cutOff = vi.fn<() => Promise<never>>(() => new Promise(() => {}));
  createLivePeer({
    clock: fakeClock(),
    config: () => ({ heartbeat: { deadtime: 10_000 } }),
    membership: () => ({ agreement: { activeView: { members: [{ id: 2 }] } } }),
    isConfigured: () => isConfigured,
    probeStateDisk: () => new Promise(() => {}),
    cutOff,
    cancel,
  } as never).negotiate({ note: { resource: 'r0' }, state: 'held' } as never, { id: 2 } as never, true);
  await vi.advanceTimersByTimeAsync(ms);
  expect(cutOff).toHaveBeenCalledTimes(rounds);
});

test.each([0, 1])('a verification starts only if pending writes complete (%i per sample)', async (step) => {
  let writes = 0;
  const run = vi.fn<() => Promise<object>>(async () => ({ kind: 'timed-out' }));
  async function read() {
    writes += step;
    return Buffer.from(`  0 0 0 0 ${writes} 0 0 0 3 0 0`);
  }
  const ports = { clock: fakeClock(), commands: { run }, files: { read } };
  const device = { resource: 'r0', minor: 0, version: 8, peers: 1 } as const;
  await Promise.all([
    verifySlice(ports as never, device, { offset: 0, length: 4_096 }, cancel),
    vi.runAllTimersAsync(),
  ]);
  expect(run).toHaveBeenCalledTimes(step);
});
