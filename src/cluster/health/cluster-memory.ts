/** Completes the members' memory figures for the coordinator, and waits briefly for the sizes of new guests. */
import type { Clock, Millis } from '#src/base/ports.ts';
import { MEMORY, memoryOf } from '#src/cluster/ledger/memory-records.ts';
import type { NodeId, View } from '#src/membership/types.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import type { MemberFacts } from './member-facts.ts';

const FIRST_REPORT_MS: Millis = 5_000;

export function createClusterMemory(
  { view, clock }: { readonly view: View; readonly clock: Clock },
  facts: MemberFacts,
): {
  of(node: NodeId): NodeMemory | undefined;
  /** Whether a member has yet to report the size of a new guest, and the time limit for that report has not passed. */
  isAwaited(service: string): boolean;
} {
  const completed = new Map<NodeId, NodeMemory | undefined>();
  const awaitedUntil = new Map<string, Millis>();
  const records = () => view.members.map(({ id }) => memoryOf(facts.ledger, id));
  facts.onChange(MEMORY, () => completed.clear());

  /** Until a guest has run for the first time, only the node on which it was defined knows its size. */
  function complete(own: NodeMemory): NodeMemory {
    const needs = { ...own.needs };
    const hugePageNeeds = { ...own.hugePageNeeds };
    for (const id of Object.keys(needs).filter((one) => needs[one] === 0)) {
      const other = records().find((record) => (record?.needs[id] ?? 0) > 0);
      needs[id] = other?.needs[id] ?? 0;
      hugePageNeeds[id] = other?.hugePageNeeds?.[id] ?? 0;
    }
    return { ...own, needs, hugePageNeeds };
  }

  return {
    of: (node) =>
      completed.getOrInsertComputed(node, () => {
        const own = records()[view.members.findIndex(({ id }) => id === node)];
        return own && complete(own);
      }),
    isAwaited(service) {
      if (records().every((record) => record?.needs[service] !== undefined)) return false;
      if (!awaitedUntil.has(service)) facts.reevaluateAfter(FIRST_REPORT_MS);
      return clock.now() < awaitedUntil.getOrInsert(service, clock.now() + FIRST_REPORT_MS);
    },
  };
}
