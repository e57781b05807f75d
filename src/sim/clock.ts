/**
 * Virtual time for a simulated world. All events run on one timeline in chronological order, and simultaneous events
 * run in the order in which they were scheduled. The real clock is never used.
 */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { Life } from './life.ts';

/** The run of a daemon that a timer belongs to. */
type Owner = Pick<Life, 'over'> & Partial<Pick<Life, 'enter' | 'goes'>>;

export interface Timeline {
  readonly now: Millis;
  /**
   * Calls `fn` after `delay` ms and returns a function that cancels the call. With an `owner`, the call waits while the
   * owner is stalled and is dropped if the owner has exited.
   */
  after(delay: Millis, fn: () => void, owner?: Owner): Cancel;
  /** Like `after`, but has no owner and cannot be canceled. */
  post(delay: Millis, fn: () => void): void;
  /**
   * Runs all events due within the next `duration` ms. Promises settle between events, so the consequences of an event
   * happen at the same instant. `afterEach` is called after every event and can abort the run by throwing.
   */
  run(duration: Millis, afterEach: () => void): Promise<void>;
  /** Drops all pending events so that their memory can be freed. */
  clear(): void;
}

interface Due {
  readonly at: Millis;
  readonly order: number;
  readonly fn: () => void;
  readonly owner: Owner | undefined;
  cancelled: boolean;
}

/** The number of event loop iterations requested per batch. */
const TURNS = 16;

export function createTimeline(): Timeline {
  const queue: Due[] = [];
  let now = 0;
  let order = 0;

  function schedule(delay: Millis, fn: () => void, owner: Owner | undefined): Due {
    // NaN would break the order of the queue. Node's own timers treat it as 1 ms.
    if (Number.isNaN(delay)) throw new Error('the timer delay is NaN');
    const due = { at: now + Math.max(0, delay), order: order++, fn, owner, cancelled: false };
    push(queue, due);
    return due;
  }

  return {
    get now() {
      return now;
    },
    after(delay, fn, owner) {
      const due = schedule(delay, fn, owner);
      return () => {
        due.cancelled = true;
      };
    },
    post(delay, fn) {
      schedule(delay, fn, undefined);
    },
    run(duration, afterEach) {
      const end = now + duration;
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      let over = false;
      let begun = false;
      let turns = 0;

      function next(): Due | undefined {
        let due = queue[0];
        while (due?.cancelled === true) {
          pop(queue);
          due = queue[0];
        }
        return due !== undefined && due.at <= end ? due : undefined;
      }

      /** Runs one event per iteration of the real event loop, so that the previous event's promises have settled. */
      function turn(): void {
        turns--;
        if (over) return;
        try {
          if (begun) afterEach();
          begun = true;
          const due = next();
          if (due === undefined) {
            now = end;
            over = true;
            resolve();
            return;
          }
          pop(queue);
          now = Math.max(now, due.at);
          execute(due);
        } catch (error) {
          over = true;
          reject(error);
          return;
        }
        if (turns === 0) askForTurns();
      }

      /** Requesting iterations in batches is cheaper, and microtasks still run between them. */
      function askForTurns(): void {
        for (; turns < TURNS; turns++) setImmediate(turn);
      }

      askForTurns();
      return promise;
    },
    clear() {
      queue.length = 0;
    },
  };
}

/**
 * Creates the clock for one run of a daemon, whose timers stop firing when it exits. `wallAtStart` is the wall clock at
 * the start of the simulation. Pass a function if the clock can jump.
 */
export function createClock(timeline: Timeline, wallAtStart: Millis | (() => Millis), life: Owner): Clock {
  const base = typeof wallAtStart === 'number' ? () => wallAtStart : wallAtStart;
  return {
    now: () => timeline.now,
    wall: () => base() + Math.floor(timeline.now),
    after: (delay, fn) => timeline.after(delay, fn, life),
  };
}

function execute(due: Due): void {
  const { owner, fn } = due;
  if (owner === undefined) fn();
  else if (owner.enter === undefined) {
    if (!owner.over) fn();
  } else if (owner.goes === true) fn();
  else {
    // A timer that is canceled while its owner is stalled must not fire afterward.
    owner.enter(() => {
      if (!due.cancelled) fn();
    });
  }
}

function isBefore(a: Due, b: Due): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

/** Adds an entry to a binary min-heap. */
function push(heap: Due[], due: Due): void {
  let index = heap.push(due) - 1;
  while (index > 0) {
    const parent = (index - 1) >> 1;
    const above = heap[parent] as Due;
    if (isBefore(above, due)) break;
    heap[index] = above;
    heap[parent] = due;
    index = parent;
  }
}

function pop(heap: Due[]): void {
  const last = heap.pop();
  if (last === undefined || heap.length === 0) return;
  let index = 0;
  for (;;) {
    const left = 2 * index + 1;
    const right = left + 1;
    const other = heap[right];
    const child = other !== undefined && isBefore(other, heap[left] as Due) ? right : left;
    const below = heap[child];
    if (below === undefined || isBefore(last, below)) break;
    heap[index] = below;
    index = child;
  }
  heap[index] = last;
}
