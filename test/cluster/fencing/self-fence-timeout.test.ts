/** When a majority may treat a node as reset by its watchdog, given the members' reports and their response times. */
import { expect, it } from 'vitest';
import { createSelfFenceTimeouts } from '#src/cluster/fencing/self-fence-timeout.ts';
import { type WatchdogTerms, watchdogKey } from '#src/cluster/ledger/watchdog-terms.ts';
import { pause } from '#src/host/ports.ts';
import { nodeKey } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { type ManualClock, manualClock } from '#test/host/manual-clock.ts';

const incarnation = (boot: string): { boot: string; count: number } => ({ boot, count: 1 });
const EPOCH = { number: 2, proposer: 1, incarnation: incarnation('a') };
const BASE = clusterConfig({ nodes: 3, services: [] });
const CONFIG = {
  ...BASE,
  watchdog: { device: '/dev/watchdog', timeout: 10_000 },
  nodes: BASE.nodes.map((node) => ({ ...node, fence: [{ name: 'self', devices: [], self: true as const }] })),
};
/** 10 s + three times 10 s. */
const TERMS: WatchdogTerms = { boot: 'c', armed: true, patience: 10_000, timeout: 10_000, strict: true };
/** 8 s + three times 5 s. */
const FEEDER = { patience: 8_000, timeout: 13_000, deviceTimeout: 5_000 };

interface Case {
  readonly terms?: Partial<WatchdogTerms> | null;
  /** How long members 1 and 2 have not acknowledged node 3 when the wait begins; undefined if not reported. */
  readonly silence?: readonly [number, number | undefined];
  /** The response time of member 2. */
  readonly answerMs?: number;
  /** How long the witness has not granted node 3 a request when the wait begins. By default, its vote is not needed. */
  readonly ungranted?: number;
}

interface Waited {
  readonly clock: ManualClock;
  /** When node 3 was treated as fenced, in ms since the start. */
  fencedAt: number | undefined;
  readonly reports: string[];
  go(ms: number): Promise<void>;
}

function begin({ terms = {}, silence = [0, 0], answerMs = 0, ungranted = Infinity }: Case): Waited {
  const clock = manualClock();
  const record = (key: string, value: unknown): [string, LedgerRecord] => [
    key,
    { key, stamp: { epoch: EPOCH, version: 0 }, value },
  ];
  const lost = { standing: 'lost', incarnation: incarnation('c'), since: 0, why: '' };
  const ledger: Ledger = new Map([
    record(nodeKey(3), lost),
    ...(terms === null ? [] : [record(watchdogKey(3), { ...TERMS, ...terms })]),
  ]);
  const waited: Waited = {
    clock,
    fencedAt: undefined,
    reports: [],
    async go(ms) {
      for (const end = clock.now() + ms; clock.now() < end; clock.advance(100))
        for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    },
  };
  createSelfFenceTimeouts({
    self: 1,
    view: {
      epoch: EPOCH,
      members: [1, 2].map((id) => ({ id, incarnation: incarnation('ab'.charAt(id - 1)) })),
    },
    config: () => CONFIG,
    ledger,
    isBoundByTerms: () => true,
    fences: {
      job: () => undefined,
      isSpared: () => false,
      lost: () => (waited.fencedAt === undefined ? [3] : []),
      async fencedByTimeout() {
        waited.fencedAt = clock.now();
        return true;
      },
      awaitingTimeout: (_node, why) => void waited.reports.push(why),
    },
    async echoAge({ id }) {
      const reported = silence[id - 1];
      if (id === 2) await pause(clock, answerMs);
      return reported === undefined ? undefined : reported + clock.now();
    },
    witnessSilence: () => ungranted + clock.now(),
    nodeName: (id) => `node${id}`,
    clock,
  }).begin();
  return waited;
}

it.each<[string, Case, number]>([
  ['the feeding limit and three timeouts after the last acknowledgment', { silence: [5_000, 5_000] }, 35_000],
  ['the latest acknowledgment of any member applies', { silence: [5_000, 2_000] }, 38_000],
  ['immediately if the last acknowledgment is old', { silence: [40_000, 50_000] }, 0],
  ['the response time is subtracted', { silence: [40_000, 40_000], answerMs: 4_000 }, 12_000],
  [
    "a node may count the witness's vote for a deadtime after its last grant",
    { silence: [90_000, 90_000], ungranted: 0 },
    CONFIG.heartbeat.deadtime + 30_000,
  ],
  ['a feeder needs its lease and three timeouts of the device', { terms: FEEDER }, 23_000],
  [
    'a feeder counts a grant like an echo',
    { terms: FEEDER, silence: [90_000, 90_000], ungranted: 10_000 },
    13_000,
  ],
  [
    'the reported timings apply, not those in the file',
    { terms: { patience: 1_000, timeout: 2_000 } },
    7_000,
  ],
])('%s', async (_title, given, expected) => {
  const waited = begin(given);
  await waited.go(60_000);
  // The members are polled every keepalive, or every deadtime while no heartbeats arrive.
  expect(waited.fencedAt).toBeGreaterThanOrEqual(expected);
  expect(waited.fencedAt).toBeLessThan(expected + 5_600);
});

it.each<[string, Case]>([
  ['a node that never reported a watchdog', { terms: null }],
  ['a node whose watchdog is not armed', { terms: { armed: false } }],
  ['a node that feeds its watchdog without a majority', { terms: { strict: false } }],
  ['a node that reported its watchdog in another boot', { terms: { boot: 'b' } }],
])('%s is never treated as fenced, and the reason is reported', async (_title, given) => {
  const waited = begin({ silence: [1e6, 1e6], ...given });
  await waited.go(100_000);
  expect(waited.fencedAt).toBeUndefined();
  expect(waited.reports).toEqual([
    'node3 has not reported a suitable armed watchdog, so a timeout cannot prove that it is off',
  ]);
});

it('a member that does not report its last heartbeat from the node blocks the fence', async () => {
  const waited = begin({ silence: [1e6, undefined] });
  await waited.go(100_000);
  expect(waited.fencedAt).toBeUndefined();
  expect(waited.reports.at(-1)).toContain('they are no longer acknowledged');
});
