/** Merging the ledger of a new view: reports win, operator directives survive, and missing nodes are lost. */
import { describe, expect, test } from 'vitest';
import { isIdle } from '#src/cluster/ledger/idle-nodes.ts';
import { findDoubts, type MergeContext, mergeView } from '#src/cluster/ledger/merge-view.ts';
import { type FenceRecord, fenceRecords, newFence, serviceEntry } from '#src/cluster/ledger/records.ts';
import { countedOn, WATCHDOG } from '#src/cluster/ledger/watchdog-terms.ts';
import type { Acceptance, MergeInput } from '#src/membership/agreement.ts';
import { nodeRecord } from '#src/membership/ledger.ts';
import type { Ledger, LedgerRecord } from '#src/membership/types.ts';
import { returnsTo } from '#src/resources/flapping.ts';
import type { LocalState, ServiceEntry } from '#src/resources/service-entry.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';
import { entry, NOW } from '#test/resources/service-samples.ts';

const WEB = 'service:web';
const CONTEXT = mergeContext([{ name: 'web' }]);

/** The acceptance of node `id`: its ledger and the local state of the service. */
function acceptance(id: number, state: LocalState | undefined, ledger: Ledger = ledgerOf()): Acceptance {
  const services = state === undefined ? [] : [{ service: WEB, state, reason: '' }];
  return { member: member(id), known: [], view: epoch(8), ledger, services };
}

function merge(
  acceptances: readonly Acceptance[],
  options: { startUp?: boolean; context?: Partial<MergeContext> } = {},
): Ledger {
  const members = acceptances.map((one) => one.member);
  const input: MergeInput = { epoch: epoch(9), members, acceptances, startUp: options.startUp === true };
  return mergeView(input, { ...CONTEXT, ...options.context });
}

const TO_2 = { to: 2, by: 'operator', since: 1, why: 'operator: migrate' } as const;
const between = entry('migrating', { owner: 1, migration: TO_2 });

const web = (value: ServiceEntry, version = 0): LedgerRecord => record(WEB, value, { version });
const known = (...ids: readonly number[]) =>
  ids.map((id) => record(`node:${id}`, nodeEntry('member', incarnation(id))));

describe('a node that was fenced', () => {
  const onNode3 = record(WEB, entry('started', { owner: 3 }), { epoch: epoch(8, 1) });
  const alone = record(WEB, entry('recovering', { owner: 2 }), { epoch: epoch(8, 2) });
  const node = (standing: 'member' | 'fenced', id: number, count = 1) =>
    record(`node:${id}`, nodeEntry(standing, incarnation(id, count)));
  const owner = (first: readonly LedgerRecord[], second: readonly LedgerRecord[]) => {
    const sides = [
      acceptance(1, 'stopped', ledgerOf(...first)),
      acceptance(2, 'may-run', ledgerOf(...second)),
    ];
    return serviceEntry(merge([...sides, acceptance(4, undefined)]), WEB)?.owner;
  };

  test('does not override the other nodes with what it recorded alone, regardless of its stamp', () => {
    expect(owner([node('fenced', 2), onNode3], [node('member', 2), alone])).toBe(3);
  });

  test('contributes records that the other nodes lack', () => {
    expect(owner([node('fenced', 2)], [node('member', 2), alone])).toBe(2);
  });

  test('is merged by its stamps if it has been a member since', () => {
    expect(owner([node('fenced', 2), onNode3], [node('member', 2, 2), alone])).toBe(2);
  });

  test('is merged by its stamps if it also records the other node as fenced', () => {
    const both = [node('member', 2), node('fenced', 1), alone];
    expect(owner([node('fenced', 2), node('member', 1), onNode3], both)).toBe(2);
  });
});

test.each([
  ['its node is still in the same boot', incarnation(1, 1), 1],
  [
    'its node has rebooted since, and may have been fenced by a node that took the service over',
    incarnation(7, 2),
    0,
  ],
])('a service waits to be restarted in place while %s', (_, now, expected) => {
  const series = { since: NOW, count: 2, here: 2, total: 2, node: 1, last: NOW, next: NOW, why: 'died' };
  const waits = entry('recovering', { owner: 0, target: 1, unsteady: series });
  const ledger = ledgerOf(record('node:1', nodeEntry('member', incarnation(1, 1))), web(waits));
  const alone = { ...acceptance(1, 'stopped', ledger), member: member(1, now) };
  const merged = serviceEntry(merge([alone], { startUp: true }), WEB);
  expect(merged?.state).toBe('recovering');
  expect(returnsTo(merged as ServiceEntry)).toBe(expected);
});

describe('what a member reports', () => {
  const cases: readonly (readonly [
    string,
    ServiceEntry,
    readonly (readonly [number, LocalState])[],
    Partial<ServiceEntry>,
  ])[] = [
    [
      'running there: it stays',
      entry('started', { owner: 2 }),
      [[2, 'running']],
      { state: 'started', owner: 2 },
    ],
    [
      'stopped: it waits for a node',
      entry('started', { owner: 2 }),
      [[2, 'stopped']],
      { state: 'stopped', owner: 0, lastOwner: 2 },
    ],
    [
      'may be running: it is probed first',
      entry('started', { owner: 2 }),
      [[2, 'may-run']],
      { state: 'checking', owner: 2 },
    ],
    [
      'found running without a start command',
      entry('stopped'),
      [[2, 'running']],
      { state: 'started', owner: 2 },
    ],
    [
      'running elsewhere: error',
      entry('started', { owner: 1 }),
      [
        [1, 'running'],
        [2, 'running'],
      ],
      { state: 'error' },
    ],
    [
      'running on another node while its owner may be running it: error',
      entry('started', { owner: 1 }),
      [
        [1, 'may-run'],
        [2, 'running'],
      ],
      { state: 'error' },
    ],
    [
      'running elsewhere, not on its owner: it is there',
      entry('started', { owner: 1 }),
      [
        [1, 'stopped'],
        [2, 'running'],
      ],
      { state: 'started', owner: 2 },
    ],
    [
      'disabled, yet running: it is being stopped',
      entry('disabled'),
      [[2, 'running']],
      { state: 'stopping', owner: 2, after: 'disable' },
    ],
    [
      'start not executed: it waits for a node',
      entry('starting', { owner: 2 }),
      [[2, 'stopped']],
      { state: 'stopped', owner: 0 },
    ],
    ['start executed', entry('starting', { owner: 2 }), [[2, 'running']], { state: 'started', owner: 2 }],
    [
      'migrating, both nodes in doubt: they are probed later',
      between,
      [
        [1, 'may-run'],
        [2, 'may-run'],
      ],
      { state: 'migrating', owner: 1, migration: TO_2 },
    ],
    [
      'migrating, each node reported running it at some time: they are probed later',
      between,
      [
        [1, 'running'],
        [2, 'running'],
      ],
      { state: 'migrating', owner: 1, migration: TO_2 },
    ],
    [
      'migrating, and the first node has rebooted: the other is probed',
      between,
      [
        [1, 'stopped'],
        [2, 'may-run'],
      ],
      { state: 'checking', owner: 2 },
    ],
    [
      'migrating, and both nodes have rebooted: it waits for a node',
      between,
      [
        [1, 'stopped'],
        [2, 'stopped'],
      ],
      { state: 'stopped', owner: 0 },
    ],
    [
      'stopped for a restart: it is placed again',
      entry('stopping', { owner: 2, after: 'restart' }),
      [[2, 'stopped']],
      { state: 'stopped', owner: 0 },
    ],
    [
      'failed there, its stop too: it stays failed',
      entry('failed', { owner: 2 }),
      [[2, 'may-run']],
      { state: 'failed', owner: 2 },
    ],
  ];
  test.each(cases)('%s', (_, before, reports, after) => {
    const ledger = ledgerOf(web(before), ...known(1, 2));
    const states = new Map(reports);
    const merged = merge([1, 2].map((id) => acceptance(id, states.get(id) ?? 'stopped', ledger)));
    expect(serviceEntry(merged, WEB)).toMatchObject(after);
  });

  test('an owner that does not report on the service proves nothing', () => {
    const ledger = ledgerOf(web(entry('started', { owner: 2 })), ...known(1, 2));
    const merged = merge([acceptance(1, 'stopped', ledger), acceptance(2, undefined, ledger)]);
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'checking', owner: 2 });
  });

  test('a node other than the owner that may be running it is in doubt', () => {
    const ledger = ledgerOf(web(entry('started', { owner: 1 })), ...known(1, 2));
    const acceptances = [acceptance(1, 'running', ledger), acceptance(2, 'may-run', ledger)];
    expect(findDoubts(acceptances, merge(acceptances))).toEqual([{ service: WEB, node: 2 }]);
  });

  test('the target of a migration may be running it, and it is not stopped there', () => {
    const ledger = ledgerOf(web(between), ...known(1, 2));
    const acceptances = [acceptance(1, 'may-run', ledger), acceptance(2, 'may-run', ledger)];
    expect(findDoubts(acceptances, merge(acceptances))).toEqual([]);
  });
});

describe('a node that is missing', () => {
  const owned = ledgerOf(web(entry('started', { owner: 3 })), ...known(1, 2, 3));
  const both = (ledger: Ledger): Acceptance[] => [
    acceptance(1, 'stopped', ledger),
    acceptance(2, 'stopped', ledger),
  ];

  test('is lost, gets a fence record, and keeps its services', () => {
    const merged = merge(both(owned));
    expect(nodeRecord(merged, 3)).toMatchObject({ standing: 'lost', incarnation: incarnation(3) });
    expect(fenceRecords(merged).map(({ record: one }) => one)).toMatchObject([
      { node: 3, by: 1, state: 'running', asked: false },
    ]);
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'started', owner: 3 });
  });

  test.each([
    ['an operator', 'off'],
    ['DRBD', undefined],
  ] as const)('after %s requested its fence is marked as requested only for an operator', (_who, wish) => {
    const merged = merge(both(owned), { context: { whyFenced: () => ({ text: 'asked', wish }) } });
    expect(nodeRecord(merged, 3).why).toBe('asked');
    expect(fenceRecords(merged).map(({ record: one }) => [one.asked, one.wish])).toEqual([
      [wish !== undefined, wish],
    ]);
  });

  test.each([true, false])('keeps its requester when the fence continues (an operator: %s)', (asked) => {
    const fence = newFence(3, 1, { asked, lookFirst: false }, NOW);
    const lost = ledgerOf(...known(1, 2), record('node:3', nodeEntry('lost')), record('fence:8-3', fence));
    const fences = fenceRecords(merge(both(lost))).map(({ record: one }) => [one.state, one.asked]);
    expect(fences).toEqual([
      ['called-off', asked],
      ['running', asked],
    ]);
  });

  test('is not recorded as lost by a view that may not fence', () => {
    expect(nodeRecord(merge(both(owned), { context: { mayFence: false } }), 3).standing).toBe('member');
  });

  test.each(['fenced', 'left'] as const)('and %s releases its service', (standing) => {
    const ledger = ledgerOf(
      web(entry('started', { owner: 3 })),
      ...known(1, 2),
      record('node:3', nodeEntry(standing)),
    );
    const merged = merge(both(ledger));
    expect(nodeRecord(merged, 3).standing).toBe(standing);
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'stopped', owner: 0, lastOwner: 3 });
  });

  test.each([
    [3, 2, 2],
    [2, 3, 2],
  ])(
    'and fenced during a migration from %i to %i leaves the service to node %i, which is probed',
    (owner, to, left) => {
      const ledger = ledgerOf(
        web({ ...between, owner, migration: { ...TO_2, to } }),
        ...known(1, 2),
        record('node:3', nodeEntry('fenced')),
      );
      const merged = merge([acceptance(1, 'stopped', ledger), acceptance(2, 'may-run', ledger)]);
      expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'checking', owner: left });
    },
  );

  test('together with the other end of a migration releases the service only when both are fenced', () => {
    const lost = (third: 'fenced' | 'lost'): Ledger =>
      ledgerOf(
        web({ ...between, owner: 2, migration: { ...TO_2, to: 3 } }),
        ...known(1),
        record('node:2', nodeEntry('fenced')),
        record('node:3', nodeEntry(third)),
      );
    expect(serviceEntry(merge([acceptance(1, 'stopped', lost('fenced'))]), WEB)).toMatchObject({ owner: 0 });
    expect(serviceEntry(merge([acceptance(1, 'stopped', lost('lost'))]), WEB)).toMatchObject({ owner: 3 });
  });

  test.each([
    ['fenced', 0, 'lost'],
    ['left', 0, 'left'],
    ['left', 1, 'left'],
    ['left', 2, 'lost'],
  ] as const)('at startup, if it was %s and %i members have rebooted, is %s', (before, reboots, standing) => {
    const member = (id: number) => ({ ...incarnation(id), ...(id <= reboots && { boot: 'earlier' }) });
    const ledger = ledgerOf(
      web(entry('started', { owner: 3 })),
      ...[1, 2].map((id) => record(`node:${id}`, nodeEntry('member', member(id)))),
      record('node:3', nodeEntry(before)),
    );
    const merged = merge(both(ledger), { startUp: true });
    expect(nodeRecord(merged, 3).standing).toBe(standing);
    expect(serviceEntry(merged, WEB)).toMatchObject({ owner: standing === 'lost' ? 3 : 0 });
  });

  test("at startup is fenced by an operator's confirmation, which is recorded", () => {
    const context = { confirmedDown: new Map([[3, 'confirmed down by root']]) };
    const merged = merge(both(owned), { startUp: true, context });
    expect(nodeRecord(merged, 3)).toMatchObject({ standing: 'fenced', why: 'confirmed down by root' });
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'stopped', owner: 0 });
  });
});

describe('an unfinished fence', () => {
  const open = (over: Partial<FenceRecord> = {}): FenceRecord => ({
    ...newFence(3, 1, { asked: false, lookFirst: false }, 1),
    ...over,
  });
  const ledgerWith = (fence: FenceRecord, standing: 'lost' | 'fenced' = 'lost'): Ledger =>
    ledgerOf(
      ...known(1, 2),
      record('node:3', nodeEntry(standing, incarnation(3))),
      record('fence:8-3', fence),
    );
  const fencesOf = (ledger: Ledger): ReadonlyMap<string, FenceRecord> =>
    new Map(fenceRecords(ledger).map(({ id, record: one }) => [id, one]));

  test('is canceled when its node rejoins, and records whether the node rebooted', () => {
    const all = [1, 2, 3].map((id) => acceptance(id, 'stopped', ledgerWith(open())));
    expect(fencesOf(merge(all)).get('8-3')).toMatchObject({
      state: 'called-off',
      evidence: 'node3 rejoined without having been powered off',
    });
    const reborn = [
      ...all.slice(0, 2),
      { ...acceptance(3, 'stopped'), member: { id: 3, incarnation: incarnation(9) } },
    ];
    expect(fencesOf(merge(reborn)).get('8-3')).toMatchObject({
      state: 'called-off',
      evidence: 'node3 rejoined after a reboot, which proves that its old services have stopped',
    });
  });

  test.each([
    ['past its first attempt', open(), true],
    ['waiting for its next attempt', open({ state: 'retrying' }), true],
    ['before its first attempt', open({ state: 'waiting' }), false],
    ['the continuation of an attempted fence', open({ state: 'waiting', resumed: true }), true],
  ])('that is %s continues in the next view, which knows of its earlier attempts', (_, fence, resumed) => {
    const fences = fencesOf(merge([1, 2].map((id) => acceptance(id, 'stopped', ledgerWith(fence)))));
    expect(fences.get('8-3')).toMatchObject({ state: 'called-off', evidence: 'continued as 9-3' });
    expect(fences.get('9-3')).toMatchObject({ state: 'running', resumed });
  });

  test('passes a pending power-on to the next view, except at startup or if the node has rejoined', () => {
    const due = ledgerWith(open({ state: 'fenced', restore: 'configured' }), 'fenced');
    const two = [1, 2].map((id) => acceptance(id, 'stopped', due));
    expect(fencesOf(merge(two)).get('8-3')?.restore).toBe('configured');
    const started = fencesOf(merge(two, { startUp: true }));
    expect(started.get('8-3')?.restore).toBeUndefined();
    expect(started.get('9-3')).toMatchObject({ resumed: true });
    expect(
      fencesOf(merge([1, 2, 3].map((id) => acceptance(id, 'stopped', due)))).get('8-3')?.restore,
    ).toBeUndefined();
  });
});

describe('a member', () => {
  test('that was lost or fenced becomes a member again by joining', () => {
    const ledger = ledgerOf(record('node:2', nodeEntry('lost')), ...known(1));
    expect(nodeRecord(merge([acceptance(1, 'stopped', ledger), acceptance(2, 'stopped')]), 2)).toMatchObject({
      standing: 'member',
      incarnation: incarnation(2),
    });
  });

  test('that remains is recorded with the new view and its original join time', () => {
    const ledger = ledgerOf(...known(1, 2));
    const merged = merge([acceptance(1, 'stopped', ledger), acceptance(2, 'stopped', ledger)]);
    expect(nodeRecord(merged, 2)).toEqual(nodeRecord(ledger, 2));
    expect(merged.get('node:2')?.stamp).toMatchObject({ epoch: { number: 9 } });
  });
});

test('keeps the stamps of unchanged records, while changed records get the stamp of the new view', () => {
  const ledger = ledgerOf(web(entry('started', { owner: 1 }), 7), ...known(1, 2));
  const merged = merge([acceptance(1, 'running', ledger), acceptance(2, 'stopped', ledger)]);
  expect(merged.get(WEB)?.stamp).toEqual({ epoch: epoch(1), version: 7 });
  const changed = merge([acceptance(1, 'stopped', ledger), acceptance(2, 'stopped', ledger)]);
  expect(changed.get(WEB)?.stamp).toEqual({ epoch: epoch(9), version: 0 });
});

describe('the watchdog of a member', () => {
  const { boot } = incarnation(2);
  const armed = record(WATCHDOG.key(2), {
    boot,
    armed: true,
    patience: 10_000,
    timeout: 10_000,
    strict: true,
    tested: { target: { boot: 'a', count: 1 }, identity: 'chip', passed: true, survived: 1 },
  });

  test.each([
    ['that had left is not relied on until it reports again, because it was stopped in this boot', 'left'],
    ['that remains a member is still relied on', 'member'],
  ] as const)('%s', (_, standing) => {
    const before = ledgerOf(armed, record('node:2', nodeEntry(standing, incarnation(2))), ...known(1));
    const merged = merge([acceptance(1, 'stopped', before), acceptance(2, 'stopped', before)]);
    expect(countedOn(merged, 2)?.armed).toBe(standing === 'member' ? true : undefined);
  });
});

describe('a member that has lost its ledger', () => {
  const others = [record('node:1', nodeEntry('fenced')), web(entry('started', { owner: 1 }))];
  const blank = { ...acceptance(2, 'stopped'), view: undefined };

  test('may have shared a view with a node that is recorded as fenced, so that node is lost and keeps its service', () => {
    const merged = merge([blank, acceptance(3, 'stopped', ledgerOf(...others))]);
    expect(nodeRecord(merged, 1).standing).toBe('lost');
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'started', owner: 1 });
    expect(fenceRecords(merged)).toMatchObject([{ record: { node: 1, lookFirst: true } }]);
  });

  test('and was alone since does not disable what an operator has enabled', () => {
    const services = CONTEXT.config.services.map((service) => ({ ...service, autostart: false }));
    const context = { ...CONTEXT, config: { ...CONTEXT.config, services } };
    const input = { epoch: epoch(20, 2), members: [member(2)], acceptances: [blank], startUp: false };
    const alone = mergeView(input, context);
    expect(serviceEntry(alone, WEB)?.state).toBe('disabled');
    const enabled = ledgerOf(...known(1, 3), web(entry('started', { owner: 3 })));
    const merged = merge([acceptance(2, 'stopped', alone), acceptance(3, 'running', enabled)], { context });
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'started', owner: 3 });
  });

  test('does not invalidate a confirmation that an operator gave to this incarnation', () => {
    const context = { confirmedDown: new Map([[1, 'confirmed down by root']]) };
    const merged = merge([blank, acceptance(3, 'stopped', ledgerOf(...others))], { context });
    expect(nodeRecord(merged, 1).standing).toBe('fenced');
    expect(serviceEntry(merged, WEB)?.owner).toBe(0);
  });
});

describe('records of a later version', () => {
  const HOW = { asked: false, lookFirst: false };
  const quiescing = record(WEB, { ...entry('started', { owner: 1 }), state: 'quiescing' });

  test('a service in an unknown state is left unchanged, and the view forms', () => {
    const merged = merge([
      acceptance(1, 'running', ledgerOf(quiescing, ...known(1, 2))),
      acceptance(2, 'stopped'),
    ]);
    expect(merged.get(WEB)?.value).toEqual(quiescing.value);
    expect(serviceEntry(merged, WEB)).toMatchObject({ state: 'error', foreignState: 'quiescing', owner: 1 });
  });

  test('a fence record is completed with the fields that another version omitted', () => {
    const { lastError: _lastError, evidence: _evidence, ...left } = newFence(2, 1, HOW, 5);
    const whole = record('fence:1-1', newFence(2, 1, HOW, 4));
    const found = fenceRecords(ledgerOf(record('fence:1-2', left), whole));
    expect(found.map(({ record: one }) => one)).toEqual([whole.value, newFence(2, 1, HOW, 5)]);
    expect(found[0]?.record).toBe(whole.value);
  });

  test('unknown fields are preserved when this version writes a record', () => {
    const service = record(WEB, { ...entry('started', { owner: 2 }), colour: 'red' });
    const node = record('node:2', { ...nodeEntry('lost', incarnation(2)), rack: 7 });
    const merged = merge([acceptance(1, 'stopped'), acceptance(2, 'stopped', ledgerOf(service, node))]);
    expect(merged.get(WEB)?.value).toMatchObject({ state: 'stopped', colour: 'red' });
    expect(merged.get('node:2')?.value).toMatchObject({ standing: 'member', rack: 7 });
  });
});

test.each<[string, ServiceEntry, readonly LocalState[], Partial<ServiceEntry>]>([
  [
    "the owner's report is applied first",
    entry('started', { owner: 3 }),
    ['running', 'stopped', 'stopped'],
    { state: 'started', owner: 1 },
  ],
  [
    'a third copy during a migration is a conflict',
    between,
    ['running', 'stopped', 'running'],
    { state: 'error' },
  ],
  [
    'two copies of a stopped service are a conflict',
    entry('stopped'),
    ['running', 'running', 'stopped'],
    { state: 'error' },
  ],
])('of three members, %s', (_, before, states, after) => {
  const ledger = ledgerOf(web(before), ...known(1, 2, 3));
  expect(
    serviceEntry(merge(states.map((state, index) => acceptance(index + 1, state, ledger))), WEB),
  ).toMatchObject(after);
});

test('a conflict names every node that runs the service', () => {
  const ledger = ledgerOf(web(entry('started', { owner: 1 })), ...known(1, 2, 3));
  const merged = merge([1, 2, 3].map((id) => acceptance(id, 'running', ledger)));
  expect(JSON.stringify(serviceEntry(merged, WEB))).toMatch(/node1.*node2.*node3/);
});

test('a service without a record is in doubt only where it may run', () => {
  expect(findDoubts([acceptance(1, 'stopped'), acceptance(2, 'may-run')], ledgerOf())).toEqual([
    { service: WEB, node: 2 },
  ]);
});

test("a joining node's predecessors are the incarnations that it has stored itself", () => {
  const first = { ...acceptance(1, 'stopped'), known: [member(2, incarnation(7))] };
  const second = { ...acceptance(2, 'stopped'), known: [member(1), member(2, incarnation(8))] };
  expect(nodeRecord(merge([first, second]), 2).predecessors).toEqual([incarnation(8)]);
});

describe('a node without a vote on which no service is allowed', () => {
  const { config } = CONTEXT;
  const nodes = config.nodes.slice(0, 3).map((node) => ({ ...node, votes: node.id === 3 ? 0 : 1 }));
  const services = config.services.map((one) => ({
    ...one,
    nodes: nodes.slice(0, 2).map(({ name }) => name),
  }));
  const context = { config: { ...config, nodes, services }, isUpgraded: () => true };
  const together = merge(
    [1, 2, 3].map((id) => acceptance(id, 'stopped')),
    { context },
  );
  const isIdleAfter = (
    ledgers: readonly Ledger[],
    { startUp = false, ...changes }: Partial<MergeContext> & { startUp?: boolean } = {},
  ) => {
    const acceptances = ledgers.map((ledger, index) => acceptance(index + 1, 'stopped', ledger));
    return isIdle(merge(acceptances, { startUp, context: { ...context, ...changes } }), 3);
  };

  test('is idle once it is missing', () => {
    expect([isIdle(together, 3), isIdleAfter([together, together]), isIdleAfter([together])]).toEqual([
      false,
      true,
      true,
    ]);
  });

  test('stays idle at startup only if both voters are present', () => {
    const startUp = true;
    expect([isIdleAfter([together, together], { startUp }), isIdleAfter([together], { startUp })]).toEqual([
      true,
      false,
    ]);
  });

  test('is not idle again after a voter has started alone', () => {
    const alone = merge([acceptance(1, 'stopped', together)], {
      startUp: true,
      context: { ...context, mayFence: false },
    });
    expect([isIdleAfter([alone]), isIdleAfter([alone, together])]).toEqual([false, false]);
  });

  test('stays idle if a service is allowed on it or removed during its absence', () => {
    const lost = merge([acceptance(1, 'stopped', together), acceptance(2, 'stopped', together)], { context });
    const [allowed, removed] = [config.services, []].map((services) => ({
      config: { ...config, nodes, services },
    }));
    expect([isIdleAfter([lost, lost], allowed), isIdleAfter([together], removed)]).toEqual([true, true]);
  });

  test('is not idle if it has reported a service', () => {
    const reports = [acceptance(1, 'stopped'), acceptance(2, 'stopped'), acceptance(3, 'may-run')];
    const ledger = merge(reports, { context });
    expect(isIdleAfter([ledger, ledger])).toBe(false);
  });

  test('is not idle if any ledger has a service on it, even with a lower stamp', () => {
    const onThird = new Map([...together, [WEB, web(entry('started', { owner: 3 }))]]);
    expect(isIdleAfter([together, onThird])).toBe(false);
  });

  test.each([
    ['has a vote', { config: { ...config, nodes: config.nodes.slice(0, 3), services } }],
    ['may run a service', { config: { ...config, nodes } }],
    ['has a peer with the previous release', { isUpgraded: (id: number) => id === 1 }],
  ])('is not idle if it %s', (_, changes) => {
    expect(isIdleAfter([together, together], changes)).toBe(false);
  });
});
