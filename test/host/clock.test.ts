/** The clock that times every decision in the daemon. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { afterPeriod } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';

describe('the real clock', () => {
  const clock = createClock();

  it('never calls back before the time has passed', async () => {
    const early: number[] = [];
    const waits = Array.from({ length: 200 }, (_, index) => {
      const delay = (index % 20) + 0.7;
      const due = clock.now() + delay;
      return new Promise<void>((done) => {
        clock.after(delay, () => {
          if (clock.now() < due) early.push(due - clock.now());
          done();
        });
      });
    });
    await Promise.all(waits);
    expect(early).toEqual([]);
  });

  it('does not call back immediately for a delay beyond the timer limit of 24.8 days', async () => {
    let called = false;
    const cancel = clock.after(2 ** 31 + 1000, () => {
      called = true;
    });
    await new Promise<void>((done) => clock.after(20, done));
    cancel();
    expect(called).toBe(false);
  });

  it('does not call back after cancellation', async () => {
    let called = false;
    const cancel = clock.after(5, () => {
      called = true;
    });
    cancel();
    await new Promise<void>((done) => clock.after(20, done));
    expect(called).toBe(false);
  });

  it('runs periodic work with one timer, except for the work that was canceled', async () => {
    const calls: string[] = [];
    const timers = vi.spyOn(globalThis, 'setTimeout');
    vi.spyOn(performance, 'now').mockReturnValueOnce(100).mockReturnValue(400);
    const cancel = afterPeriod(clock, 500, () => calls.push('canceled'));
    afterPeriod(clock, 500, () => calls.push('first'));
    const second = new Promise<void>((done) => afterPeriod(clock, 500, done));
    cancel();
    expect(timers).toHaveBeenCalledOnce();
    vi.restoreAllMocks();
    await second;
    expect(calls).toEqual(['first']);
  });

  it('moves long periods to a common end, and shortens none by more than a second', () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const coarse = createClock(5_000);
    const ends = [1_200, 2_700].map((delay) => {
      const times: number[] = [];
      function round() {
        times.push(coarse.now());
        afterPeriod(coarse, 5_000, round);
      }
      coarse.after(delay, round);
      return times;
    });
    vi.advanceTimersByTime(60_000);
    const periods = ends.flatMap((times) => times.slice(1).map((time, index) => time - Number(times[index])));
    expect(periods.filter((period) => period < 4_000 || period > 5_001)).toEqual([]);
    expect(new Set(ends.map((times) => times.at(-1))).size).toBe(1);
  });

  it('treats a negative delay as zero', async () => {
    await new Promise<void>((done) => clock.after(-5, done));
    expect(clock.wall()).toBeGreaterThan(Date.UTC(2024, 0));
  });
});
