/** Enforces memory in some random scenarios with guests. The hosts differ, and not every guest fits on every host. */

import { createDice } from '#src/sim/random.ts';
import type { Simulation } from '#test/simulator/actions/action.ts';
import { hasFeature } from './features.ts';

const SALT = 0x3e30;
const GUEST_MIB: readonly number[] = [1_024, 2_048, 4_096];
const HOST_MIB: readonly number[] = [4_096, 8_192, 8_192, 16_384];

export function withMemory(simulation: Simulation, nodes: readonly number[]): Simulation {
  const { seed, xml, plan } = simulation;
  if (!hasFeature(seed, 'memory') || !xml.includes('<simguest')) return simulation;
  const dice = createDice(seed ^ SALT);
  return {
    ...simulation,
    xml: xml
      .replace('<rm ', '<rm overcommit="1.0" ')
      .replaceAll(/<simguest name="\w+"/g, (guest) => `${guest} memory="${dice.pick(GUEST_MIB)}"`),
    plan: [
      ...nodes.map((node) => ({
        at: 0,
        what: { kind: 'memory', node, mebibytes: dice.pick(HOST_MIB) } as const,
      })),
      ...plan,
    ],
  };
}
