import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { createKeyedQueue, createQueue } from '#src/host/queue.ts';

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
