/** The agents of the resource types `sim` and `simguest`. */
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { type Change, call, guestMigration, probe, resultOf, stateOf } from '#src/sim/guest-agent.ts';
import { FAILED, LOCKED, WITHDRAWN } from './services.ts';

/** The agent for resources of type `sim`. */
export const simAgent: Agent = {
  type: 'sim',
  attributes: [],
  openAttributes: true,
  timing: {
    startTimeout: 20_000,
    stopTimeout: 20_000,
    monitors: [{ depth: 0, interval: 10_000, timeout: 5_000 }],
  },
  disks: ({ attributes: { disk } }) => (disk === undefined ? [] : [{ source: disk, access: 'exclusive' }]),
  leasedDisk: async ({ resource }) => resource.attributes['leased'],
  start: (operation) => change(operation, 'start'),
  stop: (operation) => change(operation, 'stop'),
  async monitor(operation) {
    const outcome = await probe(operation);
    if (outcome.kind !== 'exited') return stateOf(outcome);
    if (outcome.code === WITHDRAWN) return { status: 'failed', reason: outcome.stderr, needsReset: true };
    if (outcome.code === FAILED && operation.periodic) return { status: 'failed', reason: outcome.stderr };
    return stateOf(outcome);
  },
  objection: async ({ resource, nodeName }) =>
    resource.attributes['own'] === nodeName ? 'the resource belongs to this host' : undefined,
};

/** Like `sim`, but it can migrate. */
export const guestAgent: Agent = { ...simAgent, type: 'simguest', migration: guestMigration };

/** `target` is the destination host of a migration. `program` overrides the program to run. */
export async function change(
  operation: Operation,
  op: Change,
  target?: string,
  program?: string,
): Promise<OperationResult> {
  const outcome = await call(operation, op, target, program);
  const result = resultOf(outcome);
  if (result.ok || outcome.kind !== 'exited') return result;
  if (outcome.code === LOCKED) return { ...result, diskInUse: true, lock: 'lease' };
  return outcome.code === WITHDRAWN ? { ...result, needsReset: true } : result;
}
