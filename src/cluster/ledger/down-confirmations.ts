/**
 * Decides whether an operator's confirm-down is still valid when a view is formed. The node may have booted since then
 * and joined other nodes that this node could not reach.
 */
import type { Acceptance } from '#src/membership/agreement.ts';
import { includesMember, sameIncarnation } from '#src/membership/epoch.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Incarnation, Member, NodeId } from '#src/membership/types.ts';

export interface DownConfirmation {
  readonly why: string;
  /** The incarnations of the confirmed node that this node had stored at the time of the confirmation. */
  readonly knew: readonly Incarnation[];
  /** The members that were sending heartbeats at that time. */
  readonly heard: readonly Member[];
}

/** The incarnations of the given node that a member has stored. */
export function namedStarts(
  { known, ledger }: Pick<Acceptance, 'known' | 'ledger'>,
  node: NodeId,
): readonly Incarnation[] {
  const promised = known.filter(({ id }) => id === node).map(({ incarnation }) => incarnation);
  const { incarnation } = nodeRecord(ledger, node);
  return incarnation === undefined ? promised : [...promised, incarnation];
}

/**
 * Returns the confirmations that are still valid in this view. A confirmation is invalid if a member has stored an
 * incarnation of the node that was unknown when the operator confirmed. It is also invalid if another member has lost
 * its ledger, unless that member was already sending heartbeats at the time.
 */
export function validConfirmations(
  confirmations: ReadonlyMap<NodeId, DownConfirmation>,
  acceptances: readonly Acceptance[],
  self: NodeId,
): ReadonlyMap<NodeId, string> {
  const blank = acceptances.filter(({ member, view }) => member.id !== self && view === undefined);
  const valid = [...confirmations].filter(
    ([node, { knew, heard }]) =>
      blank.every(({ member }) => includesMember(heard, member)) &&
      acceptances
        .flatMap((acceptance) => namedStarts(acceptance, node))
        .every((start) => knew.some((known) => sameIncarnation(known, start))),
  );
  return new Map(valid.map(([node, { why }]) => [node, why]));
}
