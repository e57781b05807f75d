/** Measures how long a timer of this thread can be delayed, and the share of the work that `attributed` has started. */
import { createHook, executionAsyncResource } from 'node:async_hooks';

export interface Times {
  wallMs: number;
  cpuMs: number;
}

export interface Stalls {
  readonly reporting: Times;
  readonly total: Times;
}

const CLOCKS = ['wallMs', 'cpuMs'] as const;
const zero = (): Times => ({ wallMs: 0, cpuMs: 0 });
const owned = new WeakSet<object>();
let longest: Stalls = { reporting: zero(), total: zero() };
let [lastTick, entered, used] = [now(), now(), zero()];
let depth = 0;

function now(): Times {
  const { user, system } = process.threadCpuUsage();
  return { wallMs: performance.now(), cpuMs: (user + system) / 1_000 };
}

function enter(): void {
  if (depth++ === 0) entered = now();
}

function leave(): void {
  if (depth === 0 || --depth > 0) return;
  const end = now();
  for (const clock of CLOCKS) used[clock] += end[clock] - entered[clock];
}

/** Includes every callback and promise that results from `work`. */
export function attributed<T>(work: () => T): T {
  enter();
  try {
    return work();
  } finally {
    leave();
  }
}

/** The longest stalls since the previous call. */
export function takeStalls(): Stalls {
  const found = longest;
  longest = { reporting: zero(), total: zero() };
  return found;
}

createHook({
  // An accepted connection has no creator, but all Unix sockets of this process serve reports.
  init: (_id, type, _trigger, resource) => void ((depth > 0 || type === 'PIPEWRAP') && owned.add(resource)),
  before() {
    if (depth > 0 || owned.has(executionAsyncResource())) enter();
  },
  after: leave,
}).enable();

// A heartbeat's timer is never later than the longest interval between two calls of this one.
setInterval(() => {
  const { reporting, total } = longest;
  const tick = now();
  for (const clock of CLOCKS) {
    reporting[clock] = Math.max(reporting[clock], Math.round(used[clock]));
    total[clock] = Math.max(total[clock], Math.round(tick[clock] - lastTick[clock]));
  }
  [lastTick, used] = [tick, zero()];
}, 1);
