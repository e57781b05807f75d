/** Suggests a rebalance if one node runs all services. */

import type { StatusDocument } from '#src/api/types/status.ts';
import { sameItems } from '#src/base/json.ts';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { PartContext } from '../part.ts';
import { planRebalance } from './rebalance-plan.ts';
import { planKey } from './survey.ts';

export function createSuggestion(context: PartContext): () => StatusDocument['rebalance'] {
  const { state } = context;
  let cached: { readonly key: readonly unknown[]; readonly moves: number } | undefined;

  /** The node that runs all services, if there are several and none of them is in transition. */
  function soleOwner(): NodeId | undefined {
    const owners = state.config.services.flatMap(({ id, only }) => {
      const { state: its, owner = 0 } = (only === undefined && serviceEntry(state.ledger, id)) || {};
      return owner === 0 ? [] : its === 'started' ? owner : 0;
    });
    return owners.length > 1 && owners.every((one) => one !== 0 && one === owners[0]) ? owners[0] : undefined;
  }

  return () => {
    const { view } = state;
    const owner = view === undefined || view.members.length < 2 ? undefined : soleOwner();
    if (view === undefined || owner === undefined || state.operations.length > 0) return undefined;
    const key = planKey(context);
    if (cached === undefined || !sameItems(key, cached.key))
      cached = { key, moves: planRebalance(context, view, new Map()).moves.length };
    return cached.moves === 0 ? undefined : { node: context.nodeName(owner), moves: cached.moves };
  };
}
