/** Heartbeat timing measurements, and the settings that are suggested from them. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { createHistogram } from '#src/membership/histogram.ts';
import { createTimings } from '#src/membership/link-timing.ts';
import { proposeTiming } from '#src/reporting/status/timing.ts';

const KEEPALIVE = 1_000;

describe('a histogram', () => {
  test('without samples is all zero', () => {
    expect(createHistogram().quantiles()).toEqual({ count: 0, p50: 0, p99: 0, max: 0 });
  });

  test('reports the quantiles to within a quarter, and the maximum exactly', async () => {
    await fc.assert(
      fc.property(fc.array(fc.double({ min: 0.1, max: 60_000, noNaN: true }), { minLength: 1 }), (values) => {
        const histogram = createHistogram();
        for (const value of values) histogram.add(value);
        const sorted = values.toSorted((a, b) => a - b);
        const { count, p50, p99, max } = histogram.quantiles();
        expect([count, max]).toEqual([values.length, sorted.at(-1)]);
        for (const [part, reports] of [
          [0.5, p50],
          [0.99, p99],
        ] as const) {
          const true_ = sorted[Math.ceil(values.length * part) - 1] ?? 0;
          expect(reports).toBeGreaterThanOrEqual(true_ * 0.999);
          expect(reports).toBeLessThanOrEqual(true_ * 1.251);
        }
      }),
    );
  });
});

describe('the timing of a link', () => {
  test('consists of the heartbeat delay and the round-trip time without the hold time of the peer', () => {
    const timings = createTimings(KEEPALIVE, 10_000);
    timings.heard(2, 0, 1_000, undefined);
    timings.heard(2, 0, 2_030, 1_000);
    timings.heard(2, 0, 3_000, 2_030); // early: not late at all
    timings.echoed(2, 0, 3_000, 2_000, 998);
    const [link] = timings.all();
    expect(link).toMatchObject({ peer: 2, link: 0, late: { count: 2, max: 30 } });
    expect(link?.roundTrip).toMatchObject({ count: 1, max: 2 });
  });

  test('excludes gaps during which the peer was dead', () => {
    const timings = createTimings(KEEPALIVE, 10_000);
    timings.heard(2, 0, 60_000, 1_000);
    expect(timings.all()).toEqual([]);
  });
});

describe('the suggested timing', () => {
  function after(gaps: readonly number[]) {
    const timings = createTimings(KEEPALIVE, 10_000);
    let at = 0;
    for (const gap of gaps) {
      timings.heard(2, 0, at + gap, at);
      at += gap;
    }
    return timings.all();
  }

  const regular = Array.from({ length: 100 }, () => KEEPALIVE + 2);

  test.each([
    ['absent after only a few heartbeats', regular.slice(0, 99), 0, undefined],
    ['short on a quiet network', regular, 0, { warntime: 2_100, deadtime: 4_200 }],
    ['longer if a heartbeat was late', [...regular, 3_000], 0, { warntime: 6_000, deadtime: 12_000 }],
    ['longer if this node stalled', regular, 4_000, { warntime: 10_000, deadtime: 20_000 }],
  ])('is %s', (_, gaps, pause, proposal) => {
    expect(proposeTiming(after(gaps), KEEPALIVE, pause)).toEqual(proposal);
  });
});
