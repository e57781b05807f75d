/** Makes the witness of most two-node scenarios optional, and adds the outages of the witness that this needs. */

import { createDice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0x3177;
const OPTIONAL = '<witness optional="yes"';

export function withOptionalWitness(seed: number, cluster: RandomCluster): RandomCluster {
  if (cluster.nodes.length !== 2 || !hasFeature(seed, 'optionalWitness')) return cluster;
  return { ...cluster, xml: cluster.xml.replace('<witness', OPTIONAL) };
}

/** Outages that last long enough to overlap with the other faults. */
export function witnessOutages(
  seed: number,
  { xml, nodes }: RandomCluster,
  length: number,
): readonly Planned[] {
  const dice = createDice(seed ^ SALT);
  const plan: Planned[] = [];
  for (let at = dice.below(90_000); xml.includes(OPTIONAL) && at < length; at += dice.below(60_000)) {
    const whom = dice.chance(0.6) ? { node: dice.pick(nodes) } : {};
    plan.push({ at, what: { kind: 'witness', up: false, ...whom } });
    at += dice.between(5_000, 90_000);
    if (at < length) plan.push({ at, what: { kind: 'witness', up: true, ...whom } });
  }
  return plan;
}
