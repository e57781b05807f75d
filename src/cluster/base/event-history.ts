/**
 * A node's in-memory event history: the most recent events and, separately, failover events. A service that restarts
 * every second fills the first list within minutes, but last night's failover remains in the second.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';

/** Number of recent events to retain. */
export const KEPT = 2_000;
/** Number of failover events to retain after they drop out of the recent events. */
export const KEPT_OF_FAILOVERS = 1_000;

export interface EventHistory {
  add(event: ClusterEvent): void;
  /** Inserts events of earlier runs, oldest first, before the existing events. */
  addEarlier(events: readonly ClusterEvent[]): void;
  /** Returns the events with a higher sequence number, oldest first. */
  after(sequence: number): readonly ClusterEvent[];
}

/** Events for missed heartbeats. They precede the loss of the peer, so the failover has no ID yet. */
const SILENCE: ReadonlySet<string> = new Set(['peer.suspect', 'peer.late', 'peer.dead']);

export function isSilence({ name }: ClusterEvent): boolean {
  return SILENCE.has(name);
}

export function createEventHistory(): EventHistory {
  let recent: ClusterEvent[] = [];
  let failovers: ClusterEvent[] = [];
  /** Maps each lost node to its failover ID. */
  let lost = new Map<string, string>();

  function add(event: ClusterEvent): void {
    recent.push(withFailover(event));
    if (recent.length <= KEPT) return;
    const oldest = recent.shift();
    if (oldest?.failover === undefined || isRepeated(oldest)) return;
    failovers.push(oldest);
    if (failovers.length > KEPT_OF_FAILOVERS) failovers.shift();
  }

  /** Tags the event with its failover. When a node is lost, also tags the events that led up to the loss. */
  function withFailover(event: ClusterEvent): ClusterEvent {
    const { name, node, failover } = event;
    if (node === undefined) return event;
    if (name === 'node.lost' && failover !== undefined) {
      lost.set(node, failover);
      markSilence(node, failover);
    } else if (name === 'peer.up' || name === 'node.joined') lost.delete(node);
    const id = isSilence(event) ? (failover ?? lost.get(node)) : failover;
    return id === failover || id === undefined ? event : { ...event, failover: id };
  }

  function markSilence(node: string, failover: string): void {
    for (let index = recent.length - 1; index >= 0; index--) {
      const event = recent[index];
      if (event?.node !== node || !event.name.startsWith('peer.')) continue;
      if (!isSilence(event) || event.failover !== undefined) return;
      recent[index] = { ...event, failover };
    }
  }

  /** Fencing that is retried all night repeats the same message, so only the first occurrence is kept. */
  function isRepeated({ failover, message }: ClusterEvent): boolean {
    return failovers.some((event) => event.message === message && event.failover === failover);
  }

  return {
    add,
    addEarlier(events) {
      const later = [...failovers, ...recent];
      [recent, failovers, lost] = [[], [], new Map()];
      for (const event of events) add(event);
      for (const event of later) add(event);
    },
    after: (last) => [...failovers, ...recent].filter((event) => event.sequence > last),
  };
}
