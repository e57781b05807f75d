/** The replicated ledger as a map of stamped records, and the rules for merging ledgers. */
import { compareStamps } from './epoch.ts';
import type { Ledger, LedgerRecord, NodeId, NodeRecord } from './types.ts';

export function toLedger(records: readonly LedgerRecord[]): Ledger {
  return new Map(records.map((record) => [record.key, record]));
}

export function nodeKey(id: NodeId): string {
  return `node:${id}`;
}

/** The ledger that the coordinator knows all members have stored. Members may be one change ahead. */
export function committedLedger(agreement: {
  readonly ledger: Ledger;
  readonly ledgerBeforeDoubt: Ledger | undefined;
}): Ledger {
  return agreement.ledgerBeforeDoubt ?? agreement.ledger;
}

/** Returns a node's standing. A node without a record has never been a member. */
export function nodeRecord(ledger: Ledger, id: NodeId): NodeRecord {
  const value = ledger.get(nodeKey(id))?.value;
  return isNodeRecord(value)
    ? value
    : { standing: 'never', incarnation: undefined, since: 0, why: 'never seen' };
}

/** Returns the lost nodes. Their services cannot start elsewhere until they are confirmed off. */
export function lostAmong<T extends { readonly id: NodeId }>(
  nodes: readonly T[],
  ledger: Ledger,
): readonly T[] {
  return nodes.filter(({ id }) => nodeRecord(ledger, id).standing === 'lost');
}

function isNodeRecord(value: unknown): value is NodeRecord {
  return typeof value === 'object' && value !== null && 'standing' in value;
}

/** Applies changes in order. A `null` value removes the record. */
export function applyChanges(ledger: Ledger, changes: readonly LedgerRecord[]): Ledger {
  const next = new Map(ledger);
  for (const change of changes) {
    if (change.value === null) next.delete(change.key);
    else next.set(change.key, change);
  }
  return next;
}

/** Merges ledgers. The higher stamp wins, except that proof that a node is down never overrides a later start. */
export function mergeLedgers(ledgers: readonly Ledger[]): Ledger {
  const merged = new Map<string, LedgerRecord>();
  for (const record of ledgers.flatMap((ledger) => [...ledger.values()])) {
    const other = merged.get(record.key);
    if (other === undefined || beats(record, other)) merged.set(record.key, record);
  }
  return merged;
}

function beats(record: LedgerRecord, other: LedgerRecord): boolean {
  if (isOldProof(other, record)) return true;
  return !isOldProof(record, other) && compareStamps(record.stamp, other.stamp) > 0;
}

/**
 * Whether a record proves that an earlier incarnation was down while `other` describes a later one. The old record can
 * still have the higher stamp, because an isolated node may have advanced its epoch further than the nodes that
 * admitted the later incarnation.
 */
function isOldProof({ key, value }: LedgerRecord, other: LedgerRecord): boolean {
  if (!key.startsWith('node:') || !isNodeRecord(value) || !isNodeRecord(other.value)) return false;
  if (value.standing !== 'fenced' && value.standing !== 'left') return false;
  return (value.incarnation?.count ?? 0) < (other.value.incarnation?.count ?? 0);
}

/** Returns the keys of `after` whose values differ from `before`. */
export function changedKeys(before: Ledger, after: ReadonlyMap<string, unknown>): readonly string[] {
  return [...after.keys()].filter(
    (key) => JSON.stringify(before.get(key)?.value) !== JSON.stringify(after.get(key)),
  );
}
