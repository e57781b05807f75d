/** The loop that the monitors share, and the list that drives them. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { combined, createLoop } from '#src/cluster/base/monitor.ts';
import { manualClock } from '#test/host/manual-clock.ts';

test.each([
  [undefined, [0, 100, 300]],
  [50, [50, 150, 350]],
])('with a first delay of %s, the rounds run at %j, however often the loop is started', (first, expected) => {
  const clock = manualClock();
  const times: number[] = [];
  const loop = createLoop(clock, () => 100 * times.push(clock.now()), first);
  loop.start();
  loop.start();
  clock.advance(400);
  loop.stop();
  clock.advance(10_000);
  expect(times).toEqual(expected);
});

test('no round begins while another is in progress, or after a stop during that round', async () => {
  const clock = manualClock();
  const finished = Promise.withResolvers<number>();
  let rounds = 0;
  const loop = createLoop(clock, () => {
    rounds += 1;
    return finished.promise;
  });
  loop.start();
  clock.advance(1_000);
  loop.stop();
  await turn(finished.resolve(100));
  clock.advance(1_000);
  expect([rounds, loop.stopped.aborted]).toEqual([1, true]);
});

test('monitors are called in the order of their list, and may omit any step', () => {
  const calls: string[] = [];
  const all = combined([{ follow: () => calls.push('a') }, {}, { follow: () => calls.push('b') }]);
  all.start();
  all.follow();
  expect([calls, all.warnings(), all.waits()]).toEqual([['a', 'b'], [], []]);
});
