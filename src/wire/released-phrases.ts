/**
 * Releases up to eb1dfd59 have no fields for two facts that safety depends on. Instead, they put a fixed phrase into
 * the reason of a reply, and their coordinator searches for that phrase. This module translates in both directions, so
 * that no other code depends on the wording.
 */

/** Do not change these strings, because daemons of older releases match them. */
const MOVED_AWAY = 'was migrated to another host, and not by Picket';
const STILL_RUNS = 'it runs, and its last stop failed';

/** The `why` of a node record that admits a member. Stored records of every release have it, so it must not change. */
export const JOINED = 'joined';

interface Facts {
  readonly reason: string;
  readonly movedAway?: boolean | null;
  readonly stillRuns?: boolean | null;
}

/** Returns a reason from which the coordinator of an older release can read the facts. */
export function writeReason({ reason, movedAway, stillRuns }: Facts): string {
  if (stillRuns) return STILL_RUNS;
  return movedAway && !reason.includes(MOVED_AWAY) ? `${reason} (the guest ${MOVED_AWAY})` : reason;
}

/** Reads the facts from the fields, or from the reason if a member with an older release sent the reply. */
export function readFacts({ reason, movedAway, stillRuns }: Facts): { movedAway?: true; stillRuns?: true } {
  return {
    ...((movedAway || reason.includes(MOVED_AWAY)) && { movedAway: true }),
    ...((stillRuns || reason === STILL_RUNS) && { stillRuns: true }),
  };
}
