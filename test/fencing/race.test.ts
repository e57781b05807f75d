/** Two nodes that have lost contact never both power each other off, whatever each of them assumes. */
import { describe, expect, test } from 'vitest';
import { safeDelays } from '#src/fencing/delay-check.ts';
import { firstTurnEnds, type Pace, type Place, turnOf, untilCommand, untilTurn } from '#src/fencing/race.ts';

const PACE: Pace = {
  configured: 'auto',
  skew: 2_000,
  deadtime: 10_000,
  offMs: 500,
  asksPings: false,
};
/** Keepalives of 200 ms, and a deadtime that is shorter than a power-off. */
const QUICK: Partial<Pace> = { skew: 400, deadtime: 1_000, offMs: 5_000 };
/** A cluster as `picket init` creates it. */
const FRESH: Partial<Pace> = { skew: 1_000, offMs: 5_000, asksPings: true };
const AHEAD: Partial<Pace> = { ...FRESH, checksAhead: true, peerChecksAhead: true };
const PLACES: readonly Place[] = ['first', 'second', 'unsure', 'last'];

describe('of two nodes', () => {
  test.each<[string, [number, number], [number, number], Place]>([
    ['the one that carries more goes first', [2, 10], [1, 5], 'first'],
    ['the one that carries less goes second', [1, 5], [2, 10], 'second'],
    ['with equal loads the lower id goes first', [1, 7], [2, 7], 'first'],
    ['with equal loads the higher id goes second', [2, 7], [1, 7], 'second'],
  ])('%s', (_, [id, weight], [other, its], place) => {
    expect(turnOf({ id, weight }, { id: other, weight: its }, 'n2').place).toBe(place);
  });

  test('the reason names the weights', () => {
    expect(turnOf({ id: 1, weight: 5 }, { id: 2, weight: 10 }, 'n2').why).toBe(
      'n2 has the higher fencing priority (weight 10 vs. 5)',
    );
  });
});

describe('a node waits', () => {
  const cycle = 4 * 3_500 + 10_000;
  test.each<[string, Partial<Pace>, Place, boolean, number, number]>([
    ['not at all when it goes first', {}, 'first', false, 0, 0],
    ['for the power of the slower one to go when it goes second', {}, 'second', false, 0, 3_500],
    ['longer if powering off takes longer', { offMs: 5_000 }, 'second', false, 0, 8_000],
    ['less for each ms that has passed since the loss', {}, 'second', false, 3_000, 500],
    [
      'longer if the peer checks its ping targets',
      { offMs: 600, asksPings: true },
      'second',
      false,
      0,
      4_800,
    ],
    ['for two attempts if its position is uncertain', {}, 'unsure', false, 0, 7_000],
    ['for three attempts if the position of the peer may be uncertain too', {}, 'last', false, 0, 10_500],
    ['for the configured delay', { configured: 7_000 }, 'second', false, 0, 7_000],
    ['not at all if the configured delay is 0', { configured: 0 }, 'second', false, 0, 0],
    ['with the whole margin after short keepalives', QUICK, 'second', false, 0, 6_400],
    ['for no isolation check if the peer checks ahead', AHEAD, 'second', false, 0, 7_001],
    [
      'for the check of a peer without fast_failover',
      { ...FRESH, checksAhead: true },
      'second',
      false,
      0,
      9_667,
    ],
    [
      'for all of a configured delay with fast_failover',
      { ...AHEAD, configured: 12_000 },
      'second',
      false,
      0,
      12_000,
    ],
    ['for the usual later turns with fast_failover', AHEAD, 'unsure', false, 0, 2 * 9_667],
    ['not at all when it comes late to a long turn', { configured: 30_000 }, 'first', false, 27_000, 0],
    [
      'for its next turn when a long one is nearly over',
      { configured: 30_000 },
      'first',
      false,
      28_000,
      102_000,
    ],
    ['not at all when it comes a little late', {}, 'first', false, 900, 0],
    ['for its next turn when the peer may be fencing', {}, 'first', false, 1_500, cycle - 1_500],
    ['for its second turn when it seems to be cut off', {}, 'first', true, 0, cycle],
    ['so also when it would be second anyway', {}, 'second', true, 100, cycle + 3_400],
  ])('%s', (_, pace, place, cutOff, elapsed, wait) => {
    expect(untilTurn({ ...PACE, ...pace }, place, cutOff, elapsed)).toBe(wait);
  });
});

test.each<[string, Partial<Pace>, number, number]>([
  ['not at all during its turn', {}, 1_000, 0],
  ['until the turn of the peer is over once its own has ended', {}, 1_100, 5_900],
  ['not at all in its next turn', {}, 7_000, 0],
  ['for at most two turns after that', {}, 8_100, 5_900],
  ['not at all if the peer has no configured delay', { configured: 0 }, 5_000, 0],
])('before a command, the first node waits %s', (_, pace, elapsed, wait) => {
  const sender = { place: 'first', hasLowerId: true, permittedAt: 0 } as const;
  expect(untilCommand({ ...PACE, ...pace }, sender, elapsed)).toBe(wait);
});

test.each<Partial<Pace>>([{}, { offMs: 5_000, asksPings: true }, { configured: 30_000 }, QUICK, AHEAD])(
  'commands of the two nodes never cross, whenever they become ready: %j',
  (more) => {
    const pace = { ...PACE, ...more };
    const sent = (place: Place, hasLowerId: boolean): readonly number[] =>
      Array.from({ length: 400 }, (_, index) => 330 * index).map(
        (ready) => ready + untilCommand(pace, { place, hasLowerId, permittedAt: -Infinity }, ready),
      );
    const lower = (['first', 'second', 'unsure'] as const).map(
      (place) => [place, sent(place, true)] as const,
    );
    const higher = (['first', 'second', 'last'] as const).map(
      (place) => [place, sent(place, false)] as const,
    );
    for (const [one, mine] of lower)
      for (const [other, its] of higher.filter(([place]) => place !== one)) {
        const gaps = mine.map((at) => Math.min(...its.map((peerAt) => Math.abs(at - peerAt))));
        expect(Math.min(...gaps), `${one}, ${other}`).toBeGreaterThanOrEqual(pace.offMs + pace.skew);
      }
  },
);

test.each([
  [true, true],
  [true, false],
  [false, false],
])(
  'the first turn ends before the second begins (checks ahead: %s, known to the peer: %s)',
  (checksAhead, isKnown) => {
    const first = { ...PACE, ...FRESH, checksAhead };
    const second = { ...PACE, ...FRESH, checksAhead: true, peerChecksAhead: isKnown };
    const sender = { place: 'first', hasLowerId: true, permittedAt: 0 } as const;
    const begins = untilTurn(second, 'second', false, 0);
    const times = Array.from({ length: 1_500 }, (_, index) => 10 * index);
    const latest = Math.max(...times.filter((elapsed) => untilCommand(first, sender, elapsed) === 0));
    expect(latest).toBeGreaterThanOrEqual(1_000);
    expect(latest + first.offMs + first.skew).toBeLessThanOrEqual(begins);
    expect(firstTurnEnds(first)).toBeLessThanOrEqual(begins);
  },
);

test('a turn of a later cycle is valid for the command that waited for it', () => {
  const begins = untilTurn(PACE, 'first', true, 0);
  const sender = { place: 'first', hasLowerId: true } as const;
  expect(untilCommand(PACE, { ...sender, permittedAt: begins }, begins + 100)).toBe(0);
  expect(untilCommand(PACE, { ...sender, permittedAt: 0 }, begins + 100)).toBeGreaterThan(0);
});

/** When the node sends its command, measured from the time at which the first node detects the loss. */
function fencedAt(pace: Pace, place: Place, cutOff: boolean, noticed: number, comes: number): number {
  const at = Math.max(noticed, comes);
  return at + untilTurn(pace, place, cutOff, at - noticed);
}

/** A node that does not go first times its delay from heartbeats that may outlast its own by a deadtime. */
function apart({ skew, deadtime }: Pace, one: Place): readonly number[] {
  return one === 'first' ? [-skew, 0, skew, deadtime / 2, deadtime] : [-skew, 0, skew];
}

test('for any positions and timing, one command takes effect before the other is sent', () => {
  const paces: readonly Pace[] = [
    PACE,
    { ...PACE, offMs: 5_000 },
    { ...PACE, offMs: 20_000, deadtime: 2_000 },
    { ...PACE, skew: 400, deadtime: 1_500, asksPings: true },
    { ...PACE, configured: 30_000 },
    { ...PACE, ...QUICK },
    { ...PACE, ...AHEAD },
    { ...PACE, ...AHEAD, ...QUICK },
  ];
  const late = [0, 400, 500, 700, 1_000, 3_000, 8_000, 12_000, 25_000, 27_500, 55_000, 60_000];
  // Both could only assume the same position with two different ledgers; see cluster/fencing/race-weights.ts.
  let pairs = 0;
  for (const pace of paces)
    for (const one of PLACES)
      for (const other of PLACES)
        if (one < other)
          for (const [oneCut, otherCut] of [
            [false, false],
            [true, false],
            [false, true],
            [true, true],
          ] as const)
            for (const skew of apart(pace, one))
              for (const mine of late)
                for (const its of late) {
                  const first = fencedAt(pace, one, oneCut, 0, mine);
                  const second = fencedAt(pace, other, otherCut, skew, its);
                  pairs += 1;
                  const message = `${JSON.stringify(pace)} ${one} ${oneCut} ${mine} / ${other} ${otherCut} ${its}, ${skew} apart`;
                  expect(Math.abs(first - second), message).toBeGreaterThanOrEqual(pace.offMs);
                }
  expect(pairs).toBeGreaterThan(10_000);
});

test('an isolated node still fences, but only after the peer has had its chance', () => {
  for (const cut of PLACES)
    for (const free of PLACES) {
      const its = fencedAt(PACE, free, false, 0, 0);
      const mine = fencedAt(PACE, cut, true, 0, 0);
      expect(mine).toBeGreaterThan(its + PACE.offMs);
      expect(mine).toBeLessThan(60_000);
    }
});

test('the minimum fence_delay covers an unmeasured power-off time', () => {
  expect(safeDelays({ skew: 2_000, asksPings: false })).toEqual({ least: 7_000, auto: 8_000 });
});
