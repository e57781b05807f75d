/** A task has a timer only while it has work, and misses no event. */
import { expect, test } from 'vitest';
import { createTask, type NextRound } from '#src/cluster/base/monitor.ts';
import { manualClock } from '#test/host/manual-clock.ts';

function started(round: () => NextRound | Promise<NextRound>) {
  const clock = manualClock();
  const began = clock.now();
  const rounds: number[] = [];
  const task = createTask(clock, () => {
    rounds.push(clock.now() - began);
    return round();
  });
  task.start();
  return { clock, rounds, task };
}

test('a sleeping task runs once for several events, at the earliest requested time', () => {
  const { clock, rounds, task } = started(() => undefined);
  clock.advance(1_000);
  for (const within of [300, 100, 200]) task.wake(within);
  clock.advance(60_000);
  task.stop();
  task.wake();
  clock.advance(60_000);
  expect(rounds).toEqual([0, 1_100]);
});

test.each([
  ['wake', [0, 100]],
  ['resume', [0, 1_000]],
] as const)('%s during a delay', (event, expected) => {
  const { clock, rounds, task } = started(() => 1_000);
  clock.advance(100);
  task[event]();
  clock.advance(950);
  expect(rounds).toEqual(expected);
});

test.each(['wake', 'resume'] as const)('%s during the last round causes another one', async (event) => {
  const { promise, resolve } = Promise.withResolvers<undefined>();
  const { clock, rounds, task } = started(() => promise);
  task[event]();
  clock.advance(100);
  resolve(undefined);
  await promise;
  clock.advance(100);
  expect(rounds).toEqual([0, 100]);
});
