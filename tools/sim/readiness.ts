/** Runs the readiness check for a range of seeds, and reports violations and how often each result occurred. */
import { checkReadiness } from '#test/simulator/scenario/readiness-check.ts';
import type { SeedOptions } from './seeds.ts';

/** Resolves with the exit code. */
export async function runReadiness({ seeds, from, trace }: Pick<SeedOptions, 'seeds' | 'from' | 'trace'>): Promise<number> {
  const results: Record<string, number> = {};
  const faults: Record<string, number> = {};
  let violations = 0;
  for (let seed = from; seed < from + seeds; seed++) {
    const outcome = await checkReadiness(seed);
    const { result, violation } = outcome;
    results[result] = (results[result] ?? 0) + 1;
    for (const kind of outcome.faults) faults[kind] = (faults[kind] ?? 0) + 1;
    if (trace) console.log(`Seed ${seed}: ${result}\n${outcome.trace.join('\n')}\n`);
    if (violation === undefined) continue;
    violations += 1;
    console.log(`seed ${seed}: ${violation} (faults: ${outcome.faults.join(', ') || 'none'})`);
  }
  console.log(JSON.stringify({ seeds, violations, results, faults }));
  return violations === 0 ? 0 : 1;
}
