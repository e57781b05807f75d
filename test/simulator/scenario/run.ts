/** Runs a scenario in a simulated world and returns any violation, the log and the failed checks. */
import type { Millis } from '#src/base/ports.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { type DurableState, decode } from '#src/membership/ledger-store.ts';
import { LEDGER } from '#src/sim/daemon-run.ts';
import type { Disk } from '#src/sim/disk.ts';
import type { Simulation } from '#test/simulator/actions/action.ts';
import { Violation } from '#test/simulator/rules/invariants.ts';
import { createWorldFrom, type WorldOptions } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';
import { judge, type Witnessed, writeCheck } from './checks.ts';
import { readScenarioConfig } from './config.ts';
import { namesOf } from './forms.ts';
import type { Scenario, Step } from './text.ts';

export interface Broken {
  /** `S1` .. `L4`, or `error` for an unexpected exception. */
  readonly rule: string;
  /** Milliseconds since the start of the scenario. */
  readonly at: Millis;
  readonly detail: string;
}

export interface Outcome {
  readonly violation: Broken | undefined;
  /** The events of all nodes and of the world, such as `30.0s  node2  peer.late  ...`. */
  readonly log: readonly string[];
  /** Number of actions and consequences that really had an effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  readonly counts: World['counts'];
  readonly simulatedMs: Millis;
}

export interface ScenarioOutcome extends Outcome {
  /** The source of each line of the log. */
  readonly events: World['events'];
  /** The failed checks, each with its 1-based line number and the actual state. */
  readonly refuted: readonly { readonly line: number; readonly detail: string }[];
}

/** Runs a scenario, repairs all faults and requires automatic recovery. Daemon errors are returned, not thrown. */
export function runSimulation(simulation: Simulation, options?: WorldOptions): Promise<Outcome> {
  const { config } = readScenarioConfig(simulation.xml, 'cluster.xml');
  return execute(config, simulation, simulation.plan, 'repair', options);
}

/** Runs a scenario with the checks and the ending of its file. */
export function runScenario(
  { config, simulation, steps, ending }: Scenario,
  options?: WorldOptions,
): Promise<ScenarioOutcome> {
  return execute(config, simulation, steps, ending, options);
}

async function execute(
  config: ClusterConfig,
  simulation: Simulation,
  steps: readonly Step[],
  ending: 'end' | 'repair',
  options?: WorldOptions,
): Promise<ScenarioOutcome> {
  const world = createWorldFrom(config, simulation.seed, undefined, options);
  const names = namesOf(config);
  const refuted: { line: number; detail: string }[] = [];
  const outcome = await outcomeOf(world, async () => {
    for (const step of steps) {
      if (step.at > world.now) await world.run(step.at - world.now);
      if ('what' in step) world.apply(step.what);
      else {
        const wrong = judge(step.check, witnessed(world));
        if (wrong === undefined) continue;
        refuted.push({ line: step.line, detail: `${writeCheck(step.check, names)}: check failed: ${wrong}` });
      }
    }
    await world.run(Math.max(0, simulation.length - world.now));
    if (ending === 'repair') await world.repair();
  });
  return { ...outcome, refuted, events: world.events.slice(0, outcome.log.length) };
}

/** Executes `steps`, which drive the world, and then ends the world. */
export async function outcomeOf(world: World, steps: () => Promise<void>): Promise<Outcome> {
  let violation: Broken | undefined;
  try {
    await steps();
  } catch (error) {
    violation =
      error instanceof Violation
        ? { rule: error.rule, at: error.at, detail: error.detail }
        : { rule: 'error', at: world.now, detail: explain(error) };
  }
  const outcome = {
    violation,
    log: world.events.map(logLine),
    faults: Object.fromEntries(world.faults),
    counts: { ...world.counts },
    simulatedMs: world.now,
  };
  world.end();
  return outcome;
}

export function logLine({ at, who, text }: World['events'][number]): string {
  return `${(at / 1000).toFixed(1)}s  ${who.padEnd(6)}  ${text}`.trimEnd();
}

function witnessed(world: World): Witnessed {
  return {
    nodes: world.hosts.map(({ id, name, powered, daemon, disk, still }) => ({
      id,
      name,
      on: powered,
      disk: ledgerOn(disk),
      // A stalled daemon does not respond.
      status: still ? undefined : daemon?.status(),
    })),
    services: world.config.services.map(({ id }) => id),
    where: (service) => world.where(service),
    powerCommands: world.power.powerCommands,
    queries: (node) => world.power.queries(node),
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
