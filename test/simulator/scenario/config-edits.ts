/** Adds changes of cluster.xml, which restart one daemon after the other, to some random scenarios. */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0xed17;

export function configEdits(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'configEdits')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 20_000 + dice.below(60_000); at < length; at += 40_000 + dice.below(80_000))
    plan.push({ at, what: { kind: 'config-edit', node: dice.pick(nodes) } });
  return plan;
}
