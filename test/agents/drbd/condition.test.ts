/** What each DRBD state means for a service: the promotion rule, device faults and their remedies. */
import { describe, expect, test } from 'vitest';
import type { DrbdConnection, DrbdResource } from '#src/base/ports.ts';
import type { ReplicaState } from '#src/config/agent.ts';
import {
  connectionState,
  copyFault,
  isClosing,
  isResync,
  isUp,
  mayPromote,
  obstacleOf,
  replicaState,
  withStandAlone,
} from '#src/drbd/condition.ts';
import { faultOf, whyUnready } from '#src/drbd/wording.ts';

const PEER: DrbdConnection = {
  name: 'peer',
  peerId: undefined,
  state: 'Connected',
  peerRole: 'Secondary',
  peerDisks: ['UpToDate'],
};
const WELL: DrbdResource = {
  name: 'r0',
  role: 'Secondary',
  suspended: [],
  disks: ['UpToDate'],
  connections: [PEER],
};
const AWAY: DrbdConnection = { ...PEER, state: 'Connecting', peerRole: 'Unknown', peerDisks: [] };

describe('a resource may become Primary', () => {
  test.each<[string, Partial<DrbdResource>, string]>([
    ['connected, all up to date', {}, 'yes'],
    ['its peer is missing: DRBD checks whether the peer is off', { connections: [AWAY] }, 'alone'],
    ['the connection is StandAlone, which 8.4 does not show', { connections: withStandAlone([]) }, 'alone'],
    ['one of two peers is missing', { connections: [PEER, { ...AWAY, name: 'bravo' }] }, 'alone'],
    ['it gives its data to the peer', { connections: [{ ...PEER, peerDisks: ['Inconsistent'] }] }, 'yes'],
    ['the peer is Primary', { connections: [{ ...PEER, peerRole: 'Primary' }] }, 'contested'],
    ['one of two peers is Primary', { connections: [PEER, { ...PEER, peerRole: 'Primary' }] }, 'contested'],
    ['its copy may be stale', { disks: ['Consistent'], connections: [AWAY] }, 'wait'],
    ['one of two volumes is old', { disks: ['UpToDate', 'Outdated'] }, 'no'],
    ['it is being resynced', { disks: ['Inconsistent'] }, 'no'],
    ['it has no disk', { disks: ['Diskless'] }, 'no'],
    ['it has no volume', { disks: [] }, 'no'],
  ])('%s', (_what, state, kind) => {
    expect(mayPromote({ ...WELL, ...state }, false).kind).toBe(kind);
  });

  test('next to another Primary only if two Primaries are requested', () => {
    const secondary = { ...WELL, connections: [{ ...PEER, peerRole: 'Primary' }] };
    expect(mayPromote(secondary, true)).toEqual({ kind: 'yes' });
    expect(mayPromote({ ...secondary, disks: ['Inconsistent'] }, true).kind).toBe('no');
  });
});

test('the progress of a resync is reported in steps of ten percent', () => {
  const connections = [
    { ...PEER, peerDisks: ['Inconsistent'], resyncs: [{ state: 'SyncSource', done: 43.7 }] },
  ];
  expect(obstacleOf({ ...WELL, connections })).toEqual({
    code: 'only-copy',
    stops: 'leave',
    resync: { percent: 40 },
  });
  expect(obstacleOf({ ...WELL, disks: ['Inconsistent'], connections })?.resync).toEqual({ percent: 40 });
  expect(obstacleOf({ ...WELL, disks: ['Outdated'] })).toEqual({
    code: 'stale',
    stops: 'start',
    disk: 'Outdated',
  });
});

test('only the single connection of a resource can be closing', () => {
  const lost = ['Timeout', 'BrokenPipe', 'NetworkFailure', 'ProtocolError', 'TearDown'].map((state) => ({
    ...AWAY,
    state,
  }));
  expect(lost.map((one) => isClosing({ ...WELL, connections: [one] }))).not.toContain(false);
  expect([lost, [AWAY]].map((connections) => isClosing({ ...WELL, connections }))).toEqual([false, false]);
});

test('a resource whose state is unknown is not up', () => {
  expect([WELL, undefined, { problem: 'timeout' }].map(isUp)).toEqual([true, false, false]);
});

test('with several peers, one connected and up-to-date peer is enough', () => {
  const connections = [PEER, { ...AWAY, name: 'bravo' }, { ...PEER, name: 'tie', peerDisks: ['Diskless'] }];
  expect(obstacleOf({ ...WELL, connections })).toBeUndefined();
});

describe('a device in use', () => {
  const used = (state: Partial<DrbdResource>): ReturnType<typeof faultOf> =>
    faultOf({ ...WELL, role: 'Primary', ...state }, { minutes: 11.8, standsStill: 0 });
  const syncing = { ...PEER, resyncs: [{ state: 'SyncSource', done: 43.7 }] };

  test('is healthy', () => expect(used({})).toBeUndefined());

  test.each<[string, Partial<DrbdResource>, string]>([
    ['has lost its disk', { disks: ['Diskless'] }, 'then run drbdadm adjust r0'],
    ['needs a new disk', { disks: ['Diskless'] }, 'picket node rebuild'],
    ['may have a split brain', { connections: withStandAlone([]) }, 'picket drbd resolve r0'],
    ['is StandAlone', { connections: withStandAlone([]) }, 'drbdadm connect --discard-my-data r0'],
    ['is not replicated', { connections: [AWAY] }, 'the peer is not connected (Connecting)'],
    [
      'has a diskless peer',
      { connections: [{ ...PEER, peerDisks: ['Diskless'] }] },
      'on the peer, repair the disk',
    ],
    [
      'has an outdated peer',
      { connections: [{ ...PEER, peerDisks: ['Outdated'] }] },
      'the disk of the peer is Outdated',
    ],
    ['is frozen', { suspended: ['fencing'] }, 'I/O is suspended (fencing)'],
  ])('%s', (_what, state, message) => {
    expect(used(state)?.reason).toContain(message);
  });

  test('is healthy with a tiebreaker, which has no disk by design', () => {
    expect(
      used({ connections: [PEER, { ...PEER, peerDisks: ['Diskless'], isClient: true }] }),
    ).toBeUndefined();
    expect(copyFault({ ...WELL, disks: ['Diskless'], isClient: true })).toBeUndefined();
  });

  test('is being resynced', () => {
    expect(used({ connections: [syncing] })).toEqual({
      reason: 'resync in progress',
      progress: { percent: 43, words: '43 %, 12 min left' },
    });
  });

  test('reports a stalled resync', () => {
    const stalled = faultOf({ ...WELL, connections: [syncing] }, { minutes: undefined, standsStill: 75 });
    expect(stalled?.reason).toContain(
      'resync has stalled (run drbdadm disconnect r0, then drbdadm connect r0)',
    );
  });
});

test.each([
  ['Connected', 'Secondary', ['Established', 'SyncSource'], 'Connected'],
  ['Connected', 'Unknown', ['Established', 'Established'], 'Connecting'],
  ['Connected', 'Secondary', ['Established', 'Off'], 'Connecting'],
  ['Connected', 'Secondary', ['Established', 'WFBitMapS'], 'Connecting'],
  ['StandAlone', 'Unknown', [], 'StandAlone'],
])('%s with a peer in role %s and the volumes %j is treated as %s', (state, peerRole, volumes, expected) => {
  expect(connectionState({ state, peerRole }, volumes, 2)).toBe(expected);
});

test('an online verification is no resync', () => {
  expect(['Established', 'Off', 'VerifyS', 'VerifyT', 'SyncTarget'].filter(isResync)).toEqual(['SyncTarget']);
});

const peer = (fields: Partial<DrbdConnection>): Partial<DrbdResource> => ({
  connections: [{ ...PEER, ...fields }],
});
const resyncing = (...percentages: readonly (number | undefined)[]): DrbdConnection => ({
  ...PEER,
  peerDisks: ['Inconsistent'],
  resyncs: percentages.map((done) => ({ state: 'SyncSource', done })),
});
const BEHIND = { upToDate: false, synchronized: false };

test.each<[string, Partial<DrbdResource>, Partial<ReplicaState> | undefined]>([
  ['is in sync', {}, {}],
  ['has no volume', { disks: [] }, undefined],
  ['is still attaching', { disks: ['UpToDate', 'Negotiating'] }, undefined],
  ['is Consistent', { disks: ['Consistent'] }, BEHIND],
  ['is partly Outdated', { disks: ['UpToDate', 'Outdated'] }, { ...BEHIND, outdated: true }],
  ['is partly Inconsistent', { disks: ['UpToDate', 'Inconsistent'] }, BEHIND],
  ['is Inconsistent', { disks: ['Inconsistent'] }, { ...BEHIND, inconsistent: true }],
  ['is Primary', { role: 'Primary' }, { writable: true }],
  ['is a suspended Primary', { role: 'Primary', suspended: ['fencing'] }, { frozen: true }],
  ['is a suspended Secondary', { suspended: ['fencing'] }, {}],
  ['is StandAlone', { connections: withStandAlone([]) }, { connected: false, synchronized: false }],
  [
    'has a diskless peer',
    peer({ peerDisks: ['Diskless'] }),
    { synchronized: false, disklessPeer: 'Secondary' },
  ],
  [
    'serves a diskless peer',
    peer({ peerDisks: ['Diskless'], peerRole: 'Primary' }),
    { synchronized: false, disklessPeer: 'Primary' },
  ],
  [
    'lacks one of two peers',
    { connections: [PEER, AWAY] },
    { connected: false, peers: 2, connectedTo: ['peer'] },
  ],
  [
    'lacks only a tiebreaker',
    { connections: [PEER, { ...AWAY, name: 'tie', isClient: true }] },
    { connectedTo: ['peer'] },
  ],
])('the state of a copy that %s', (_, state, expected) => {
  const inSync = {
    upToDate: true,
    inconsistent: false,
    writable: false,
    connected: true,
    synchronized: true,
    peers: 1,
  };
  expect(replicaState({ ...WELL, ...state })).toEqual(expected && { ...inSync, ...expected });
});

test.each<[string, Partial<DrbdResource>, copy: string | undefined, obstacle: string | undefined]>([
  ['is a client', { isClient: true }, undefined, 'client start'],
  ['has no volume', { disks: [] }, 'diskless', 'diskless start'],
  ['has a failed volume', { disks: ['Outdated', 'Failed'] }, 'diskless', 'diskless start'],
  ['is detaching', { disks: ['Detaching'] }, 'diskless', 'diskless start'],
  ['is Outdated', { disks: ['Outdated'] }, 'resyncing', 'stale start'],
  ['is Consistent', { disks: ['Consistent'], connections: [AWAY] }, 'disconnected', 'consistent start'],
  ['is StandAlone', { connections: withStandAlone([]) }, 'disconnected', 'disconnected move'],
  ['has just lost its peer', peer({ state: 'Timeout' }), 'disconnected', 'disconnected move'],
  ['lacks one of two peers', { connections: [PEER, AWAY] }, 'disconnected', undefined],
  [
    'resyncs from one of two peers',
    { disks: ['Inconsistent'], connections: [resyncing(undefined), AWAY] },
    'resyncing',
    'stale start',
  ],
  [
    'has just lost its Primary peer',
    peer({ state: 'Timeout', peerRole: 'Primary' }),
    'disconnected',
    'disconnected move',
  ],
  ['has a Primary peer', peer({ peerRole: 'Primary' }), undefined, undefined],
  ['has a partly outdated peer', peer({ peerDisks: ['UpToDate', 'Outdated'] }), undefined, 'only-copy leave'],
  ['has a peer without volumes', peer({ peerDisks: [] }), undefined, 'only-copy leave'],
])('the fault and the obstacle of a copy that %s', (_, state, copy, obstacle) => {
  const resource = { ...WELL, ...state };
  const found = obstacleOf(resource);
  expect([copyFault(resource), found && `${found.code} ${found.stops}`]).toEqual([copy, obstacle]);
});

test.each<[string, Partial<DrbdResource>, RegExp]>([
  ['is a client', { isClient: true, disks: ['Diskless'] }, /without a disk$/],
  ['has no volume', { disks: [] }, /^no local disk/],
  ['has one failed volume', { disks: ['UpToDate', 'Failed'] }, /^no local disk/],
  [
    'has one StandAlone connection',
    { connections: [PEER, { ...AWAY, state: 'StandAlone' }] },
    /StandAlone.* other node$/,
  ],
  ['lacks a tiebreaker', peer({ ...AWAY, name: 'tie', isClient: true }), /^the diskless node tie /],
  ['lacks an outdated peer', peer({ ...AWAY, peerDisks: ['Outdated'] }), /^writes .*\(Connecting\)$/],
  ['has a peer with one failed volume', peer({ peerDisks: ['UpToDate', 'Failed'] }), /^the peer has no disk/],
  ['has an Inconsistent peer', peer({ peerDisks: ['Inconsistent'] }), /start a resync/],
  [
    'begins a resync while suspended',
    { suspended: ['user'], connections: [resyncing(undefined)] },
    /\(user\); resync in progress$/,
  ],
])('the reported fault of a device that %s', (_, state, reason) => {
  expect(faultOf({ ...WELL, ...state })).toEqual({ reason: expect.stringMatching(reason) });
});

test('the progress of a resync is that of its slowest volume, until it has stalled for a minute', () => {
  const resource = { ...WELL, connections: [resyncing(80, 20)] };
  expect(faultOf(resource)?.progress).toEqual({ percent: 20, words: '20 %' });
  expect(faultOf(resource, { minutes: 1, standsStill: 60 })?.progress).toBeUndefined();
});

test('a paused resync is waiting for its turn', () => {
  const connections = [{ ...PEER, resyncs: [{ state: 'PausedSyncT', done: 20 }] }];
  const resource = { ...WELL, disks: ['Inconsistent'], connections };
  expect(faultOf(resource)).toMatchObject({
    reason: 'resync is waiting for its turn',
    progress: { percent: 20 },
  });
  expect(faultOf(resource, { minutes: undefined, standsStill: 60 })?.reason).toContain('resume-sync');
  const fault = obstacleOf(resource);
  expect(fault && whyUnready(fault, 'r0', 'n1')).toContain('Inconsistent (resync is waiting for its turn)');
});
