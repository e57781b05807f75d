/** The calm profile of the random scenarios: one fault or one operation on a random variant of the reference pair. */
import { createDice } from '#src/sim/random.ts';
import type { Outcome } from '#test/simulator/scenario/run.ts';
import { BLACKOUTS } from './blackouts.ts';
import { NODES, type Wiring } from './config.ts';
import { FAULTS } from './faults.ts';
import { OPERATIONS } from './operations.ts';
import { runTrial, type Trial } from './trial.ts';

export interface CalmScenario {
  readonly trial: Trial;
  readonly wiring: Wiring;
  readonly node: number;
}

export function calmScenario(seed: number): CalmScenario {
  const dice = createDice(seed).fork();
  const trial = dice.pick([...FAULTS, ...BLACKOUTS, ...OPERATIONS]);
  const witness = trial.needs?.witness ?? dice.chance(0.5);
  const watchdog = dice.pick<Wiring['watchdog']>(['bmc', 'bmc', 'none', witness ? 'fallback' : 'bmc']);
  const wiring = { cable: dice.chance(0.8), witness, watchdog, guests: 2 + dice.below(4), ...trial.needs };
  return { trial, node: dice.pick(NODES), wiring: { withoutLease: dice.chance(0.25), ...wiring } };
}

/** The outcome counts the trial as its only fault. */
export async function runCalmScenario(seed: number): Promise<Outcome> {
  const { trial, wiring, node } = calmScenario(seed);
  return { ...(await runTrial(trial, wiring, node, seed)), faults: { [trial.name]: 1 } };
}
