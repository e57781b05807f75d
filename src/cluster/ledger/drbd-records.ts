/**
 * The history of each node's DRBD copies (`drbd:ID`). Only the node itself changes its record, so a merge of two
 * ledgers keeps the latest statement of every node. See drbd/copy-rules.ts.
 */

import * as v from 'valibot';
import {
  flag,
  type Infer,
  list,
  number,
  object,
  onlyTrue,
  optional,
  record,
  text,
} from '#src/api/types/schema.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import { conforms } from '#src/cluster/base/validation.ts';
import type { Ledger, LedgerRecord, NodeId } from '#src/membership/types.ts';
import { isObject } from '#src/wire/record-kind.ts';

/** Marks a copy that may have data that its peers lack. */
export type Divergence = Infer<typeof Divergence>;
const Divergence = object({
  /** Wall-clock ms. It identifies the mark and is never used for ordering. */
  since: number(),
  /** The operator who chose this copy with `picket drbd use-data`. */
  chosenBy: optional(text()),
  /** The peer that was absent when the resource was created, and has not been connected with a disk since. */
  missingOn: optional(text()),
  /** The node had lost its record, so it cannot rule out that its copy was chosen. */
  historyLost: optional(onlyTrue()),
  /**
   * The copy is about to continue without a live peer. No peer may supersede the mark, because a peer can see both
   * copies in sync during a handshake that never completes on this node.
   */
  isPending: optional(onlyTrue()),
});

export type CopyRecord = Infer<typeof CopyRecord>;
const CopyRecord = object({
  /** The boot of the node in which the copy was last inspected. */
  boot: text(),
  /** Whether the node has established, during that boot, that no operator chose another copy without its knowledge. */
  verified: flag(),
  /** While `verified` is false, the last boot in which it was true. */
  verifiedIn: v.optional(text()),
  /** The copy may be outdated even if DRBD reports UpToDate, until DRBD has compared it with the disk of a peer. */
  needsComparison: optional(onlyTrue()),
  diverged: v.optional(Divergence),
  /**
   * The `since` values of other nodes' Divergence marks that no longer apply, because this copy has their data or was
   * chosen over them.
   */
  supersedes: v.optional(list(number())),
});

/** By DRBD resource name. */
export type CopyRecords = Infer<typeof CopyRecords>;
const CopyRecords = record(CopyRecord);

export const COPIES = defineFact({ prefix: 'drbd', schema: CopyRecords });

export function areCopiesInvalid(ledger: Ledger, node: NodeId): boolean {
  return COPIES.kind.isInvalid(ledger.get(COPIES.key(node))?.value);
}

/** An invalid entry does not affect the other resources. If no entry is recognizable, each of `expected` is invalid. */
export function copyRecordsOf(ledger: Ledger, node: NodeId, expected: readonly string[] = []): CopyRecords {
  const stored = ledger.get(COPIES.key(node));
  if (stored === undefined || !COPIES.kind.isInvalid(stored.value))
    return COPIES.kind.read(stored?.value) ?? {};
  const entries = isObject(stored.value)
    ? Object.entries(stored.value)
    : expected.map((name) => [name, undefined] as const);
  return Object.fromEntries(
    entries.map(([name, copy]) => [name, conforms(CopyRecord, copy) ? copy : unknownCopy(stored)]),
  );
}

export function copyRecordOf(ledger: Ledger, node: NodeId, resource: string): CopyRecord | undefined {
  return copyRecordsOf(ledger, node, [resource])[resource];
}

/**
 * A copy with an invalid record may be behind its peers or ahead of them. No copy is then started until DRBD has compared them,
 * or an operator has chosen one. The mark's ID comes from the stamp, so that such a decision covers only this record.
 */
function unknownCopy({ stamp }: LedgerRecord): CopyRecord {
  const since = -(stamp.epoch.number * 1_000_000 + stamp.version);
  return { boot: '', verified: false, needsComparison: true, diverged: { since, historyLost: true } };
}

/** Whether the mark only replaces an invalid record, and is therefore no evidence that the copy is ahead. */
export function isPresumed({ since }: Divergence): boolean {
  return since < 0;
}
