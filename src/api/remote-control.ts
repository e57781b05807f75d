/**
 * Passes the questions that everyone on the host may ask over a message channel between two threads: `answerRemote`
 * runs at the node, `remoteControl` at the HTTP server. Clients that ask while the same question is in progress share
 * the next answer; so no answer is older than its question, and a crowd costs the node no more than one reader does.
 */
import type { ClusterEvent } from '#src/api/types/status.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import { implement, invoke } from './operation.ts';
import { OPERATIONS, type ReadControl } from './operations.ts';
import { ProblemError, problem } from './problem.ts';

type Question = readonly [operation: string, args: readonly unknown[]];

interface Asked {
  readonly id: number;
  readonly question: Question;
}

type Told =
  | { readonly events: readonly ClusterEvent[] }
  | { readonly id: number; readonly answer: unknown }
  | { readonly id: number; readonly failed: string };

const FOR_EVERYONE = OPERATIONS.filter(({ access }) => access === 'everyone');

const MOST_QUESTIONS = 1_000;

/** Time for which events are gathered: waking the other thread for each one would delay the failover that they tell of. */
const GATHER_MS: Millis = 20;

/** See src/host/thread-channel.ts. */
interface Channel {
  readonly send: (message: unknown) => void;
  readonly receive: (listener: (message: unknown) => void) => void;
}

/** Answers questions until the channel closes. The returned function sends the last events, and ends them. */
export function answerRemote(control: ReadControl, channel: Channel, clock: Clock): () => void {
  const inTurn = createTurns(clock);
  const events: ClusterEvent[] = [];
  let cancel: Cancel = () => {};

  function tellEvents(): void {
    cancel();
    if (events.length > 0) channel.send({ events: events.splice(0) } satisfies Told);
  }

  /** No answer overtakes an event. */
  function tell(told: Told): void {
    tellEvents();
    channel.send(told);
  }

  channel.receive((message) =>
    inTurn(() => {
      const { id, question } = message as Asked;
      // Up to its first wait, the answer is computed within the turn.
      const answer = new Promise((resolve) => resolve(answerTo(control, question)));
      // Also reached when an answer can't be sent to the other thread.
      answer
        .then((found) => tell({ id, answer: found }))
        .catch((error: unknown) => tell({ id, failed: String(error) }));
    }),
  );
  const leave = control.onEvent((event) => {
    if (events.push(event) === 1) cancel = clock.after(GATHER_MS, tellEvents);
  });
  return () => {
    leave();
    tellEvents();
  };
}

/** `control` is the whole node, and the other thread serves every user of the host, so the access is checked again. */
function answerTo(control: ReadControl, [name, args]: Question): unknown {
  if (!FOR_EVERYONE.some((operation) => operation.name === name))
    throw new Error(`${name} is only for operators`);
  return invoke(control, name, args);
}

export function remoteControl(channel: Channel): ReadControl {
  const listeners = new Set<(event: ClusterEvent) => void>();
  const open = new Map<number, PromiseWithResolvers<unknown>>();
  let last = 0;
  channel.receive((message) => {
    // The threads have words of their own on this channel.
    if (typeof message !== 'object') return;
    const told = message as Told;
    if ('events' in told) {
      for (const event of told.events) for (const listener of listeners) listener(event);
      return;
    }
    const asked = open.get(told.id);
    open.delete(told.id);
    if ('failed' in told) asked?.reject(new Error(told.failed));
    else asked?.resolve(told.answer);
  });
  const ask = shared(async (question: Question) => {
    if (open.size >= MOST_QUESTIONS)
      throw new ProblemError(problem(503, 'too many different questions at once: ask again in a second'));
    const asked = Promise.withResolvers<unknown>();
    open.set(++last, asked);
    channel.send({ id: last, question } satisfies Asked);
    return asked.promise;
  });
  return {
    ...(implement(FOR_EVERYONE, (...question) => ask(question)) as ReadControl),
    onEvent(listener) {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  };
}

/** Makes one call at a time for the same question; all that ask during a call share the next one. */
function shared<Asked, Answer>(ask: (question: Asked) => Promise<Answer>): typeof ask {
  const running = new Map<string, Promise<Answer>>();
  const next = new Map<string, Promise<Answer>>();
  async function begin(question: Asked, key: string): Promise<Answer> {
    await running.get(key)?.catch(() => {});
    next.delete(key);
    const answer = ask(question);
    running.set(key, answer);
    try {
      return await answer;
    } finally {
      if (running.get(key) === answer) running.delete(key);
    }
  }
  return (question) => {
    const key = JSON.stringify(question);
    const answer = next.get(key) ?? begin(question, key);
    next.set(key, answer);
    return answer;
  };
}

/**
 * Answers questions in turns on the daemon's thread: after each the thread is free for as long as that one took, so that
 * heartbeats leave in time however many ask. Calls each `work` once, in the order they came; never within the call
 * itself.
 */
function createTurns(clock: Clock): (work: () => void) => void {
  const waiting: (() => void)[] = [];
  let busy = false;
  const next = (): void => {
    const work = waiting.shift();
    busy = work !== undefined;
    if (work === undefined) return;
    const began = clock.now();
    work();
    clock.after(clock.now() - began, next);
  };
  return (work) => {
    waiting.push(work);
    if (busy) return;
    busy = true;
    clock.after(0, next);
  };
}
