/**
 * Looks at picketd for all browsers together, and only while one is there: at once when something has happened, else now and
 * then. However many look, the daemon has one reader, whom its status socket answers beside the heartbeats.
 */

import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { withCoordinatorsWaits } from '#src/apps/cli/status/elsewhere.ts';
import { type Clock, type Millis, pause } from '#src/host/ports.ts';

export interface Seen {
  /** The last answer; undefined before the first. */
  readonly status: StatusDocument | undefined;
  /** Why there is no new one; undefined while picketd answers. */
  readonly error: ControlError | undefined;
  /** What this node has kept, the newest last. */
  readonly events: readonly ClusterEvent[];
}

export interface Watcher {
  readonly seen: Seen;
  /** Calls `listener` after each look, until the returned function is called. */
  watch(listener: (seen: Seen) => void): () => void;
  /** Looks soon, as something may have changed. */
  hurry(): void;
}

/** Time between two looks while all is quiet, and while something is on its way, such as a migration. */
const QUIET: Millis = 5_000;
const BUSY: Millis = 1_000;
/** Time after an event in which others may follow, such as the starts of thirty guests. */
const GATHER: Millis = 200;
/** A daemon that takes long for an answer is asked less often. */
const SLOWER = 5;
/** As many as a node keeps. */
const KEPT = 3_000;

type Asked = Pick<ControlClient, 'status' | 'events' | 'explain' | 'follow'>;

export function createWatcher(client: Asked, clock: Clock): Watcher {
  const listeners = new Set<(seen: Seen) => void>();
  let seen: Seen = { status: undefined, error: undefined, events: [] };
  let running = false;
  /** Ends the wait for the next look. */
  let wake = new AbortController();
  let following: AbortController | undefined;

  function tell(): void {
    for (const listener of listeners) listener(seen);
  }

  function hear(event: ClusterEvent): void {
    const last = seen.events.at(-1)?.sequence ?? 0;
    if (event.sequence <= last) return;
    seen = { ...seen, events: [...seen.events, event].slice(-KEPT) };
    wake.abort();
  }

  /** Fetches what was kept, and hears what comes; ends with the daemon, or when nobody looks any more. */
  async function follow(): Promise<void> {
    following = new AbortController();
    const { signal } = following;
    try {
      const events = await client.events(seen.events.at(-1)?.sequence ?? 0);
      seen = { ...seen, events: [...seen.events, ...events].slice(-KEPT) };
      tell();
      await client.follow({ after: seen.events.at(-1)?.sequence ?? 0, signal }, hear);
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
    } finally {
      following = undefined;
    }
  }

  async function look(): Promise<void> {
    try {
      const status = await withCoordinatorsWaits(await client.status(), client, clock);
      // A node that was set up anew counts from the beginning.
      if ((status.eventsAfter ?? 0) < (seen.status?.eventsAfter ?? 0)) seen = { ...seen, events: [] };
      seen = { ...seen, status, error: undefined };
      if (following === undefined) void follow();
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      seen = { ...seen, error };
    }
  }

  async function run(): Promise<void> {
    while (listeners.size > 0) {
      const began = clock.now();
      await look();
      tell();
      const took = clock.now() - began;
      await pause(clock, Math.max(GATHER, took * SLOWER));
      await pause(clock, isBusy(seen) ? BUSY : QUIET, wake.signal);
      wake = new AbortController();
    }
    following?.abort();
    running = false;
  }

  return {
    get seen() {
      return seen;
    },
    watch(listener) {
      listeners.add(listener);
      if (running) listener(seen);
      else {
        running = true;
        void run();
      }
      return () => {
        listeners.delete(listener);
        if (listeners.size === 0) wake.abort();
      };
    },
    hurry: () => wake.abort(),
  };
}

const PASSING = ['starting', 'stopping', 'recovering', 'migrating', 'checking'];

/** Something goes on that a person follows, or there is nobody to ask. */
function isBusy({ status, error }: Seen): boolean {
  if (status === undefined || error !== undefined) return true;
  const { services, waits, degraded = [] } = status;
  return (
    waits.length > 0 ||
    services.some(({ state }) => PASSING.includes(state)) ||
    degraded.some(({ percent }) => percent !== null)
  );
}
