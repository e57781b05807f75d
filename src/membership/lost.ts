/** Finds the nodes to fence: known members that are missing from the new view and may still be running services. */
import { includesMember, sameIncarnation } from './epoch.ts';
import { nodeRecord, succeeds } from './ledger.ts';
import type { Ledger, Member, NodeId, NodeRecord } from './types.ts';

export interface LostInput {
  /** Members that the accepting nodes knew, from installed views and promised proposals. */
  readonly known: readonly Member[];
  readonly members: readonly Member[];
  readonly ledger: Ledger;
  /**
   * Set for the first view after startup. Stored evidence about missing nodes is not trusted, because they may have
   * continued without this node. Every configured node that is neither present nor confirmed down is treated as
   * missing.
   */
  readonly startUp:
    | { readonly configured: readonly NodeId[]; readonly confirmedDown: readonly NodeId[] }
    | undefined;
}

/** Returns the sorted IDs of the nodes to fence. */
export function findLost(input: LostInput): readonly NodeId[] {
  const { known, members, ledger, startUp } = input;
  const present = new Set(members.map((member) => member.id));
  const lost = new Set<NodeId>();
  for (const member of known) {
    if (present.has(member.id) || includesMember(members, member)) continue;
    if (!isProvenDown(nodeRecord(ledger, member.id), member)) lost.add(member.id);
  }
  for (const key of ledger.keys()) {
    if (!key.startsWith('node:')) continue;
    const id = Number(key.slice('node:'.length));
    const { standing } = nodeRecord(ledger, id);
    if (!present.has(id) && (standing === 'lost' || standing === 'held' || standing === 'member'))
      lost.add(id);
  }
  for (const id of startUp?.configured ?? []) {
    if (!present.has(id) && !startUp?.confirmedDown.includes(id)) lost.add(id);
  }
  for (const id of startUp?.confirmedDown ?? []) lost.delete(id);
  return [...lost].sort((a, b) => a - b);
}

/** Whether a record proves that this incarnation or a successor is down. A record about an earlier one does not. */
export function isProvenDown(record: NodeRecord, member: Member): boolean {
  const isDown = record.standing === 'fenced' || record.standing === 'left';
  const { incarnation } = member;
  // The node departed in a later boot, so an earlier boot has ended with all its daemons, including unrecorded ones.
  const isEarlierBoot =
    record.incarnation?.boot !== incarnation.boot &&
    record.predecessors?.some(({ boot }) => boot === incarnation.boot) === true;
  if (record.standing === 'left' && isEarlierBoot) return true;
  return isDown && (sameIncarnation(record.incarnation, incarnation) || succeeds(record, incarnation));
}
