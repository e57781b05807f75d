/** The cancelable wait that all operations use. */
import { expect, test } from 'vitest';
import { type Clock, pause, waitAtMost } from '#src/base/ports.ts';
import { manualClock } from './manual-clock.ts';

/** A clock that counts the timers that are armed. */
function counting(): ReturnType<typeof manualClock> & { readonly armed: () => number } {
  const clock = manualClock();
  let armed = 0;
  const after: Clock['after'] = (delay, fn) => {
    armed++;
    let over = false;
    const end = (): void => {
      if (!over) armed--;
      over = true;
    };
    const cancel = clock.after(delay, () => {
      end();
      fn();
    });
    return () => {
      end();
      cancel();
    };
  };
  return { ...clock, after, armed: () => armed };
}

async function state(promise: Promise<void>): Promise<string> {
  let settled = 'waits';
  void promise.then(
    () => {
      settled = 'over';
    },
    () => {
      settled = 'rejected';
    },
  );
  for (let turn = 0; turn < 5; turn++) await Promise.resolve();
  return settled;
}

test('lasts exactly as long as requested', async () => {
  const clock = counting();
  const waiting = pause(clock, 100);
  clock.advance(99);
  expect(await state(waiting)).toBe('waits');
  clock.advance(1);
  expect(await state(waiting)).toBe('over');
});

test('a canceled operation stops waiting and leaves no timer', async () => {
  const clock = counting();
  const cancel = new AbortController();
  const waiting = pause(clock, 100, cancel.signal);
  expect(await state(waiting)).toBe('waits');
  cancel.abort();
  expect(await state(waiting)).toBe('over');
  expect(clock.armed()).toBe(0);
});

test('an operation that is already canceled does not wait', async () => {
  const clock = counting();
  expect(await state(pause(clock, 100, AbortSignal.abort()))).toBe('over');
  expect(clock.armed()).toBe(0);
});

test('waitAtMost returns the outcome of work that finishes in time, and leaves no timer', async () => {
  const clock = counting();
  expect(await waitAtMost(clock, 100, Promise.resolve('done'))).toBe('done');
  await expect(waitAtMost(clock, 100, Promise.reject(new Error('broken')))).rejects.toThrow('broken');
  expect(clock.armed()).toBe(0);
});

test('waitAtMost gives up at the limit or when it is canceled', async () => {
  const clock = counting();
  const endless = new Promise<string>(() => {});
  const late = waitAtMost(clock, 100, endless);
  clock.advance(100);
  const cancel = new AbortController();
  const canceled = waitAtMost(clock, 100, endless, cancel.signal);
  cancel.abort();
  const canceledBefore = waitAtMost(clock, 100, endless, cancel.signal);
  expect(await Promise.all([late, canceled, canceledBefore])).toEqual([undefined, undefined, undefined]);
  expect(clock.armed()).toBe(0);
});
