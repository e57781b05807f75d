/** Lets the checks that only warn skip the many changes of a takeover. They keep their periodic rounds. */
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { serviceEntry } from './records.ts';

const FEW_STARTS = 2;

export function isTakingOver(
  ledger: Ledger,
  { services }: Pick<ClusterConfig, 'services'>,
  node: NodeId,
): boolean {
  const entries = services.map(({ id }) => serviceEntry(ledger, id));
  return entries.filter((entry) => entry?.state === 'starting' && entry.owner === node).length > FEW_STARTS;
}
