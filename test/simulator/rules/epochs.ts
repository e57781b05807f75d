/** Compares and formats epochs for the invariants, independently of the daemon so that its bugs are detected. */
import type { Epoch } from '#src/membership/types.ts';

/** Orders by number, proposer, boot ID and count. The order of boot IDs is arbitrary but consistent. */
export function compareEpochs(a: Epoch, b: Epoch): number {
  const boots =
    a.incarnation.boot < b.incarnation.boot ? -1 : Number(a.incarnation.boot > b.incarnation.boot);
  return a.number - b.number || a.proposer - b.proposer || boots || a.incarnation.count - b.incarnation.count;
}

export function showEpoch({ number, proposer, incarnation }: Epoch): string {
  return `${number}.${proposer}/${incarnation.boot.slice(0, 4)}-${incarnation.count}`;
}
