/** Tracks when this node learned of each fence, on its monotonic clock. Records have only wall-clock times. */
import type { Clock, Millis } from '#src/base/ports.ts';
import type { Agreement } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, NodeId } from '#src/membership/types.ts';
import { wasFenced } from './false-fence.ts';

export interface FenceTimes {
  /** Must be called after each ledger change. */
  follow(): void;
  /** Dates the node's fence in the first view to this moment, at which an operator has confirmed that it is off. */
  confirmed(node: NodeId): void;
  /**
   * Undefined unless the node is fenced. Fences that arrive with the first view are dated to this daemon's start. A fence
   * that an earlier daemon stored is dated to -Infinity, because the node may have booted and connected its disks since.
   */
  of(node: NodeId): Millis | undefined;
  /** When this daemon first learned of any kind of fence of the node since they were last in a view together. */
  firstOf(node: NodeId): Millis | undefined;
  /** The time since this daemon learned of the fence. */
  offFor(node: NodeId): Millis | undefined;
}

export function createFenceTimes(
  nodes: () => readonly { readonly id: NodeId }[],
  ledger: () => Ledger,
  /** The active view, if any, and whether the ledger includes the earlier history. */
  agreement: () => Pick<Agreement, 'activeView' | 'knowsPast'>,
  clock: Clock,
): FenceTimes {
  const began = clock.now();
  const inherited = ledger();
  /** Whether the ledger has been seen in a view. Later additions to it cannot predate this daemon. */
  let isCurrent = false;
  let knewPast = false;
  const known = new Map<NodeId, { readonly since: Millis; readonly at: Millis }>();
  const first = new Map<NodeId, Millis>();
  const confirmedAt = new Map<NodeId, Millis>();
  // A peer's heartbeats can ask for this before the first view.
  for (const { id } of nodes()) if (wasFenced(inherited, id)) first.set(id, began);

  function follow(): void {
    const { activeView, knowsPast } = agreement();
    // When this node recovers the ledger's earlier history, the fences in that history are not new.
    const isNews = isCurrent && knowsPast === knewPast;
    for (const { id } of nodes()) {
      const { standing, since } = nodeRecord(ledger(), id);
      if (standing !== 'fenced') known.delete(id);
      else if (known.get(id)?.since !== since)
        known.set(id, { since, at: isNews ? clock.now() : (confirmedAt.get(id) ?? began) });
      const at = known.get(id)?.at;
      if (at !== undefined && !first.has(id)) first.set(id, at);
      if (standing === 'member' && activeView?.members.some((member) => member.id === id)) first.delete(id);
    }
    isCurrent ||= activeView !== undefined;
    knewPast = knowsPast;
  }

  return {
    follow,
    confirmed: (node) => void confirmedAt.set(node, clock.now()),
    firstOf: (node) => first.get(node),
    of(node) {
      const fence = known.get(node);
      const { standing, since } = nodeRecord(inherited, node);
      return standing === 'fenced' && since === fence?.since ? -Infinity : fence?.at;
    },
    offFor(node) {
      const at = known.get(node)?.at;
      return at === undefined ? undefined : clock.now() - at;
    },
  };
}
