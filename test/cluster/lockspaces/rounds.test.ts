/** When the coordinator resumes lockspaces. */
import { expect, test } from 'vitest';
import type { LockspaceAnswer, LockspaceOrder } from '#src/cluster/base/call-schemas.ts';
import { createLockspaceRounds } from '#src/cluster/lockspaces/rounds.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { view } from '#test/membership/support/samples.ts';

const JOINING: LockspaceAnswer = {
  lockspaces: [{ name: 'images', phase: 'joining', round: undefined, members: [], stopped: false }],
};

test('no lockspace resumes while the view cannot make decisions, even if that begins after the stop', async () => {
  const timeline = createTimeline();
  const steps: LockspaceOrder['step'][] = [];
  let mayDecide = false;
  const rounds = createLockspaceRounds({
    view: view(1, 1, 1),
    order(_member, { step }) {
      steps.push(step);
      if (step === 'stop') mayDecide = false;
      return Promise.resolve(JOINING);
    },
    mayDecide: () => mayDecide,
    absent: () => new Set(),
    off: () => [],
    left: () => [],
    changed: () => {},
    clock: createClock(timeline, 0, { over: false }),
  });
  rounds.recheck();
  await timeline.run(500, () => {});
  expect(steps).toEqual(['look']);
  mayDecide = true;
  await timeline.run(1_000, () => {});
  expect(steps).toEqual(['look', 'look', 'stop']);
  rounds.stop();
});

test('a round is in progress until its members respond, but not while it waits for a decision', async () => {
  const timeline = createTimeline();
  const answer = Promise.withResolvers<LockspaceAnswer>();
  const rounds = createLockspaceRounds({
    view: view(1, 1, 1),
    order: () => answer.promise,
    mayDecide: () => false,
    absent: () => new Set(),
    off: () => [],
    left: () => [],
    changed: () => {},
    clock: createClock(timeline, 0, { over: false }),
  });
  expect(rounds.underWay()).toBeUndefined();
  rounds.recheck();
  const round = rounds.underWay();
  expect(round).toBeInstanceOf(Promise);
  answer.resolve(JOINING);
  await round;
  expect(rounds.underWay()).toBeUndefined();
  rounds.stop();
});

test('only a member that has reported so has no lockspace, so a non-member cannot be recorded as left', async () => {
  const rounds = createLockspaceRounds({
    view: view(1, 1, 1),
    order: async () => ({ lockspaces: [] }),
    mayDecide: () => false,
    absent: () => new Set(),
    off: () => [],
    left: () => [],
    changed: () => {},
    clock: createClock(createTimeline(), 0, { over: false }),
  });
  expect(rounds.has(1)).toBe(true);
  rounds.recheck();
  await rounds.underWay();
  expect([rounds.has(1), rounds.has(2)]).toEqual([false, true]);
});

test('a withdrawn node is released only after every member has started without it', async () => {
  const timeline = createTimeline();
  const images = { name: 'images', round: [1, 1], members: [1, 2], stopped: false, replays: true } as const;
  const starts: number[] = [];
  const rounds = createLockspaceRounds({
    view: view(1, 1, 1, 2),
    async order({ id }, { step }) {
      if (step === 'start') starts.push(id);
      if (step === 'start' && starts.length === 1) return { problem: 'the reply was lost' };
      if (starts.includes(1)) return { lockspaces: [] };
      return { lockspaces: [{ ...images, phase: id === 1 ? 'withdrawn' : 'in' }] };
    },
    mayDecide: () => true,
    absent: () => new Set(),
    off: () => [],
    left: () => [],
    changed: () => {},
    clock: createClock(timeline, 0, { over: false }),
  });
  rounds.recheck();
  await timeline.run(1_500, () => {});
  expect(starts).toEqual([2, 2, 1]);
  rounds.stop();
});
