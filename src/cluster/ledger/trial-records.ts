/**
 * How far each node has verified the guests for which it is the standby (`trials:ID`). The faults themselves are in
 * fitness-records.ts. This record distinguishes a guest without faults from one that has not been checked.
 */

import { type Infer, list, number, object, optional, text } from '#src/api/types/schema.ts';
import { trialFields } from '#src/api/types/shared-status.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import { sameIncarnation } from '#src/membership/epoch.ts';
import type { Ledger, Member } from '#src/membership/types.ts';

export type GuestTrial = Infer<typeof GuestTrial>;
export const GuestTrial = object({
  ...trialFields,
  /** The time of a failed start or migration whose cause the node's checks have detected too. */
  reproduced: optional(number()),
});

export type TrialsRecord = Infer<typeof TrialsRecord>;
const TrialsRecord = object({
  /** The record does not apply to a later daemon. */
  incarnation: object({ boot: text(), count: number() }),
  guests: list(GuestTrial),
});

export const TRIALS = defineFact({ prefix: 'trials', schema: TrialsRecord });
/** The node's last record, whichever daemon published it. */
export const lastTrials = TRIALS.read;

/** Undefined for a member that has just started. */
export function trialsOf(ledger: Ledger, { id, incarnation }: Member): readonly GuestTrial[] | undefined {
  const record = lastTrials(ledger, id);
  return record !== undefined && sameIncarnation(record.incarnation, incarnation) ? record.guests : undefined;
}
