/** What the peer's BMC timer proves in a fence race. A peer that feeds it must never be considered dead. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { judgeTimer, type PeerSilence, unfedLimit } from '#src/fencing/bmc-watchdog.ts';

const TIMING = { keepalive: 200, deadtime: 1_000 };
/** One deadtime after the peer's last heartbeat. */
const DEAD: PeerSilence = { silentFor: 1_000, knowsFor: 100 };

test.each<[string, number, Partial<PeerSilence>, ReturnType<typeof judgeTimer>]>([
  ['died with its last heartbeat', 9_100, {}, { kind: 'unfed', unfedFor: 900 }],
  ['has just fed, and may not have detected the loss yet', 9_900, {}, { kind: 'open', wait: 400 }],
  [
    'has fed since it could detect the loss',
    9_900,
    { silentFor: 1_400, knowsFor: 500 },
    { kind: 'no-proof' },
  ],
  [
    'has stalled after it may have sent a command',
    8_500,
    { silentFor: 3_000, knowsFor: 2_100 },
    { kind: 'no-proof' },
  ],
  ['has a BMC that may count in whole seconds', 9_000, {}, { kind: 'open', wait: 100 }],
  [
    'has such a BMC, and is dead for longer',
    8_000,
    { silentFor: 1_500, knowsFor: 600 },
    { kind: 'unfed', unfedFor: 2_000 },
  ],
  ['sent a heartbeat long after its timer was fed', 4_500, {}, { kind: 'no-proof' }],
  ['has a BMC whose countdown is always 0', 0, { silentFor: 10_000 }, { kind: 'no-proof' }],
  ['has a BMC whose countdown is above its start', 12_000, {}, { kind: 'no-proof' }],
])('a peer that %s', (_, remainingMs, silence, verdict) => {
  expect(judgeTimer({ initialMs: 10_000, remainingMs }, { ...DEAD, ...silence }, TIMING)).toEqual(verdict);
});

test('a peer is only considered unfed if it has detected the loss and not fed since, at any BMC clock rate', async () => {
  let proofs = 0;
  const scenario = fc.record({
    unfedFor: fc.integer({ min: 0, max: 4_000 }),
    knowsFor: fc.integer({ min: -500, max: 3_000 }),
    tick: fc.constantFrom(100, 1_000),
    phase: fc.integer({ min: 0, max: 99 }),
    percent: fc.integer({ min: 90, max: 110 }),
  });
  const holds = fc.property(scenario, ({ unfedFor, knowsFor, tick, phase, percent }) => {
    const shown = tick * Math.floor(((unfedFor * percent) / 100 + (phase * tick) / 100) / tick);
    const timer = { initialMs: 10_000, remainingMs: 10_000 - shown };
    if (judgeTimer(timer, { silentFor: knowsFor + 900, knowsFor }, TIMING).kind !== 'unfed') return;
    proofs += 1;
    expect(unfedFor).toBeGreaterThanOrEqual(Math.max(unfedLimit(TIMING), knowsFor));
  });
  await fc.assert(holds, { numRuns: 3_000 });
  expect(proofs).toBeGreaterThan(100);
});
