/** What each DRBD state means for a service: the promotion rule, device faults and their remedies. */
import { describe, expect, test } from 'vitest';
import { copyFault, faultOf, mayPromote, unready } from '#src/agents/drbd/condition.ts';
import type { DrbdConnection, DrbdResource } from '#src/host/ports.ts';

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
    ['the connection is StandAlone, which 8.4 does not show', { connections: [] }, 'alone'],
    ['one of two peers is missing', { connections: [PEER, { ...AWAY, name: 'bravo' }] }, 'alone'],
    ['it gives its data to the peer', { connections: [{ ...PEER, peerDisks: ['Inconsistent'] }] }, 'yes'],
    ['the peer is Primary', { connections: [{ ...PEER, peerRole: 'Primary' }] }, 'contested'],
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

test('a takeover has stricter requirements than a start, and a service stays with the only up-to-date copy', () => {
  expect(unready(WELL, 'n1')).toEqual({});
  const alone = unready({ ...WELL, disks: ['Consistent'], connections: [AWAY] }, 'n1');
  expect(alone.start).toContain('If the peer will not return, run picket drbd use-data r0 n1');
  // A service moves only from a node that is running, so the peer is not gone.
  expect(alone.move).toMatch(/may have newer writes; DRBD must connect first$/);
  expect(unready({ ...WELL, connections: [AWAY] }, 'n1')).toEqual({
    leave: 'DRBD r0 is disconnected from its peer, so this node may have the only up-to-date copy',
    move: 'DRBD r0 is not connected to its peer, so the local copy may be stale',
  });
  const syncing = { ...PEER, peerDisks: ['Inconsistent'], resyncs: [{ state: 'SyncSource', done: 43.7 }] };
  expect(unready({ ...WELL, connections: [syncing] }, 'n1')).toEqual({
    leave: 'this node has the only up-to-date copy of DRBD r0; resync in progress, 40 %',
  });
  const target = { ...PEER, resyncs: [{ state: 'SyncTarget', done: 43.7 }] };
  const why = 'the local copy of DRBD r0 is Inconsistent (resync in progress, 40 %)';
  expect(unready({ ...WELL, disks: ['Inconsistent'], connections: [target] }, 'n1')).toEqual({
    start: why,
    move: why,
  });
});

test('with several peers, one connected and up-to-date peer is enough', () => {
  const connections = [PEER, { ...AWAY, name: 'bravo' }, { ...PEER, name: 'tie', peerDisks: ['Diskless'] }];
  expect(unready({ ...WELL, connections }, 'n1')).toEqual({});
});

describe('a device in use', () => {
  const used = (state: Partial<DrbdResource>): ReturnType<typeof faultOf> =>
    faultOf({ ...WELL, role: 'Primary', ...state }, { minutes: 11.8, standsStill: 0 });
  const syncing = { ...PEER, resyncs: [{ state: 'SyncSource', done: 43.7 }] };

  test('is healthy', () => expect(used({})).toBeUndefined());

  test.each<[string, Partial<DrbdResource>, string]>([
    ['has lost its disk', { disks: ['Diskless'] }, 'then run drbdadm adjust r0'],
    ['needs a new disk', { disks: ['Diskless'] }, 'picket node rebuild'],
    ['may have a split brain', { connections: [] }, 'picket drbd resolve r0'],
    ['is StandAlone', { connections: [] }, 'drbdadm connect --discard-my-data r0'],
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
