/** Makes BMCs ignore or reject the power-on after a fence in some random scenarios, using a separate generator. */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0xdeaf;

export function deafBmcs(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'deafBmcs')) return [];
  const dice = createDice(seed ^ SALT);
  return nodes.map((node) => ({
    at: dice.below(length / 4),
    // Some of the BMCs take longer than Picket keeps trying.
    what: {
      kind: 'device',
      node,
      mode: dice.pick(['drops-on', 'refuses-on']),
      ms: 1_000 + dice.below(120_000),
    },
  }));
}
