/**
 * Adds operators who follow the advice in status to some random scenarios. A separate random generator
 * leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0xad71;

export function advised(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'advice')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  const follows = (node: number): Planned['what'] => ({ kind: 'follow-advice', node });
  for (let at = 5_000 + dice.below(20_000); at < length; at += 2_000 + dice.below(25_000)) {
    const node = dice.pick(nodes);
    plan.push({ at, what: follows(node) });
    // The result may be an error that suggests another command.
    if (dice.chance(0.5)) plan.push({ at: at + 3_000 + dice.below(10_000), what: follows(node) });
  }
  // If a device always reads on, only confirm-down helps, and it is refused without an override option.
  const wrong = {
    at: dice.below(length),
    what: { kind: 'device', node: dice.pick(nodes), mode: 'reads-on' },
  } as const;
  return (dice.chance(0.2) ? [...plan, wrong] : plan).filter(({ at }) => at < length);
}
