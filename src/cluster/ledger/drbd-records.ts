/**
 * The history of each node's DRBD copies (`drbd:ID`). Only the node itself changes its record, so a merge of two
 * ledgers keeps the latest statement of every node. See drbd/copy-rules.ts.
 */
import type { Millis } from '#src/host/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';

/** Marks a copy that may have data that its peers lack. */
export interface Divergence {
  /** Wall-clock ms. It identifies the mark and is never used for ordering. */
  readonly since: Millis;
  /** The operator who chose this copy with `picket drbd use-data`. */
  readonly chosenBy?: string;
  /** The node had lost its record, so it cannot rule out that its copy was chosen. */
  readonly historyLost?: true;
  /**
   * The copy is about to continue without a live peer. No peer may supersede the mark, because a peer can see both
   * copies in sync during a handshake that never completes on this node.
   */
  readonly isPending?: true;
}

export interface CopyRecord {
  /** The boot of the node in which the copy was last inspected. */
  readonly boot: string;
  /** Whether the node has established, during that boot, that no operator chose another copy without its knowledge. */
  readonly verified: boolean;
  /** The copy may be outdated even if DRBD reports UpToDate, until DRBD has compared it with the disk of a peer. */
  readonly needsComparison?: true;
  readonly diverged?: Divergence | undefined;
  /**
   * The `since` values of other nodes' Divergence marks that no longer apply, because this copy has their data or was
   * chosen over them.
   */
  readonly supersedes?: readonly Millis[] | undefined;
}

/** By DRBD resource name. */
export type CopyRecords = Readonly<Record<string, CopyRecord>>;

export function drbdKey(node: NodeId): string {
  return `drbd:${node}`;
}

export function copyRecordsOf(ledger: Ledger, node: NodeId): CopyRecords {
  return (ledger.get(drbdKey(node))?.value ?? {}) as CopyRecords;
}

/** Parses a member's report; undefined if it is malformed. Unknown fields are kept. */
export function readCopyRecords(text: string): CopyRecords | undefined {
  try {
    const records = JSON.parse(text) as CopyRecords;
    const isValid = Object.values(records).every(
      ({ boot, supersedes = [] }) => typeof boot === 'string' && Array.isArray(supersedes),
    );
    return isValid ? records : undefined;
  } catch {
    return undefined;
  }
}
