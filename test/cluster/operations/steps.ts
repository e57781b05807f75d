/** An operator who repeats the request of a rolling change, as the command line does. */
import { expect } from 'vitest';
import type { StepResult } from '#src/api/types/rolling.ts';
import type { SimulatedNode } from '#src/sim/node.ts';
import { isWhole, statusOf } from '#test/cluster/support/cluster.ts';
import type { World } from '#test/simulator/world-type.ts';

export interface Operator {
  readonly at: number;
  readonly request: (daemon: SimulatedNode, started: boolean) => Promise<StepResult>;
}

/** Runs the operators concurrently. Each one is killed after `limit` steps. Returns their last results. */
export async function operate(
  world: World,
  operators: readonly Operator[],
  limit = Infinity,
): Promise<readonly (StepResult | undefined)[]> {
  const runs = operators.map((operator) => ({
    ...operator,
    steps: 0,
    last: undefined as StepResult | undefined,
    awaits: undefined as SimulatedNode | undefined,
  }));
  for (let round = 0; round < 400; round++) {
    const open = runs.filter(
      ({ steps, last }) => steps < limit && /progress|waiting/.test(last?.state ?? 'waiting'),
    );
    if (open.length === 0) return runs.map(({ last }) => last);
    for (const run of open) {
      const { daemon } = world.host(run.at);
      if (daemon === undefined || daemon === run.awaits) continue;
      run.awaits = daemon;
      void run.request(daemon, run.steps > 0).then((result) => {
        run.awaits = undefined;
        run.last = result;
        if (result.state === 'progress') run.steps++;
      });
    }
    await world.run(300);
  }
  throw new Error(`the change did not finish: ${JSON.stringify(runs.map(({ last }) => last))}`);
}

/** Returns a check that no service was restarted and no node was fenced since this call. */
export function watchServices(world: World): () => Promise<void> {
  const services = () => statusOf(world, 1).services.map(({ id, owner, since }) => ({ id, owner, since }));
  const before = services();
  return async () => {
    await world.run(40_000);
    expect(isWhole(world)).toBe(true);
    expect(services()).toEqual(before);
    expect(world.power.powerCommands).toEqual([]);
  };
}
