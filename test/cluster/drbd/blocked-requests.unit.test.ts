/** Requests that never complete must not keep DRBD suspended. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createLivePeer } from '#src/cluster/drbd/live-peer.ts';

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
    suspendedFor: () => 0,
    cutOff,
    cancel,
  } as never).negotiate(
    { note: { resource: 'r0' }, state: 'held', askedAt: Date.now() } as never,
    { id: 2 } as never,
    true,
  );
  await vi.advanceTimersByTimeAsync(ms);
  expect(cutOff).toHaveBeenCalledTimes(rounds);
});
