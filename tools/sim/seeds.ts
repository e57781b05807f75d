/** Runs random scenarios in worker processes, collects statistics, and reports each scenario that violates a rule. */
import { type ChildProcess, fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { EXEMPTIONS, type Exemption } from '#test/simulator/rules/counts.ts';
import { calmScenario } from '#test/simulator/pair/calm.ts';
import { randomSequence } from '#test/simulator/pair/sequences/random.ts';
import { randomSimulation, type SeedKind } from '#test/simulator/scenario/random.ts';
import { type Outcome, runSimulation } from '#test/simulator/scenario/run.ts';
import { shrink } from '#test/simulator/scenario/shrink.ts';
import { printSimulation } from '#test/simulator/scenario/text.ts';
import { replayCommand, showShrunk } from './sequences.ts';

export class WrongArguments extends Error {}

/** `calm` selects one fault or one operation on the reference pair, and `sequences` several. */
type Profile = SeedKind | 'calm' | 'sequences';

export interface SeedOptions {
  readonly seeds: number;
  readonly from: number;
  /** With `mixed`, odd seeds are sequences, and even seeds are random clusters. */
  readonly kind: Profile | 'mixed';
  /** Selects scenarios whose cluster.xml contains all these texts. */
  readonly only: readonly string[];
  /** The wall-clock time limit. */
  readonly minutes: number | undefined;
  readonly jobs: number;
  /** The time limit for shrinking a failed scenario. 0 disables shrinking. */
  readonly shrinkSeconds: number;
  readonly trace: boolean;
}

/** The message to a worker. */
export interface Asked {
  readonly seed: number;
  readonly kind: Profile;
  readonly trace: boolean;
}

/** A worker's reply. */
export interface SeedResult extends Outcome {
  readonly seed: number;
}

/** A scenario normally takes a fraction of a second, so one that takes this long has hung. */
const HANG_MS = 120_000;
/**
 * The minimum CPU time of a hung scenario. A worker that used less was starved, and gets another HANG_MS, up to
 * MOST_ROUNDS times.
 */
const MIN_CPU_MS = 20_000;
const MAX_ROUNDS = 10;
/** Unit of the times in /proc/PID/stat. */
const TICK_MS = 10;
const PROGRESS_MS = 10_000;
/** A worker grows by about 0.5 MB per scenario, and reaches full speed after about a hundred. */
const SEEDS_PER_WORKER = 2_000;
/** If a text can occur in a random cluster.xml, it occurs within this many seeds. */
const MAX_SKIPPED = 10_000;
/** The number of failed scenarios that are shrunk. The rest are only listed. */
const SHOWN = 3;
const HOUR_MS = 3_600_000;

interface Totals {
  seeds: number;
  simulatedMs: number;
  failovers: number;
  migrations: number;
  startsRefused: number;
  fences: number;
  fencesJudged: number;
  earlyFences: number;
  readonly faults: Map<string, number>;
  /** The number of scenarios in which each exemption applied. */
  readonly exemptions: Map<Exemption, number>;
  readonly broken: SeedResult[];
}

/** Runs the seeds and reports violations. Resolves with the exit code. */
export async function runSeeds(options: SeedOptions): Promise<number> {
  const began = performance.now();
  const totals: Totals = {
    seeds: 0,
    simulatedMs: 0,
    failovers: 0,
    migrations: 0,
    startsRefused: 0,
    fences: 0,
    fencesJudged: 0,
    earlyFences: 0,
    faults: new Map(),
    exemptions: new Map(),
    broken: [],
  };
  const progress = setInterval(() => console.error(progressLine(totals, began)), PROGRESS_MS);
  const end = options.minutes === undefined ? Infinity : began + options.minutes * 60_000;
  const { only, kind } = options;
  const isWanted = (seed: number): boolean =>
    typeof kind === 'string' || only.every((text) => randomSimulation(seed, kind).xml.includes(text));
  let next = options.from;
  let taken = 0;
  const take = (): number | undefined => {
    if (taken === options.seeds || performance.now() >= end) return undefined;
    const first = next;
    while (!isWanted(next)) {
      next += 1;
      if (next - first === MAX_SKIPPED) {
        throw new WrongArguments(`--with: no cluster.xml from seed ${first} on has "${only.join('" and "')}"`);
      }
    }
    taken += 1;
    return next++;
  };
  const workers = Array.from({ length: options.jobs }, () => work(options, take, totals));
  await Promise.all(workers).finally(() => clearInterval(progress));
  const wallSeconds = (performance.now() - began) / 1000;
  totals.broken.sort((a, b) => a.seed - b.seed);
  for (const result of totals.broken.slice(0, SHOWN)) await show(result, options);
  console.log(exemptionTable(totals));
  const percent = Math.round(100 * judgedShare(totals));
  console.log(`L2 judged ${totals.fencesJudged} of ${totals.fences} fences (${percent}%).`);
  if (typeof kind !== 'string' && kind.fastFailover === true) console.log(`${totals.earlyFences} fences began before the deadtime.`);
  console.log(summary(totals, wallSeconds));
  return totals.broken.length === 0 ? 0 : 1;
}

function profileOf(seed: number, { kind }: SeedOptions): Profile {
  if (kind !== 'mixed') return kind;
  return seed % 2 === 1 ? 'sequences' : {};
}

/** Runs seeds in a worker until none are left. A hung worker is killed and replaced. */
async function work(options: SeedOptions, take: () => number | undefined, totals: Totals): Promise<void> {
  let worker: ChildProcess | undefined;
  let seeds = 0;
  for (let seed = take(); seed !== undefined; seed = take()) {
    if (seeds++ % SEEDS_PER_WORKER === 0) {
      worker?.disconnect();
      worker = undefined;
    }
    worker ??= fork(new URL('../sim-worker.ts', import.meta.url), { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
    const kind = profileOf(seed, options);
    const result = await ask(worker, { seed, kind, trace: options.trace });
    if (result.violation?.rule === 'hang') {
      worker.kill('SIGKILL');
      worker = undefined;
    }
    count(totals, result);
    if (options.trace) console.log(simulation(result, kind));
    if (result.violation === undefined) continue;
    const { rule, at, detail: what } = result.violation;
    console.log(`seed ${seed}: ${rule} broken at ${(at / 1000).toFixed(1)}s: ${what}`);
    if (kind === 'sequences') console.log(`  ${replayCommand(randomSequence(seed))}`);
  }
  worker?.disconnect();
}

function ask(worker: ChildProcess, asked: Asked): Promise<SeedResult> {
  return new Promise((resolve) => {
    const done = (result: SeedResult): void => {
      clearTimeout(timer);
      worker.off('message', done);
      worker.off('exit', died);
      resolve(result);
    };
    const died = (code: number | null, signal: string | null): void =>
      done(hung(asked.seed, `the worker exited (${signal ?? `exit code ${code}`})`));
    const before = cpuMs(worker);
    let rounds = 1;
    const late = (): void => {
      const used = cpuMs(worker) - before;
      if (used < MIN_CPU_MS && rounds++ < MAX_ROUNDS) timer = setTimeout(late, HANG_MS);
      else done(hung(asked.seed, `timed out after ${used / 1000} s of CPU time`));
    };
    let timer = setTimeout(late, HANG_MS);
    worker.on('message', done);
    worker.on('exit', died);
    worker.send(asked);
  });
}

/** The CPU time that the process has used, or 0 if it no longer exists. */
function cpuMs({ pid }: ChildProcess): number {
  try {
    // The process name may contain spaces. The 12th and 13th fields after it are the user and kernel times, see proc(5).
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    return TICK_MS * (Number(fields[11]) + Number(fields[12]));
  } catch {
    return 0;
  }
}

function hung(seed: number, what: string): SeedResult {
  return {
    seed,
    violation: { rule: 'hang', at: 0, detail: what },
    log: [],
    faults: {},
    counts: { failovers: 0, startsRefused: 0, starts: 0, fences: 0, fencesJudged: 0, earlyFences: 0, bites: 0, freed: 0, migrations: 0, exemptions: [] },
    simulatedMs: 0,
  };
}

function count(totals: Totals, { faults, counts, simulatedMs, ...result }: SeedResult): void {
  totals.seeds += 1;
  totals.simulatedMs += simulatedMs;
  totals.failovers += counts.failovers;
  totals.migrations += counts.migrations;
  totals.startsRefused += counts.startsRefused;
  totals.fences += counts.fences;
  totals.earlyFences += counts.earlyFences;
  totals.fencesJudged += counts.fencesJudged;
  for (const [kind, number] of Object.entries(faults)) {
    totals.faults.set(kind, (totals.faults.get(kind) ?? 0) + number);
  }
  for (const name of counts.exemptions) totals.exemptions.set(name, (totals.exemptions.get(name) ?? 0) + 1);
  if (result.violation !== undefined) totals.broken.push({ faults, counts, simulatedMs, ...result });
}

function progressLine({ seeds, simulatedMs, failovers, broken }: Totals, began: number): string {
  const seconds = Math.round((performance.now() - began) / 1000);
  const hours = (simulatedMs / HOUR_MS).toFixed(1);
  return `${seconds} s: ${seeds} seeds, ${hours} simulated hours, ${failovers} failovers, ${broken.length} violations`;
}

function exemptionTable({ seeds, exemptions }: Totals): string {
  const rows = Object.entries(EXEMPTIONS).map(
    ([name, text]) => `${String(exemptions.get(name as Exemption) ?? 0).padStart(7)}  ${text}`,
  );
  return [`Scenarios with an exemption, of ${seeds}:`, ...rows].join('\n');
}

/** The share of the fences to which no exemption from L2 applied. */
function judgedShare({ fences, fencesJudged }: Totals): number {
  return fences === 0 ? 1 : fencesJudged / fences;
}

function summary(totals: Totals, wallSeconds: number): string {
  const round = (number: number): number => Math.round(number * 100) / 100;
  return JSON.stringify({
    seeds: totals.seeds,
    violations: totals.broken.length,
    simulatedHours: round(totals.simulatedMs / HOUR_MS),
    wallSeconds: round(wallSeconds),
    faults: Object.fromEntries([...totals.faults].sort(([a], [b]) => (a < b ? -1 : 1))),
    failovers: totals.failovers,
    migrations: totals.migrations,
    startsRefused: totals.startsRefused,
    fences: totals.fences,
    fencesJudged: totals.fencesJudged,
    earlyFences: totals.earlyFences,
    judgedShare: round(judgedShare(totals)),
    exemptions: Object.fromEntries(totals.exemptions),
  });
}

function simulation({ seed, log }: SeedResult, kind: Profile): string {
  return `${planOf(seed, kind)}log\n${log.map((line) => `  ${line}`).join('\n')}\n`;
}

function planOf(seed: number, kind: Profile): string {
  if (kind === 'sequences') return `# ${replayCommand(randomSequence(seed))}\n`;
  if (kind !== 'calm') return printSimulation(randomSimulation(seed, kind), `Seed ${seed}.`);
  const { trial, node, wiring } = calmScenario(seed);
  return `# Seed ${seed}: ${trial.name} (node${node}), ${JSON.stringify(wiring)}\n`;
}

/** Prints the smallest scenario found that violates the same rule, and the end of its log. */
async function show(result: SeedResult, options: SeedOptions): Promise<void> {
  const { seed, violation } = result;
  const kind = profileOf(seed, options);
  if (violation === undefined || violation.rule === 'hang') return;
  // A calm scenario has only one fault, so there is nothing to shrink.
  if (kind === 'calm') return console.log(`\n${simulation(result, kind)}`);
  const end = performance.now() + 1_000 * options.shrinkSeconds;
  if (kind === 'sequences') return showShrunk(randomSequence(seed), violation.rule, () => performance.now() < end);
  const small = await shrink(randomSimulation(seed, kind), {
    brokeAt: violation.at,
    mayGoOn: () => performance.now() < end,
    breaks: async (candidate) => (await runSimulation(candidate)).violation?.rule === violation.rule,
  });
  const { violation: last, log } = await runSimulation(small);
  const title = `Seed ${seed}, shrunk: violates ${violation.rule}.\n${(last ?? violation).detail.split('\n')[0]}`;
  console.log(`\n${printSimulation(small, title)}`);
  console.log(`End of the log:\n${log.slice(-60).join('\n')}\n`);
}
