/** The fencing priorities and delays of two nodes, computed from the ledger that both have. */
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
import { ledgerOf, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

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

test('the weight of a node is the number of its services plus its priority', () => {
  const ledger = owned({ a: 1, b: 1, c: 2 });
  expect([1, 2].map((node) => weightOf(config, ledger, node))).toEqual([7, 1]);
  expect(weightOf(config, ledgerOf(), 1)).toBe(0);
});

describe('of two nodes', () => {
  test.each([
    ['the node with the higher weight goes first', { a: 2, b: 1 }, 2],
    ['the lower ID goes first if the weights are equal', { b: 1, c: 2 }, 1],
    ['the lower ID goes first if there are no services', {}, 1],
  ])('%s', (_, owners, first) => {
    expect(race(first, owners).place).toBe('first');
    expect(race(3 - first, owners)).toMatchObject({
      place: 'second',
      why: expect.stringMatching(/^node\d has the /),
    });
  });

  test('a coordinator uses a separate slot if the peer may have missed a change that decides the order', () => {
    expect(race(1, { a: 1 }, { ledgerBeforeDoubt: owned({ a: 2 }) })).toMatchObject({
      place: 'unsure',
      why: expect.stringContaining('may have missed the last change'),
    });
    expect(race(1, { a: 1 }, { ledgerBeforeDoubt: owned({ a: 1, b: 2 }) }).place).toBe('first');
    expect(race(2, { a: 1 }, { ledgerBeforeDoubt: owned({ a: 1, b: 2 }) }).place).toBe('second');
  });

  test('a daemon that has just started cannot know the last changes of its predecessor', () => {
    expect(race(1, { a: 1 }, { mayBeOutdated: true }).place).toBe('unsure');
  });
});

describe('the assumed power-off time', () => {
  const fence = (node: number, more: Partial<FenceRecord>) => ({
    ...newFence(node, 3 - node, { asked: false, lookFirst: false }, 1_000),
    state: 'fenced',
    method: 'ipmi',
    agentMs: 300,
    ended: 9_000,
    ...more,
  });
  type Fences = readonly (readonly [number, Partial<FenceRecord>])[];
  const history = (fences: Fences) =>
    ledgerOf(...fences.map(([node, more], at) => record(`fence:${at}-${node}`, fence(node, more))));
  const seen = (fences: Fences) => paceOf(config, history(fences));

  test.each<[string, Fences, number]>([
    ['is a conservative estimate before any measurement', [], 5_000],
    ['is estimated for a node that was never fenced', [[1, { offMs: 400 }]], 5_000],
    [
      'is not shortened by quick fences of both nodes',
      [
        [1, { offMs: 400, wasOn: true }],
        [2, { offMs: 900, wasOn: true }],
      ],
      5_000,
    ],
    [
      'is the longest measurement of each node',
      [
        [1, { offMs: 6_100 }],
        [1, { offMs: 400 }],
        [2, { offMs: 900 }],
      ],
      6_100,
    ],
    ['is capped at the time that a command may take', [[1, { offMs: 50_000 }]], 20_000],
    [
      'ignores confirmations and nodes that were already off',
      [
        [1, { alreadyOff: true, offMs: 9_000 }],
        [2, { offMs: 1 }],
      ],
      5_000,
    ],
    [
      'ignores a delayed fence if an older version recorded nothing else',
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

  test('is longer if a member has seen a device respond slowly', () => {
    const reported = ledgerOf(record('devices:2', { faults: [], slowMs: 9_000 }));
    expect(paceOf(config, reported).offMs).toBe(9_000);
  });
});

describe('the time since the loss', () => {
  const { deadtime, keepalive } = config.heartbeat;
  const heartbeat = { ...config.heartbeat, fastDeath: false };
  const both = { knownFor: 500, silentFor: deadtime + 500, unheardFor: deadtime + 500, restarted: false };

  test.each<[string, Place, Partial<LossTimes>, number]>([
    ['counts from when both nodes detected it', 'second', {}, 500],
    ['counts from when both nodes detected it, also for the first node', 'first', {}, 500],
    [
      'counts from a last heartbeat that arrived late',
      'second',
      { knownFor: 50, silentFor: 100 },
      100 - deadtime,
    ],
    [
      'counts from when this node detected it, less a deadtime',
      'second',
      { knownFor: deadtime + 70, silentFor: 0 },
      70,
    ],
    [
      'counts from the restart of a peer that sends heartbeats but receives none',
      'second',
      { silentFor: 0, unheardFor: deadtime + keepalive + 500, restarted: true },
      500,
    ],
    [
      'counts from when the peer may have detected it',
      'first',
      { unheardFor: deadtime + 500 + 3 * keepalive },
      500 + 3 * keepalive,
    ],
    [
      'is the local time if the peer may have detected it slightly earlier',
      'first',
      { unheardFor: deadtime + keepalive },
      500,
    ],
    ['is the local time if the peer never received a heartbeat', 'first', { unheardFor: undefined }, 500],
  ])('%s', (_, place, times, since) => {
    expect(sinceLoss(heartbeat, place, { ...both, ...times })).toBe(since);
  });
});
