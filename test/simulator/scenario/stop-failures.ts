/** Adds `on_stop_failure="fence"` and a failing stop to some random scenarios. */

import { createDice } from '#src/sim/random.ts';
import type { Planned, Simulation } from '#test/simulator/actions/action.ts';
import { hasFeature } from './features.ts';

const SALT = 0x57f0;

export function withFailedStop(simulation: Simulation, nodes: readonly number[]): Simulation {
  const { seed, xml, plan, length } = simulation;
  const movable = [...xml.matchAll(/<service (?![^>]*instances=)[^>]*?name="([^"]+)"/g)];
  if (!hasFeature(seed, 'failedStop') || movable.length === 0) return simulation;
  const dice = createDice(seed ^ SALT);
  const [tag, name] = dice.pick(movable);
  const service = `service:${name}`;
  const at = 20_000 + dice.below(length - 20_000);
  const faults: readonly Planned[] = [
    ...nodes.map(
      (node): Planned => ({ at, what: { kind: 'behave', service, node, operation: 'stop', manner: 'fail' } }),
    ),
    { at, what: { kind: 'operator', node: dice.pick(nodes), verb: 'restart', service } },
  ];
  return {
    ...simulation,
    xml: xml.replace(tag, `${tag} on_stop_failure="fence"`),
    plan: [...plan, ...faults].toSorted((a, b) => a.at - b.at),
  };
}
