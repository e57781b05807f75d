/** The memory figures of each node, kept in the ledger (`memory:ID`). See resources/rules/memory.ts. */

import { nodeMemory } from '#src/api/types/shared-status.ts';
import { sameJson } from '#src/base/json.ts';
import { defineFact } from '#src/cluster/base/fact.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export const MEMORY = defineFact<NodeMemory>({
  prefix: 'memory',
  schema: nodeMemory,
  isEmpty: (figures) => sameJson(figures, { needs: {} }),
  affectsPlacement: true,
});
/** Returns undefined if the node has published no figures, as in a cluster without guests. */
export const memoryOf = MEMORY.read;
