/** A scenario produces the same run, byte for byte, in any process. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const PROGRAM = `
  import { createHash } from 'node:crypto';
  const { randomSimulation } = await import('#test/simulator/scenario/random.ts');
  const { readScenarioConfig } = await import('#test/simulator/scenario/config.ts');
  const { createWorldFrom } = await import('#test/simulator/world.ts');
  const digests = [];
  for (const seed of process.argv.slice(1).map(Number)) {
    const simulation = randomSimulation(seed);
    const world = createWorldFrom(readScenarioConfig(simulation.xml, 'cluster.xml').config, simulation.seed);
    for (const { at, what } of simulation.plan) {
      await world.run(Math.max(0, at - world.now));
      world.apply(what);
    }
    await world.repair();
    const all = JSON.stringify([world.log.lines, world.events, [...world.faults], world.counts, world.now]);
    digests.push(all.length + ' ' + createHash('sha256').update(all).digest('hex'));
  }
  console.log(digests.join(' '));
`;

async function run(...seeds: readonly string[]): Promise<readonly string[]> {
  const args = ['--input-type=module', '--eval', PROGRAM, ...seeds];
  const root = fileURLToPath(new URL('../..', import.meta.url));
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
  return stdout.trim().split(' ');
}

test('two processes produce the same output, regardless of what they ran before', async () => {
  const [one, other] = await Promise.all([run('4', '17'), run('17', '4')]);
  expect(one.slice(0, 2)).toEqual(other.slice(2));
  expect(one.slice(2)).toEqual(other.slice(0, 2));
  expect(Number(one[0])).toBeGreaterThan(10_000);
});
