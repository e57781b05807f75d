/** The replicated ledger as a map of stamped records, and the rules for merging ledgers. */
import { is, kindOfFields } from '#src/wire/record-kind.ts';
import { compareStamps, sameIncarnation } from './epoch.ts';
import type { Incarnation, Ledger, LedgerRecord, NodeId, NodeRecord } from './types.ts';

export function toLedger(records: readonly LedgerRecord[]): Ledger {
  return records.reduce((ledger, record) => ledger.set(record.key, record), new Map<string, LedgerRecord>());
}

/** The `why` of a node record that admits a member. 0.3.0 derives an event from it, so it must not change. */
export const JOINED = 'joined';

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

/** A node with an invalid record may be running services, so a view that lacks the node must fence it. */
export const NODE_RECORD = kindOfFields<NodeRecord, Exclude<keyof NodeRecord, 'why'>>({
  deciding: {
    standing: is.oneOf('never', 'member', 'left', 'lost', 'held', 'fenced'),
    incarnation: is.optional(is.incarnation),
    predecessors: is.optional(is.list(is.incarnation)),
    since: is.number,
    byTime: is.optionalFlag,
    unwritable: is.optionalFlag,
    idle: is.optionalFlag,
    before: is.optional(is.shape({ standing: is.text, since: is.number, epoch: is.number })),
  },
  details: { why: is.text },
  defaults: { since: 0, why: '' },
  substitute: ({ byTime: _, idle: _idle, standing, incarnation, since = 0, ...rest }) => ({
    ...rest,
    standing: standing === 'lost' || standing === 'held' ? standing : 'member',
    incarnation,
    since,
    why: 'its record was invalid',
  }),
});

const NEVER_SEEN: NodeRecord = { standing: 'never', incarnation: undefined, since: 0, why: 'never seen' };

/** Returns the ledger's record of a node. A node without a record has never been a member. */
export function nodeRecord(ledger: Ledger, id: NodeId): NodeRecord {
  return NODE_RECORD.read(ledger.get(nodeKey(id))?.value) ?? NEVER_SEEN;
}

/** Returns the lost nodes, except idle ones. No service starts until they are confirmed off. */
export function lostAmong<T extends { readonly id: NodeId }>(
  nodes: readonly T[],
  ledger: Ledger,
): readonly T[] {
  return nodes.filter(({ id }) => nodeRecord(ledger, id).standing === 'lost' && !nodeRecord(ledger, id).idle);
}

/** Limits the size of a node record. A node that returns after missing more starts than this causes a needless fence. */
const MAX_PREDECESSORS = 10;

/**
 * Returns the `predecessors` field for the record that admits an incarnation, given the node's previous record.
 *
 * Start counts cannot order incarnations, because a reinstall resets the counter. This list can: a host runs one daemon
 * at a time, so the incarnations that were recorded before this one joined have exited. Anything that they left running
 * is covered by a later proof, because a fence stops the whole host, and a daemon probes all services before it joins and
 * stops them before it leaves. An older version that copies or drops the list can only make it incomplete.
 *
 * `unrecorded` lists the incarnations that the joining daemon found on its own disk. They may have promised a view that
 * never formed, so that another node knows them although no record does.
 */
export function predecessorsOf(
  before: NodeRecord,
  joining: Incarnation,
  unrecorded: readonly Incarnation[] = [],
): Pick<NodeRecord, 'predecessors'> {
  const all = [...(before.predecessors ?? [])];
  for (const one of [before.incarnation, ...unrecorded])
    if (one !== undefined && !all.some((other) => sameIncarnation(other, one))) all.push(one);
  const predecessors = all.filter((one) => !sameIncarnation(one, joining)).slice(-MAX_PREDECESSORS);
  return predecessors.length === 0 ? {} : { predecessors };
}

/** Whether the record was written after a successor of that incarnation had joined. */
export function succeeds({ predecessors = [] }: NodeRecord, incarnation: Incarnation | undefined): boolean {
  return predecessors.some((one) => sameIncarnation(one, incarnation));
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

/**
 * Merges ledgers. The record with the higher stamp wins, except that a proof that a node is down never overrides a
 * record of a later incarnation of that node.
 */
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
 * admitted the later incarnation. Start counts decide only if neither record lists the other's incarnation as a
 * predecessor.
 */
function isOldProof(record: LedgerRecord, other: LedgerRecord): boolean {
  if (!record.key.startsWith('node:')) return false;
  const [value, later] = [NODE_RECORD.read(record.value), NODE_RECORD.read(other.value)];
  if (value === undefined || later === undefined) return false;
  if (value.standing !== 'fenced' && value.standing !== 'left') return false;
  if (!sameIncarnation(value.incarnation, later.incarnation)) {
    if (succeeds(later, value.incarnation)) return true;
    if (succeeds(value, later.incarnation)) return false;
  }
  return (value.incarnation?.count ?? 0) < (later.incarnation?.count ?? 0);
}

/** The records that `before` lacks. Records are immutable, so an unchanged record is the same object, and usually has the same position. */
export function newRecords(before: Ledger, after: Ledger): readonly LedgerRecord[] {
  if (before === after) return [];
  const old = [...before.values()];
  return [...after.values()].filter((record, at) => old[at] !== record && before.get(record.key) !== record);
}

/** Returns the keys of `after` whose values differ from `before`. */
export function changedKeys(before: Ledger, after: ReadonlyMap<string, unknown>): readonly string[] {
  return [...after.keys()].filter(
    (key) => JSON.stringify(before.get(key)?.value) !== JSON.stringify(after.get(key)),
  );
}
