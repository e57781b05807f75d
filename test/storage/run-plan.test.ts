/** A storage command yields to another operation between two steps, and during a long one. */
import { expect, test, vi } from 'vitest';
import { execute, type Step, success, waitFor } from '#src/admin/storage/plan.ts';
import { timeoutError } from '#src/api/client-error.ts';
import type { StatusDocument } from '#src/api/types/status.ts';
import { type Planner, watchForStop } from '#src/apps/cli/storage/run-plan.ts';
import { type Clock, HostError } from '#src/base/ports.ts';
import { createClock } from '#src/host/clock.ts';
import { guestCreate } from './commands.ts';
import { guestImport, guestRestore, withOriginal } from './copies.ts';
import { run } from './model/run.ts';
import { GIB } from './model/state.ts';
import { populatedWorld, succeed } from './worlds.ts';

test('a refusal stops the plan before its next step, without a rollback', async () => {
  const done: string[] = [];
  const steps = ['first', 'second'].map((text) => ({
    text,
    run: async () => done.push(text),
    undo: async () => done.push(`undo ${text}`),
  }));
  async function beforeStep(): Promise<void> {
    if (done.length > 0) throw new Error('the cluster is shutting down');
  }
  await expect(execute({ steps, result: success('') }, () => {}, beforeStep)).rejects.toThrow(
    'shutting down',
  );
  expect(done).toEqual(['first']);
});

test('a short step finishes although the command must stop', async () => {
  const over = new AbortController();
  const done: string[] = [];
  const step = (text: string): Step => ({
    text,
    async run() {
      over.abort(new Error('shutting down'));
      await new Promise(setImmediate);
      done.push(text);
    },
  });
  const plan = { steps: [step('first'), step('second')], result: success('') };
  await expect(execute(plan, () => {}, undefined, over.signal)).rejects.toThrow('shutting down');
  expect(done).toEqual(['first']);
});

test.each<[string, 'clvm' | 'gfs2', RegExp, Planner]>([
  ['the zeroing of a second disk', 'clvm', /blkdiscard.*disk2/, guestCreate('new', { moreDisks: [GIB] })],
  ['an allocation', 'gfs2', /fallocate/, guestRestore()],
  ['the copy of an image', 'clvm', /qemu-img convert/, guestCreate('new')],
  ['the copy of an import', 'gfs2', /qemu-img convert/, guestImport()],
  ['the copy of a backup', 'gfs2', /qemu-img convert.*vdb/, guestRestore({}, { targets: ['vda', 'vdb'] })],
])('a shutdown interrupts %s, and the command can be repeated', async (_name, design, pattern, command) => {
  const world = await populatedWorld(design);
  withOriginal(world);
  const { message, changes } = await run(world, command, { shutdownDuring: pattern });
  expect([message, changes.at(-1)]).toEqual(['injected shutdown', expect.stringMatching(pattern)]);
  await succeed(world, command);
});

test.each([
  [{ operations: [{ kind: 'storage' }, { kind: 'shutdown' }] }, 'the cluster is shutting down'],
  [{ state: 'leaving', node: 'n1' }, 'n1 is leaving'],
])('the status %j stops the command, but a daemon that does not respond does not', async (last, cause) => {
  const replies = [{ operations: [{ kind: 'storage' }] }, undefined, last];
  const status = async () =>
    (replies.shift() ?? Promise.reject(new HostError('EIO', 'no daemon'))) as unknown as StatusDocument;
  const after: Clock['after'] = (_delay, callback) => {
    queueMicrotask(callback);
    return () => {};
  };
  const over = new AbortController();
  await watchForStop({ status }, { now: () => 0, wall: () => 0, after }, over);
  expect([replies, over.signal.reason.message]).toEqual([[], expect.stringContaining(cause)]);
});

test('a wait outlasts a request that picketd misses, but neither its own timeout nor another error', async () => {
  const failsOnce = (error: Error) => vi.fn().mockRejectedValueOnce(error).mockResolvedValue(undefined);
  const clock = createClock();
  await expect(waitFor(clock, 60_000, failsOnce(timeoutError(10_000)))).resolves.toBeUndefined();
  await expect(waitFor(clock, 0, failsOnce(timeoutError(10_000)))).rejects.toThrow('did not respond');
  await expect(waitFor(clock, 60_000, failsOnce(new Error('disabled')))).rejects.toThrow('disabled');
});
