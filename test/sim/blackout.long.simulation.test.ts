/** A host of the reference pair boots without its peer: what a client sees, and what an operator has to do. */
import { expect, test } from 'vitest';
import { thorough } from '#test/runner/full-length.ts';
import { BLACKOUTS } from '#test/simulator/pair/blackouts.ts';
import { AS_IN_THE_GUIDE, type Wiring } from '#test/simulator/pair/config.ts';
import { runTrial } from '#test/simulator/pair/trial.ts';

const WIRINGS: readonly Wiring[] = [
  { ...AS_IN_THE_GUIDE, witness: true, watchdog: 'fallback' },
  AS_IN_THE_GUIDE,
  { ...AS_IN_THE_GUIDE, witness: true },
];

/** A UPS shutdown differs from a blackout only in the ledger, so a sample of its variants is enough for CI. */
const TRIALS = BLACKOUTS.filter(({ name }) => thorough || !/^a UPS shutdown: the /.test(name));

// The trials take turns with the wirings and the hosts. `npm run sim -- --calm` covers the other combinations.
test.each(TRIALS.map((trial, index) => ({ trial, index })))('$trial.name', async ({ trial, index }) => {
  const wirings = WIRINGS.filter(({ witness }) => witness === (trial.needs?.witness ?? witness));
  const wiring = wirings[index % wirings.length] ?? AS_IN_THE_GUIDE;
  const { violation, log } = await runTrial(trial, wiring, 1 + (index % 2), index);
  expect(violation, log.join('\n')).toBeUndefined();
});
