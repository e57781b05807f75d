/** A worker process for `npm run sim`. It receives a seed, runs that random scenario, and returns the outcome. */
import { runCalmScenario } from '#test/simulator/pair/calm.ts';
import { randomSequence } from '#test/simulator/pair/sequences/random.ts';
import { runSequence } from '#test/simulator/pair/sequences/run.ts';
import { randomSimulation } from '#test/simulator/scenario/random.ts';
import { type Outcome, runSimulation } from '#test/simulator/scenario/run.ts';
import { initXml } from './sim/init-config.ts';
import type { Asked, SeedResult } from './sim/seeds.ts';

function run(seed: number, kind: Asked['kind']): Promise<Outcome> {
  if (kind === 'sequences') return runSequence(randomSequence(seed), initXml);
  return kind === 'calm' ? runCalmScenario(seed) : runSimulation(randomSimulation(seed, kind));
}

process.on('message', ({ seed, kind, trace }: Asked) => {
  void run(seed, kind).then((outcome) => {
    const { log, ...rest } = outcome;
    const result: SeedResult = { seed, ...rest, log: trace || outcome.violation !== undefined ? log : [] };
    process.send?.(result);
  });
});
// Without the parent process, the remaining results have no reader.
process.on('disconnect', () => process.exit(0));
