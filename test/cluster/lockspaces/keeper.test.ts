/** A node that cannot manage its lockspaces never reports that it has none. */
import { expect, test } from 'vitest';
import { type Files, HostError, type LockManager } from '#src/base/ports.ts';
import type { LockspaceOrder } from '#src/cluster/base/call-schemas.ts';
import { createLockspaceKeeper } from '#src/cluster/lockspaces/keeper.ts';
import { createClock } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { testDisk } from '#test/membership/support/disk.ts';
import { boot, epoch } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const EPOCH = epoch(1);
const INSPECT: LockspaceOrder = { epoch: EPOCH, step: 'look' };
const START: Extract<LockspaceOrder, { step: 'start' }> = {
  epoch: EPOCH,
  step: 'start',
  round: [1, 1],
  off: [],
  lockspaces: [{ name: 'images', members: [1], fresh: [1], left: [] }],
};

test('if the holder process exits, the node keeps its lockspaces and takes them over after a delay', async () => {
  const { timeline, files, life, done } = testDisk();
  const followed: ((how: string) => void)[] = [];
  const nothing = (): Promise<void> => Promise.resolve();
  const lockManager: LockManager = {
    isDlmControldInUse: async () => false,
    begin: nothing,
    addPeer: nothing,
    removePeer: nothing,
    stop: nothing,
    start: nothing,
    settle: nothing,
    replaysOnLeave: async () => false,
    peers: () => Promise.resolve([]),
    lockspaces: () => Promise.resolve(new Map([['images', followed.length === 0 ? [] : [1]]])),
    follow(_directory, onEvent, ended) {
      followed.push(ended);
      onEvent({ lockspace: 'images', joins: true, number: 1 });
      return Promise.resolve({ held: false, end: () => {} });
    },
  };
  const keeper = createLockspaceKeeper({
    self: 1,
    boot: boot(1),
    config: () => clusterConfig({ nodes: 1, services: [] }),
    isNeeded: () => true,
    lockManager,
    files,
    runDirectory: '/run/picket',
    epoch: () => EPOCH,
    confirmed: () => undefined,
    changed: () => {},
    clock: createClock(timeline, 0, life),
    log: SILENT,
  });
  await done(keeper.follow());
  expect(await done(keeper.answer(START))).toMatchObject({ lockspaces: [{ phase: 'in', stopped: false }] });

  followed[0]?.('it was killed');
  await timeline.run(1_000, () => {});
  expect(await done(keeper.answer(INSPECT))).toEqual({ problem: 'it has not taken over its lockspaces yet' });
  await done(keeper.follow());
  expect(followed).toHaveLength(1);
  await timeline.run(5_000, () => {});
  expect(followed).toHaveLength(2);
  expect(await done(keeper.answer(INSPECT))).toMatchObject({ lockspaces: [{ phase: 'in', stopped: true }] });
});

test.each([
  ['with its own lockspaces: no node may continue without it', ['images'], { foreign: true }],
  ['without any', [], { lockspaces: [] }],
])('dlm_controld controls the lock manager, %s', async (_, names, answer) => {
  const { timeline, files, life, done } = testDisk();
  const lockManager = {
    isDlmControldInUse: async () => true,
    peers: async () => [],
    lockspaces: async () => new Map(names.map((name) => [name, [1]])),
  } as unknown as LockManager;
  const keeper = createLockspaceKeeper({
    self: 1,
    boot: boot(1),
    config: () => clusterConfig({ nodes: 1, services: [] }),
    isNeeded: () => true,
    lockManager,
    files,
    runDirectory: '/run/picket',
    epoch: () => EPOCH,
    confirmed: () => undefined,
    changed: () => {},
    clock: createClock(timeline, 0, life),
    log: SILENT,
  });
  expect(keeper.mayHaveAny()).toBe(true);
  await done(keeper.follow());
  expect(await done(keeper.answer(INSPECT))).toMatchObject(answer);
  // Otherwise the watchdog would reset a node that left cleanly.
  expect(keeper.mayHaveAny()).toBe(false);
});

test('unheld lockspaces are still treated as stopped after a retry, even if that could not be recorded', async () => {
  const { timeline, files, life, done } = testDisk();
  const notes = {
    peers: { 1: boot(1) },
    started: { images: { round: [1, 1], members: [1], stopped: false } },
    settled: { images: 1 },
  };
  await done(
    files.writeDurably(
      '/run/picket/lockspaces.json',
      Buffer.from(JSON.stringify({ ...notes, boot: boot(1) })),
      0o600,
    ),
  );
  let probes = 0;
  let isFull = false;
  const lockManager = {
    isDlmControldInUse: async () => false,
    begin: async () => {},
    addPeer: async () => {},
    peers: async () => [1],
    lockspaces: async () => new Map([['images', [1]]]),
    replaysOnLeave: async () => false,
    // A check also starts holding the lockspaces, so only the first check finds them unheld.
    follow: async () => {
      isFull = probes === 0;
      return { held: probes++ > 0, end: () => {} };
    },
  } as unknown as LockManager;
  const full: Files = {
    ...files,
    writeDurably: (...args) =>
      isFull ? Promise.reject(new HostError('ENOSPC', 'the disk is full')) : files.writeDurably(...args),
  };
  const keeper = createLockspaceKeeper({
    self: 1,
    boot: boot(1),
    config: () => clusterConfig({ nodes: 1, services: [] }),
    isNeeded: () => true,
    lockManager,
    files: full,
    runDirectory: '/run/picket',
    epoch: () => EPOCH,
    confirmed: () => undefined,
    changed: () => {},
    clock: createClock(timeline, 0, life),
    log: SILENT,
  });
  await done(keeper.follow());
  expect(keeper.warnings().map(({ text }) => text)).toEqual([
    'cannot set up the lock manager: the disk is full',
  ]);
  isFull = false;
  await timeline.run(10_000, () => {});
  expect(probes).toBe(2);
  expect(await done(keeper.answer(INSPECT))).toMatchObject({ lockspaces: [{ phase: 'in', stopped: true }] });
});

/** Keepers of one boot, in which a mount has begun. */
function mounting() {
  const { timeline, files, life, done } = testDisk();
  const nothing = async (): Promise<void> => {};
  const keeperWith = (settle: LockManager['settle'], members: readonly number[]) =>
    createLockspaceKeeper({
      self: 1,
      boot: boot(1),
      config: () => clusterConfig({ nodes: 1, services: [] }),
      isNeeded: () => true,
      files,
      runDirectory: '/run/picket',
      epoch: () => EPOCH,
      confirmed: () => undefined,
      changed: () => {},
      clock: createClock(timeline, 0, life),
      log: SILENT,
      lockManager: {
        begin: nothing,
        addPeer: nothing,
        removePeer: nothing,
        stop: nothing,
        start: nothing,
        settle,
        isDlmControldInUse: async () => false,
        peers: async () => [],
        replaysOnLeave: async () => false,
        lockspaces: async () => new Map([['images', members]]),
        async follow(_directory, onEvent) {
          onEvent({ lockspace: 'images', joins: true, number: 1 });
          return { held: true, end: () => {} };
        },
      },
    });
  return { timeline, done, keeperWith };
}

test('a leave command that arrives after the next mount has begun does not apply to that mount', async () => {
  const { done, keeperWith } = mounting();
  const keeper = keeperWith(async () => {}, []);
  await done(keeper.follow());
  const lockspaces = [{ name: 'images', members: [], fresh: [], left: [1] }];
  expect(await done(keeper.answer({ ...START, lockspaces }))).toMatchObject({
    lockspaces: [{ phase: 'joining' }],
  });
});

test('if a daemon exits before it lets a mount continue, its successor notifies the kernel once', async () => {
  const { timeline, done, keeperWith } = mounting();
  const answers: string[] = [];
  const first = keeperWith(() => new Promise(() => {}), []);
  await done(first.follow());
  void first.answer(START);
  await timeline.run(1_000, () => {});
  for (const _ of ['next', 'last']) {
    const keeper = keeperWith(async (_name, how) => void answers.push(how), [1]);
    await done(keeper.follow());
    expect(await done(keeper.answer(INSPECT))).toMatchObject({ lockspaces: [{ phase: 'in' }] });
  }
  expect(answers).toEqual(['joined']);
});
