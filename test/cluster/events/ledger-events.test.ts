/** The events that every member derives from a ledger change. */
import { expect, test } from 'vitest';
import { ledgerEvents } from '#src/cluster/events/ledger-events.ts';
import type { FenceRecord } from '#src/cluster/ledger/records.ts';
import type { Ledger } from '#src/membership/types.ts';
import { ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

const FENCE: FenceRecord = {
  node: 1,
  by: 2,
  asked: false,
  lookFirst: false,
  state: 'running',
  method: 'power',
  began: 5,
  ended: null,
  attempts: 0,
  lastError: '',
  retryAt: null,
  evidence: '',
};
const names = (before: Ledger, after: Ledger) =>
  ledgerEvents(before, after, (id) => `node${id}`).map(({ name, node, service, failover }) => [
    name,
    service ?? node,
    failover,
  ]);

test('the events of a failover are in order and share one ID', () => {
  const before = ledgerOf(record('service:web', entry('started')), record('node:1', nodeEntry('member')));
  const lost = ledgerOf(
    record('service:web', entry('started')),
    record('fence:4-1', FENCE),
    record('node:1', nodeEntry('lost')),
  );
  expect(names(before, lost)).toEqual([
    ['node.lost', 'node1', '4-1'],
    ['fence.started', 'node1', '4-1'],
  ]);
  const over = ledgerOf(
    record('service:web', entry('starting', { owner: 2, lastOwner: 1 })),
    record('fence:4-1', { ...FENCE, state: 'fenced' }),
    record('node:1', nodeEntry('fenced')),
  );
  expect(names(lost, over)).toEqual([
    ['node.fenced', 'node1', '4-1'],
    ['service.starting', 'service:web', '4-1'],
  ]);
});

test('no events are emitted for unchanged records or irrelevant changes', () => {
  const before = ledgerOf(record('service:web', entry('started')), record('node:1', nodeEntry('member')));
  expect(names(before, before)).toEqual([]);
  const later = ledgerOf(
    record('service:web', entry('started', { why: 'another reason' })),
    record('node:1', nodeEntry('member')),
  );
  expect(names(before, later)).toEqual([]);
});

test.each([
  [
    'freezing',
    entry('started'),
    entry('started', { frozen: true }),
    [['service.frozen', 'service:web', undefined]],
  ],
  [
    'thawing',
    entry('started', { frozen: true }),
    entry('started'),
    [['service.thawed', 'service:web', undefined]],
  ],
  ['a move', entry('started'), entry('stopping'), [['service.stopping', 'service:web', undefined]]],
  [
    'a start by command, with no failover',
    entry('stopped'),
    entry('starting'),
    [['service.starting', 'service:web', undefined]],
  ],
])('%s of a service is reported', (_, before, after, emitted) => {
  expect(names(ledgerOf(record('service:web', before)), ledgerOf(record('service:web', after)))).toEqual(
    emitted,
  );
});

test('pruning a fence record emits no event', () => {
  expect(names(ledgerOf(record('fence:1-1', FENCE)), ledgerOf())).toEqual([]);
});

test.each([
  ['failed', {}, '#12: RG service:web failed to stop; intervention required'],
  ['stopping', { after: 'next-node' }, '#68: Failed to start service:web'],
  ['recovering', { after: 'relocate' }, '#71: Relocating failed service service:web'],
  ['stopping', { after: 'disable' }, undefined],
] as const)('%s %j includes its rgmanager message number', (state, fields, line) => {
  const before = ledgerOf(record('service:web', entry('started')));
  const after = ledgerOf(record('service:web', entry(state, fields)));
  const [event] = ledgerEvents(before, after, (id) => `node${id}`);
  expect(event?.data?.['rgmanager']).toBe(line);
});

test('a restriction is reported once, with the name of the operator', () => {
  const directive = (on: boolean) => ({ on, who: 'erika', since: 1 });
  const ledger = (on: boolean) =>
    ledgerOf(
      record('standby:2', directive(on)),
      record('lock', directive(on)),
      record('maintenance', directive(on)),
    );
  const emitted = (before: Ledger, after: Ledger) =>
    ledgerEvents(before, after, (id) => `node${id}`).map(({ name, message }) => [name, message]);
  expect(emitted(ledgerOf(), ledger(false))).toEqual([]);
  expect(emitted(ledger(true), ledger(true))).toEqual([]);
  expect(emitted(ledgerOf(), ledger(true))).toEqual([
    ['node.standby', 'node2 was put in standby by erika; its services will move to other nodes'],
    ['cluster.locked', 'the cluster was locked by erika; no services are started'],
    ['cluster.maintenance', 'maintenance mode was enabled by erika; all services are unmanaged'],
  ]);
  expect(emitted(ledger(true), ledger(false)).map(([name]) => name)).toEqual([
    'node.online',
    'cluster.unlocked',
    'cluster.maintenance-over',
  ]);
});
