/** The memory figures of each node, kept in the ledger (`memory:ID`). See resources/rules/memory.ts. */
import { parseJson } from '#src/host/json.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';

export function memoryKey(node: NodeId): string {
  return `memory:${node}`;
}

/** Returns undefined if the node has published no figures, as in a cluster without guests or with an older release. */
export function memoryOf(ledger: Ledger, node: NodeId): NodeMemory | undefined {
  return validated(ledger.get(memoryKey(node))?.value);
}

export function readMemory(text: string): NodeMemory | undefined {
  return parseJson(text, validated);
}

function validated(value: unknown): NodeMemory | undefined {
  const { capacityMiB = 0, hugePagesMiB = 0, needs, hugePageNeeds = {} } = (value ?? {}) as NodeMemory;
  const isValid = [{ capacityMiB, hugePagesMiB }, needs, hugePageNeeds].every(
    (sizes) => typeof sizes === 'object' && sizes !== null && Object.values(sizes).every(Number.isFinite),
  );
  return isValid ? (value as NodeMemory) : undefined;
}
