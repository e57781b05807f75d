/** The decisions behind DRBD's fence-peer handler, as tables. */
import { describe, expect, test } from 'vitest';
import type { DrbdResource } from '#src/base/ports.ts';
import { nextDrbdState } from '#src/cluster/drbd/call-machine.ts';
import { createDrbdClaims } from '#src/cluster/drbd/claims.ts';
import { type DrbdFacts, decideDrbd, type PeerCopy } from '#src/cluster/drbd/decision.ts';
import { connectionTo, findDrbdPeer } from '#src/cluster/drbd/peer.ts';
import { withStandAlone } from '#src/drbd/condition.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';

const FROZEN: DrbdResource = {
  name: 'r0',
  role: 'Primary',
  suspended: ['fencing'],
  disks: ['UpToDate', 'UpToDate'],
  connections: withStandAlone([]),
};
const PEER: DrbdFacts['peer'] = {
  name: 'node2',
  standing: 'member',
  heard: true,
  proof: undefined,
  isRenewable: false,
  power: undefined,
};
const FACTS: DrbdFacts = {
  resource: 'r0',
  drbd: FROZEN,
  chosen: false,
  connected: false,
  quorum: { quorate: true, reason: 'two-node rule' },
  peer: PEER,
  graceOver: true,
};
const PROVEN = { ...PEER, standing: 'fenced', heard: false, proof: 'fenced by node1 with ipmi' } as const;
const BOOTED = {
  ...PEER,
  standing: 'fenced',
  heard: false,
  isRenewable: true,
  power: { off: undefined },
} as const;
const PROMOTING: DrbdResource = { ...FROZEN, role: 'Secondary', suspended: [] };
const ONE_BAD = { ...FROZEN, disks: ['UpToDate', 'Consistent'] };
const LOST = { name: 'node2', peerId: 1, state: 'Connecting', peerRole: 'Unknown', peerDisks: [] };
const replied = (state: PeerCopy['state']): DrbdFacts['peer'] => ({ ...PEER, copy: { state, why: 'REPLY' } });
const renewing = (lastError: string): DrbdFacts['peer'] => ({ ...BOOTED, renewal: { lastError } });
const chosen = (...disks: string[]): Partial<DrbdFacts> => ({
  drbd: { ...PROMOTING, disks },
  chosen: true,
  peer: PROVEN,
});

type Row = readonly [what: string, facts: Partial<DrbdFacts>, kind: string, why: string];

const ROWS: readonly Row[] = [
  ['no such resource', { drbd: undefined }, 'refuse', 'DRBD resource r0 does not exist on this node'],
  ['DRBD does not answer', { drbd: { problem: 'no answer' }, peer: PROVEN }, 'wait', 'no answer'],
  ['the link is back', { connected: true }, 'connected', 'connected to node2 again'],
  ['the link is back, and the peer was fenced', { connected: true, peer: PROVEN }, 'connected', 'again'],
  ['one volume is not up to date', { drbd: ONE_BAD }, 'refuse', 'UpToDate, Consistent'],
  ['one volume is not up to date, peer fenced', { drbd: ONE_BAD, peer: PROVEN }, 'refuse', 'needs the data'],
  ['no data, and the peer can take over', { drbd: ONE_BAD, isReplaceable: true }, 'yield', 'takes over'],
  [
    'no data, and the link may recover',
    { drbd: ONE_BAD, isReplaceable: true, graceOver: false },
    'refuse',
    'needs the data',
  ],
  ['no disk at all', { drbd: { ...FROZEN, disks: [] }, peer: PROVEN }, 'refuse', 'no disk'],
  ['an overtaken Primary', { overtaken: 'it took over' }, 'wait', 'node2 may have newer data'],
  ['an overtaken Primary, peer fenced', { overtaken: 'it took over', peer: PROVEN }, 'wait', 'newer data'],
  ['an overtaken Primary, connected', { overtaken: 'it took over', connected: true }, 'connected', 'again'],
  ['no view', { quorum: undefined, peer: PROVEN }, 'wait', 'has not joined a view'],
  ['no quorum', { quorum: { quorate: false, reason: '1 of 3' }, peer: PROVEN }, 'wait', 'no quorum (1 of 3)'],
  ['the peer is fenced', { peer: PROVEN }, 'fenced', 'node2 is fenced by node1 with ipmi'],
  [
    'the peer is fenced, and this node is Secondary',
    { drbd: { ...FROZEN, role: 'Secondary' }, peer: PROVEN },
    'fenced',
    '',
  ],
  ['the peer is lost', { peer: { ...PEER, standing: 'lost', heard: false } }, 'wait', 'not fenced yet'],
  ['the peer restarts its daemon', { peer: { ...PEER, standing: 'held' } }, 'wait', 'not fenced yet'],
  ['a silent member', { peer: { ...PEER, heard: false } }, 'wait', 'after deadtime'],
  ['a live member during the grace period', { graceOver: false }, 'announce', 'the link may recover'],
  ['a live member after the grace period', {}, 'claim', 'the link has not recovered'],
  [
    'a promotion while the peer is alive',
    { drbd: { ...FROZEN, role: 'Secondary', suspended: [] } },
    'refuse',
    'not in use here',
  ],
  [
    'frozen for another reason',
    { drbd: { ...FROZEN, suspended: ['no-data'] } },
    'wait',
    'not suspended for fencing',
  ],
  ['an outdated fence during the grace period', { peer: BOOTED, graceOver: false }, 'look', 'powered on'],
  ['an outdated fence after the grace period', { peer: BOOTED }, 'renew', 'since it was fenced'],
  ['an outdated fence, and the peer is heard', { peer: { ...BOOTED, heard: true } }, 'wait', 'heartbeats'],
  [
    'a promotion with an outdated fence',
    { drbd: PROMOTING, peer: BOOTED, graceOver: false },
    'renew',
    'since it was fenced',
  ],
  ['a chosen copy that is complete', chosen('UpToDate', 'Consistent', 'Outdated'), 'fenced', ''],
  ['a chosen copy that is incomplete', chosen('UpToDate', 'Inconsistent'), 'refuse', 'needs the data'],
  ['a chosen copy without a disk', chosen(), 'refuse', 'no disk'],
  ['no data, and one peer', { drbd: { ...ONE_BAD, connections: [LOST] }, isReplaceable: true }, 'yield', ''],
  [
    'no data, and two peers',
    { drbd: { ...ONE_BAD, connections: [LOST, LOST] }, isReplaceable: true },
    'refuse',
    '',
  ],
  ['no data on a Secondary', { drbd: { ...ONE_BAD, role: 'Secondary' }, isReplaceable: true }, 'refuse', ''],
  ['the peer has outdated its copy', { peer: replied('outdated') }, 'outdated', 'node2 REPLY'],
  ['the peer has not replied yet', { peer: replied('pending') }, 'announce', 'REPLY'],
  ['the peer keeps its copy', { peer: replied('refused') }, 'claim', 'node2 is a live member'],
  ['a promotion before the reply', { drbd: PROMOTING, peer: replied('pending') }, 'outdate', 'REPLY'],
  ['a promotion after a refusal', { drbd: PROMOTING, peer: replied('refused') }, 'refuse', 'REPLY'],
  ['a healthier peer', { peer: replied('healthier') }, 'yield', 'REPLY'],
  [
    'a healthier peer during the grace period',
    { peer: replied('healthier'), graceOver: false },
    'will-yield',
    'unless',
  ],
  ['a repeated fence in progress', { peer: renewing('') }, 'wait', 'powered on'],
  ['a repeated fence that fails', { peer: renewing('timeout') }, 'wait', '(timeout)'],
  ...(['left', 'never', 'fenced'] as const).flatMap((standing): readonly Row[] => {
    const peer = { ...PEER, standing, heard: false };
    return [
      [`${standing}: power unknown`, { peer }, 'look', 'reading its power'],
      [
        `${standing}: may be powered on`,
        { peer: { ...peer, power: { off: undefined } } },
        'look',
        'may be powered on',
      ],
      [
        `${standing}: off by its device, but heard`,
        { peer: { ...peer, heard: true, power: { off: 'status read off twice' } } },
        'wait',
        'is sending heartbeats',
      ],
      [
        `${standing}: off`,
        { peer: { ...peer, power: { off: 'status read off twice' } } },
        'fenced',
        'is off',
      ],
    ];
  }),
];

test.each(ROWS)('%s', (_what, facts, kind, why) => {
  const decision = decideDrbd({ ...FACTS, ...facts });
  expect(decision).toMatchObject({ kind, why: expect.stringContaining(why) });
  expect(decision.ends !== '').toBe(!['fenced', 'outdated', 'connected'].includes(kind));
});

test.each<[string, Partial<DrbdFacts>, string | undefined]>([
  ['only a live peer has the data', { drbd: ONE_BAD }, 'fence-this-node'],
  ['only a dead peer has the data', { drbd: ONE_BAD, peer: PROVEN }, undefined],
  ['a repeated fence is in progress', { peer: renewing('') }, undefined],
  ['a repeated fence fails', { peer: renewing('timeout') }, 'confirm-peer'],
  ['the peer has left', { peer: { ...BOOTED, standing: 'left', isRenewable: false } }, 'confirm-peer'],
  ['the peer will be fenced again', { peer: BOOTED, graceOver: false }, undefined],
])('the remedy if %s', (_what, facts, remedy) => {
  expect(decideDrbd({ ...FACTS, ...facts }).remedy).toBe(remedy);
});

test('time alone never proves that a peer is off', () => {
  for (const [, facts] of ROWS) {
    const { peer } = { ...FACTS, ...facts };
    if (peer.proof !== undefined || peer.power?.off !== undefined) continue;
    expect(decideDrbd({ ...FACTS, ...facts, graceOver: true }).kind).not.toBe('fenced');
  }
});

describe('identifying the peer', () => {
  const nodes = clusterConfig({ nodes: 3, services: [] }).nodes.map((node) => ({
    ...node,
    addresses: [...node.addresses, { link: 'v6', ip: `fd00::${node.id}`, port: 694 }],
  }));
  const address = (id: number, link = 0): string => nodes[id - 1]?.addresses[link]?.ip ?? '';
  const HINTS: readonly (readonly [
    what: string,
    names: readonly string[],
    address: string,
    expected: string,
  ])[] = [
    ['by name', ['node2'], '', 'node2'],
    ['by name, with an address of DRBD alone', ['node2'], '10.99.0.2', 'node2'],
    ['by name with a domain', ['node2.example.com'], '', 'node2'],
    ['by name in capitals', ['NODE2'], '', 'node2'],
    ['by an IPv6 address with all its digits', ['b'], 'fd00:0000:0000:0000:0000:0000:0000:0002', 'node2'],
    ['by an IPv6 address in brackets', ['b'], '[FD00::2]', 'node2'],
    ['by address on the second link', [], address(3, 1), 'node3'],
    ['by address, under another name', ['storage-b'], address(2), 'node2'],
    ['by address, if there are several names', ['node2', 'node3'], address(3), 'node3'],
    ['by nothing', [], '', 'did not identify its peer'],
    ['neither name nor address is known', ['storage-b'], '192.0.2.1', 'is not a node in cluster.xml'],
    ['name and address contradict', ['node2'], address(3), 'could be'],
    ['several names', ['node2', 'node3'], '', 'could be'],
    ['this node itself', ['node1'], '', 'this node itself'],
  ];
  test.each(HINTS)('%s', (_what, names, ip, expected) => {
    const found = findDrbdPeer(nodes, 1, { names, address: ip });
    expect('problem' in found ? found.problem : found.name).toContain(expected);
  });

  test('the matching connection is selected', () => {
    const link = (name: string, peerId?: number): DrbdResource['connections'][number] => ({
      name,
      peerId,
      state: 'Connecting',
      peerRole: 'Unknown',
      peerDisks: [],
    });
    const of = (...connections: DrbdResource['connections']): DrbdResource => ({ ...FROZEN, connections });
    const hints = { names: ['node2'], address: '' };
    expect(connectionTo(of(link('peer', 0)), hints)?.name).toBe('peer');
    expect(connectionTo(of(link('node2', 1), link('node3', 2)), hints)?.name).toBe('node2');
    expect(connectionTo(of(link('a', 1), link('b', 2)), { ...hints, peerId: 2 })?.name).toBe('b');
    expect(connectionTo(of(link('a', 1), link('b', 2)), hints)).toBeUndefined();
    expect(connectionTo(of(), hints)).toBeUndefined();
  });
});

describe('claims', () => {
  function arbiter(weights: Readonly<Record<number, number>> = {}): {
    ask(asker: number, target: number, ready?: boolean): string;
    pass(ms: number): void;
  } {
    let now = 0;
    const claims = createDrbdClaims(
      () => now,
      (one, other) => ((weights[one] ?? 0) - (weights[other] ?? 0) || other - one) > 0,
    );
    return {
      ask: (asker, target, ready = true) => claims.hear({ asker, target, ready }).kind,
      pass: (ms) => {
        now += ms;
      },
    };
  }

  test('a single claim is granted after its delay', () => {
    const { ask } = arbiter();
    expect([ask(2, 1, false), ask(2, 1), ask(2, 1)]).toEqual(['wait', 'fence', 'fence']);
  });

  test('of two claims, the higher priority wins in any order, and the lower ID breaks a tie', () => {
    for (const [weights, survivor] of [
      [{ 1: 1, 2: 5 }, 2],
      [{ 1: 3, 2: 3 }, 1],
      [{ 1: 5, 2: 1 }, 1],
    ] as const) {
      for (const order of [
        [1, 2],
        [2, 1],
      ]) {
        const { ask } = arbiter(weights);
        for (const node of order) ask(node, 3 - node, false);
        const granted = order.filter((node) => ask(node, 3 - node) === 'fence');
        expect(granted).toEqual([survivor]);
      }
    }
  });

  test('a granted claim is not overridden by a later one, even with a higher priority', () => {
    const { ask } = arbiter({ 1: 9 });
    expect(ask(2, 1)).toBe('fence');
    expect(ask(1, 2)).toBe('yield');
    expect(ask(1, 3)).toBe('yield');
  });

  test('of three circular claims, the first one granted decides, and never are all granted', () => {
    const { ask } = arbiter();
    expect([ask(1, 2), ask(2, 3), ask(3, 1)].filter((verdict) => verdict === 'fence')).toHaveLength(2);
    expect(ask(2, 3)).toBe('yield');
  });

  test('a claim that is not repeated is withdrawn', () => {
    const { ask, pass } = arbiter({ 1: 9 });
    ask(1, 2, false);
    expect(ask(2, 1)).toBe('yield');
    pass(6_000);
    expect(ask(2, 1)).toBe('fence');
  });
});

test('a finished call stays finished, and the handler of a new call always waits', () => {
  for (const state of ['answered', 'frozen', 'resuming', 'pausing', 'stuck'] as const)
    expect(nextDrbdState(state, 'asked')).toBe('held');
  expect(nextDrbdState('over', 'asked')).toBe('over');
  // I/O resumes only from a state in which the peer was confirmed off.
  expect(nextDrbdState('held', 'settle')).toBe('answered');
  expect(nextDrbdState('frozen', 'settle')).toBe('resuming');
  expect(nextDrbdState('stuck', 'settle')).toBe('stuck');
});
