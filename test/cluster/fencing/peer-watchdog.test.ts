/**
 * How a node interprets the BMC timer of its peer during the fence delay, and what it reports if that is
 * inconclusive.
 */
import { expect, test } from 'vitest';
import { findUnfed, type PeerWatchdogDeps } from '#src/cluster/fencing/race-controller.ts';
import type { BmcTimer } from '#src/fencing/drivers/driver.ts';
import { manualClock } from '#test/host/manual-clock.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const { heartbeat } = clusterConfig({ nodes: 2, services: [] });
const DEAD = { silentFor: 10_500, knowsFor: 500 };

function find(answer: BmcTimer | string, more: Partial<PeerWatchdogDeps> = {}): ReturnType<typeof findUnfed> {
  const timing = () => ({ ...heartbeat, keepalive: 1_000, deadtime: 10_000 });
  const deps = { read: async () => answer, silence: () => DEAD, timing, clock: manualClock(), ...more };
  return findUnfed(deps, new AbortController().signal);
}

test('a timer that was last fed with the last heartbeat proves that the node is dead', async () => {
  expect(await find({ initialMs: 60_000, remainingMs: 49_400 })).toMatchObject({ unfedFor: 10_600 });
});

test('a timer that was fed later or cannot be read is reported', async () => {
  expect(await find({ initialMs: 60_000, remainingMs: 59_900 })).toBe(
    'the BMC timer was fed 0.1 s ago, and the last heartbeat arrived 10.5 s ago',
  );
  expect(await find('the timer is not running')).toBe('the timer is not running');
});

test('nothing is reported for a node that never fed a timer', async () => {
  expect(await find('the timer is not running', { silence: () => undefined })).toBeUndefined();
});
