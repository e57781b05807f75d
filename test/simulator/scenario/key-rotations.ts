/** Adds `picket key rotate` to some random scenarios. Faults interrupt many rotations, and the next command resumes them. */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0x4e707;

export function keyRotations(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'keyRotations')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 12_000 + dice.below(20_000); at < length; at += 10_000 + dice.below(40_000))
    plan.push({ at, what: { kind: 'key-rotate', node: dice.pick(nodes) } });
  return plan;
}
