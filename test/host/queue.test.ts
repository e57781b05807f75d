import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { createKeyedQueue, createQueue, createSharedRuns } from '#src/base/queue.ts';

describe('a queue', () => {
  it('starts a job only after the previous one has finished, even if that one fails', async () => {
    const enqueue = createQueue();
    const first = Promise.withResolvers<void>();
    const started: string[] = [];
    const results = Promise.allSettled([
      enqueue(() => first.promise),
      enqueue(async () => started.push('second')),
    ]);
    await nextTurn();
    expect(started).toEqual([]);
    first.reject('broken');
    expect(await results).toEqual([
      { status: 'rejected', reason: 'broken' },
      { status: 'fulfilled', value: 1 },
    ]);
  });

  it('orders only the jobs that have the same key', async () => {
    const enqueue = createKeyedQueue();
    const second = Promise.withResolvers<void>();
    const started: string[] = [];
    const first = enqueue('a', () => Promise.reject(new Error('broken')));
    void enqueue('a', () => second.promise);
    await expect(first).rejects.toThrow('broken');
    const third = enqueue('a', async () => started.push('a'));
    await enqueue('b', async () => started.push('b'));
    await nextTurn();
    expect(started).toEqual(['b']);
    second.resolve();
    await third;
    expect(started).toEqual(['b', 'a']);
  });
});

describe('shared runs', () => {
  it('serves all calls during a run with one later run, even if the first one fails', async () => {
    const share = createSharedRuns<number>();
    const first = Promise.withResolvers<number>();
    let runs = 0;
    const job = async () => (++runs === 1 ? first.promise : runs);
    const results = Promise.allSettled([share('a', job), share('a', job), share('a', job)]);
    expect(await share('b', async () => 0)).toBe(0);
    expect(runs).toBe(1);
    first.reject('broken');
    expect(await results).toMatchObject([{ reason: 'broken' }, { value: 2 }, { value: 2 }]);
    expect(await share('a', job)).toBe(3);
  });
});
