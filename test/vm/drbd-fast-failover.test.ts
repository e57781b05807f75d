/**
 * With fast failover, a fence is confirmed while DRBD still considers the peer connected. A long `ping-int` keeps that order
 * on emulated hosts. Each test continues from the state that the previous one left.
 */
import { expect, test } from 'vitest';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { followEvents } from '#test/lab/control.ts';
import { WAIT_MS } from './cluster.ts';
import { drbdFiles } from './drbd.ts';
import type { DrbdGuest } from './drbd-guest.ts';
import { defineScenarios, ordersOf } from './scenarios.ts';

let guest: DrbdGuest;

defineScenarios(
  'drbd',
  (made) => {
    guest = made;
  },
  undefined,
  { fastFailover: true, files: await drbdFiles({ rate: '4M', fenceTimeout: 85, pingInterval: 50 }) },
);

/** Cuts the power of n1, and resolves with the events of n2 until `done` resolves. */
async function powerLoss(done: () => Promise<void>): Promise<readonly ClusterEvent[]> {
  const events = followEvents(guest.lab.socket('n2'));
  try {
    await events.wait('the earlier events', ({ name }) => name === 'service.started', WAIT_MS);
    await guest.ticks();
    const before = events.seen.length;
    await guest.lab.powerOff('n1');
    await done();
    return events.seen.slice(before);
  } finally {
    events.close();
  }
}

const named = (events: readonly ClusterEvent[], ...names: readonly string[]): readonly string[] =>
  events.map(({ name }) => name).filter((name) => names.includes(name));

test('the Primary loses power: the first start promotes the survivor', async () => {
  await guest.settled('n1');
  const reached = await guest.ticks();
  const events = await powerLoss(() => guest.runsOn('n2'));
  expect(await guest.ticks()).toBeGreaterThan(reached);
  expect(events.find(({ name }) => name === 'peer.dead')?.data).toHaveProperty('evidence');
  expect(named(events, 'fence.succeeded', 'service.starting')).toEqual([
    'fence.succeeded',
    'service.starting',
  ]);
});

test('the Secondary loses power: DRBD detects that after the fence, and needs no second one', async () => {
  await guest.returned('n1');
  await guest.settled('n2');
  const events = await powerLoss(async () => {
    await guest.drbd.when('n2', 'the loss of its peer', /cs:WFConnection ro:Primary/);
    await guest.ticks();
  });
  // If the handler takes seconds to start, the daemon detects the loss first, and both report it.
  expect(named(events, 'fence.succeeded', 'drbd.lost').join(' ')).toMatch(
    /^fence\.succeeded( drbd\.lost){1,2}$/,
  );
  expect(await guest.starts()).toBe(2);
});

test('a drill powers off the Primary, and the guest returns there without a restart', async () => {
  const { lab } = guest;
  await guest.returned('n1');
  await guest.settled('n2');
  const before = await ordersOf(lab);
  // A drill is refused until the cluster has recorded the resync of the host that has just returned.
  const drill = ['picket', 'drill', 'n2'];
  await expect
    .poll(() => lab.exec('n1', [...drill, '--dry-run']), { timeout: 300_000, interval: 10_000 })
    .toMatchObject({ code: 0 });
  await lab.must('n1', [...drill, '--yes'], { timeout: WAIT_MS });
  await guest.returned('n2');
  await guest.runsOn('n2');
  await guest.settled('n2');
  expect(await guest.starts()).toBe(2);
  expect(await ordersOf(lab)).toEqual({ ...before, n2: ['set power 0', 'set power 1'] });
});
