/** The schedule of monitor depths for one resource, in virtual time. */
import { describe, expect, it } from 'vitest';
import type { AgentTiming, MonitorResult } from '#src/config/agent.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import type { ResourceRunner } from '#src/resources/node/resource-runner.ts';
import { effectiveTiming } from '#src/resources/node/resource-timing.ts';
import { type Watched, watchResource } from '#src/resources/node/resource-watch.ts';
import { createSlots, type Slots } from '#src/resources/node/slots.ts';
import { createClock, createTimeline } from '#src/sim/clock.ts';
import { resource } from '#test/resources/service-samples.ts';

const RUNS: MonitorResult = { status: 'running', reason: '' };
/** The depths and intervals of rgmanager's agents. */
const TIMING: AgentTiming = {
  startTimeout: 20_000,
  stopTimeout: 20_000,
  monitors: [
    { depth: 0, interval: 10_000, timeout: 5_000 },
    { depth: 10, interval: 30_000, timeout: 6_000 },
    { depth: 20, interval: 60_000, timeout: 7_000 },
  ],
};

/** Returns the monitors that ran in this period, as `second:depth`. A monitor takes no time. */
async function probes(
  seconds: number,
  from: Partial<Watched> = {},
  options: {
    readonly timing?: AgentTiming;
    readonly result?: (check: number) => MonitorResult;
    readonly slots?: Slots;
    readonly sharedStep?: number;
  } = {},
) {
  const timeline = createTimeline();
  const clock = { ...createClock(timeline, 0, { over: false }), sharedStep: options.sharedStep ?? Infinity };
  const seen: string[] = [];
  const reports: string[] = [];
  let happened: () => void = () => {};
  const runner = {
    timing: async () => options.timing ?? TIMING,
    monitor: (_: ResourceConfig, { depth, timeout }: { depth: number; timeout: number }) => {
      seen.push(`${Math.round(clock.now() / 1000)}:${depth}/${timeout / 1000}`);
      const result = options.result?.(seen.length) ?? RUNS;
      return new Promise<MonitorResult>((resolve) => void clock.after(0, () => resolve(result)));
    },
    watch: (_service: string, _resource: ResourceConfig, changed: () => void) => {
      happened = changed;
      return () => {};
    },
  } as unknown as ResourceRunner;
  const watch = watchResource(
    { clock, runner, slots: options.slots ?? createSlots(() => 4) },
    {
      service: 'service:web',
      resource: resource('ip:a'),
      first: 'interval',
      degraded: (reason) => reason !== '' && reports.push(`degraded ${reason}`),
      failed: (reason) => reports.push(`failed ${reason}`),
      ...from,
    },
  );
  await timeline.run(seconds * 1000, () => {});
  return {
    seen,
    reports,
    watch,
    happened: () => happened(),
    run: (s: number) => timeline.run(s * 1000, () => {}),
  };
}

it('the deepest monitor that is due runs, and replaces the shallower ones', async () => {
  const { seen } = await probes(65);
  expect(seen).toEqual(['10:0/5', '20:0/5', '30:10/6', '40:0/5', '50:0/5', '60:20/7']);
});

it('a monitor that is queued behind hung monitors does not delay a stop', async () => {
  const slots = createSlots(() => 1);
  const release = await slots.acquire();
  const { seen, watch, run } = await probes(15, {}, { slots });
  let ended = false;
  void watch.end().then(() => {
    ended = true;
  });
  await run(16);
  expect(ended).toBe(true);
  release();
  await run(60);
  expect(seen).toEqual([]);
});

it('every depth uses its configured interval and timeout', async () => {
  const timing = effectiveTiming(TIMING, [
    { name: 'status', depth: '*', interval: 20_000, timeout: undefined },
    { name: 'status', depth: 20, interval: 0, timeout: undefined },
    { name: 'monitor', depth: 10, interval: 40_000, timeout: 3_000 },
  ]);
  const { seen } = await probes(85, {}, { timing });
  expect(seen).toEqual(['20:0/5', '40:10/3', '60:0/5', '80:10/3']);
});

it('a result is used once, so a resource that passes its next monitor is healthy', async () => {
  const failing: MonitorResult = { status: 'degraded', reason: 'slow' };
  const { reports, seen } = await probes(45, {}, { result: (check) => (check === 1 ? failing : RUNS) });
  expect(reports).toEqual(['degraded slow']);
  expect(seen).toHaveLength(4);
});

it('a failure ends monitoring, and a request or an event triggers an immediate monitor', async () => {
  const { seen, reports, happened, run } = await probes(
    1,
    { first: 'now' },
    { result: (check) => (check === 3 ? { status: 'not-running', reason: 'gone' } : RUNS) },
  );
  expect(seen).toEqual(['0:0/5']);
  happened();
  await run(1);
  expect(seen).toEqual(['0:0/5', '1:0/5']);
  await run(120);
  expect(seen).toEqual(['0:0/5', '1:0/5', '11:0/5']);
  expect(reports).toEqual(['failed not running: gone']);
});

it('an interval is shortened once, so that the monitors share their wakeups', async () => {
  const { seen, happened, run } = await probes(3, {}, { sharedStep: 5_000 });
  happened();
  await run(20);
  expect(seen).toEqual(['3:0/5', '10:0/5', '20:0/5']);
});

describe('a monitor that cannot determine the state', () => {
  const UNKNOWN: MonitorResult = { status: 'unknown', reason: 'timed out' };
  const SHOWN = 'degraded state unknown: timed out';
  const withTimeout = (depth: number | '*'): Partial<Watched> => ({
    resource: {
      ...resource('ip:a'),
      actions: [{ name: 'status', depth, interval: undefined, timeout: 5_000 }],
    },
  });

  it('is shown and repeated, and never fails the resource by default', async () => {
    const { seen, reports } = await probes(600, {}, { result: () => UNKNOWN });
    expect(seen.slice(0, 3)).toEqual(['10:0/5', '11:0/5', '21:0/5']);
    expect(new Set(reports)).toEqual(new Set([SHOWN]));
  });

  it('does not delay the recovery from a failure that a shallower monitor detects', async () => {
    const results = [RUNS, RUNS, UNKNOWN, { status: 'not-running', reason: '' } as const];
    const { seen, reports } = await probes(60, {}, { result: (check) => results[check - 1] ?? RUNS });
    expect(seen.slice(2)).toEqual(['30:10/6', '30:0/5']);
    expect(reports).toEqual([SHOWN, 'failed not running']);
  });

  it('is shown until a monitor of at least the same depth has a result', async () => {
    const shown: string[] = [];
    const { seen } = await probes(
      35,
      { degraded: (reason) => shown.push(reason) },
      { result: (check) => (check === 3 ? UNKNOWN : RUNS) },
    );
    expect(seen.slice(2)).toEqual(['30:10/6', '30:0/5', '31:10/6']);
    expect(shown.slice(2)).toEqual(['state unknown: timed out', 'state unknown: timed out', '']);
  });

  it('is repeated even if periodic monitors are disabled', async () => {
    const { seen } = await probes(
      60,
      { first: 'now' },
      { timing: { ...TIMING, monitors: [] }, result: (check) => (check < 3 ? UNKNOWN : RUNS) },
    );
    expect(seen).toEqual(['0:0/20', '1:0/20', '11:0/20']);
  });

  it('fails the resource after one more check if cluster.xml sets its timeout', async () => {
    const { reports } = await probes(12, withTimeout('*'), { result: () => UNKNOWN });
    expect(reports).toEqual([SHOWN, 'failed state unknown: timed out']);
  });

  it('is no failure if that check succeeds, or if the timeout is set for another depth', async () => {
    const once = await probes(60, withTimeout('*'), { result: (check) => (check === 1 ? UNKNOWN : RUNS) });
    expect(once.reports).toEqual([SHOWN]);
    const other = await probes(25, withTimeout(20), { result: () => UNKNOWN });
    expect(other.reports).toEqual([SHOWN, SHOWN, SHOWN]);
  });

  it('counts toward __max_failures after one more check', async () => {
    const limited = { ...resource('ip:a'), maxFailures: 1, failureExpireTime: 60_000 };
    const { reports } = await probes(25, { resource: limited }, { result: () => UNKNOWN });
    expect(reports).toEqual([
      SHOWN,
      `${SHOWN} (tolerated monitor failure 1 of 1)`,
      'failed state unknown: timed out',
    ]);
  });
});
