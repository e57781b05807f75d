/** Follows the events of all demo nodes, and lets the scenario wait for them with a timeout. */
import { createControlClient } from '#src/api/client.ts';
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { LocalNode } from './node.ts';

export interface Seen {
  readonly event: ClusterEvent;
  /** Name of the node whose daemon reported it. */
  readonly by: string;
}

export interface Observer {
  readonly all: readonly Seen[];
  /** Follows the node's events since its boot. Call this after each `start`. */
  attach(node: LocalNode): void;
  onSeen(listener: (seen: Seen) => void): void;
  /** Polls until `found` returns a value. Rejects after `deadline` ms. */
  until<T>(what: string, deadline: Millis, found: () => T | undefined): Promise<T>;
  /** Aborted by `close`, so that the scenario's other waits end too. */
  readonly closed: AbortSignal;
  /** Stops following, and rejects every wait with the reason. */
  close(reason?: string): void;
}

const RETRY_MS = 20;

export function observe(clock: Clock): Observer {
  const all: Seen[] = [];
  const listeners = new Set<(seen: Seen) => void>();
  const ending = new AbortController();
  const follow = async (node: LocalNode): Promise<void> => {
    const began = clock.wall();
    const client = createControlClient(node.socket);
    for (let connected = false; !connected && !ending.signal.aborted;) {
      const options = {
        after: 0,
        signal: ending.signal,
        connected: () => {
          connected = true;
        },
      };
      try {
        await client.follow(options, (event) => {
          if (event.at < began) return; // The event is from an earlier boot.
          const seen = { event, by: node.name };
          all.push(seen);
          for (const listener of listeners) listener(seen);
        });
      } catch {
        // The node is down or still starting. If it never comes up, `until` times out and reports the failure.
      }
      if (!connected) await pause(clock, RETRY_MS, ending.signal);
    }
  };
  return {
    all,
    attach: (node) => void follow(node),
    onSeen: (listener) => void listeners.add(listener),
    async until(what, deadline, found) {
      for (
        const end = clock.now() + deadline;
        !ending.signal.aborted;
        await pause(clock, RETRY_MS, ending.signal)
      ) {
        const value = found();
        if (value !== undefined) return value;
        if (clock.now() >= end) throw new Error(`${what}: timed out after ${deadline / 1000} s`);
      }
      throw new Error(`${what}: ${ending.signal.reason}`);
    },
    closed: ending.signal,
    close: (reason = 'ended') => ending.abort(reason),
  };
}
