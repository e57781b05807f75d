/** What a node reports after GFS2 has withdrawn there, and what it passes to its kernel when a peer has. */
import { expect, test } from 'vitest';
import { HostError, type LockManager, type LockspaceEvent } from '#src/base/ports.ts';
import type { LockspaceOrder, LockspaceStart } from '#src/cluster/base/call-schemas.ts';
import { createLockspaceKeeper } from '#src/cluster/lockspaces/keeper.ts';
import { createClock } from '#src/sim/clock.ts';
import { SILENT } from '#test/host/silent-log.ts';
import { testDisk } from '#test/membership/support/disk.ts';
import { boot, epoch } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const EPOCH = epoch(1);
const INSPECT: LockspaceOrder = { epoch: EPOCH, step: 'look' };
const STOP: LockspaceOrder = { epoch: EPOCH, step: 'stop', lockspaces: ['images'], boots: [] };
const WITHDRAWN = { lockspaces: [{ name: 'images', phase: 'withdrawn' }] };

function start(fields: Partial<LockspaceStart>): LockspaceOrder {
  const lockspaces = [{ name: 'images', members: [1, 2], fresh: [], left: [], ...fields }];
  return { epoch: EPOCH, step: 'start', round: [1, 1], off: [], lockspaces };
}

/** Node 1 with a fake kernel, in which a mount of `images` has begun. */
async function mounting(replays = true) {
  const { timeline, files, life, done } = testDisk();
  const events: LockspaceEvent[] = [];
  const kernel = { lockspaces: new Map<string, readonly number[]>(), calls: [] as string[], fails: false };
  let listener: (event: LockspaceEvent) => void = () => {};
  const nothing = async (): Promise<void> => {};
  const lockManager: LockManager = {
    begin: nothing,
    addPeer: nothing,
    removePeer: nothing,
    async isDlmControldInUse() {
      if (kernel.fails) throw new HostError('EIO', 'the check timed out');
      return false;
    },
    peers: async () => [],
    lockspaces: async () => new Map(kernel.lockspaces),
    replaysOnLeave: async () => replays,
    stop: async () => void kernel.calls.push('stop'),
    async start(name, members, _fresh, clean) {
      kernel.lockspaces.set(name, members);
      kernel.calls.push(`start, clean: [${clean}]`);
      if (kernel.fails) throw new HostError('EIO', 'the start failed halfway');
    },
    settle: async (name, how) => void (how !== 'joined' && kernel.lockspaces.delete(name)),
    async follow(_directory, report) {
      listener = report;
      for (const event of events) report(event);
      return { held: true, end: () => {} };
    },
  };
  const create = () =>
    createLockspaceKeeper({
      self: 1,
      boot: boot(1),
      config: () => clusterConfig({ nodes: 2, services: [] }),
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
  let keeper = create();
  await done(keeper.follow());
  function emit(fields: Pick<LockspaceEvent, 'joins' | 'withdrawn'>): void {
    if (fields.joins) kernel.lockspaces.set('images', []);
    const event = { lockspace: 'images', number: events.length + 1, ...fields };
    events.push(event);
    listener(event);
  }
  emit({ joins: true });
  return {
    kernel,
    emit,
    names: () => keeper.names(),
    answer: (order: LockspaceOrder) => done(keeper.answer(order)),
    wait: (ms: number) => timeline.run(ms, () => {}),
    async restart() {
      keeper.stop();
      keeper = create();
      await done(keeper.follow());
    },
  };
}

async function mounted(replays = true) {
  const node = await mounting(replays);
  await node.answer(start({ fresh: [1] }));
  return node;
}

test('a withdrawal outlasts the timeout of the leave, a restart and a new mount, until the coordinator releases it', async () => {
  const node = await mounted();
  node.emit({ joins: false, withdrawn: true });
  expect(await node.answer(INSPECT)).toMatchObject(WITHDRAWN);
  await node.wait(11_000);
  expect(node.kernel.lockspaces.size).toBe(0);
  await node.restart();
  expect(await node.answer(INSPECT)).toMatchObject(WITHDRAWN);
  expect(node.names()).toEqual(['images']);
  node.emit({ joins: true });
  expect(await node.answer(INSPECT)).toMatchObject(WITHDRAWN);
  expect(await node.answer(start({}))).toHaveProperty('problem');
  expect(await node.answer(start({ members: [2], left: [1] }))).toMatchObject({
    lockspaces: [{ phase: 'joining' }],
  });
});

test('a daemon that cannot take the lock manager over does not deny a withdrawal', async () => {
  const node = await mounted();
  node.emit({ joins: false, withdrawn: true });
  await node.wait(11_000);
  node.kernel.fails = true;
  await node.restart();
  expect(await node.answer(INSPECT)).toEqual({ problem: 'the check timed out' });
});

test('a normal unmount is reported as clean', async () => {
  const node = await mounted();
  node.emit({ joins: false });
  expect(await node.answer(INSPECT)).toMatchObject({ lockspaces: [{ phase: 'leaving', clean: true }] });
});

test.each([
  ['is treated as withdrawn on a new kernel', true, WITHDRAWN, ['images']],
  ['is forgotten on an old kernel', false, { lockspaces: [] }, []],
])('a lockspace that vanished without an event %s', async (_, replays, answer, names) => {
  const node = await mounted(replays);
  node.kernel.lockspaces.clear();
  await node.restart();
  expect(await node.answer(INSPECT)).toMatchObject(answer);
  expect(node.names()).toEqual(names);
});

test('under a coordinator of an earlier version, no leave is treated as clean', async () => {
  const node = await mounted();
  await node.answer(start({ members: [1], left: [2] }));
  expect(node.kernel.calls.at(-1)).toBe('start, clean: []');
});

test.each([false, true])(
  'a first start that failed halfway is stopped before the next one (new daemon: %s)',
  async (restarts) => {
    const node = await mounting();
    node.kernel.fails = true;
    expect(await node.answer(start({ fresh: [1] }))).toHaveProperty('problem');
    node.kernel.fails = false;
    if (restarts) await node.restart();
    await node.answer(STOP);
    expect(node.kernel.calls).toEqual(['start, clean: []', 'stop']);
  },
);
