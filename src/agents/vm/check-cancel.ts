/** Determines whether a guest's migration can still be canceled. */
import { failed } from '#src/agents/outcome-messages.ts';
import type { Operation, OperationResult } from '#src/config/agent.ts';
import { kindOf, stateText } from './domain-state.ts';
import { isInPostCopy } from './end-migration.ts';
import { openGuest } from './guest.ts';

/** Checks the target. An unknown state is an objection, because the guest may already run there. */
export async function checkDiscard(operation: Operation): Promise<OperationResult> {
  const observation = await (await openGuest(operation)).observe();
  if (observation.kind === 'silent') return failed(observation.message);
  if (observation.kind === 'absent' || ['off', 'copy'].includes(kindOf(observation.domain)))
    return { ok: true };
  return failed(`the guest is ${stateText(observation.domain)} on the target`);
}

/** Checks the source. An unknown state is no objection, because the abort is safe in every state. */
export async function checkCancel(operation: Operation): Promise<OperationResult> {
  const guest = await openGuest(operation);
  if (!guest.driver.cancels) return failed("libvirt's Xen driver cannot abort a migration");
  const observation = await guest.observe();
  if (isInPostCopy(observation))
    return failed('it has switched to post-copy, so the guest already runs on the target');
  const hasLeft =
    observation.kind === 'known' ? kindOf(observation.domain) === 'off' : observation.kind === 'absent';
  return hasLeft ? failed('the guest has already left the source') : { ok: true };
}
