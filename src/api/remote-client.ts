/** The side of remote-control.ts that runs in the thread of the HTTP server. */
import type { ClusterEvent } from '#src/api/types/status.ts';
import { createQueue } from '#src/base/queue.ts';
import { mapTexts } from '#src/base/safe-text.ts';
import { withoutOutput } from '#src/base/secrets/quoted-output.ts';
import { implement } from './calls.ts';
import type { ReadControl } from './operations.ts';
import { ProblemError, refuse } from './problem.ts';
import { type Asked, type Channel, FOR_EVERYONE, type Notification, type Query } from './remote-control.ts';

const MAX_PENDING = 1_000;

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
    if (open.size >= MAX_PENDING) refuse(503, 'too many concurrent requests; try again in a second');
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
    return next.getOrInsertComputed(key, () => begin(query, key));
  };
}
