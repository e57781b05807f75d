/** A migration never leaves a guest paused, whichever daemon is lost at whichever step. */
import { expect, test } from 'vitest';
import { isWhole } from '#test/cluster/support/cluster.ts';
import { powerLosses, waitsOn } from '#test/cluster/support/guests.ts';
import { sample } from '#test/runner/full-length.ts';
import { RECOMMENDED } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';
import type { World } from '#test/simulator/world-type.ts';

const ID = 'service:guest1';
const LOSS_MS = 30_000;

function primaries({ drbd }: World): number {
  const sides = drbd.devices.find(({ services }) => services.includes(ID))?.sides ?? [];
  return sides.filter(({ role }) => role === 'Primary').length;
}

/** Each step follows the previous one. `since` is the time since that one. */
const STEPS = {
  requested: (_world, _to, since) => since >= 2,
  shared: (world) => primaries(world) === 2,
  copying: (_world, _to, since) => since >= 250,
  arrived: (world) => world.services.copiesOf(ID).length > 0,
  resumed: (world, to) => world.where(ID).includes(to),
  located: (_world, _to, since) => since >= 80,
} satisfies Record<string, (world: World, to: number, since: number) => boolean>;
type Step = keyof typeof STEPS;

const LOSSES = {
  killed: (world, node) => world.apply({ kind: 'kill-daemon', node, restart: false }),
  hung: (world, node) => world.apply({ kind: 'stop-daemon', node, ms: LOSS_MS }),
  crashing: (world, node) => world.apply({ kind: 'kill-daemon', node, restart: true }),
  restarting: (world, node) => world.apply({ kind: 'restart-daemon', node }),
} satisfies Record<string, (world: World, node: number) => void>;

async function started(): Promise<Pair> {
  const pair = createPair(RECOMMENDED, 1);
  await pair.start();
  return pair;
}

/** Migrates the guest to the other node, and resolves at the given step. */
async function migrateUntil(world: World, last: Step): Promise<Record<'source' | 'target', number>> {
  const [source = 0] = world.where(ID);
  const target = 3 - source;
  world.apply({ kind: 'operator', node: source, verb: 'migrate', service: ID, target });
  for (const [step, isReached] of Object.entries(STEPS)) {
    for (const began = world.now; !isReached(world, target, world.now - began); await world.run(2))
      if (world.now - began > 60_000) throw new Error(`the step "${step}" was not reached`);
    if (step === last) break;
  }
  return { source, target };
}

async function longestPause(world: World, ms: number): Promise<number> {
  let [longest, ranAt] = [0, world.now];
  for (const end = world.now + ms; world.now < end; await world.run(500)) {
    if (world.where(ID).length > 0) ranAt = world.now;
    longest = Math.max(longest, world.now - ranAt);
  }
  return longest;
}

const CASES = (Object.keys(LOSSES) as (keyof typeof LOSSES)[]).flatMap((loss) =>
  ([['source'], ['target'], ['source', 'target']] as const).map((sides) => ({ loss, sides })),
);

test.each(sample(CASES, 2))(
  'the guest keeps running with $loss daemons on $sides',
  async ({ loss, sides }) => {
    const { world } = await started();
    const before = { starts: world.services.starts.length, losses: powerLosses(world) };
    for (const step of Object.keys(STEPS) as Step[]) {
      const nodes = await migrateUntil(world, step);
      for (const side of sides) LOSSES[loss](world, nodes[side]);
      expect(await longestPause(world, LOSS_MS), step).toBeLessThan(5_000);
      if (loss === 'killed')
        for (const side of sides) world.apply({ kind: 'start-daemon', node: nodes[side] });
      await world.run(5_000);
      await world.until(`the recovery after "${step}"`, () => isWhole(world) && primaries(world) === 1);
      expect({ starts: world.services.starts.length, losses: powerLosses(world) }, step).toEqual(before);
    }
  },
);

test('a long migration to a host without a daemon is aborted, and that host is not fenced', async () => {
  const { world } = await started();
  world.apply({ kind: 'behave', service: ID, node: 1, operation: 'migrate', manner: 'hang' });
  await migrateUntil(world, 'copying');
  LOSSES.killed(world, 2);
  await world.run(20_000);
  expect(waitsOn(world, 1)).toContain('is interrupted: the guest is on node1; waiting for picketd on node2');
  await world.run(100_000);
  expect([world.where(ID), powerLosses(world)]).toEqual([[1], [0, 0]]);
});

test.each(['source', 'target'] as const)(
  'without its guard, a fence of the %s ends the pause',
  async (side) => {
    const { world } = await started();
    const nodes = await migrateUntil(world, 'copying');
    world.services.killGuard(ID, nodes.target);
    LOSSES.killed(world, nodes[side]);
    await world.until('the guest is paused', () => world.where(ID).length === 0);
    await world.until('the guest runs', () => world.where(ID).length > 0, 150_000);
    expect(world.host(nodes[side]).losses).toBe(1);
  },
);

test.each([
  { side: 'source', hasGuard: true },
  { side: 'target', hasGuard: true },
  { side: 'target', hasGuard: false },
] as const)(
  'a $side that cannot write is not fenced, and the guest keeps running (guard: $hasGuard)',
  async ({ side, hasGuard }) => {
    const { world } = await started();
    world.apply({ kind: 'behave', service: ID, node: 1, operation: 'migrate', manner: 'slow' });
    const nodes = await migrateUntil(world, 'copying');
    if (!hasGuard) world.services.killGuard(ID, nodes.target);
    world.apply({ kind: 'disk', node: nodes[side], mode: 'read-only' });
    // This change makes the node detect its fault before the migration is complete.
    world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: 'service:guest2' });
    await world.run(150_000);
    expect([world.where(ID).length, world.host(nodes[side]).losses]).toEqual([1, 0]);
  },
);

test('a source without a daemon is not fenced for the stale copy of a torn migration', async () => {
  const { world } = await started();
  world.apply({ kind: 'behave', service: ID, node: 1, operation: 'migrate', manner: 'torn' });
  await migrateUntil(world, 'copying');
  LOSSES.killed(world, 1);
  await world.run(120_000);
  expect([world.where(ID), world.services.copiesOf(ID), powerLosses(world)]).toEqual([[1], [], [0, 0]]);
});
