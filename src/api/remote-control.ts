/**
 * Passes unprivileged queries between two threads. `answerRemote` runs in the node's thread, and remote-client.ts in the
 * HTTP server's. If a query arrives while an identical one is in progress, it waits, and all waiting clients share the
 * next response. A response is therefore never older than its request, and the node's load does not grow with the
 * number of clients.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Cancel, type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { createTurns } from '#src/base/time-slices.ts';
import { invoke } from './operation.ts';
import { OPERATIONS, type ReadControl } from './operations.ts';
import { type Problem, ProblemError } from './problem.ts';

export type Query = readonly [operation: string, args: readonly unknown[]];

export interface Asked {
  readonly id: number;
  readonly question: Query;
}

export type Notification =
  | { readonly events: readonly ClusterEvent[] }
  | { readonly id: number; readonly answer: unknown }
  | { readonly id: number; readonly failed: string | Problem };

export const FOR_EVERYONE = OPERATIONS.filter(({ access }) => access === 'everyone');

/**
 * The reporter answers these queries, and clients cannot share the responses if the arguments differ. They are passed on
 * one at a time, because a reporter that receives a thousand of them is treated as hung.
 */
const SERIAL: ReadonlySet<string> = new Set(['why', 'explain']);
/** A query that waits for another node delays the next one for at most this long. */
const SERIAL_WAIT_MS: Millis = 1_000;

/** Events are batched for this long, because waking the other thread for each one would delay a failover. */
const GATHER_MS: Millis = 20;

/** See src/host/thread-channel.ts. */
export interface Channel {
  readonly send: (message: unknown) => void;
  readonly receive: (listener: (message: unknown) => void) => void;
}

/** Serves queries until the channel closes. The returned function flushes the pending events and unsubscribes. */
export function answerRemote(control: ReadControl, channel: Channel, clock: Clock): () => void {
  const inTurn = createTurns(clock);
  const serially = createQueue();
  const events: ClusterEvent[] = [];
  let cancel: Cancel = () => {};

  function flushEvents(): void {
    cancel();
    if (events.length > 0) channel.send({ events: events.splice(0) } satisfies Notification);
  }

  /** Sends the pending events first, so that no response overtakes an event. */
  function notify(notification: Notification): void {
    flushEvents();
    channel.send(notification);
  }

  function respond({ id, question: query }: Asked): Promise<void> {
    // The catch also handles a response that cannot be sent to the other thread.
    return inTurn(() => answerTo(control, query))
      .then((found) => notify({ id, answer: found }))
      .catch((error: unknown) =>
        notify({ id, failed: error instanceof ProblemError ? error.problem : String(error) }),
      );
  }

  channel.receive((message) => {
    const asked = message as Asked;
    if (SERIAL.has(asked.question[0])) void serially(() => waitAtMost(clock, SERIAL_WAIT_MS, respond(asked)));
    else void respond(asked);
  });
  const unsubscribe = control.onEvent((event) => {
    if (events.push(event) === 1) cancel = clock.after(GATHER_MS, flushEvents);
  });
  return () => {
    unsubscribe();
    flushEvents();
  };
}

/** Checks the access again, because `control` exposes all operations and the other thread serves every local user. */
function answerTo(control: ReadControl, [name, args]: Query): unknown {
  if (!FOR_EVERYONE.some((operation) => operation.name === name))
    throw new Error(`${name} is only for operators`);
  return invoke(control, name, args);
}
