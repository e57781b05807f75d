/** A scheduled run on a model of three nodes, whose guests move at random moments. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { distribute } from '#src/admin/backup/run/distribution.ts';
import { manualClock } from '#test/host/manual-clock.ts';

const NODES = ['n1', 'n2', 'n3'];
const GUESTS = ['a', 'b', 'c', 'd', 'e', 'f'];

function model(wait: (node?: string) => Promise<unknown>, passive: readonly string[] = []) {
  const services = GUESTS.map((id, index) => ({ id, state: 'started', since: 0, owner: NODES[index % 3] }));
  const nodes = NODES.map((name) => ({ name, standing: 'member' }));
  const status = () => structuredClone({ node: 'n1', nodes, services }) as never;
  const saved: { guest: string; by: string; from: string }[] = [];
  const busy = new Set<string>();

  async function save(node: string, { guest, from }: { guest: string; from: string[] }) {
    const service = services[GUESTS.indexOf(guest)];
    const { owner = '', since } = service ?? {};
    if (!from.includes(owner)) return { movedTo: owner };
    expect(busy).not.toContain(node);
    busy.add(node);
    await wait(node).finally(() => busy.delete(node));
    if (service?.since !== since) throw new Error('the guest is migrating');
    return saved[saved.push({ guest, by: node, from: owner }) - 1];
  }

  const clock = manualClock();
  const saveGuest = distribute({
    clock: {
      ...clock,
      after(delay, action) {
        void wait('timer').then(() => clock.advance(delay));
        return clock.after(delay, action);
      },
    },
    status: status(),
    readStatus: () => wait().then(status),
    serviceOf: (guest) => guest,
    workers: {
      on: async (node) =>
        passive.includes(node)
          ? undefined
          : ({ call: (_: string, request: never) => save(node, request) } as never),
    },
    reporter: { guest: (_, work) => work(() => {}) },
    interrupted: new AbortController().signal,
  });
  return { services, saved, results: GUESTS.map((guest) => saveGuest(guest, () => {})) };
}

test('each guest is saved exactly once, by its own node unless that node lacks the schedule', async () => {
  const moves = fc.array(fc.tuple(fc.nat(GUESTS.length - 1), fc.constantFrom(...NODES)), { maxLength: 3 });
  await fc.assert(
    fc.property(fc.scheduler(), moves, fc.subarray(['n3']), async (scheduler, planned, passive) => {
      const wait = () => scheduler.schedule(Promise.resolve());
      const { services, saved, results } = model(wait, passive);
      for (const [count, [index, owner]] of planned.entries())
        void wait()
          .then(wait)
          .then(() => Object.assign(services[index] ?? {}, { owner, since: count + 1 }));
      await scheduler.waitFor(Promise.all(results));
      expect(saved.map(({ guest }) => guest).sort()).toEqual(GUESTS);
      for (const { by, from } of saved) expect(by).toBe(passive.includes(from) ? 'n1' : from);
    }),
    { numRuns: 300 },
  );
});

test('a node that hangs or fails delays no other node, and a failure names its node', async () => {
  const { saved, results } = model(async (node) => {
    if (node === 'n1') await new Promise(() => {});
    if (node === 'n2') throw new Error('no space');
  });
  const [, b, c, , e, f] = results;
  await Promise.all([c, f, ...[b, e].map((result) => expect(result).rejects.toThrow('on n2, no space'))]);
  expect(saved.map(({ guest }) => guest)).toEqual(['c', 'f']);
});

test('the guests of a node that shuts down are saved after they have moved', async () => {
  let ticks = 0;
  const { services, saved, results } = model(async (node) => {
    if (node === 'n2') throw new Error('connection refused');
    if (node !== 'timer') return;
    // The last guest moves first, and each migration takes 100 s.
    const next = services.findLast(({ owner }) => owner === 'n2') ?? {};
    Object.assign(next, ++ticks % 20 === 0 ? { state: 'started', owner: 'n3' } : { state: 'migrating' });
  });
  await Promise.all(results);
  expect(saved.flatMap(({ guest, by }) => (by === 'n3' ? guest : [])).sort()).toEqual(['b', 'c', 'e', 'f']);
});

test("after a failover, the backup outlasts the crashed node's lock on the target", async () => {
  let isLocked = false;
  const { services, results } = model(async (node) => {
    if (node === 'timer') isLocked = false;
    if (node === 'n1' && isLocked) throw Object.assign(new Error('locked'), { code: 'EBUSY' });
    if (node !== 'n2') return;
    await results[3];
    for (const service of services) service.owner = 'n1';
    isLocked = true;
    throw new Error('connection lost');
  });
  expect((await Promise.all(results))[1]).toMatchObject({ guest: 'b', by: 'n1' });
});
