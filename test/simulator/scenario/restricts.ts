/**
 * Adds standby, lock and maintenance directives, most of which are lifted later, to some random scenarios. A
 * separate random generator leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0x5eed;

export function restricts(seed: number, cluster: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'restrictions')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 20_000 + dice.below(40_000); at < length; at += 5_000 + dice.below(60_000))
    plan.push(...one(dice, cluster, at));
  return plan.filter((planned) => planned.at < length);
}

function one(dice: Dice, { nodes }: RandomCluster, at: Millis): readonly Planned[] {
  const node = dice.pick(nodes);
  const end = { at: at + dice.below(40_000), node: dice.pick(nodes), ends: dice.chance(0.8) };
  if (dice.chance(0.5)) {
    const target = dice.pick(nodes);
    const begin = { at, what: { kind: 'standby', node, on: true, target } } as const;
    const over = { at: end.at, what: { kind: 'standby', node: end.node, on: false, target } } as const;
    return end.ends ? [begin, over] : [begin];
  }
  const [on, off] = dice.chance(0.5)
    ? (['lock', 'unlock'] as const)
    : (['maintenance-on', 'maintenance-off'] as const);
  const begin = { at, what: { kind: 'restrict', node, verb: on } } as const;
  return end.ends ? [begin, { at: end.at, what: { kind: 'restrict', node: end.node, verb: off } }] : [begin];
}
