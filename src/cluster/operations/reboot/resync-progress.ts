/** Detects whether DRBD resyncs make progress. The ledger has only steps of ten percent, each of which can take hours. */
import type { DrbdResource, Millis } from '#src/base/ports.ts';
import { askMembers } from '#src/cluster/base/ask-members.ts';
import type { NodeContext } from '#src/cluster/base/context.ts';

/**
 * Returns a count that increases whenever a resync has advanced during the step. The members are queried only while
 * this function is being called.
 */
export type ResyncProgress = (step: string) => number;

const INTERVAL_MS: Millis = 60_000;
const NONE: { readonly resources: readonly DrbdResource[] } = { resources: [] };

interface Step {
  /** The highest percentage of each copy, so that a resync that keeps restarting is not treated as progress. */
  readonly highest: Map<string, number>;
  queriedAt: Millis;
  advances: number;
}

export function createResyncProgress(deps: NodeContext): ResyncProgress {
  const steps = new Map<string, Step>();

  async function query(step: Step): Promise<void> {
    step.queriedAt = deps.clock.now();
    let hasAdvanced = false;
    for (const { node, resources } of await askMembers(deps, 'drbd-state', {}, NONE)) {
      for (const { name, connections } of resources) {
        const volumes = connections.flatMap(({ resyncs = [] }) => resyncs.flatMap(({ done }) => done ?? []));
        const [copy, done] = [`${node} ${name}`, Math.min(...volumes)];
        if (volumes.length === 0 || done <= (step.highest.get(copy) ?? -1)) continue;
        step.highest.set(copy, done);
        hasAdvanced = true;
      }
    }
    if (hasAdvanced) step.advances += 1;
  }

  return (name) => {
    const step = steps.getOrInsertComputed(name, () => ({
      highest: new Map(),
      queriedAt: deps.clock.now(),
      advances: 0,
    }));
    if (deps.clock.now() - step.queriedAt >= INTERVAL_MS) void query(step);
    return step.advances;
  };
}
