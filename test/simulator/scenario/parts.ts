/**
 * Adds partial service failures to some random scenarios. Each service gets a second resource that is either
 * restarted independently or not critical. That resource crashes, and operators recover it. A separate random generator
 * leaves the seed's other actions unchanged.
 */
import type { Millis } from '#src/base/ports.ts';
import { createDice, type Dice } from '#src/sim/random.ts';
import type { Planned } from '#test/simulator/actions/action.ts';
import type { RandomCluster } from './cluster.ts';
import { hasFeature } from './features.ts';

const SALT = 0xba57;

/** The cluster with a second resource, `NAME-part`, in each of its services. */
export function withParts(seed: number, cluster: RandomCluster): RandomCluster {
  if (!hasFeature(seed, 'parts')) return cluster;
  const dice = createDice(seed ^ SALT);
  const xml = cluster.xml.replaceAll(
    /<sim name="(\w+)"\/>/g,
    (own, name: string) => `${own}<sim name="${name}-part"${independent(dice)}/>`,
  );
  return { ...cluster, xml };
}

function independent(dice: Dice): string {
  const mode = ` __independent_subtree="${dice.pick([1, 1, 2])}"`;
  return dice.chance(0.5)
    ? mode
    : `${mode} __max_restarts="${1 + dice.below(2)}" __restart_expire_time="60s"`;
}

export function partFailures(seed: number, cluster: RandomCluster, length: Millis): readonly Planned[] {
  if (!hasFeature(seed, 'parts')) return [];
  const dice = createDice(seed ^ (SALT + 1));
  const plan: Planned[] = [];
  for (let at = 15_000 + dice.below(20_000); at < length; at += 3_000 + dice.below(25_000)) {
    const service = dice.pick(cluster.services);
    if (dice.chance(0.75)) {
      plan.push({ at, what: { kind: 'crash', service, resource: `${service.split(':')[1]}-part` } });
    } else {
      plan.push({
        at,
        what: { kind: 'operator', node: dice.pick(cluster.nodes), verb: 'convalesce', service },
      });
    }
  }
  return plan;
}
