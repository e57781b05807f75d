/** What a node does while a peer is late. */
import { expect, it } from 'vitest';
import { createTakeoverPreparation } from '#src/cluster/takeover.ts';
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

it('has processes made for a fence and for its share of what late peers run, plays it once, and changes no record', async () => {
  const world = await runningCluster({ nodes: 3, services: [...'abcdef'].map((name) => ({ name })) });
  const { records, view } = storedOn(world, 1);
  const before = structuredClone(records);
  const counts: number[] = [];
  const ran: string[] = [];
  const commands: Pick<Commands, 'prepare' | 'run'> = {
    prepare: async (count) => void counts.push(count),
    async run({ file }) {
      ran.push(file);
      return { kind: 'exited', code: 0, stdout: '', stderr: '' };
    },
  };
  const takeover = { config: world.config, ledger: toLedger(records), view: view as View, self: 1 };
  const prepare = createTakeoverPreparation({ commands, clock: createClock() });
  await prepare({ ...takeover, peer: 2, silent: [2] });
  // It is no member.
  await prepare({ ...takeover, peer: 9, silent: [9] });
  await prepare({ ...takeover, peer: 3, silent: [2, 3] });
  expect(statusOf(world, 1).services.filter(({ owner }) => owner === 'node2')).toHaveLength(2);
  expect(counts).toEqual([8 + 8 + 1, 8 + 2 * 8 + 4]);
  expect(ran).toEqual(Array(8).fill('/bin/true'));
  expect(records).toEqual(before);
});
