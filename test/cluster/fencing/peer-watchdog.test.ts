/** What a node that waits for its turn makes of the other one's timer, and what it says when that does not help. */
import { expect, test } from 'vitest';
import { findUnfed, type PeerWatchdogDeps } from '#src/cluster/fencing/race-controller.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { handClock } from '#test/host/hand-clock.ts';

const { heartbeat } = clusterConfig({ nodes: 2, services: [] });
const DEAD = { silentFor: 10_500, knowsFor: 500 };

function find(answer: BmcTimer | string, more: Partial<PeerWatchdogDeps> = {}): ReturnType<typeof findUnfed> {
  const timing = () => ({ ...heartbeat, keepalive: 1_000, deadtime: 10_000 });
  const deps = { read: async () => answer, silence: () => DEAD, timing, clock: handClock(), ...more };
  return findUnfed(deps, new AbortController().signal);
}

test('a timer that was last fed with the last heartbeat shows a dead node', async () => {
  expect(await find({ initialMs: 60_000, remainingMs: 49_400 })).toMatchObject({ unfedFor: 10_600 });
});

test('one that was fed since, or can not be read, is told of', async () => {
  expect(await find({ initialMs: 60_000, remainingMs: 59_900 })).toBe(
    'it was fed 0.1 s ago, and the last heartbeat came 10.5 s ago',
  );
  expect(await find('its timer does not run')).toBe('its timer does not run');
});

test('nothing is said of a node that never fed one', async () => {
  expect(await find('its timer does not run', { silence: () => undefined })).toBeUndefined();
});
