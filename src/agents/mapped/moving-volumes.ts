/**
 * Addition of shared volume groups to the OCF agent LVM-activate: an exclusive volume goes along with a guest that migrates. Its lock is
 * shared on both nodes for that time. It stays so where the guest has arrived, and keeps a start elsewhere away all the same, as that asks
 * for the whole lock.
 */
import { runProgram } from '#src/agents/environment.ts';
import { resultOf } from '#src/agents/outcome-messages.ts';
import type { Agent, Operation, OperationResult } from '../agent.ts';
import { explainOutcome } from '../outcome-messages.ts';
import { given } from './mapped-type.ts';
import { groupOf } from './volumes.ts';

/** The same agent for volumes beneath a guest. */
export function movingVolumes(agent: Agent): Agent {
  return {
    ...agent,
    share: (operation) => {
      const { resource } = operation;
      const attributes = { ...resource.attributes, activation_mode: 'shared' };
      return agent.start({ ...operation, resource: { ...resource, attributes } });
    },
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
