/**
 * Runs each sabotage in its own process and reports whether the simulator detected it. A seed that detected it before
 * (seeds.json) is tried first, which only saves time.
 */
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { findSabotage, SABOTAGES } from './list.ts';
import { type Trial, trialLine } from './result.ts';
import type { Sabotage } from './sabotage.ts';

export interface SabotageOptions {
  /** Number of concurrent processes. */
  readonly jobs?: number;
  /** Ignores seeds.json and starts at seed 1. */
  readonly forgetSeeds?: boolean;
  /** Called with the result line of each finished sabotage. */
  readonly onProgress?: (line: string) => void;
}

/** The last line of `npm run sim -- --sabotage`. */
export interface SabotageSummary {
  readonly sabotages: number;
  readonly caught: number;
  readonly missed: readonly string[];
}

export interface SabotageRun {
  readonly summary: SabotageSummary;
  readonly trials: readonly Trial[];
}

const SEEDS = new URL('seeds.json', import.meta.url);
/** Time limit of a trial, longer than any search over all of its seeds takes. */
const LONGEST_TRIAL_MS = 40 * 60_000;

/** `names` lists sabotages, or `all`. Throws for an unknown name. A trial that crashes is reported as missed. */
export async function runSabotages(
  names: readonly string[],
  options: SabotageOptions = {},
): Promise<SabotageRun> {
  const chosen = names.includes('all') ? [...SABOTAGES] : names.map(findSabotage);
  const seeds = options.forgetSeeds === true ? {} : readSeeds();
  const trials: Trial[] = [];
  const waiting = [...chosen];
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const trial = await tryOne(next, seeds[next.name]);
      trials.push(trial);
      options.onProgress?.(trialLine(trial));
    }
  };
  await Promise.all(Array.from({ length: options.jobs ?? 1 }, work));
  const missed = trials.filter(({ rule }) => rule === undefined).map(({ name }) => name);
  const caught = chosen.length - missed.length;
  return { summary: { sabotages: chosen.length, caught, missed }, trials };
}

/** For each sabotage, a seed that has detected it before. */
export function readSeeds(): Readonly<Record<string, number>> {
  return JSON.parse(readFileSync(SEEDS, 'utf8'));
}

function tryOne({ name }: Sabotage, seed: number | undefined): Promise<Trial> {
  const began = performance.now();
  const hook = new URL('hook.ts', import.meta.url).href;
  const script = fileURLToPath(new URL('trial.ts', import.meta.url));
  const child = spawn(process.execPath, ['--import', hook, script], {
    env: { ...process.env, PICKET_SABOTAGE: name, PICKET_SEED: String(seed ?? 0) },
    stdio: ['ignore', 'pipe', 'pipe'],
    timeout: LONGEST_TRIAL_MS,
  });
  const { promise, resolve } = Promise.withResolvers<Trial>();
  let output = '';
  let errors = '';
  child.stdout.on('data', (piece: Buffer) => {
    output += piece.toString();
  });
  child.stderr.on('data', (piece: Buffer) => {
    errors += piece.toString();
  });
  child.on('close', (code) => {
    const last = output.trimEnd().split('\n').at(-1) ?? '';
    if (code === 0) return resolve(JSON.parse(last) as Trial);
    const detail = errors.trim().split('\n').at(-1) ?? '';
    const ms = performance.now() - began;
    const others = { [`process exited: ${detail}`]: 1 };
    resolve({ name, rule: undefined, detail: '', where: '', seed: undefined, simulations: 0, ms, others });
  });
  return promise;
}
