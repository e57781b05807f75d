/** The results of many starts are processed in batches. Nothing else is delayed. */
import { setImmediate as turn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Clock } from '#src/base/ports.ts';
import { createStartBatches, headStartOf } from '#src/cluster/services/start-batches.ts';

function begin(count: number) {
  const timers = new Set<() => void>();
  const after: Clock['after'] = (_, wake) => {
    timers.add(wake);
    return () => void timers.delete(wake);
  };
  const batches = createStartBatches({ after } as Clock);
  const taken: number[] = [];
  const ends = Array.from({ length: count }, (_, index) => {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    void batches.take(promise, (isStarted) => isStarted).then(() => taken.push(index));
    return resolve;
  });
  return {
    timers,
    taken,
    async end(indexes: readonly number[], isStarted = true): Promise<readonly number[]> {
      for (const index of indexes) ends[index]?.(isStarted);
      await turn();
      return taken;
    },
  };
}

it('a few starts are each processed immediately', async () => {
  expect(await begin(10).end([3])).toEqual([3]);
});

it('of many starts, the finished ones wait only for the next batch', async () => {
  const { end, timers } = begin(30);
  expect(await end([0, 1])).toEqual([]);
  for (const wake of timers) wake();
  expect(await end([2])).toEqual([0, 1]);
});

it('a failure does not wait', async () => {
  const { end } = begin(30);
  await end([0]);
  expect(await end([1], false)).toEqual([1]);
});

it('nothing waits once the last one is done', async () => {
  const { end, timers } = begin(30);
  expect(await end(Array.from({ length: 30 }, (_, index) => index))).toHaveLength(30);
  expect(timers.size).toBe(0);
});

it('a fenced host stays off while services start, longer for many', () => {
  const all = (state: 'starting' | 'started', count: number) =>
    Array.from({ length: count }, () => ({ state }));
  expect(headStartOf([...all('started', 100), undefined])).toBe(0);
  expect(headStartOf(all('starting', 16))).toBe(10);
  expect(headStartOf(all('starting', 17))).toBe(1_000);
});
