/** What a node does while a peer is late. */
import { expect, it } from 'vitest';
import { prepareTakeover } from '#src/cluster/takeover.ts';
import { rehearseFence } from '#src/fencing/rehearsal.ts';
import { createClock } from '#src/host/clock.ts';
import type { Commands } from '#src/host/ports.ts';
import { toLedger } from '#src/membership/ledger.ts';
import type { View } from '#src/membership/types.ts';
import { runningCluster, statusOf } from './support/cluster.ts';
import { storedOn } from './support/stored.ts';

it('a fence can be played to its end without any port to the outside', async () => {
  expect(await rehearseFence(createClock())).toBe(true);
});

it('has processes made for a fence and for its share of what the peer runs, and changes no record', async () => {
  const world = await runningCluster({ nodes: 3, services: [...'abcdef'].map((name) => ({ name })) });
  const { records, view } = storedOn(world, 1);
  const before = structuredClone(records);
  const counts: number[] = [];
  const ran = new Set<string>();
  const commands: Pick<Commands, 'prepare' | 'run'> = {
    prepare: async (count) => void counts.push(count),
    async run({ file }) {
      ran.add(file);
      return { kind: 'exited', code: 0, stdout: '', stderr: '' };
    },
  };
  const takeover = { config: world.config, ledger: toLedger(records), view: view as View, self: 1 };
  // The other one is no member.
  for (const peer of [2, 9]) await prepareTakeover({ commands, clock: createClock() }, { ...takeover, peer });
  expect(statusOf(world, 1).services.filter(({ owner }) => owner === 'node2')).toHaveLength(2);
  expect(counts).toEqual([8 + 8 + 1]);
  expect([...ran]).toEqual(['/bin/true']);
  expect(records).toEqual(before);
});
