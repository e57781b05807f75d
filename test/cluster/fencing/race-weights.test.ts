/** What two nodes are worth against each other, and who waits: from the record that both of them have. */
import { describe, expect, test } from 'vitest';
import {
  type LossTimes,
  paceOf,
  type RaceInput,
  raceTurn,
  sinceLoss,
  weightOf,
} from '#src/cluster/fencing/race-weights.ts';
import { type FenceRecord, newFence } from '#src/cluster/ledger/records.ts';
import type { Place } from '#src/fencing/race.ts';
import { clusterConfig } from '#src/sim/cluster-config.ts';
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';

const config = clusterConfig({
  nodes: 2,
  services: [{ name: 'a', priority: 5 }, { name: 'b' }, { name: 'c', priority: -3 }],
});
const owned = (owners: Readonly<Record<string, number>>) =>
  ledgerOf(
    ...Object.entries(owners).map(([name, owner]) => record(`service:${name}`, entry('started', { owner }))),
  );

function race(self: number, owners: Readonly<Record<string, number>>, extra: Partial<RaceInput> = {}) {
  const input = { config, self, peer: 3 - self, ledger: owned(owners), ledgerBeforeDoubt: undefined };
  return raceTurn({ ...input, mayBeOutdated: false, ...extra });
}

test('a node is worth one for each service that it owns, and its priority', () => {
  const ledger = owned({ a: 1, b: 1, c: 2 });
  expect([1, 2].map((node) => weightOf(config, ledger, node))).toEqual([7, 1]);
  expect(weightOf(config, ledgerOf(), 1)).toBe(0);
});

describe('of two nodes', () => {
  test.each([
    ['the one that carries more goes first', { a: 2, b: 1 }, 2],
    ['with equal loads the lower id goes first', { b: 1, c: 2 }, 1],
    ['with nothing to carry the lower id goes first', {}, 1],
  ])('%s', (_, owners, first) => {
    expect(race(first, owners).place).toBe('first');
    expect(race(3 - first, owners)).toMatchObject({
      place: 'second',
      why: expect.stringContaining('lets the other go first'),
    });
  });

  test('a coordinator takes a turn of its own when a change that the other may not have decides who goes first', () => {
    expect(race(1, { a: 1 }, { ledgerBeforeDoubt: owned({ a: 2 }) })).toMatchObject({
      place: 'unsure',
      why: expect.stringContaining('may not know of the last change'),
    });
    expect(race(1, { a: 1 }, { ledgerBeforeDoubt: owned({ a: 1, b: 2 }) }).place).toBe('first');
    expect(race(2, { a: 1 }, { ledgerBeforeDoubt: owned({ a: 1, b: 2 }) }).place).toBe('second');
  });

  test('a daemon that has just been started can not know what the one before it did last', () => {
    expect(race(1, { a: 1 }, { mayBeOutdated: true }).place).toBe('unsure');
  });
});

describe('how long the power takes to go', () => {
  const fence = (node: number, more: Partial<FenceRecord>) => ({
    ...newFence(node, 3 - node, { asked: false, lookFirst: false }, 1_000),
    state: 'fenced',
    method: 'ipmi',
    agentMs: 300,
    ended: 9_000,
    ...more,
  });
  type Fences = readonly (readonly [number, Partial<FenceRecord>])[];
  const seen = (fences: Fences) =>
    paceOf(
      config,
      ledgerOf(...fences.map(([node, more], at) => record(`fence:${at}-${node}`, fence(node, more)))),
    );

  test.each<[string, Fences, number]>([
    ['is guessed with care before anybody has seen it', [], 5_000],
    ['is guessed for the one that was never fenced', [[1, { offMs: 400 }]], 5_000],
    [
      'is that of the slower one',
      [
        [1, { offMs: 400 }],
        [2, { offMs: 900 }],
      ],
      900,
    ],
    [
      'is the longest of each',
      [
        [1, { offMs: 6_100 }],
        [1, { offMs: 400 }],
        [2, { offMs: 900 }],
      ],
      6_100,
    ],
    ['is no longer than an order may take to land', [[1, { offMs: 50_000 }]], 20_000],
    [
      'is not what an operator said, or what was off before',
      [
        [1, { alreadyOff: true }],
        [2, { offMs: 1 }],
      ],
      5_000,
    ],
    [
      'was within the whole fence, where an older version noted no more',
      [
        [1, { ended: 1_700 }],
        [2, { offMs: 1 }],
      ],
      700,
    ],
    [
      'is not known from a fence that waited, where an older version noted no more',
      [
        [1, {}],
        [2, { offMs: 1 }],
      ],
      5_000,
    ],
  ])('%s', (_, fences, offMs) => expect(seen(fences).offMs).toBe(offMs));

  test('is at least the power_wait of the built-in agent', () => {
    const bmc = {
      name: 'bmc',
      agent: 'fence_ipmi',
      action: '',
      attributes: { power_wait: '25' },
      timeout: 60_000,
    };
    const nodes = config.nodes.map((node) => ({ ...node, fence: [{ name: 'ipmi', devices: [bmc] }] }));
    expect(paceOf({ ...config, nodes }, ledgerOf()).offMs).toBe(25_000);
  });

  test('is longer where a member has met a device that is slow to answer', () => {
    const told = ledgerOf(record('devices:2', { faults: [], slowMs: 9_000 }));
    expect(paceOf(config, told).offMs).toBe(9_000);
  });
});

describe('the loss was so long ago', () => {
  const { deadtime, keepalive } = config.heartbeat;
  const heartbeat = { ...config.heartbeat, fastDeath: false };
  const both = { knownFor: 500, silentFor: deadtime + 500, unheardFor: deadtime + 500, restarted: false };

  test.each<[string, Place, Partial<LossTimes>, number]>([
    ['as both have noticed it', 'second', {}, 500],
    ['as both have noticed it, for the first one too', 'first', {}, 500],
    ['as the last heartbeat that came after all', 'second', { knownFor: 50, silentFor: 100 }, 100 - deadtime],
    [
      'as this node has known of it but for a deadtime',
      'second',
      { knownFor: deadtime + 70, silentFor: 0 },
      70,
    ],
    [
      'as the daemon of the other has restarted, which is heard and hears nothing',
      'second',
      { silentFor: 0, unheardFor: deadtime + keepalive + 500, restarted: true },
      500,
    ],
    [
      'as the other may have noticed it',
      'first',
      { unheardFor: deadtime + 500 + 3 * keepalive },
      500 + 3 * keepalive,
    ],
    [
      'as known here when the other may have noticed it a little earlier',
      'first',
      { unheardFor: deadtime + keepalive },
      500,
    ],
    ['as known here when the other never heard this node', 'first', { unheardFor: undefined }, 500],
  ])('%s', (_, place, times, since) => {
    expect(sinceLoss(heartbeat, place, { ...both, ...times })).toBe(since);
  });
});
