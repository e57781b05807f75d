/** Two nodes compete for a third that has contact with both. Each takeover waits longer than the previous one. */
import { expect, test } from 'vitest';
import { createDuelDelay } from '#src/membership/proposal-delay.ts';
import { runningCluster } from '#test/cluster/support/cluster.ts';

const TIMES = { keepalive: 1_000, deadtime: 10_000 };
const LUCK = { bytes: () => new Uint8Array(), below: () => 0 };

test("the delay before replacing another node's view grows each time, up to deadtime", () => {
  const unrest = createDuelDelay(TIMES, LUCK);
  const waits: number[] = [];
  for (let now = 0, duel = 0; duel < 6; duel++) {
    unrest.othersView(now);
    const until = unrest.until(now) ?? now;
    waits.push(until - now);
    now = until;
    expect(unrest.until(now)).toBeUndefined();
    unrest.proposes(now);
  }
  expect(waits).toEqual([500, 1_000, 2_000, 4_000, 5_000, 5_000]);
});

test('the delay resets after a deadtime without conflict', () => {
  const unrest = createDuelDelay(TIMES, LUCK);
  for (const now of [0, 2_000, 4_000]) {
    unrest.othersView(now);
    unrest.proposes(now + 1_000);
  }
  unrest.proposes(50_000);
  unrest.othersView(60_000);
  expect(unrest.until(60_000)).toBe(60_500);
});

test('a node whose views are not contested never waits', () => {
  const unrest = createDuelDelay(TIMES, LUCK);
  for (const now of [0, 10, 20]) unrest.proposes(now);
  expect(unrest.until(20)).toBeUndefined();
});

test('two of four nodes without mutual contact do not cause excessive disk writes', async () => {
  const world = await runningCluster({ nodes: 4, services: [{ name: 'a' }] });
  for (const { id } of world.hosts) world.power.setMode(id, 'hangs');
  const before = world.events.length;
  world.apply({ kind: 'cut', from: 1, to: 2, oneWay: false });
  await world.run(120_000);
  const views = world.events
    .slice(before)
    .filter(({ who, text }) => who === 'node3' && text.startsWith('view.active'));
  // Each view lasts several seconds.
  expect(views.length).toBeLessThan(60);
});
