/** How a new view treats a missing node: which proofs stay valid, when the node is held, and which fence begins. */
import { describe, expect, test } from 'vitest';
import { type MergeContext, mergeView } from '#src/cluster/ledger/merge-view.ts';
import { type FenceRecord, newFence, serviceEntry } from '#src/cluster/ledger/records.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ClusterConfig } from '#src/config/model.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord, NodeRecord, NodeStanding } from '#src/membership/types.ts';
import { returnsTo } from '#src/resources/flapping.ts';
import type { LocalState, ServiceEntry } from '#src/resources/service-entry.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import {
  boot,
  epoch,
  incarnation,
  ledgerOf,
  member,
  nodeEntry,
  record,
} from '#test/membership/support/samples.ts';
import { entry, NOW } from '#test/resources/service-samples.ts';
import { clusterConfig, serviceConfig } from '#test/simulator/cluster-config.ts';

const WEB = 'service:web';

/** By default, node 2 of three is missing, and runs the service. */
interface Case extends Partial<MergeContext> {
  readonly startUp?: boolean;
  readonly absent?: readonly number[];
  readonly rebooted?: readonly number[];
  /** The members that have no record of node 2. */
  readonly withoutProof?: readonly number[];
  readonly withoutLedger?: readonly number[];
  /** The stored standing, further fields and last fence of node 2. */
  readonly was?: NodeStanding;
  readonly node?: Partial<NodeRecord>;
  readonly fence?: Partial<FenceRecord>;
  readonly web?: ServiceEntry;
  /** The state of the service on node 1. */
  readonly report?: LocalState;
  readonly otherReport?: LocalState;
  readonly records?: readonly LedgerRecord[];
}

function cluster(nodes: number, { witness = false, selfFencing = [0] } = {}): ClusterConfig {
  const quorum = witness ? { twoNode: false, witness: { host: '192.0.2.1', port: 694, votes: 1 } } : {};
  const config = clusterConfig({ nodes, quorum, services: [{ name: 'idle' }, { name: 'web' }] });
  return {
    ...config,
    nodes: config.nodes.map((one) => (selfFencing.includes(one.id) ? { ...one, fence: [SELF] } : one)),
  };
}

const SELF = { name: 'self', devices: [], self: true } as const;
const FENCE = newFence(2, 1, { asked: false, lookFirst: false, silent: false }, 1);
const PAIR = cluster(2, { witness: true, selfFencing: [1, 2] });
const always = (): boolean => true;

function merge(given: Case): Ledger {
  const { config = cluster(3), absent = [2], was = 'member', startUp = false, report = 'stopped' } = given;
  const ids = config.nodes.map(({ id }) => id);
  const ledger = ledgerOf(
    ...ids.map((id) => record(`node:${id}`, nodeEntry('member', incarnation(id)))),
    record('node:2', { ...nodeEntry(was, incarnation(2)), why: 'stored reason', ...given.node }),
    record('service:idle', entry('disabled')),
    record(WEB, given.web ?? entry('started', { owner: 2 })),
    ...(given.fence ? [record('fence:8-2', { ...FENCE, ...given.fence })] : []),
    ...(given.records ?? []),
  );
  const members = ids
    .filter((id) => !absent.includes(id))
    .map((id) => member(id, incarnation(given.rebooted?.includes(id) ? 10 + id : id)));
  const acceptances = members.map((one) => ({
    member: one,
    known: [],
    ...(given.withoutLedger?.includes(one.id)
      ? { view: undefined, ledger: ledgerOf() }
      : { view: epoch(8), ledger: given.withoutProof?.includes(one.id) ? ledgerOf() : ledger }),
    services: [
      { service: 'service:idle', state: given.otherReport ?? 'stopped', reason: '' },
      { service: WEB, state: one.id === 1 ? report : 'stopped', reason: '' },
    ] as const,
  }));
  return mergeView(
    { epoch: epoch(9), members, acceptances, startUp },
    { ...mergeContext(), ...given, config },
  );
}

/** Only a lost node gets a fence, and only a proof releases its service. */
function expectStanding(_title: string, given: Case, standing: NodeStanding): void {
  const merged = merge(given);
  expect(nodeRecord(merged, 2).standing).toBe(standing);
  expect(merged.has('fence:9-2')).toBe(standing === 'lost' && given.mayFence !== false);
  if (given.web === undefined)
    expect(serviceEntry(merged, WEB)?.owner).toBe(['fenced', 'left'].includes(standing) ? 0 : 2);
}

describe('an old proof', () => {
  const IDLE: Case = { config: PAIR, was: 'fenced', idleFor: 10_000 };
  const FOUR: Case = { ...IDLE, config: cluster(4, { witness: true, selfFencing: [1] }), absent: [2, 4] };
  const FOURTH_LEFT = [record('node:4', nodeEntry('left', incarnation(4)))];

  test.each<[string, Case, NodeStanding]>([
    ['is void if the peer may have had the vote', IDLE, 'lost'],
    ['of a departure is then void too', { ...IDLE, was: 'left' }, 'lost'],
    ['is valid if this node had quorum recently', { ...IDLE, idleFor: 9_999 }, 'fenced'],
    [
      'is valid if the peer would have powered this node off',
      { ...IDLE, config: cluster(2, { witness: true }) },
      'fenced',
    ],
    ['is valid without a witness', { ...IDLE, config: cluster(2, { selfFencing: [1, 2] }) }, 'fenced'],
    ['is void if the other half may have had the vote', FOUR, 'lost'],
    ['is valid for a minority', { ...FOUR, absent: [2] }, 'fenced'],
    ['is void immediately without quorum', { ...IDLE, idleFor: 0, mayFence: false }, 'member'],
    ['of a departure from a pair waits for the witness', { ...IDLE, was: 'left', mayFence: false }, 'left'],
    [
      'of a departure from four nodes does not',
      { ...FOUR, was: 'left', mayFence: false, records: FOURTH_LEFT },
      'member',
    ],
    [
      'is valid if a majority has its ledger',
      { config: cluster(5), was: 'fenced', withoutLedger: [5] },
      'fenced',
    ],
    ['is void otherwise', { config: cluster(5), was: 'fenced', withoutLedger: [4, 5] }, 'lost'],
    ['is void even if only one member has stored it', { ...FOUR, withoutProof: [3] }, 'lost'],
    ['of a departure cannot be refuted', { was: 'left', refuted: always }, 'left'],
  ])('%s', expectStanding);
});

describe('at startup, a departure', () => {
  const LEFT: Case = { startUp: true, was: 'left' };
  const votes = (peer: number) => [
    { node: 1, epoch: epoch(1) },
    { node: 2, epoch: epoch(peer) },
  ];
  const REBOOTED: Case = { ...LEFT, config: PAIR, rebooted: [1], formerHolders: votes(1) };
  const withRole = (role: object): Case => ({ ...REBOOTED, records: [record('witness-role', role)] });
  const POWER = cluster(3).nodes[1]?.fence ?? [];
  function withDrbd(fence: typeof POWER): Case {
    const resources = ['drbd', 'vm'].map((type) => ({
      ...RESOURCE_DEFAULTS,
      type,
      name: 'db',
      id: `${type}:db`,
    }));
    const base = cluster(3);
    const nodes = base.nodes.map((one) => (one.id === 2 ? { ...one, fence } : one));
    return {
      ...LEFT,
      config: { ...base, nodes, services: [...base.services, serviceConfig({ name: 'db', resources })] },
    };
  }

  test.each<[string, Case, NodeStanding]>([
    ['is void under the two-node rule', { ...LEFT, config: cluster(2) }, 'lost'],
    ['is valid if the witness confirms it', { ...LEFT, config: PAIR, formerHolders: votes(1) }, 'left'],
    ['is void after a later vote', { ...LEFT, config: PAIR, formerHolders: votes(2) }, 'lost'],
    ['outlasts a reboot if the witness confirms it', REBOOTED, 'left'],
    ['does not after a later vote', { ...REBOOTED, formerHolders: votes(2) }, 'lost'],
    ['does not with a new witness', { ...REBOOTED, formerHolders: [] }, 'lost'],
    ['does if the node needs a new vote', withRole({ optional: true, lastVote: epoch(1) }), 'left'],
    ['does not if the node may be independent', withRole({ optional: true }), 'lost'],
    ['is valid if one member has kept running', { ...LEFT, rebooted: [1] }, 'left'],
    ['is not if the majority needs a lost ledger', { ...LEFT, rebooted: [1], withoutLedger: [1] }, 'lost'],
    ['is void after a reboot of all members', { ...LEFT, rebooted: [1, 3] }, 'lost'],
    ['is void if DRBD needs a new timeout', withDrbd([SELF]), 'lost'],
    ['is valid if DRBD can use a device', withDrbd([...POWER, SELF]), 'left'],
    ['is valid if the node cannot be fenced', withDrbd([]), 'left'],
  ])('%s', expectStanding);
});

const UNWRITABLE: Case = { isHeldUnwritable: (id) => id === 2 };

describe('a hold', () => {
  const SECOND_LOSS: Case = { config: cluster(5), absent: [2, 4] };
  const STARTING: Case = { ...UNWRITABLE, web: entry('starting', { owner: 2 }) };
  const FIRST: Case = { ...UNWRITABLE, startUp: true };
  const web = entry('started', { owner: 1 });

  test.each<[string, Case, NodeStanding]>([
    ['covers a daemon restart, even after another loss', { ...SECOND_LOSS, held: (id) => id === 2 }, 'held'],
    ['does not undo a loss', { was: 'lost', held: always }, 'lost'],
    ['covers a node that cannot write', UNWRITABLE, 'held'],
    ['of such a node ends with another loss', { ...UNWRITABLE, ...SECOND_LOSS }, 'lost'],
    ['does not begin during its operation', STARTING, 'lost'],
    ['continues during its operation', { ...STARTING, was: 'held' }, 'held'],
    [
      "begins during another node's operation",
      { ...UNWRITABLE, web: entry('starting', { owner: 1 }) },
      'held',
    ],
    ['at startup does not cover a daemon restart', { startUp: true, held: always }, 'lost'],
    ['at startup covers a node that cannot write', FIRST, 'held'],
    ['at startup continues if all services run', { ...FIRST, was: 'held', web, report: 'running' }, 'held'],
    ['at startup begins even if a service has stopped', { ...FIRST, web }, 'held'],
    ['at startup ends with another loss', { ...FIRST, ...SECOND_LOSS }, 'lost'],
    ['at startup does not cover a fenced node', { ...FIRST, was: 'fenced' }, 'lost'],
  ])('%s', expectStanding);
});

test.each(['lost', 'held', 'member'] as const)(
  'a first view without quorum does not change a node recorded as %s',
  (was) => {
    expect(nodeRecord(merge({ was, startUp: true, mayFence: false }), 2)).toMatchObject({
      standing: was,
      since: 0,
    });
  },
);

const REFUTED: Case = { was: 'fenced', refuted: always };
const BEFORE = { since: 0, why: 'stored reason', epoch: 1 };
const predecessors = [incarnation(20)];

test.each<[string, Case, why: string, Partial<NodeRecord>]>([
  ['is silent', { node: { predecessors } }, 'stopped responding', { predecessors }],
  ['is excluded', { missing: () => 'wrong key' }, 'wrong key', {}],
  ['was lost before', { was: 'lost' }, 'stored reason', { since: 0 }],
  ['restarts its daemon', { held: always }, 'restarting', { standing: 'held' }],
  ['has exceeded that hold', { was: 'held' }, 'did not restart', {}],
  ['cannot write', UNWRITABLE, 'cannot write', { standing: 'held', unwritable: true }],
  ['is silent after that', { was: 'held', node: { unwritable: true } }, 'stopped responding', {}],
  ['has outlived its fence', REFUTED, 'kept running', {}],
  ['has outlived its watchdog', { ...REFUTED, node: { byTime: true } }, 'watchdog', {}],
  [
    'was fenced before the startup',
    { config: PAIR, idleFor: 10_000, was: 'fenced', startUp: true },
    'did not join at startup',
    { before: { ...BEFORE, standing: 'fenced' } },
  ],
  [
    'has booted since then',
    { was: 'fenced', startUp: true, heard: () => incarnation(12) },
    'did not join at startup',
    { incarnation: incarnation(12) },
  ],
  ['may have had the vote since it left', { config: PAIR, idleFor: 10_000, was: 'left' }, 'vote', {}],
  ['had no proof that could be void', { config: PAIR, idleFor: 10_000 }, 'stopped responding', {}],
  [
    'rejoins',
    { was: 'lost', absent: [] },
    'joined',
    { standing: 'member', before: { ...BEFORE, standing: 'lost' } },
  ],
  [
    'rejoins after a false proof',
    { ...REFUTED, absent: [] },
    'joined',
    { standing: 'member', before: { ...BEFORE, standing: 'fenced' } },
  ],
  [
    'has rebooted',
    { absent: [], rebooted: [2] },
    'joined',
    { standing: 'member', incarnation: incarnation(12), predecessors: [incarnation(2)] },
  ],
])('the record of a node that %s', (_, given, why, fields) => {
  expect(nodeRecord(merge(given), 2)).toEqual({
    standing: 'lost',
    incarnation: incarnation(2),
    since: NOW,
    why: expect.stringContaining(why),
    ...fields,
  });
});

describe('the new fence', () => {
  const NEW = { ...FENCE, began: NOW, resumed: false, silent: false, why: expect.stringMatching(/\w/) };
  const DONE = { state: 'fenced', method: 'power', ended: 2 } as const;
  const DRILL = { asked: true, wish: 'reboot', drill: true } as const;
  const INHERITED = {
    ...DRILL,
    silence: { link0: 7 },
    mayBeBooting: true,
    staysOff: true,
    silent: true,
  } as const;
  const BLACKOUT: Case = { startUp: true, rebooted: [1, 3] };
  const fencing = { ...cluster(3).fencing, postJoinDelay: 5_000 };
  const booting = new Set([2]);

  test.each<[string, Case, Partial<FenceRecord>]>([
    ['records the silence', { silence: () => ({ link0: 5 }) }, { silent: true, silence: { link0: 5 } }],
    ["records DRBD's request", { whyFenced: () => ({ text: 'DRBD', wish: undefined }) }, { why: 'DRBD' }],
    ['records a drill', { whyFenced: () => ({ text: 'drill', ...DRILL }) }, DRILL],
    ['inherits from an open fence', { was: 'lost', fence: INHERITED }, { ...INHERITED, resumed: true }],
    [
      'inherits a known cause',
      { was: 'lost', fence: { silent: false } },
      { resumed: true, why: 'stored reason' },
    ],
    [
      'inherits nothing from an earlier loss',
      { fence: { ...INHERITED, silent: false, refuted: true } },
      { silent: true },
    ],
    ['records a false proof', REFUTED, { refuted: true }],
    [
      'trusts no reading after a false proof',
      { ...REFUTED, startUp: true, rebooted: [1] },
      { refuted: true },
    ],
    ['inherits a false proof', { was: 'lost', fence: { refuted: true } }, { refuted: true, resumed: true }],
    [
      'does not inherit it after all members have rebooted',
      { was: 'lost', fence: { refuted: true }, rebooted: [1, 3] },
      { resumed: true },
    ],
    ['allows for a boot after a blackout', BLACKOUT, { lookFirst: true, mayBeBooting: true }],
    ['does not if a member kept running', { ...BLACKOUT, rebooted: [1] }, { lookFirst: true }],
    [
      'does not with post_join_delay',
      { ...BLACKOUT, config: { ...cluster(3), fencing } },
      { lookFirst: true },
    ],
    [
      'powers the node on if any member may',
      { startUp: true, records: [record('node:1', nodeEntry('left'))] },
      { lookFirst: true },
    ],
    ['leaves an unused node off', { ...BLACKOUT, was: 'never' }, { lookFirst: true, staysOff: true }],
    ['allows for a boot after a power-on', { booting }, { silent: true, mayBeBooting: true }],
    [
      'does so for a fenced node at startup',
      { booting, startUp: true, was: 'fenced', fence: DONE },
      { lookFirst: true, mayBeBooting: true },
    ],
  ])('%s', (_, given, fields) => {
    expect(merge(given).get('fence:9-2')?.value).toEqual({ ...NEW, boot: boot(2), ...fields });
  });

  const OUTDATED: Case = { was: 'fenced', fence: DONE, outdatedProofs: new Map([[2, 0]]), booting };

  test.each<[string, Case, boolean]>([
    ['DRBD needs a newer proof', OUTDATED, false],
    ['a repetition is unfinished', { was: 'fenced', fence: { repeats: 0 } }, true],
  ])('is a repetition if %s', (_, given, resumed) => {
    const merged = merge(given);
    expect(merged.get('fence:9-2')?.value).toEqual({ ...NEW, lookFirst: true, repeats: 0, resumed });
    expect(nodeRecord(merged, 2).standing).toBe('fenced');
  });

  test.each<[string, Case]>([
    ['the proof is newer', { node: { since: 5 } }],
    ['the node has left', { was: 'left' }],
    ['the node has rejoined', { absent: [] }],
    ['there is no quorum', { mayFence: false }],
    ['the proof was false', REFUTED],
    [
      'an operator has just confirmed the node down',
      { startUp: true, confirmedDown: new Map([[2, 'confirmed']]) },
    ],
  ])('is no repetition if %s', (_, given) => {
    expect(merge({ ...OUTDATED, ...given }).get('fence:9-2')?.value ?? {}).not.toHaveProperty('repeats');
  });
});

describe('the previous fence', () => {
  const SURVIVED: Case = { was: 'fenced', absent: [], fence: { state: 'fenced', boot: boot(2) } };
  const OPEN: Case = { was: 'lost', absent: [], fence: { boot: boot(2) } };
  const CANCELED = { state: 'called-off', ended: NOW, evidence: expect.any(String) } as const;

  test.each<[string, Case, Partial<FenceRecord>]>([
    ['records the view in which its survivor rejoins', SURVIVED, { rejoinedWith: [1, 2, 3] }],
    [
      'records only the first such view',
      { ...SURVIVED, fence: { ...SURVIVED.fence, rejoinedWith: [1, 2] } },
      {},
    ],
    ['records no view without quorum', { ...SURVIVED, mayFence: false }, {}],
    ['records no view after a reboot', { ...SURVIVED, rebooted: [2] }, {}],
    ['is canceled by a return', OPEN, CANCELED],
    ['is canceled by a reboot', { ...OPEN, rebooted: [2] }, { ...CANCELED, booted: true }],
    ['stays open without quorum', { ...OPEN, absent: [2], mayFence: false }, {}],
  ])('%s', (_, given, fields) => {
    expect(merge(given).get('fence:8-2')?.value).toEqual({ ...FENCE, ...given.fence, ...fields });
  });
});

test.each<[string, Case, frozen: boolean, staysFailed: boolean]>([
  ['its owner has not rebooted', { rebooted: [3] }, false, true],
  [
    'the record of its owner is invalid',
    { records: [record('node:1', { ...nodeEntry('member'), incarnation: 1 })] },
    false,
    true,
  ],
  ['its owner has rebooted', { rebooted: [1], report: 'may-run' }, false, false],
  ['it is frozen and may run after the reboot', { rebooted: [1], report: 'may-run' }, true, true],
  ['it is frozen and stopped after the reboot', { rebooted: [1] }, true, false],
])('whether a service stays failed if %s', (_, given, frozen, staysFailed) => {
  const merged = merge({ ...given, web: entry('failed', { owner: 1, frozen }) });
  expect(serviceEntry(merged, WEB)?.state === 'failed').toBe(staysFailed);
});

test.each([
  ['continues with all nodes', [], 3],
  ['is canceled if a missing node may have waited for its timeout', [2], 0],
  ['is canceled without its node', [3], 0],
])('a restart in place on a node that fences itself %s', (_, absent, node) => {
  const unsteady = { since: NOW, count: 2, here: 2, total: 2, node: 3, last: NOW, next: NOW, why: 'died' };
  const web = entry('recovering', { owner: 0, target: 3, unsteady });
  expect(
    returnsTo(serviceEntry(merge({ config: cluster(3, { selfFencing: [3] }), absent, web }), WEB) ?? web),
  ).toBe(node);
});

test('the old proof about a node that rejoins does not release its failed service', () => {
  const records = [record('node:1', nodeEntry('left'))];
  const merged = merge({ records, web: entry('failed', { owner: 1 }), report: 'may-run' });
  expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'failed', owner: 1 });
});
