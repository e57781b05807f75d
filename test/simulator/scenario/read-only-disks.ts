/** Makes system disks read-only in some random scenarios, for long enough that their nodes are held during other faults. */
import type { Millis } from '#src/base/ports.ts';
import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0xe20f5;

export function readOnlyDisks(seed: number, { nodes }: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'readOnlyDisks')) return [];
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = 15_000 + dice.below(45_000); at < length; at += 60_000 + dice.below(80_000)) {
    const node = dice.pick(nodes);
    plan.push({ at, what: { kind: 'disk', node, mode: 'read-only' } });
    plan.push({ at: at + 5_000 + dice.below(70_000), what: { kind: 'disk', node, mode: 'ok' } });
  }
  return plan.filter(({ at }) => at < length);
}
