/**
 * Extends the OCF agent LVM-activate so that an exclusive volume can follow a migrating guest. Both nodes hold a shared
 * lock during the migration. The lock stays shared on the target, which still blocks a start elsewhere, because a start
 * requests an exclusive lock.
 */
import { runProgram } from '#src/agents/environment.ts';
import { resultOf } from '#src/agents/outcome-messages.ts';
import type { Agent, Operation, OperationResult } from '#src/config/agent.ts';
import { withAttributes } from '../attributes.ts';
import { explainOutcome } from '../outcome-messages.ts';
import { given } from './mapped-type.ts';
import { groupOf } from './volumes.ts';

/** Wraps the agent for volumes that a guest depends on. */
export function movingVolumes(agent: Agent): Agent {
  return {
    ...agent,
    share: (operation) => agent.start(withAttributes(operation, { activation_mode: 'shared' })),
    lend,
  };
}

async function lend(operation: Operation): Promise<OperationResult> {
  const { resource, timeout } = operation;
  const group = groupOf(resource.attributes, resource.name);
  const volume = given(resource.attributes, 'lv_name');
  const [file, name] = volume === undefined ? ['vgchange', group] : ['lvchange', `${group}/${volume}`];
  const outcome = await runProgram(operation, file, ['--activate', 'sy', name]);
  return resultOf(outcome, () => explainOutcome(file, outcome, timeout));
}
