/** Divides long computations, so that the heartbeats can be sent in between. */
import { type Clock, type Millis, pause } from './ports.ts';

const SLICE_MS: Millis = 5;

/** Like `map`, but other events may be handled between two items. */
export async function mapInSlices<Item, Result>(
  clock: Clock,
  items: Iterable<Item>,
  work: (item: Item) => Result,
  slice = SLICE_MS,
): Promise<readonly Result[]> {
  const results: Result[] = [];
  let began = clock.now();
  for (const item of items) {
    results.push(work(item));
    if (clock.now() - began < slice) continue;
    await pause(clock, 1);
    began = clock.now();
  }
  return results;
}

/**
 * Returns the function to await between two steps of a computation. An asynchronous step needs that too, because it may
 * complete without ever waiting for an event.
 */
export function startSlices(clock: Clock): () => Promise<void> {
  let began = clock.now();
  return async () => {
    if (clock.now() - began < SLICE_MS) return;
    await pause(clock, 1);
    began = clock.now();
  };
}

/** Runs `work`, and returns its result. Only the synchronous part of `work` belongs to the turn. */
export type Turns = <T>(work: () => T) => Promise<Awaited<T>>;

/** For a thread that sends no heartbeats. */
export async function immediately<T>(work: () => T): Promise<Awaited<T>> {
  return await work();
}

/**
 * Throttles the work for clients on the daemon's thread. After each turn, the thread stays free for as long as that turn
 * took, so heartbeats are sent on time under any load. Each `work` is called asynchronously, in order of arrival.
 */
export function createTurns(clock: Clock): Turns {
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
  return (work) =>
    new Promise((resolve) => {
      waiting.push(() => resolve(immediately(work)));
      if (busy) return;
      busy = true;
      clock.after(0, next);
    });
}
