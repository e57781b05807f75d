/** Monitors one running resource at its intervals, and reports its state. */
import type { AgentTiming, MigrationProgress, MonitorResult } from '#src/agents/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { Cancel, Clock, Millis } from '#src/host/ports.ts';
import { tolerate } from '#src/resources/independent.ts';
import type { ResourceRunner } from './resource-runner.ts';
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
  /** Reports a degraded resource, or a healthy one if the reason is empty. See MonitorResult for `progress`. */
  readonly degraded: (reason: string, progress?: MigrationProgress) => void;
  /** Called when the resource has failed and is no longer monitored. */
  readonly failed: (reason: string) => void;
}

export interface ResourceWatch {
  /** Stops monitoring, and resolves when no monitor is in progress. */
  end(): Promise<void>;
}

/** A timer may fire this much too early. */
const EARLY_MS = 1;
const CHEAPEST: Monitor = { depth: 0, interval: 0, timeout: 20_000 };

/**
 * Monitors one resource. Each depth has its own interval. The deepest monitor that is due runs, and also satisfies the
 * shallower ones. A change that the agent reports triggers the cheapest monitor immediately.
 */
export function watchResource(deps: WatchDeps, watched: Watched): ResourceWatch {
  const { clock, runner } = deps;
  const { service, resource } = watched;
  const over = new AbortController();
  const due = new Map<number, Millis>();
  let all: readonly Monitor[] = [];
  let failures: readonly Millis[] = [];
  let urgent = watched.first === 'now';
  let timer: Cancel = () => {};
  let stopWatch: () => void = () => {};
  let inProgress: Promise<void> | undefined;

  async function begin(): Promise<void> {
    const { monitors } = await runner.timing(service, resource);
    if (over.signal.aborted) return;
    all = monitors;
    schedule(Infinity);
    const stop = runner.watch(service, resource, () => {
      urgent = true;
      arm();
    });
    if (over.signal.aborted) return stop();
    stopWatch = stop;
    arm();
  }

  /** Schedules the next monitor for this depth and all shallower ones. */
  function schedule(depth: number): void {
    const now = clock.now();
    for (const monitor of all) {
      if (monitor.interval > 0 && monitor.depth <= depth) due.set(monitor.depth, now + monitor.interval);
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
    return urgent ? (all.find(({ depth }) => depth === 0) ?? CHEAPEST) : undefined;
  }

  /** Never rejects. */
  async function execute({ depth, timeout }: Monitor): Promise<void> {
    const { signal } = over;
    const release = await deps.slots.acquire();
    if (!signal.aborted) {
      const result = await runner.monitor(resource, { service, depth, timeout, probe: false }, signal);
      schedule(depth);
      if (!signal.aborted) judge(result);
    }
    release();
  }

  function judge({ status, reason, progress }: MonitorResult): void {
    switch (status) {
      case 'running':
        watched.degraded('');
        return;
      case 'degraded':
        watched.degraded(reason || 'degraded', progress);
        return;
      case 'unknown':
      case 'failed':
      case 'not-running': {
        const verdict = status === 'unknown' ? 'state unknown' : status.replace('-', ' ');
        fail(reason === '' ? verdict : `${verdict}: ${reason}`);
      }
    }
  }

  function fail(reason: string): void {
    const found = tolerate(resource, failures, clock.now());
    failures = found.failures;
    if (found.tolerated) {
      const count = `${failures.length} of ${resource.maxFailures}`;
      watched.degraded(`${reason} (tolerated monitor failure ${count})`);
      return;
    }
    void end();
    watched.failed(reason);
  }

  async function end(): Promise<void> {
    over.abort('over');
    timer();
    stopWatch();
    await inProgress;
  }

  void begin();
  return { end };
}
