/**
 * The simulator must be able to fail. With one safety measure disabled, it must report the rule that the measure
 * protects. Each sabotage runs in its own process; see tools/sabotage.
 */
import { availableParallelism } from 'node:os';
import { describe, expect, test } from 'vitest';
import { thorough } from '#test/runner/full-length.ts';
import { randomSimulation } from '#test/simulator/scenario/random.ts';
import { runSimulation } from '#test/simulator/scenario/run.ts';
import { SABOTAGES } from '../../tools/sabotage/list.ts';
import { runSabotages } from '../../tools/sabotage/run.ts';

/** All of them take a quarter of an hour, so CI runs only the first one for each rule. */
const NAMES = SABOTAGES.filter(
  (one) => thorough || one === SABOTAGES.find(({ rules }) => rules[0] === one.rules[0]),
).map(({ name }) => name);

describe('the simulator', () => {
  test('detects every sabotage as a violation of an expected rule', { timeout: 3_000_000 }, async () => {
    const { summary, trials } = await runSabotages(NAMES, { jobs: availableParallelism() });
    expect(summary.missed.map((name) => trials.find((trial) => trial.name === name))).toEqual([]);
    expect(summary).toMatchObject({ sabotages: NAMES.length, caught: NAMES.length });
  });

  test('reports no violation without a sabotage', async () => {
    const { violation } = await runSimulation(randomSimulation(1));
    expect(violation).toBeUndefined();
  });
});
