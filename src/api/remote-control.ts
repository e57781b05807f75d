/**
 * Passes unprivileged queries between two threads. `answerRemote` runs in the node's thread, and `remoteControl` in the
 * HTTP server's. If a query arrives while an identical one is in progress, it waits, and all waiting clients share the
 * next response. A response is therefore never older than its request, and the node's load does not grow with the
 * number of clients.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { type Cancel, type Clock, type Millis, waitAtMost } from '#src/base/ports.ts';
import { createQueue } from '#src/base/queue.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import { withoutOutput } from '#src/base/secrets/quoted-output.ts';
import { createTurns } from '#src/base/time-slices.ts';
import { implement, invoke } from './operation.ts';
import { OPERATIONS, type ReadControl } from './operations.ts';
import { type Problem, ProblemError, problem } from './problem.ts';

type Query = readonly [operation: string, args: readonly unknown[]];

interface Asked {
  readonly id: number;
  readonly question: Query;
}

type Notification =
  | { readonly events: readonly ClusterEvent[] }
  | { readonly id: number; readonly answer: unknown }
  | { readonly id: number; readonly failed: string | Problem };

const FOR_EVERYONE = OPERATIONS.filter(({ access }) => access === 'everyone');

const MAX_PENDING = 1_000;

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
interface Channel {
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

/** Every local user can read the responses and events, so they lack the output of other programs. */
export function remoteControl(channel: Channel): ReadControl {
  const listeners = new Set<(event: ClusterEvent) => void>();
  const open = new Map<number, PromiseWithResolvers<unknown>>();
  let last = 0;
  channel.receive((message) => {
    // The threads also send their own control messages on this channel.
    if (typeof message !== 'object') return;
    const notification = mapTexts(message as Notification, withoutOutput);
    if ('events' in notification) {
      for (const event of notification.events) for (const listener of listeners) listener(event);
      return;
    }
    const asked = open.get(notification.id);
    open.delete(notification.id);
    if ('answer' in notification) asked?.resolve(notification.answer);
    else if (typeof notification.failed === 'string') asked?.reject(new Error(notification.failed));
    else asked?.reject(new ProblemError(notification.failed));
  });
  async function send(query: Query): Promise<unknown> {
    if (open.size >= MAX_PENDING)
      throw new ProblemError(problem(503, 'too many concurrent requests; try again in a second'));
    const asked = Promise.withResolvers<unknown>();
    open.set(++last, asked);
    channel.send({ id: last, question: query } satisfies Asked);
    return asked.promise;
  }
  // Each list of events is a separate large copy, and they would pile up if this thread gets little CPU time.
  const oneList = createQueue();
  const ask = shared((query: Query) => (query[0] === 'events' ? oneList(() => send(query)) : send(query)));
  return {
    ...(implement(FOR_EVERYONE, (...query) => ask(query)) as ReadControl),
    onEvent(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** Runs one call at a time for each distinct query. Callers that arrive during a call share the next one. */
function shared<Asked, Answer>(ask: (query: Asked) => Promise<Answer>): typeof ask {
  const running = new Map<string, Promise<Answer>>();
  const next = new Map<string, Promise<Answer>>();
  async function begin(query: Asked, key: string): Promise<Answer> {
    await running.get(key)?.catch(() => {});
    next.delete(key);
    const answer = ask(query);
    running.set(key, answer);
    try {
      return await answer;
    } finally {
      if (running.get(key) === answer) running.delete(key);
    }
  }
  return (query) => {
    const key = JSON.stringify(query);
    const answer = next.get(key) ?? begin(query, key);
    next.set(key, answer);
    return answer;
  };
}
