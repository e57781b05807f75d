/** Runs a scenario in a simulated world. Returns the rule that broke, the log, and the claims that did not hold. */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import { type DurableState, decode } from '#src/membership/ledger-store.ts';
import type { Simulation } from '#src/sim/action.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import type { Disk } from '#src/sim/disk.ts';
import { Violation } from '#src/sim/invariants.ts';
import { createWorldFrom, type WorldOptions } from '#src/sim/world.ts';
import type { World } from '#src/sim/world-type.ts';
import { judge, type Witnessed, writeCheck } from './checks.ts';
import { readSimulationConfig } from './config.ts';
import { namesOf } from './forms.ts';
import type { Scenario, Step } from './text.ts';

export interface Broken {
  /** `S1` .. `L2`; `error` for an error that no daemon should have met. */
  readonly rule: string;
  /** ms since the beginning of the scenario. */
  readonly at: Millis;
  readonly words: string;
}

export interface Outcome {
  readonly violation: Broken | undefined;
  /** Events of all nodes and what really happened: `30.0s  node2  peer.late  ...`. */
  readonly log: readonly string[];
  /** Number of actions and consequences that really had an effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  readonly counts: World['counts'];
  readonly simulatedMs: Millis;
}

export interface ScenarioOutcome extends Outcome {
  /** Claims that did not hold: line of the file (1-based), and what was so instead. */
  readonly refuted: readonly { readonly line: number; readonly words: string }[];
}

/** Runs a scenario and repairs everything: the cluster must recover by itself. Never rejects for what a daemon did. */
export function runSimulation(simulation: Simulation): Promise<Outcome> {
  const { config } = readSimulationConfig(simulation.xml, 'cluster.xml');
  return play(config, simulation, simulation.plan, 'mend');
}

/** Runs a scenario with the checks and the ending of its file. */
export function runScenario(
  { config, simulation, steps, ending }: Scenario,
  options?: WorldOptions,
): Promise<ScenarioOutcome> {
  return play(config, simulation, steps, ending, options);
}

async function play(
  config: ClusterConfig,
  simulation: Simulation,
  steps: readonly Step[],
  ending: 'end' | 'mend',
  options?: WorldOptions,
): Promise<ScenarioOutcome> {
  const world = createWorldFrom(config, simulation.seed, undefined, options);
  const names = namesOf(config);
  const refuted: { line: number; words: string }[] = [];
  let violation: Broken | undefined;
  try {
    for (const step of steps) {
      if (step.at > world.now) await world.run(step.at - world.now);
      if ('what' in step) world.apply(step.what);
      else {
        const wrong = judge(step.check, witnessed(world));
        if (wrong === undefined) continue;
        refuted.push({ line: step.line, words: `${writeCheck(step.check, names)}: not so: ${wrong}` });
      }
    }
    await world.run(Math.max(0, simulation.length - world.now));
    if (ending === 'mend') await world.mend();
  } catch (error) {
    violation =
      error instanceof Violation
        ? { rule: error.rule, at: error.at, words: error.words }
        : { rule: 'error', at: world.now, words: explain(error) };
  }
  const outcome = {
    violation,
    log: world.events.map(logLine),
    faults: Object.fromEntries(world.faults),
    counts: { ...world.counts },
    simulatedMs: world.now,
    refuted,
  };
  world.end();
  return outcome;
}

function logLine({ at, who, text }: World['events'][number]): string {
  return `${(at / 1000).toFixed(1)}s  ${who.padEnd(6)}  ${text}`.trimEnd();
}

function witnessed(world: World): Witnessed {
  return {
    nodes: world.hosts.map(({ id, name, powered, daemon, disk, still }) => ({
      id,
      name,
      on: powered,
      disk: ledgerOn(disk),
      // A daemon that stands still answers nobody.
      status: still ? undefined : daemon?.status(),
    })),
    services: world.config.services.map(({ id }) => id),
    where: (service) => world.where(service),
    shots: world.power.shots,
    events: world.events.map(({ who, text }) => ({ who, name: text.split(' ')[0] ?? '' })),
  };
}

function ledgerOn({ files }: Disk): DurableState | undefined {
  const bytes = files.get(LEDGER)?.safe;
  return bytes === undefined ? undefined : decode(bytes);
}

function explain(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
