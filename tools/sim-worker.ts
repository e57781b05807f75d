/** A worker process for `npm run sim`. It receives a seed, runs that random scenario, and returns the outcome. */
import { runCalmScenario } from '#src/sim/pair/calm.ts';
import { randomSimulation } from '#src/sim/scenario/random.ts';
import { runSimulation } from '#src/sim/scenario/run.ts';
import type { Asked, SeedResult } from './sim/seeds.ts';

process.on('message', ({ seed, kind, trace }: Asked) => {
  void (kind === 'calm' ? runCalmScenario(seed) : runSimulation(randomSimulation(seed, kind))).then((outcome) => {
    const { log, ...rest } = outcome;
    const result: SeedResult = { seed, ...rest, log: trace || outcome.violation !== undefined ? log : [] };
    process.send?.(result);
  });
});
// Without the parent process, the remaining results have no reader.
process.on('disconnect', () => process.exit(0));
