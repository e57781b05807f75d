/**
 * The events that a node remembers: the last ones of all, and apart from them those of failovers. A service that
 * restarts each second fills the first part within minutes; how a node was lost the night before stays in the other.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';

/** The last events, whatever they are about. */
export const KEPT = 2_000;
/** Events of failovers that are kept when they are no longer among the last. */
export const KEPT_OF_FAILOVERS = 1_000;

export interface EventHistory {
  add(event: ClusterEvent): void;
  /** Puts events of earlier runs, oldest first, before those that are here. */
  addEarlier(events: readonly ClusterEvent[]): void;
  /** Events with a higher sequence, oldest first. */
  after(sequence: number): readonly ClusterEvent[];
}

/** How a peer falls silent. These events come before its loss, and so before the failover has an id. */
const SILENCE: ReadonlySet<string> = new Set(['peer.suspect', 'peer.late', 'peer.dead']);

export function isSilence({ name }: ClusterEvent): boolean {
  return SILENCE.has(name);
}

export function createEventHistory(): EventHistory {
  let recent: ClusterEvent[] = [];
  let failovers: ClusterEvent[] = [];
  /** Node that is lost -> id of the failover. */
  let lost = new Map<string, string>();

  function add(event: ClusterEvent): void {
    recent.push(withFailover(event));
    if (recent.length <= KEPT) return;
    const oldest = recent.shift();
    if (oldest?.failover === undefined || isRepeated(oldest)) return;
    failovers.push(oldest);
    if (failovers.length > KEPT_OF_FAILOVERS) failovers.shift();
  }

  /** The event with the failover that it belongs to; marks what came before a loss. */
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

  /** A fence that is tried all night says the same each time: the first time is kept. */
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
