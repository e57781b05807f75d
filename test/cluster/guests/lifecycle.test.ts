/** The checks before a guest starts: a guest that is running in libvirt on another node is not started. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createVmAgent } from '#src/agents/vm/vm.ts';
import { createQueue } from '#src/base/queue.ts';
import { guardGuests } from '#src/cluster/guests/guarded-agents.ts';
import { createGuestLifecycle } from '#src/cluster/guests/lifecycle.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { UNTOUCHED } from '#src/resources/rules/service-record.ts';
import { virshPorts } from '#test/libvirt/ports.ts';

const START = {
  resource: { type: 'vm', name: 'web', attributes: {} },
  service: 'vm:web',
} as never as Operation;

/** Starts a guest that is running on `there`, and records the steps in order. */
async function start(there: string | undefined, outdated?: string, unrecorded?: string) {
  const done: string[] = [];
  const lifecycle = createGuestLifecycle({
    self: 1,
    ledger: () => new Map(),
    config: () => ({ services: [] }),
    notes: {
      begin: async () => {},
      diskUsers: async () => {},
      managed: async () => {},
      admit: async (guest, what) => void done.push(`${guest} may ${what}`),
      done: async (guest, what) => void done.push(`${guest} may not ${what}`),
    },
    synchronizer: { sync: async () => ({ outdated, problems: [] }), exclusive: async () => undefined },
    peers: { collect: async () => unrecorded },
    storedDefinition: async () => undefined,
    memoryMiB: () => undefined,
    devices: { refusal: async () => undefined },
    runsOn: async () => there,
    ports: {
      ...virshPorts(async () => ({ kind: 'exited', code: 0, stdout: '<domain/>', stderr: '' }) as never),
      files: { read: async () => undefined },
    } as never,
  });
  const agent = {
    start: async () => {
      done.push('started');
      return { ok: true };
    },
  };
  const agents = guardGuests(
    { agents: { types: ['vm'], find: () => agent as never }, guestsDirectory: '/guests' },
    () => lifecycle,
  );
  return { result: await agents.find('vm')?.start(START), done };
}

test('libvirt may start the guest while Picket is starting it here', async () => {
  expect(await start(undefined)).toEqual({
    result: { ok: true },
    done: ['web may start', 'started', 'web may not start'],
  });
});

test('a guest that is running on another node is not started again', async () => {
  const { result, done } = await start('n2');
  expect(result).toMatchObject({
    ok: false,
    reason: expect.stringMatching(/^it is already running on n2, where it was started or moved manually/),
  });
  expect(done).toEqual(['web may start', 'web may not start']);
});

test('a guest does not start on a node that could not get its newest state', async () => {
  const { result, done } = await start(undefined, 'cannot update its definition');
  expect(result).toMatchObject({ ok: false, reason: 'cannot update its definition' });
  expect(done).not.toContain('started');
});

test('a guest does not start while the node that ran it has newer state than the cluster', async () => {
  const { result, done } = await start(undefined, undefined, 'cannot get its newest state from n2');
  expect(result).toMatchObject({ ok: false, reason: 'cannot get its newest state from n2' });
  expect(done).not.toContain('started');
});

test.each([
  ['', '2048'],
  ['<memoryBacking><hugepages/></memoryBacking>', ''],
])('the first migration to a host is checked against the stored definition %s', async (backing, memory) => {
  const stored = `<domain><name>web</name><memory unit='GiB'>2</memory>${backing}</domain>`;
  const lifecycle = createGuestLifecycle({
    notes: { admit: async () => {} },
    storedDefinition: async () => stored,
    devices: { refusal: async () => undefined },
    ports: {},
  } as never);
  const seen: unknown[] = [];
  await lifecycle.prepare(START, async ({ resource }) => {
    seen.push(resource.attributes);
    return { ok: true };
  });
  expect(seen).toEqual([{ memory }]);
});

test('the timeouts of a guest follow its measured size', async () => {
  const lifecycle = createGuestLifecycle({ memoryMiB: () => 65_536, ports: {} } as never);
  const agent = createVmAgent();
  const agents = guardGuests(
    { agents: { types: ['vm'], find: () => agent }, guestsDirectory: '/guests' },
    () => lifecycle,
  );
  expect(await agents.find('vm')?.timingOf?.(START, 'start')).toMatchObject({
    startTimeout: 428_000,
    stopTimeout: 293_000,
  });
});

test("a stop postpones systemd's timeout, unless it is overdue or a retry", async () => {
  let now = 0;
  const lifecycle = createGuestLifecycle({
    synchronizer: { sync: async () => {} },
    ports: { clock: { now: () => now, after: () => () => {} } },
  } as never);
  const seen: boolean[] = [];
  const stop = (takes: number, result: OperationResult) =>
    lifecycle.stop({ ...START, timeout: 1_000 }, async () => {
      now += takes;
      seen.push(lifecycle.isStopping());
      return result;
    });
  await stop(999, { ok: true });
  await stop(1_000, { ok: true });
  await stop(1, { ok: false, reason: 'no_kill', timedOut: false });
  expect(lifecycle.isStopping()).toBe(false);
  await stop(1, { ok: true });
  await stop(1, { ok: false, reason: 'slow', timedOut: false, leftRunning: true });
  await stop(1, { ok: true });
  expect(seen).toEqual([true, false, true, false, true, true]);
});

test.each([
  [true, { ok: false, leftRunning: true, reason: expect.stringContaining('/images/web.raw was deleted') }],
  [false, { ok: true }],
])('a guest with a deleted image keeps running only if its stop can wait: %s', async (canWait, result) => {
  const lifecycle = createGuestLifecycle({
    deletedImages: async () => ['/images/web.raw'],
    synchronizer: { sync: async () => {} },
    ports: { clock: { now: () => 0, after: () => () => {} } },
  } as never);
  const operation = { ...START, isGraceful: () => canWait };
  expect(await lifecycle.stop(operation, async () => ({ ok: true }))).toMatchObject(result);
});

test.each([
  ['after the takeover', {}, 'started', []],
  ['when its wait has ended', {}, 'starting', []],
  [
    'immediately after a clean stop, because nothing would search for newer images',
    { isStopped: true },
    'starting',
    ['flush'],
  ],
] as const)('a guest that starts among many is recorded %s', async (_, usage, later, early) => {
  const ids = ['vm:a', 'vm:b', 'vm:c'];
  const ledgerWith = (state: string) =>
    new Map<string, unknown>([
      ['guest-usage:web', { value: { by: 'n2', since: 0, disks: [], consoles: [], ...usage } }],
      ...ids.map((id) => [id, { value: { ...UNTOUCHED, state, owner: 1, since: 0, why: '' } }] as const),
    ]);
  let ledger = ledgerWith('starting');
  const timers: (() => void)[] = [];
  const recorded: string[] = [];
  const enqueue = createQueue();
  const lifecycle = createGuestLifecycle({
    self: 1,
    ledger: () => ledger,
    config: () => ({ services: ids.map((id) => ({ id, resources: [] })) }),
    notes: { admit: async () => {}, done: async () => {}, managed: async () => {} },
    synchronizer: {
      sync: (_guest: string, purpose: string) => enqueue(async () => ({ order: recorded.push(purpose) })),
      exclusive: (_guest: string, work: () => Promise<void>) => enqueue(work),
    },
    peers: { collect: async () => undefined },
    devices: { refusal: async () => undefined },
    runsOn: async () => undefined,
    ports: {
      clock: {
        now: () => 0,
        after(_delay: number, fire: () => void) {
          timers.push(fire);
          return () => {};
        },
      },
      files: { read: async () => undefined },
    },
  } as never);
  await lifecycle.start(START, async () => {
    recorded.length = 0;
    return { ok: true };
  });
  ledger = ledgerWith('starting');
  lifecycle.follow();
  await nextTurn();
  expect(recorded).toEqual(early);
  ledger = ledgerWith(later);
  lifecycle.follow();
  if (later === 'starting') for (const fire of timers) fire();
  await nextTurn();
  expect(recorded).toEqual(['flush']);
});
