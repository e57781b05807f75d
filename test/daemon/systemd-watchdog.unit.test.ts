/** systemd's watchdog during a restart in place, for which TimeoutStartSec does not apply. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { feedSystemdWatchdog } from '#src/apps/daemon/systemd-watchdog.ts';
import { createClock } from '#src/host/clock.ts';

const WATCHDOG_MS = 30_000;

function isKilled(startMs: number): boolean {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let killed = false;
  const arm = () => setTimeout(() => (killed = true), WATCHDOG_MS);
  let timer = arm();
  function watchdog(): void {
    clearTimeout(timer);
    timer = arm();
  }
  const clock = { ...createClock(), now: () => Date.now() };
  setTimeout(feedSystemdWatchdog(clock, { watchdog, watchdogInterval: WATCHDOG_MS / 3 }), startMs);
  vi.advanceTimersByTime(600_000);
  return killed;
}

test('a slow start is not mistaken for a hung daemon', () => {
  expect(isKilled(70_000)).toBe(false);
});

test('a start that hangs is killed', () => {
  expect(isKilled(120_000)).toBe(true);
});
