/** Pauses and resumes a guest at the coordinator's request. */
import { isAbsent, isOff } from '#src/libvirt/refusal.ts';
import type { GuestAction, Operation, OperationResult } from '../agent.ts';
import { kindOf } from './domain-state.ts';
import { openGuest, type Sight } from './guest.ts';
import { removeHandoverNote } from './handover-note.ts';
import { failed } from './results.ts';

export async function controlGuest(operation: Operation, action: GuestAction): Promise<OperationResult> {
  if (action !== 'keep-paused') {
    const guest = await openGuest(operation);
    const answer = await guest.call([action === 'pause' ? 'suspend' : 'resume', guest.name]);
    if (action === 'pause') {
      const isIdle =
        answer.kind === 'done' || (answer.kind === 'refused' && (isOff(answer) || isAbsent(answer)));
      // A suspend that timed out may have taken effect, and a reported failure gets the other copy paused too.
      return isIdle || isPaused(await guest.look()) ? { ok: true } : failed(answer.words);
    }
    if (answer.kind !== 'done') return failed(answer.words);
  }
  await removeHandoverNote(operation);
  return { ok: true };
}

/** libvirt ends the other kinds of pause automatically. */
function isPaused(sight: Sight): boolean {
  if (sight.kind !== 'known' || sight.domain.state !== 'paused') return false;
  return ['suspended', 'held'].includes(kindOf(sight.domain));
}
