/** How the results of trial starts, and the lack of a result, reach the operator. */

import { expect, onTestFinished, test, vi } from 'vitest';
import { palette } from '#src/apps/cli/shared/terminal.ts';
import type { Clock } from '#src/base/ports.ts';
import { createFitnessWatch } from '#src/cluster/health/fitness-watch.ts';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import type { Fault } from '#src/conditions/fault.ts';
import { check } from '#src/views/status/check.ts';
import { statusText } from '#src/views/status/text.ts';
import { readinessOf } from '#src/views/web/readiness.ts';
import { healthy, NOW, service } from '#test/api/sample-status.ts';
import { publisherOf } from '#test/cluster/support/publisher.ts';
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const STYLE = { width: 200, palette: palette() };

test('thirty guests take one line, and --all explains each of them', () => {
  const services = Array.from({ length: 30 }, (_, index) => {
    const result =
      index === 0
        ? ({ state: 'unsupported', why: 'it is a Xen guest' } as const)
        : ({ state: 'proven', at: NOW - index * 60_000 } as const);
    return service(`vm:g${index}`, { trials: [{ guest: `g${index}`, node: 'node2', ...result }] });
  });
  const status = healthy({ services, readiness: { state: 'ready', nodes: [] } });
  const [line, ...more] = statusText(status, STYLE)
    .split('\n')
    .filter((one) => /trial/i.test(one));
  expect(line).toMatch(/Trial starts: 29 passed \(the oldest 29 min.* ago\), 1 not possible/);
  expect(more).toEqual([]);
  expect(readinessOf(status)?.text).toContain('Trial starts: 29 passed');
  const all = statusText(status, { ...STYLE, all: true });
  expect(all).toContain('g0 cannot be tested on node2: it is a Xen guest');
  expect(all).toContain('g29 passed a trial start on node2 at ');
});

test('an unknown readiness is a warning with its cause and remedy', () => {
  const cause = {
    kind: 'host',
    text: 'libvirt is silent',
    fix: 'restart it',
    services: ['vm:a'],
    pending: true,
    unknown: true,
  } as const;
  const nodes = [{ node: 'node1', state: 'unknown', down: [], bound: [], causes: [cause] }] as const;
  const status = healthy({ readiness: { state: 'unknown', nodes } });
  expect(statusText(status, STYLE)).toMatch(/readiness is unknown: libvirt is silent.*Fix:.*restart it/s);
  expect(check(status).state).toBe('WARNING');
});

test('host checks that keep timing out or get no answer are published as unknown, until one completes', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  let ledger = ledgerOf();
  let timedOut = false;
  let isAnswered = true;
  let isReleased = false;
  let reports = 0;
  let unmet: readonly Fault[] = [];
  const clock: Clock = {
    now: Date.now,
    wall: Date.now,
    after(delay, run) {
      const timer = setTimeout(run, delay);
      return () => clearTimeout(timer);
    },
  };
  function received(key: string, json: string): void {
    reports += 1;
    ledger = ledgerOf(record(key, JSON.parse(isReleased ? json.replace(',"unknown":true', '') : json)));
  }
  const watch = createFitnessWatch({
    self: 2,
    nodeName: () => 'node2',
    boot: 'b',
    config: () => clusterConfig({ nodes: 2, services: [{ name: 'web' }] }),
    ledger: () => ledger,
    check: async () => (isAnswered ? { unmet, unfinished: timedOut ? ['unit'] : [] } : undefined),
    redact: (text) => text,
    clock,
    publisher: publisherOf(2, clock, received, () => ledger),
  });
  async function after(time: number): Promise<unknown> {
    await vi.advanceTimersByTimeAsync(time);
    return fitnessOf(ledger, 2, 'b')['service:web']?.[0]?.unknown;
  }
  watch.start();
  expect(await after(10_000)).toBeUndefined();
  timedOut = true;
  expect(await after(20_000)).toBeUndefined();
  expect(await after(30_000)).toBe(true);
  timedOut = false;
  expect(await after(60_000)).toBeUndefined();
  isAnswered = false;
  expect(await after(25_000)).toBe(true);
  isAnswered = true;
  expect(await after(25_000)).toBeUndefined();

  // A check that keeps timing out keeps only its own findings.
  unmet = ['unit', 'file'].map((code) => ({ code, severity: 'error', service: 'service:web', text: code }));
  await after(30_000);
  [unmet, timedOut] = [[], true];
  await after(30_000);
  const known = fitnessOf(ledger, 2, 'b')['service:web']?.filter(({ unknown }) => !unknown);
  expect(known).toMatchObject([{ cause: 'unit' }]);
  timedOut = false;
  await after(300_000);

  // A coordinator that drops the field writes the ledger for every report, so the reports must become rare.
  [timedOut, isReleased, reports] = [true, true, 0];
  await after(300_000);
  expect(reports).toBeLessThanOrEqual(10);
});
