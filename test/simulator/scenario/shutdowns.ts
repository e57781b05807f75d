/** Adds a cluster shutdown to some random scenarios, without changing the seed's other actions. */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0x5d0ff;

export function shutdowns(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'shutdowns')) return [];
  const dice = createDice(seed ^ SALT);
  const at = 20_000 + dice.below(length - 120_000);
  const terms = {
    poweroff: dice.chance(0.6),
    ...(dice.chance(0.7) && { within: 1_000 + dice.below(20_000) }),
  };
  const plan = (dice.chance(0.5) ? nodes : [dice.pick(nodes)]).map(
    (node): Planned => ({ at: at + dice.below(1_000), what: { kind: 'shutdown', node, ...terms } }),
  );
  if (dice.chance(0.2))
    plan.push({ at: at + dice.below(2_000), what: { kind: 'cancel-shutdown', node: dice.pick(nodes) } });
  const kind = terms.poweroff ? 'power-on' : 'start-daemon';
  return [
    ...plan,
    ...nodes.map((node): Planned => ({ at: at + 5_000 + dice.below(30_000), what: { kind, node } })),
  ];
}
