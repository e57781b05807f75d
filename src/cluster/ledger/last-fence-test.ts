/** The latest proof that a node can be fenced: a test (`fence-test:ID` in the ledger) or a real fence. */
import type { FencingProof } from '#src/api/types/fencing-status.ts';
import type { Millis } from '#src/base/ports.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { fenceRecords } from './records.ts';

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

/** The later of the last test and the last fence, or null. An operator's confirmation proves nothing about a device. */
export function lastFenceTest(ledger: Ledger, node: NodeId): FencingProof | null {
  const test = ledger.get(fenceTestKey(node))?.value as FenceTestRecord | null | undefined;
  const last = fenceRecords(ledger).findLast(
    ({ record }) => record.node === node && record.state === 'fenced' && record.method !== 'operator',
  )?.record;
  const fence =
    last === undefined || last.ended === null ? undefined : { at: last.ended, ms: last.agentMs ?? null };
  if (test && test.at >= (fence?.at ?? 0)) return { at: test.at, by: 'test', ms: test.ms };
  return fence === undefined ? null : { at: fence.at, by: 'fence', ms: fence.ms };
}
