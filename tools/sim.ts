/**
 * `npm run sim` runs random scenarios or scenario files in the simulator.
 *
 *   npm run sim -- --seeds 1000 --from 1 [--clusters] [--nodes 3] [--fast-failover] [--with TEXT] [--minutes 10] [--jobs 2] [--trace]
 *   npm run sim -- [--update] [--trace] test/scenarios/*.scenario
 *   npm run sim -- --sequences --seeds 500 --from 1 [--minutes 10] [--jobs 2] [--trace]
 *   npm run sim -- --replay 'recommended 7 cable/60 +15 cords:1'
 *   npm run sim -- --calm --seeds 500 --from 1 [--minutes 10] [--jobs 2] [--trace]
 *   npm run sim -- --readiness --seeds 500 --from 1 [--trace]
 *   npm run sim -- --sabotage NAME|all [--jobs J]
 *
 * Odd seeds are sequences on the reference pair, unless --clusters or an option that describes the clusters is given.
 * `--with '<drbd'` selects seeds whose cluster.xml contains that text. If repeated, all texts must match. The last line
 * of output is a JSON object. The exit code is 0 on success, 1 for a violated rule or a failed scenario file, and 2 for
 * invalid arguments.
 */
import { parseArgs } from 'node:util';
import { SequenceError } from '#test/simulator/pair/sequences/sequence.ts';
import { runFiles } from './sim/files.ts';
import { runReadiness } from './sim/readiness.ts';
import { runSeeds, WrongArguments } from './sim/seeds.ts';
import { replay } from './sim/sequences.ts';

const USAGE = `npm run sim -- [--seeds N] [--from SEED] [--clusters] [--nodes N] [--fast-failover] [--with TEXT] [--minutes M] [--jobs J] [--shrink SECONDS] [--trace]
npm run sim -- [--update] [--trace] [FILE.scenario ..]
npm run sim -- --sequences [--seeds N] [--from SEED] [--minutes M] [--jobs J] [--shrink SECONDS] [--trace]
npm run sim -- --replay SEQUENCE
npm run sim -- --calm [--seeds N] [--from SEED] [--minutes M] [--jobs J] [--trace]
npm run sim -- --readiness [--seeds N] [--from SEED] [--trace]
npm run sim -- --sabotage NAME|all [--jobs J]`;

/** The options that each mode accepts. */
const MODES: Readonly<Record<string, readonly string[]>> = {
  readiness: ['seeds', 'from', 'trace'],
  calm: ['seeds', 'from', 'trace', 'minutes', 'jobs'],
  sequences: ['seeds', 'from', 'trace', 'minutes', 'jobs', 'shrink'],
  replay: [],
};

function read(): Promise<number> {
  const { values, positionals } = parseArgs({
    options: {
      seeds: { type: 'string' },
      from: { type: 'string' },
      nodes: { type: 'string' },
      'fast-failover': { type: 'boolean' },
      with: { type: 'string', multiple: true },
      minutes: { type: 'string' },
      jobs: { type: 'string' },
      shrink: { type: 'string' },
      trace: { type: 'boolean' },
      update: { type: 'boolean' },
      clusters: { type: 'boolean' },
      sequences: { type: 'boolean' },
      replay: { type: 'string' },
      calm: { type: 'boolean' },
      readiness: { type: 'boolean' },
      sabotage: { type: 'string' },
      help: { type: 'boolean' },
    },
    allowPositionals: true,
  });
  if (values.help === true) {
    console.log(USAGE);
    return Promise.resolve(0);
  }
  const jobs = whole('jobs', values.jobs, [1, 256]) ?? 1;
  if (values.sabotage !== undefined) return sabotage(values.sabotage, jobs);
  if (positionals.length > 0 || values.update === true) {
    return runFiles(positionals, { update: values.update === true, trace: values.trace === true });
  }
  const minutes = number('minutes', values.minutes, [0.01, 1e6]);
  for (const [mode, allowed] of Object.entries(MODES)) {
    const other = Object.keys(values).find((name) => name !== mode && !allowed.includes(name));
    if (mode in values && other !== undefined) throw new WrongArguments(`--${other} cannot be combined with --${mode}`);
  }
  if (values.replay !== undefined) return replay(values.replay);
  const profile = (['calm', 'sequences'] as const).find((name) => name in values);
  const hasOnlyClusters = ['clusters', 'nodes', 'fast-failover', 'with'].some((name) => name in values);
  const kind = { nodes: whole('nodes', values.nodes, [2, 16]), fastFailover: values['fast-failover'] === true };
  return (values.readiness === true ? runReadiness : runSeeds)({
    // With a time limit, the number of seeds is unlimited by default.
    seeds: whole('seeds', values.seeds, [1, 2 ** 31]) ?? (minutes === undefined ? 100 : 2 ** 31),
    from: whole('from', values.from, [0, 2 ** 31]) ?? 1,
    kind: profile ?? (hasOnlyClusters ? kind : 'mixed'),
    only: values.with ?? [],
    minutes,
    jobs,
    shrinkSeconds: number('shrink', values.shrink, [0, 86_400]) ?? 60,
    trace: values.trace === true,
  });
}

async function sabotage(name: string, jobs: number): Promise<number> {
  const { runSabotages } = await import('./sabotage/run.ts');
  const { SABOTAGES } = await import('./sabotage/list.ts');
  const names = SABOTAGES.map((one) => one.name);
  if (name !== 'all' && !names.includes(name)) {
    throw new WrongArguments(`unknown sabotage "${name}". Valid names: all, ${names.join(', ')}`);
  }
  const { summary } = await runSabotages([name], { jobs, onProgress: (line) => console.log(line) });
  console.log(JSON.stringify(summary));
  return summary.missed.length === 0 ? 0 : 1;
}

function number(
  name: string,
  text: string | undefined,
  [least, most]: readonly [number, number],
): number | undefined {
  if (text === undefined) return undefined;
  const value = text.trim() === '' ? Number.NaN : Number(text);
  if (value >= least && value <= most) return value;
  throw new WrongArguments(`--${name} must be a number from ${least} to ${most}, not "${text}"`);
}

function whole(
  name: string,
  text: string | undefined,
  range: readonly [number, number],
): number | undefined {
  const value = number(name, text, range);
  if (value === undefined || Number.isInteger(value)) return value;
  throw new WrongArguments(`--${name} must be a whole number, not "${text}"`);
}

/** parseArgs reports invalid arguments as a TypeError with a code. */
function isUsageError(error: unknown): error is Error {
  return (
    error instanceof WrongArguments ||
    error instanceof SequenceError ||
    (error instanceof TypeError && 'code' in error && isArgsCode(error.code))
  );
}

function isArgsCode(code: unknown): boolean {
  return typeof code === 'string' && code.startsWith('ERR_PARSE_ARGS');
}

try {
  process.exitCode = await read();
} catch (error) {
  if (!isUsageError(error)) throw error;
  console.error(`${error.message}\n${USAGE}`);
  process.exitCode = 2;
}
