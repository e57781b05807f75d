/** Determines on the source whether an operator can still cancel a guest's migration. */
import { failed } from '#src/agents/outcome-messages.ts';
import type { Operation, OperationResult } from '../agent.ts';
import { kindOf } from './domain-state.ts';
import { isInPostCopy } from './end-migration.ts';
import { openGuest } from './guest.ts';

/** An unknown state is no objection, because the abort is safe in every state. */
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
