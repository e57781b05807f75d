/**
 * Runs scenarios against the sabotaged product until one of the expected rules is violated. run.ts starts this process
 * with hook.ts preloaded. The last line of output is a Trial as JSON.
 */
import { readFileSync } from 'node:fs';
import { runSequence } from '#test/simulator/pair/sequences/run.ts';
import { parseSequence } from '#test/simulator/pair/sequences/sequence.ts';
import { randomSimulation } from '#test/simulator/scenario/random.ts';
import { checkReadiness } from '#test/simulator/scenario/readiness-check.ts';
import { type Broken, runScenario, runSimulation } from '#test/simulator/scenario/run.ts';
import { parseScenario } from '#test/simulator/scenario/text.ts';
import { initXml } from '../sim/init-config.ts';
import { findSabotage } from './list.ts';
import type { Trial } from './result.ts';
import type { Rule } from './sabotage.ts';

const SCENARIOS = new URL('../../test/scenarios/', import.meta.url);
const sabotage = findSabotage(process.env['PICKET_SABOTAGE'] ?? '');
const known = Number(process.env['PICKET_SEED'] ?? 0);
const began = performance.now();
const others: Record<string, number> = {};
/** A needless fence or stop would end a run before the expected violation can occur. */
const ignored = (['L2', 'L3'] as const).filter((rule) => !sabotage.rules.includes(rule));
let simulations = 0;

function trial(broken: Broken | undefined, where: string, seed?: number): Trial {
  const { name } = sabotage;
  const rule = broken?.rule as Rule | undefined;
  const ms = performance.now() - began;
  return { name, rule, detail: broken?.detail ?? '', where, seed, simulations, ms, others };
}

/** Returns the violation if it is of an expected rule. */
function expected(broken: Broken | undefined): Broken | undefined {
  if (broken === undefined || sabotage.rules.some((rule) => rule === broken.rule)) return broken;
  others[broken.rule] = (others[broken.rule] ?? 0) + 1;
  if (process.env['PICKET_TELL'] === 'all') console.log(broken.rule, broken.detail);
  return undefined;
}

/** Runs a scenario file. A failed check is treated as a violation of the first expected rule. */
async function tryScenario(name: string): Promise<Broken | undefined> {
  const file = `${name}.scenario`;
  const read = (path: string): string => readFileSync(new URL(path, SCENARIOS), 'utf8');
  const scenario = parseScenario(read(file), file, (cluster) => read(`clusters/${cluster}`));
  const { violation, refuted } = await runScenario(scenario, { ignored });
  simulations++;
  const [claim] = refuted;
  const [rule] = sabotage.rules;
  if (claim === undefined || rule === undefined) return expected(violation);
  return expected(violation) ?? { rule, at: 0, detail: `line ${claim.line}: ${claim.detail}` };
}

async function trySeed(seed: number): Promise<Broken | undefined> {
  if (sabotage.rules.includes('readiness')) {
    const { violation: detail } = await checkReadiness(seed);
    simulations++;
    return detail === undefined ? undefined : { rule: 'readiness', at: 0, detail };
  }
  const options = sabotage.nodes === undefined ? {} : { nodes: sabotage.nodes };
  const { violation } = await runSimulation(randomSimulation(seed, options), { ignored });
  simulations++;
  return expected(violation);
}

async function attempt(): Promise<Trial> {
  if (sabotage.scenario !== undefined) {
    const broken = await tryScenario(sabotage.scenario);
    if (broken !== undefined) return trial(broken, sabotage.scenario);
  }
  if (sabotage.sequence !== undefined) {
    const broken = expected((await runSequence(parseSequence(sabotage.sequence), initXml)).violation);
    simulations++;
    if (broken !== undefined) return trial(broken, sabotage.sequence);
  }
  const most = Math.min(sabotage.seeds, Number(process.env['PICKET_MOST'] ?? Infinity));
  const seeds = Array.from({ length: most }, (_, index) => index + 1);
  for (const seed of known > 0 ? [known, ...seeds] : seeds) {
    const broken = await trySeed(seed);
    if (broken !== undefined) return trial(broken, `seed ${seed}`, seed);
  }
  return trial(undefined, '');
}

console.log(JSON.stringify(await attempt()));
