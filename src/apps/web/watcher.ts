/**
 * Polls picketd on behalf of all browsers, and only while at least one is connected. It polls immediately after an
 * event, and periodically otherwise. The daemon therefore has a single client regardless of the number of browsers, and
 * that client uses the status socket, which the heartbeat thread does not serve.
 */
import type { ControlClient } from '#src/api/client.ts';
import { ControlError } from '#src/api/client-error.ts';
import type { ClusterEvent, StatusDocument } from '#src/api/types/status.ts';
import { withCoordinatorsWaits } from '#src/apps/cli/status/coordinator-waits.ts';
import { type Clock, type Millis, pause } from '#src/base/ports.ts';
import type { Details } from '#src/views/web/page-view.ts';
import type { DetailSource } from './details.ts';

export interface Seen {
  /** The latest status; undefined before the first response. */
  readonly status: StatusDocument | undefined;
  /** Why the latest poll failed; undefined while picketd responds. */
  readonly error: ControlError | undefined;
  /** The events that this node has retained, oldest first. */
  readonly events: readonly ClusterEvent[];
}

export interface Watcher {
  readonly seen: Seen;
  /** Calls `listener` after each poll, until the returned function is called. */
  watch(listener: (seen: Seen) => void): () => void;
  /** Triggers an early poll because something may have changed. */
  hurry(): void;
}

/** Poll intervals while the cluster is idle, and while an operation such as a migration is in progress. */
const QUIET: Millis = 5_000;
const BUSY: Millis = 1_000;
/** Delay after an event, to batch related events such as the starts of thirty guests. */
const BATCH_DELAY: Millis = 200;
/** The pause between polls is at least this multiple of the last response time, to spare a slow daemon. */
const SLOWER = 5;
/** The number of events that a node retains. */
const KEPT = 3_000;

type WatchedClient = Pick<ControlClient, 'status' | 'events' | 'explain' | 'follow'>;

export function createWatcher(client: WatchedClient, clock: Clock, details: DetailSource): Watcher {
  const listeners = new Set<(seen: Seen) => void>();
  let seen: Seen = { status: undefined, error: undefined, events: [] };
  let running = false;
  /** Interrupts the wait for the next poll. */
  let wake = new AbortController();
  let following: AbortController | undefined;

  function notify(): void {
    for (const listener of listeners) listener(seen);
  }

  function onEvent(event: ClusterEvent): void {
    const last = seen.events.at(-1)?.sequence ?? 0;
    if (event.sequence <= last) return;
    seen = { ...seen, events: [...seen.events, event].slice(-KEPT) };
    wake.abort();
  }

  /** Fetches retained events and follows new ones, until the daemon exits or the last browser disconnects. */
  async function follow(): Promise<void> {
    following = new AbortController();
    const { signal } = following;
    try {
      const events = await client.events(seen.events.at(-1)?.sequence ?? 0);
      seen = { ...seen, events: [...seen.events, ...events].slice(-KEPT) };
      notify();
      await client.follow({ after: seen.events.at(-1)?.sequence ?? 0, signal }, onEvent);
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
    } finally {
      following = undefined;
    }
  }

  async function poll(): Promise<void> {
    try {
      const status = await withCoordinatorsWaits(await client.status(), client, clock);
      // A reinstalled node restarts its sequence numbers.
      if ((status.eventsAfter ?? 0) < (seen.status?.eventsAfter ?? 0)) seen = { ...seen, events: [] };
      seen = { ...seen, status, error: undefined };
      details.refresh(status);
      if (following === undefined) void follow();
    } catch (error) {
      if (!(error instanceof ControlError)) throw error;
      seen = { ...seen, error };
    }
  }

  async function run(): Promise<void> {
    while (listeners.size > 0) {
      const began = clock.now();
      await poll();
      notify();
      const took = clock.now() - began;
      await pause(clock, Math.max(BATCH_DELAY, took * SLOWER));
      await pause(clock, isBusy(seen, details.current) ? BUSY : QUIET, wake.signal);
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

const TRANSIENT_STATES = ['starting', 'stopping', 'recovering', 'migrating', 'checking'];

/** Whether an operation that an operator may be watching is in progress, or picketd is unavailable. */
function isBusy({ status, error }: Seen, { replication }: Details): boolean {
  if (status === undefined || error !== undefined) return true;
  const { services, waits } = status;
  const connections = replication?.nodes.flatMap(({ resources }) =>
    resources.flatMap((one) => one.connections),
  );
  return (
    waits.length > 0 ||
    services.some(({ state }) => TRANSIENT_STATES.includes(state)) ||
    (connections ?? []).some(({ resyncs = [] }) => resyncs.length > 0)
  );
}
