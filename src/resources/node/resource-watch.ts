/** Monitors one running resource at its intervals, and reports its state. */
import type { Cancel, Clock, Millis } from '#src/base/ports.ts';
import type { AgentTiming, MonitorResult } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { tolerate } from '#src/resources/independent.ts';
import type { ResourceRunner } from './resource-runner.ts';
import { hasConfiguredTimeout } from './resource-timing.ts';
import type { Slots } from './slots.ts';

type Monitor = AgentTiming['monitors'][number];

export interface WatchDeps {
  readonly clock: Clock;
  readonly runner: ResourceRunner;
  /** Limits the number of concurrent monitors across all services. */
  readonly slots: Slots;
}

export interface Watched {
  readonly service: string;
  readonly resource: ResourceConfig;
  /** The first monitor runs after one interval, or immediately at the cheapest depth. */
  readonly first: 'interval' | 'now';
  /** Reports a degraded resource, or a healthy one if the reason is empty. */
  readonly degraded: (reason: string, details?: Partial<MonitorResult>) => void;
  /** Called when the resource has failed and is no longer monitored. See MonitorResult.poweredOff. */
  readonly failed: (reason: string, poweredOff?: true) => void;
}

export interface ResourceWatch {
  /** Stops monitoring, and resolves when no monitor is in progress. */
  end(): Promise<void>;
}

/** A timer may fire this much too early. */
const EARLY_MS = 1;
/** The delay before the first repetition of a monitor that could not determine the state. */
const REPEAT_MS = 1_000;
/** The interval of further repetitions, for a monitor without an interval of its own. */
const REPEAT_INTERVAL_MS = 10_000;
const CHEAPEST: Monitor = { depth: 0, interval: 0, timeout: 20_000 };

/** Shortens the usual intervals so that they end together, because a wakeup costs more CPU time than the monitor of a guest. */
function endOf(interval: Millis, now: Millis, step: Millis = Infinity): Millis {
  const isShared = interval > step && interval % step === 0;
  return now + interval - (isShared ? now % step : 0);
}

/**
 * Monitors one resource. Each depth has its own interval. The deepest monitor that is due runs, and also satisfies the
 * shallower ones. A change that the agent reports triggers the cheapest monitor immediately.
 */
export function watchResource(deps: WatchDeps, watched: Watched): ResourceWatch {
  const { clock, runner } = deps;
  const { service, resource } = watched;
  const over = new AbortController();
  const due = new Map<number, Millis>();
  /** The depths whose last monitor could not determine the state, with their messages. */
  const unknown = new Map<number, string>();
  let all: readonly Monitor[] = [];
  let failures: readonly Millis[] = [];
  let urgent = watched.first === 'now';
  let timer: Cancel = () => {};
  let stopWatch: () => void = () => {};
  let inProgress: Promise<void> | undefined;
  let isQueued = false;

  async function begin(): Promise<void> {
    const { monitors } = await runner.timing(service, resource);
    if (over.signal.aborted) return;
    all = monitors.some(({ depth }) => depth === 0) ? monitors : [CHEAPEST, ...monitors];
    schedule(Infinity);
    const stop = runner.watch(service, resource, () => {
      urgent = true;
      arm();
    });
    if (over.signal.aborted) return stop();
    stopWatch = stop;
    arm();
  }

  /** Schedules the next regular monitor for this depth and all shallower ones. */
  function schedule(depth: number): void {
    const now = clock.now();
    for (const monitor of all) {
      if (monitor.depth > depth) continue;
      unknown.delete(monitor.depth);
      if (monitor.interval > 0) due.set(monitor.depth, endOf(monitor.interval, now, clock.sharedStep));
      else due.delete(monitor.depth);
    }
  }

  function arm(): void {
    timer();
    if (over.signal.aborted || inProgress !== undefined) return;
    const at = urgent ? clock.now() : Math.min(...due.values());
    if (at !== Infinity) timer = clock.after(Math.max(0, at - clock.now()), () => void monitorNow());
  }

  async function monitorNow(): Promise<void> {
    const monitor = choose();
    if (monitor === undefined) return arm();
    urgent = false;
    inProgress = execute(monitor);
    await inProgress;
    inProgress = undefined;
    arm();
  }

  function choose(): Monitor | undefined {
    const now = clock.now() + EARLY_MS;
    const ready = all.filter(({ depth }) => (due.get(depth) ?? Infinity) <= now);
    if (ready.length > 0)
      return ready.reduce((deepest, monitor) => (monitor.depth > deepest.depth ? monitor : deepest));
    return urgent ? all.find(({ depth }) => depth === 0) : undefined;
  }

  /** Never rejects. */
  async function execute(monitor: Monitor): Promise<void> {
    const { depth, timeout } = monitor;
    const { signal } = over;
    isQueued = true;
    // Monitors that keep timing out wait behind all others, so that they do not hide a real failure.
    const release = await deps.slots.acquire(unknown.has(depth) ? 0 : 1);
    isQueued = false;
    if (!signal.aborted) {
      const check = { service, depth, timeout, probe: false, periodic: true };
      const result = await runner.monitor(resource, check, signal);
      if (!signal.aborted) judge(monitor, result);
    }
    release();
  }

  function judge(monitor: Monitor, { status, reason, poweredOff, ...details }: MonitorResult): void {
    const explained = (verdict: string): string => (reason === '' ? verdict : `${verdict}: ${reason}`);
    if (status === 'unknown') {
      repeat(monitor, explained('state unknown'));
      return;
    }
    schedule(monitor.depth);
    if (status === 'running') watched.degraded([...unknown.values()][0] ?? '');
    else if (status === 'degraded') watched.degraded(reason || 'degraded', details);
    else fail(explained(status.replace('-', ' ')), poweredOff);
  }

  /**
   * An unknown state is not evidence of a failure, and a slow host can least afford a restart. It is treated as a failure
   * only if it repeats and cluster.xml sets a limit. Shallower monitors stay due, because they may have a result.
   */
  function repeat({ depth, interval }: Monitor, message: string): void {
    const isRepeated = unknown.has(depth);
    const regular = interval || REPEAT_INTERVAL_MS;
    unknown.set(depth, message);
    due.set(depth, clock.now() + (isRepeated ? regular : Math.min(regular, REPEAT_MS)));
    const countsFailures = resource.maxFailures > 0 && resource.failureExpireTime > 0;
    if (isRepeated && (countsFailures || hasConfiguredTimeout(resource.actions, depth))) fail(message);
    else watched.degraded(message);
  }

  function fail(reason: string, poweredOff?: true): void {
    const found = tolerate(resource, failures, clock.now());
    failures = found.failures;
    if (found.tolerated && !poweredOff) {
      const count = `${failures.length} of ${resource.maxFailures}`;
      watched.degraded(`${reason} (tolerated monitor failure ${count})`);
      return;
    }
    void end();
    watched.failed(reason, poweredOff);
  }

  async function end(): Promise<void> {
    over.abort('over');
    timer();
    stopWatch();
    // A queued monitor will not run, and its slot may be held by hung monitors for minutes.
    if (!isQueued) await inProgress;
  }

  void begin();
  return { end };
}
