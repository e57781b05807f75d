/** The warnings that other members have published in the ledger. */

import { hasMovedAway } from '#src/cluster/ledger/network-records.ts';
import { type StoredWarning, warningsOf } from '#src/cluster/ledger/warning-records.ts';
import type { Condition } from '#src/conditions/types.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import type { Ledger, NodeId, View } from '#src/membership/types.ts';

export type PublishedWarning = StoredWarning & { readonly reportedBy: string };

export function publishedByPeers({
  config,
  self,
  view,
  ledger,
}: {
  readonly config: Pick<ClusterConfig, 'nodes'>;
  readonly self: NodeId;
  readonly view: View | undefined;
  readonly ledger: Ledger;
}): readonly PublishedWarning[] {
  const others = config.nodes.filter(
    ({ id }) => id !== self && view?.members.some((member) => member.id === id) === true,
  );
  return others.flatMap(({ id, name }) =>
    warningsOf(ledger, id)
      .map((stored) => ({ ...stored, reportedBy: name }))
      .filter((one) => !hasMovedAway(one, ledger, id)),
  );
}

/** Drops the warnings that the affected member has published itself, because its report is more accurate. */
export function untold(
  found: readonly Condition[],
  published: readonly PublishedWarning[],
): readonly Condition[] {
  return found.filter(
    ({ code, node }) => !published.some((one) => one.code === code && one.reportedBy === node),
  );
}
