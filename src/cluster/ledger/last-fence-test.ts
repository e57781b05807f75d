/** The last successful test of a node's fence devices (`fence-test:ID` in the ledger). */
import type { Millis } from '#src/base/ports.ts';
import type { NodeId } from '#src/membership/types.ts';

/** Value of the record: the last test in which every path worked. */
export interface FenceTestRecord {
  /** Wall-clock ms. */
  readonly at: Millis;
  /** Duration of the slowest path. */
  readonly ms: Millis;
}

export function fenceTestKey(node: NodeId): string {
  return `fence-test:${node}`;
}
