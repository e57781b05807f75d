/** The coordinator's record of each node's memory figures, built from the ledger and the members' reports. */
import type { Cancel, Millis } from '#src/base/ports.ts';
import { memoryKey, memoryOf } from '#src/cluster/ledger/memory-records.ts';
import type { NodeId } from '#src/membership/types.ts';
import type { NodeMemory } from '#src/resources/rules/memory.ts';
import type { ClusterHealthDeps } from './cluster-health.ts';

export interface ClusterMemory {
  /** Handles a member's report about itself. */
  onReport(node: NodeId, record: NodeMemory): void;
  of(node: NodeId): NodeMemory | undefined;
  /** Whether a member has yet to report the size of a new guest, and the time limit for that report has not passed. */
  isAwaited(service: string): boolean;
  stop(): void;
}

const FIRST_REPORT_MS: Millis = 5_000;

export function createClusterMemory(
  deps: Pick<ClusterHealthDeps, 'view' | 'ledger' | 'clock' | 'submit' | 'changed'>,
): ClusterMemory {
  const { view, clock } = deps;
  const records = new Map(view.members.map(({ id }) => [id, memoryOf(deps.ledger, id)]));
  const completed = new Map<NodeId, NodeMemory | undefined>();
  const awaited = new Map<string, { readonly until: Millis; readonly cancel: Cancel }>();

  /** Until a guest has run for the first time, only the node on which it was defined knows its size. */
  function complete(own: NodeMemory): NodeMemory {
    const needs = { ...own.needs };
    const hugePageNeeds = { ...own.hugePageNeeds };
    for (const id of Object.keys(needs).filter((one) => needs[one] === 0)) {
      const other = [...records.values()].find((record) => (record?.needs[id] ?? 0) > 0);
      needs[id] = other?.needs[id] ?? 0;
      hugePageNeeds[id] = other?.hugePageNeeds?.[id] ?? 0;
    }
    return { ...own, needs, hugePageNeeds };
  }

  return {
    onReport(node, record) {
      records.set(node, record);
      completed.clear();
      void deps.submit(new Map([[memoryKey(node), record]])).then((isCommitted) => {
        if (isCommitted) deps.changed();
      });
    },
    of(node) {
      const own = records.get(node);
      if (!completed.has(node)) completed.set(node, own && complete(own));
      return completed.get(node);
    },
    isAwaited(service) {
      if ([...records.values()].every((record) => record?.needs[service] !== undefined)) return false;
      const wait = awaited.get(service) ?? {
        until: clock.now() + FIRST_REPORT_MS,
        cancel: clock.after(FIRST_REPORT_MS + 1, deps.changed),
      };
      awaited.set(service, wait);
      return clock.now() < wait.until;
    },
    stop() {
      for (const { cancel } of awaited.values()) cancel();
    },
  };
}
