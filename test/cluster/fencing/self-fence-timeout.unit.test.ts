/** When a majority may treat a node as reset by its watchdog, given the members' reports and their response times. */
import { expect, it } from 'vitest';
import { pause } from '#src/base/ports.ts';
import { createSelfFenceTimeouts } from '#src/cluster/fencing/self-fence-timeout.ts';
import { WATCHDOG, type WatchdogTerms } from '#src/cluster/ledger/watchdog-terms.ts';
import { WITNESS_ROLE_KEY, type WitnessRole } from '#src/cluster/ledger/witness-role.ts';
import type { FenceJob } from '#src/fencing/fence-types.ts';
import { nodeKey } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';
import { type ManualClock, manualClock } from '#test/host/manual-clock.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const incarnation = (boot: string): { boot: string; count: number } => ({ boot, count: 1 });
const EPOCH = { number: 2, proposer: 1, incarnation: incarnation('a') };
const BASE = clusterConfig({ nodes: 3, services: [] });
const CONFIG = {
  ...BASE,
  watchdog: { device: '/dev/watchdog', timeout: 10_000 },
  nodes: BASE.nodes.map((node) => ({ ...node, fence: [{ name: 'self', devices: [], self: true as const }] })),
};
/** 10 s + three times 10 s. */
const TERMS: WatchdogTerms = {
  boot: 'c',
  armed: true,
  patience: 10_000,
  timeout: 10_000,
  strict: true,
  tested: { target: { boot: 'a', count: 1 }, identity: 'chip', passed: true, survived: 1 },
};
/** 8 s + three times 5 s. */
const FEEDER = { patience: 8_000, timeout: 13_000, deviceTimeout: 5_000 };
const SETTLING = { state: { what: 'settling' } } as FenceJob;

interface Case {
  readonly terms?: Partial<WatchdogTerms> | null;
  /** How long members 1 and 2 have not acknowledged node 3 when the wait begins; undefined if not reported. */
  readonly silence?: readonly [number, number | undefined];
  /** The response time of member 2. */
  readonly answerMs?: number;
  /** How long the witness has not granted node 3 a request when the wait begins. By default, its vote is not needed. */
  readonly ungranted?: number;
  readonly config?: typeof BASE;
  readonly role?: WitnessRole;
  readonly isBound?: (now: number) => boolean;
  readonly isSpared?: (now: number) => boolean;
  readonly isSettling?: (now: number) => boolean;
  readonly isLost?: (now: number) => boolean;
  readonly isHeard?: (member: number, now: number) => boolean;
}

interface Waited {
  readonly clock: ManualClock;
  /** When node 3 was treated as fenced, in ms since the start. */
  fencedAt: number | undefined;
  readonly reports: string[];
  readonly waits: { at: number; until: number | null; unanswered: boolean }[];
  stop(): void;
  go(ms: number): Promise<void>;
}

function begin({ terms = {}, silence = [0, 0], answerMs = 0, ungranted = Infinity, ...given }: Case): Waited {
  const clock = manualClock();
  const record = (key: string, value: unknown): [string, LedgerRecord] => [
    key,
    { key, stamp: { epoch: EPOCH, version: 0 }, value },
  ];
  const lost = { standing: 'lost', incarnation: incarnation('c'), since: 0, why: '' };
  const ledger: Ledger = new Map([
    record(nodeKey(3), lost),
    record(WITNESS_ROLE_KEY, given.role ?? {}),
    ...(terms === null ? [] : [record(WATCHDOG.key(3), { ...TERMS, ...terms })]),
  ]);
  const waited: Waited = {
    clock,
    fencedAt: undefined,
    reports: [],
    waits: [],
    stop: () => timeouts.stop(),
    async go(ms) {
      for (const end = clock.now() + ms; clock.now() < end; clock.advance(100))
        for (let turn = 0; turn < 20; turn++) await Promise.resolve();
    },
  };
  const timeouts = createSelfFenceTimeouts({
    self: 1,
    view: {
      epoch: EPOCH,
      members: [1, 2].map((id) => ({ id, incarnation: incarnation('ab'.charAt(id - 1)) })),
    },
    config: () => given.config ?? CONFIG,
    ledger,
    isBoundByTerms: () => given.isBound?.(clock.now()) ?? true,
    fences: {
      job: () => (given.isSettling?.(clock.now()) ? SETTLING : undefined),
      isSpared: () => given.isSpared?.(clock.now()) ?? false,
      lost: () => (waited.fencedAt === undefined && given.isLost?.(clock.now()) !== false ? [3] : []),
      async fencedByTimeout(_node, evidence) {
        waited.reports.push(evidence);
        waited.fencedAt = clock.now();
        return true;
      },
      awaitingTimeout(_node, why, until, unanswered) {
        waited.reports.push(why);
        waited.waits.push({ at: clock.now(), until, unanswered });
      },
    },
    async echoAge({ id }) {
      const reported = silence[id - 1];
      if (id === 2 && answerMs > 0) await pause(clock, answerMs);
      if (given.isHeard?.(id, clock.now())) return 0;
      return reported === undefined ? undefined : reported + clock.now();
    },
    witnessSilence: () => ungranted + clock.now(),
    nodeName: (id) => `node${id}`,
    clock,
  });
  timeouts.begin();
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

const OVERDUE = { silence: [1e6, 1e6] } as const;

it.each<[string, Case, readonly RegExp[]]>([
  ['has no self method', { config: BASE }, []],
  ['is spared', { isSpared: () => true }, []],
  ['may be independent by the ledger', { role: { optional: true } }, [/on its own/]],
  ['may be independent by the witness', { isBound: () => false }, [/on its own/]],
  [
    'may have become independent during the query',
    { answerMs: 500, isBound: (now) => now === 0 },
    [/on its own/],
  ],
  ['rejoins during the query', { answerMs: 500, isLost: (now) => now === 0 }, []],
])('a timeout proves nothing for a node that %s', async (_title, given, reports) => {
  const waited = begin({ ...OVERDUE, ...given });
  await waited.go(5_000);
  expect(waited.fencedAt).toBeUndefined();
  expect(waited.reports).toEqual(reports.map((one) => expect.stringMatching(one)));
  expect(waited.waits).toMatchObject(reports.map(() => ({ until: null, unanswered: false })));
});

it('a reply after the end of the view proves nothing', async () => {
  const waited = begin({ ...OVERDUE, answerMs: 500 });
  waited.stop();
  await waited.go(5_000);
  expect(waited.fencedAt).toBeUndefined();
});

it.each<[string, Case, number]>([
  ['the timeout has just expired', { silence: [40_000, 40_000] }, 0],
  ['less than a keepalive remains', { silence: [39_800, 39_800] }, 500],
  ['less than a keepalive remains for a feeder', { silence: [22_800, 22_800], terms: FEEDER }, 200],
  ['the node was spared at first', { ...OVERDUE, isSpared: (now) => now < 2_000 }, 2_000],
  [
    "the witness's report arrives during a query",
    { ...OVERDUE, answerMs: 500, isBound: (now) => now > 0 },
    1_500,
  ],
])('the simulated time of the proof if %s', async (_title, given, expected) => {
  const waited = begin(given);
  await waited.go(5_000);
  expect(waited.fencedAt).toBe(expected);
});

it('the wait for a silent node reports its end, and then the evidence', async () => {
  const waited = begin({ silence: [5_000, 5_000], terms: FEEDER });
  const until = waited.clock.wall() + 18_000;
  await waited.go(20_000);
  expect(waited.waits).toEqual([{ at: 0, until, unanswered: false }]);
  expect(waited.reports).toEqual([
    expect.stringMatching(/will be reset/),
    expect.stringMatching(/ 23 s.* 5 s.* 8 s/),
  ]);
});

it.each<[string, Case, number]>([
  ['both members receive them', { isHeard: (_id, now) => now < 16_000 }, 15_500],
  ['a fence command delays the return', { isHeard: () => true, isSettling: (now) => now < 2_000 }, 17_500],
  [
    'a spared node reaches only another member',
    { isHeard: (id) => id === 2, isSpared: (now) => now < 2_000 },
    17_500,
  ],
  ['only another member receives them', { isHeard: (id) => id === 2 }, 15_500],
  ['the coordinator receives them only later', { isHeard: (id, now) => id === 2 || now >= 4_000 }, 19_500],
  ['the node was spared at first', { isHeard: () => true, isSpared: (now) => now < 2_000 }, 17_500],
])('heartbeats are acknowledged for three more deadtimes if %s', async (_title, given, at) => {
  const waited = begin({ silence: [5_000, 5_000], ...given });
  await waited.go(25_000);
  expect(waited.fencedAt).toBeUndefined();
  expect(waited.reports[0]).toMatch(/^node\d still receives/);
  expect(waited.waits).toMatchObject([
    { until: null, unanswered: false },
    { at, unanswered: true },
  ]);
});
