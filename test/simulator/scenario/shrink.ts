/**
 * Minimizes a failing scenario for debugging by removing actions, services and nodes as long as it still violates the
 * same rule.
 */
import type { Millis } from '#src/base/ports.ts';
import type { Action, Planned, Simulation } from '#test/simulator/actions/action.ts';
import { readScenarioConfig } from './config.ts';

export interface ShrinkOptions {
  /** The time of the violation in the original scenario. */
  readonly brokeAt: Millis;
  /** Whether a candidate violates the same rule. */
  breaks(simulation: Simulation): Promise<boolean>;
  /** Returns false when the time budget is exhausted. The best scenario so far is then the result. */
  mayGoOn(): boolean;
}

/** Returns the smallest failing scenario that was found. An invalid candidate is treated as passing. */
export async function shrink(simulation: Simulation, options: ShrinkOptions): Promise<Simulation> {
  const breaks = async (candidate: Simulation): Promise<boolean> =>
    options.mayGoOn() && isSimulation(candidate) && (await options.breaks(candidate));

  let best = await firstOf([shortened(simulation, options.brokeAt)], simulation, breaks);
  for (;;) {
    const before = best;
    best = await fewerKinds(best, breaks);
    best = await fewerActions(best, breaks);
    best = await fewerServices(best, breaks);
    best = await fewerNodes(best, breaks);
    if (best === before || !options.mayGoOn()) break;
  }
  return firstOf([withRoundTimes(best)], best, breaks);
}

type Breaks = (candidate: Simulation) => Promise<boolean>;

/** Returns the first failing candidate, or else the original scenario. */
async function firstOf(
  candidates: readonly Simulation[],
  simulation: Simulation,
  breaks: Breaks,
): Promise<Simulation> {
  for (const candidate of candidates) if (await breaks(candidate)) return candidate;
  return simulation;
}

function shortened(simulation: Simulation, brokeAt: Millis): Simulation {
  const length = Math.min(simulation.length, Math.ceil(brokeAt / 1_000) * 1_000);
  return { ...simulation, length, plan: simulation.plan.filter(({ at }) => at <= brokeAt) };
}

/** Removes entire kinds of actions, because most are irrelevant to the violation. */
async function fewerKinds(simulation: Simulation, breaks: Breaks): Promise<Simulation> {
  let best = simulation;
  for (const kind of new Set(simulation.plan.map(({ what }) => what.kind))) {
    const candidate = { ...best, plan: best.plan.filter(({ what }) => what.kind !== kind) };
    if (await breaks(candidate)) best = candidate;
  }
  return best;
}

/** Zeller's ddmin, which removes progressively smaller chunks until no single action can be removed. */
async function fewerActions(simulation: Simulation, breaks: Breaks): Promise<Simulation> {
  let best = simulation;
  let size = Math.ceil(best.plan.length / 2);
  while (size >= 1) {
    let from = 0;
    let found = false;
    while (from < best.plan.length) {
      const plan = [...best.plan.slice(0, from), ...best.plan.slice(from + size)];
      if (await breaks({ ...best, plan })) {
        best = { ...best, plan };
        found = true;
      } else from += size;
    }
    if (size === 1 && !found) break;
    size = found ? Math.min(size, Math.ceil(best.plan.length / 2)) : Math.floor(size / 2);
  }
  return best;
}

async function fewerServices(simulation: Simulation, breaks: Breaks): Promise<Simulation> {
  let best = simulation;
  for (const { id, name } of readScenarioConfig(simulation.xml, 'scenario').config.services) {
    const xml = withoutLines(best.xml, (line) => line.startsWith(`<service name="${name}"`));
    const candidate = { ...best, xml, plan: best.plan.filter(({ what }) => !namesService(what, id)) };
    if (xml !== best.xml && (await breaks(candidate))) best = candidate;
  }
  return best;
}

/** Removes nodes starting with the last, so that IDs stay contiguous where possible. */
async function fewerNodes(simulation: Simulation, breaks: Breaks): Promise<Simulation> {
  let best = simulation;
  for (const { id, name } of readScenarioConfig(simulation.xml, 'scenario').config.nodes.toReversed()) {
    const isAbout = new RegExp(
      `^<(clusternode|failoverdomainnode) name="${name}"|^<fencedevice name="bmc${id}"`,
    );
    const xml = withoutLines(best.xml, (line) => isAbout.test(line));
    const candidate = { ...best, xml, plan: withoutNode(best.plan, id) };
    if (await breaks(candidate)) best = candidate;
  }
  return best;
}

function withRoundTimes(simulation: Simulation): Simulation {
  return {
    ...simulation,
    plan: simulation.plan.map(({ at, what }) => ({ at: Math.round(at / 1_000) * 1_000, what })),
  };
}

function withoutLines(xml: string, isGone: (line: string) => boolean): string {
  return xml
    .split('\n')
    .filter((line) => !isGone(line.trimStart()))
    .join('\n');
}

function namesService(what: Action, id: string): boolean {
  return 'service' in what && what.service === id;
}

function withoutNode(plan: readonly Planned[], id: number): readonly Planned[] {
  return plan.flatMap(({ at, what }): readonly Planned[] => {
    if (what.kind === 'split') {
      const groups = what.groups
        .map((ids) => ids.filter((one) => one !== id))
        .filter((ids) => ids.length > 0);
      return groups.length === 0 ? [] : [{ at, what: { kind: 'split', groups } }];
    }
    return nodesOf(what).includes(id) ? [] : [{ at, what }];
  });
}

function nodesOf(what: Exclude<Action, { readonly kind: 'split' }>): readonly unknown[] {
  const fields: Readonly<Record<string, unknown>> = { ...what };
  const keys = what.kind === 'clock' ? ['node'] : ['node', 'from', 'to', 'by', 'target'];
  return keys.map((key) => fields[key]);
}

function isSimulation({ xml }: Simulation): boolean {
  try {
    return readScenarioConfig(xml, 'scenario').config.services.length > 0;
  } catch {
    return false;
  }
}
