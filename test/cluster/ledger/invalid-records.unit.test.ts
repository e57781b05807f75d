/** What each kind of ledger record means when it is invalid. */
import { execFileSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { type Copies, choose, observe, whyOvertaken, whyStale } from '#src/cluster/drbd/copy-rules.ts';
import { lastFenceInBoot, lastPossibleFence } from '#src/cluster/fencing/false-fence.ts';
import { whyDisksOutdated } from '#src/cluster/guests/start-check.ts';
import { configRecord, withHighestConfig } from '#src/cluster/ledger/config-record.ts';
import { directive } from '#src/cluster/ledger/directive-records.ts';
import { copyRecordOf } from '#src/cluster/ledger/drbd-records.ts';
import { handlingOf, withRepairs } from '#src/cluster/ledger/invalid-records.ts';
import { mergeWithDirectives } from '#src/cluster/ledger/merge-directives.ts';
import { rollingReboot } from '#src/cluster/ledger/planned-reboot-records.ts';
import { rebootNow } from '#src/cluster/ledger/reboot-records.ts';
import { lastFenceFacts, newFence, serviceEntry } from '#src/cluster/ledger/records.ts';
import { lastShutdown } from '#src/cluster/ledger/shutdown-record.ts';
import { countedOn } from '#src/cluster/ledger/watchdog-terms.ts';
import {
  isIndependent,
  isWaivable,
  mayRunIndependently,
  unopposedBoots,
} from '#src/cluster/ledger/witness-role.ts';
import type { Acceptance } from '#src/membership/agreement.ts';
import { toLedger } from '#src/membership/ledger.ts';
import { decode } from '#src/membership/ledger-store.ts';
import { findLost } from '#src/membership/lost.ts';
import type { Ledger } from '#src/membership/types.ts';
import { invalidRecordWarnings } from '#src/reporting/status/invalid-records.ts';
import { UNTOUCHED, wantsStart } from '#src/resources/rules/service-record.ts';
import { withRecordCheck } from '#test/simulator/rules/record-invariants.ts';

const inspectRecord = ({ key, value }: { key: string; value: unknown }) =>
  handlingOf(key)?.kind.inspect(value);

const SELF = { id: 1, incarnation: { boot: 'a', count: 1 } };
const PEER = { id: 2, incarnation: { boot: 'b', count: 1 } };
const EPOCH = { number: 7, proposer: 1, incarnation: SELF.incarnation };
const FENCE = {
  ...newFence(2, 1, { asked: false, lookFirst: false, boot: 'b' }, 0),
  state: 'fenced',
  method: 'ipmi',
};
const VALID = {
  'node:2': { standing: 'fenced', incarnation: PEER.incarnation, since: 1, why: '' },
  'fence:7-2': FENCE,
  'vm:web': { ...UNTOUCHED, state: 'stopped', since: 1, why: '' },
  'witness-role': { optional: true, agreed: true, waivable: true, lastVote: EPOCH, confirmedIn: ['a'] },
  'watchdog:2': {
    boot: 'b',
    armed: true,
    patience: 1,
    timeout: 1,
    strict: true,
    tested: { target: { boot: 'a', count: 1 }, identity: 'chip', passed: true, survived: 1 },
  },
  'drbd:1': { r0: { boot: 'a', verified: true } },
  'drbd:2': { r0: { boot: 'b', verified: true } },
  lock: { on: false, who: '', since: 1 },
  'reboot:1': { on: true, who: '', since: 1, reboot: { target: SELF.incarnation, patience: 1, told: EPOCH } },
  shutdown: { phase: 'stopping', members: [SELF], poweroff: true, who: '', since: 1 },
  'rolling-reboot': { state: 'running', nodes: [], begun: 0, services: [], timeout: 1 },
  config: { version: 2, digest: 'd', at: 1, by: '', why: '', changing: [] },
};

function ledgerWith(values: object, version = 0): Ledger {
  return toLedger(
    Object.entries({ ...VALID, ...values }).map(([key, value]) => ({
      key,
      value,
      stamp: { epoch: EPOCH, version },
    })),
  );
}

function copiesIn(ledger: Ledger): Copies {
  const copy = (id: number) => ({
    node: `n${id}`,
    record: copyRecordOf(ledger, id, 'r0'),
    memberBoot: undefined,
  });
  return { resource: 'r0', boot: 'a', own: copy(1), peers: [copy(2)] };
}

const accepting = (ledger: Ledger): Acceptance => ({
  member: SELF,
  view: EPOCH,
  known: [],
  services: [],
  ledger,
});

interface Row {
  readonly key: keyof typeof VALID;
  readonly permits: (ledger: Ledger) => boolean;
  /** Each field is tried separately. */
  readonly invalid: object;
  readonly harmless?: object;
}

describe.each<Row>([
  {
    key: 'node:2',
    permits: (ledger) => findLost({ known: [], members: [SELF], ledger, startUp: undefined }).length === 0,
    invalid: {
      standing: 'asleep',
      incarnation: null,
      predecessors: [null],
      since: '1',
      byTime: 'yes',
      before: 1,
    },
    harmless: { why: 1 },
  },
  {
    key: 'fence:7-2',
    permits: (ledger) => lastFenceFacts(ledger, 2)?.record.state === 'fenced',
    invalid: {
      node: '2',
      state: 'done',
      method: undefined,
      boot: 1,
      restore: 'on',
      rejoinedWith: 1,
      refuted: 1,
    },
    harmless: { evidence: 1, silence: null, offMs: 'slow', lastError: null, device: [] },
  },
  {
    key: 'vm:web',
    permits: (ledger) =>
      [serviceEntry(ledger, 'vm:web')].some((entry) => entry === undefined || wantsStart(entry)),
    invalid: {
      state: 'asleep',
      owner: undefined,
      migration: null,
      frozen: 'yes',
      held: 1,
      after: 1,
      failedOn: [null],
    },
    harmless: { why: 1, notTo: [null], choice: {}, told: null },
  },
  {
    key: 'witness-role',
    permits: (ledger) =>
      countedOn(ledger, 2) !== undefined || isWaivable(ledger) || unopposedBoots(ledger, 'a').length > 0,
    invalid: { optional: 'yes', waivable: 1, independent: 'ab', lastVote: { number: 7 }, confirmedIn: 'ab' },
    harmless: { unplugged: 'n2' },
  },
  {
    key: 'watchdog:2',
    permits: (ledger) => countedOn(ledger, 2) !== undefined,
    invalid: { timeout: -1, patience: null, strict: 'no', tested: 1 },
    harmless: {},
  },
  {
    key: 'drbd:1',
    permits: (ledger) => whyStale(copiesIn(ledger)) === undefined,
    invalid: { r0: { boot: 'a', verified: true, needsComparison: 0 } },
  },
  { key: 'drbd:2', permits: (ledger) => whyStale(copiesIn(ledger)) === undefined, invalid: { r0: null } },
  {
    key: 'lock',
    permits: (ledger) => directive(ledger, 'lock') === undefined,
    invalid: { on: 'yes' },
    harmless: { who: 1, since: null },
  },
  {
    key: 'reboot:1',
    permits: (ledger) => rebootNow(ledger, SELF, EPOCH) !== undefined,
    invalid: { on: 1, reboot: { ...VALID['reboot:1'].reboot, drill: 'yes' } },
    harmless: { who: 1 },
  },
  {
    key: 'shutdown',
    permits: (ledger) => lastShutdown(ledger) !== undefined,
    invalid: { members: [{}], poweroff: 'no', within: null },
    harmless: { who: 1 },
  },
  {
    key: 'rolling-reboot',
    permits: (ledger) => rollingReboot(ledger) !== undefined,
    invalid: { nodes: [1], services: null },
    harmless: { who: 1 },
  },
  {
    key: 'config',
    permits: (ledger) => configRecord(ledger) !== undefined,
    invalid: { version: '2', digest: undefined, changing: [{}] },
    harmless: { by: 1, changing: undefined },
  },
])('$key', ({ key, permits, invalid, harmless }) => {
  const variants = (fields: object) =>
    Object.entries(fields).map(([field, value]) => [field, { ...VALID[key], [field]: value }] as const);
  // The earlier fence must not take the place of an invalid one.
  const holding = (value: unknown): Ledger => ledgerWith({ 'fence:6-2': FENCE, [key]: value });
  const future = key.startsWith('drbd:')
    ? { r0: { boot: 'a', verified: true, color: 'red' } }
    : { color: 'red' };

  test.each<readonly [string, unknown]>([...variants(invalid), ['text', 'x'], ['array', []], ['number', 0]])(
    'is reported and permits nothing: %s',
    (_, value) => {
      expect(permits(holding(value))).toBe(false);
      expect(invalidRecordWarnings(holding(value))).toMatchObject([
        { code: 'ledger.record-invalid', text: expect.stringContaining(key) },
      ]);
    },
  );

  test.each(variants({ ...harmless, ...future }))('stays valid: %s', (_, value) => {
    expect(permits(holding(value))).toBe(true);
    expect(invalidRecordWarnings(holding(value))).toEqual([]);
    expect(inspectRecord({ key, value })).toBe(inspectRecord({ key, value }));
  });
});

test('an invalid fence may have succeeded, until its target has rebooted', () => {
  const ledger = ledgerWith({ 'fence:7-2': 'x' });
  expect([lastFenceInBoot(ledger, 2, 'b'), lastPossibleFence(ledger, 2, 'b')]).toEqual([undefined, '7-2']);
  const warnings = (boot: string) =>
    invalidRecordWarnings(
      withRepairs({ ledger, configured: [1, 2], members: [{ id: 2, incarnation: { boot, count: 2 } }] }),
    ).length;
  expect([warnings('b'), warnings('c')]).toEqual([1, 0]);
});

test.each(['node:2', 'node:9', 'fence:7-9', 'reboot:1', 'shutdown', 'rolling-reboot', 'let-in:2'])(
  'a new view repairs %s',
  (key) => {
    const ledger = withRepairs({ ledger: ledgerWith({ [key]: 'x' }), configured: [1, 2], members: [SELF] });
    expect(invalidRecordWarnings(ledger)).toEqual([]);
    expect(findLost({ known: [], members: [SELF], ledger, startUp: undefined })).toEqual(
      key === 'node:2' ? [2] : [],
    );
  },
);

test('with an invalid witness role, a survivor keeps its quorum, and its peer may be independent', () => {
  const ledger = ledgerWith({
    'witness-role': { independent: ['a'], lastVote: 1 },
    'node:2': { standing: 'lost' },
  });
  expect([isIndependent(ledger, 'a'), isIndependent(ledger, 'b'), mayRunIndependently(ledger, 2)]).toEqual([
    true,
    false,
    true,
  ]);
});

test("a peer's invalid DRBD record suspends no Primary, and an operator's choice overrides only that record", () => {
  const copies = copiesIn(ledgerWith({ 'drbd:2': 'x' }));
  expect(whyOvertaken(copies, false)).toBeUndefined();
  const chosen = { 'drbd:2': 'x', 'drbd:1': { r0: choose(copies, 'root', 5) } };
  expect(whyStale(copiesIn(ledgerWith(chosen)))).toBeUndefined();
  expect(whyStale(copiesIn(ledgerWith(chosen, 1)))).toBeDefined();
});

test.each([
  [{ on: true }, 'x', true],
  [{ on: false }, { said: null }, false],
  ['x', { said: { here: 1 } }, true],
  ['x', { lifted: { here: 1 } }, false],
  ['x', 'x', true],
])('the standby %j with the counters %j is active in a new view: %s', (standby, counts, isActive) => {
  const acceptances = [accepting(ledgerWith({ 'standby:1': standby, 'words:standby:1': counts }))];
  expect(directive(mergeWithDirectives({ acceptances, epoch: EPOCH }, [1]), 'standby:1') !== undefined).toBe(
    isActive,
  );
});

test.each([
  ['disabled', 'x', { lifted: { here: 1 } }, 'started'],
  ['disabled', { said: { here: 1 }, by: 1 }, { lifted: { here: 1 } }, 'started'],
  ['disabled', { said: { here: 1 } }, { said: null, lifted: { here: 1 } }, 'started'],
  ['disabled', 'x', {}, 'stopping'],
  ['disabled', { said: null, lifted: { here: 1 } }, { lifted: { here: 1 } }, 'stopping'],
  ['disabled', { said: { here: 2 }, by: 1 }, { lifted: { here: 1 } }, 'stopping'],
  ['disabled', { said: { here: 1 } }, 'x', 'stopping'],
  ['stopped', 'x', {}, 'started'],
])(
  'a node returns with a %s guest and the counters %j, its peer has %j: %s',
  (state, older, newer, result) => {
    const side = (entry: object, counts: unknown, version: number) =>
      accepting(
        ledgerWith({ 'vm:web': { ...VALID['vm:web'], ...entry }, 'words:disabled:vm:web': counts }, version),
      );
    const acceptances = [side({ state }, older, 0), side({ state: 'started', owner: 1 }, newer, 1)];
    expect(serviceEntry(mergeWithDirectives({ acceptances, epoch: EPOCH }, [1]), 'vm:web')?.state).toBe(
      result,
    );
  },
);

test.each([
  ['x', false],
  [{ r0: { boot: 'a', verified: false, needsComparison: true, diverged: { since: 1 } } }, true],
])('the record %j proves that a copy is ahead of a diskless peer: %s', (stored, isCurrent) => {
  const found = copiesIn(ledgerWith({ 'drbd:1': stored }));
  const copies = { ...found, peers: found.peers.map((peer) => ({ ...peer, memberBoot: 'b' })) };
  const state = {
    upToDate: true,
    inconsistent: false,
    writable: false,
    connected: true,
    synchronized: false,
    peers: 1,
  };
  const record = observe(copies, { ...state, disklessPeer: 'Secondary' }, 5);
  expect(whyStale({ ...copies, own: { ...copies.own, record } }) === undefined).toBe(isCurrent);
});

test('a directive from another partition does not turn an invalid service record into a valid one', () => {
  const acceptances = [
    accepting(ledgerWith({ 'vm:web': 'x', 'words:disabled:vm:web': { said: { there: 1 } } })),
  ];
  expect(mergeWithDirectives({ acceptances, epoch: EPOCH }, [1]).get('vm:web')?.value).toBe('x');
});

test.each([
  [0, undefined],
  [1, 2],
  [2, 2],
])('only a configuration that is not older replaces an invalid one: stamp %i', (stamp, version) => {
  const ledgers = [ledgerWith({}, stamp), ledgerWith({ config: 'x' }, 1)];
  expect(configRecord(withHighestConfig(new Map(), ledgers.map(accepting)))?.version).toBe(version);
});

test.each(['guest:web', 'guest-firmware:web', 'guest-passwords:web', 'guest-usage:web', 'guest-held:web'])(
  'an invalid %s prevents the start',
  async (key) => {
    const commands = { run: () => Promise.reject(new Error('unexpected command')) };
    expect(
      await whyDisksOutdated({
        guest: 'web',
        disks: [],
        ledger: ledgerWith({ [key]: {} }),
        commands,
        timeout: 1,
      }),
    ).toContain(key);
  },
);

test.each(globSync('test/released/state-*.tar.gz'))('all records in %s are valid', (archive) => {
  const { records = [] } = decode(execFileSync('tar', ['-xzOf', archive, './var/lib/picket/ledger'])) ?? {};
  const readings = records.flatMap((record) => inspectRecord(record) ?? []);
  expect(readings.length).toBeGreaterThan(4);
  expect(readings.filter(({ invalid, ignored }) => (invalid ?? ignored) !== undefined)).toEqual([]);
});

test.each([
  [{ on: 1 }, 1],
  [{ on: true, who: 1 }, 1],
  [{ on: true }, 0],
])('the simulator reports the write of %j %i times', async (lock, count) => {
  const state = {
    promised: EPOCH,
    known: [],
    view: undefined,
    version: 0,
    records: [...ledgerWith({ lock }).values()],
  };
  const reports: string[] = [];
  const store = { load: async () => ({ state, problem: undefined }), save: async () => {} };
  await withRecordCheck(store, SELF.incarnation, (one) => void reports.push(one)).save(state);
  expect(reports).toHaveLength(count);
});
