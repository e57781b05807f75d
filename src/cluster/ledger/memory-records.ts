/** The memory figures of each node, kept in the ledger (`memory:ID`). See resources/rules/memory.ts. */
import { nodeMemory } from '#src/api/types/shared-status.ts';
import { kindOfSchema } from '#src/cluster/base/validation.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

const MEMORY_RECORD = kindOfSchema(nodeMemory);

export function memoryKey(node: NodeId): string {
  return `memory:${node}`;
}

/** Returns undefined if the node has published no figures, as in a cluster without guests. */
export function memoryOf(ledger: Ledger, node: NodeId): NodeMemory | undefined {
  const value = ledger.get(memoryKey(node))?.value;
  return MEMORY_RECORD.read(value);
}
