/** Messages about a node that seems to be down but is alive. */
import { expect, test } from 'vitest';
import { observationsOf, repairOwnLinks } from '#src/cluster/fencing/observations.ts';
import { manualConfirmation, signOfLife } from '#src/cluster/fencing/signs-of-life.ts';
import { Detector } from '#src/membership/detector.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, heartbeat, member } from '#test/membership/support/samples.ts';

const { config } = mergeContext();
const [peer] = new Detector(member(1), [2], 1, { keepalive: 1, warntime: 2, deadtime: 3 }).peers(0);
if (peer === undefined) throw new Error('no peer');
const SAME = 'both run the same version of Picket';

test.each([
  [
    'rejected for its key',
    { unreadFor: 1, unreadAs: 'wrong-key' },
    /a different key file/,
    /the same key file/,
  ],
  [
    'rejected for an unknown key',
    { unreadFor: 1, unreadAs: 'other-key' },
    /a different key file than/,
    /the same key file; on/,
  ],
  [
    'rejected for its cluster name',
    { unreadFor: 1, unreadAs: 'other-name' },
    /the cluster name in its cluster.xml differs from the one on node1/,
    /scp node2:\/etc\/picket\/cluster.xml/,
  ],
  ['rejected for its version', { unreadFor: 1, unreadAs: 'later-version' }, /later version/, SAME],
  [
    'reporting an unknown state',
    { silentFor: 1, heartbeat: heartbeat({ state: 'unknown' }) },
    /later version/,
    SAME,
  ],
  [
    'late',
    { state: 'left', silentFor: 4_000, heartbeat: heartbeat() },
    /may be alive: its last heartbeat arrived 4 s ago; it can be treated as off after another 1 s/,
    '',
  ],
  ['heard', { state: 'up', silentFor: 1, heartbeat: heartbeat() }, /its last heartbeat arrived just now/, ''],
  [
    'sending heartbeats but receiving none',
    { silentFor: 1 },
    /node1 receives its heartbeats, but it receives none from node1/,
    /ping -c 3/,
  ],
] as const)('a node that is %s', (_what, seen, what, wayOut) => {
  const observation = { self: 1, config, peers: [{ ...peer, ...seen }], view: undefined };
  const sign = signOfLife(2, observation);
  expect(sign?.what).toMatch(what);
  expect(sign?.wayOut.text).toMatch(wayOut);
  const inView = { epoch: epoch(1), members: [member(1), member(2)] };
  if (wayOut === SAME && 'silentFor' in seen)
    expect(signOfLife(2, { ...observation, view: inView })?.wayOut.text).toBe('');
});

const DARK = { self: 1, config, peers: [peer], view: undefined, silent: new Set([2]) };

test('an unreachable host is not proof, so the operator is asked to check the host itself', () => {
  expect(observationsOf(2, DARK)).toEqual([
    'its host does not respond to ping: node2 has lost power, has crashed, or is still running but unreachable',
  ]);
  const { text, steps } = manualConfirmation(2, DARK);
  expect(text).toContain('check the host itself');
  expect(steps).toMatchObject([{ command: ['picket', 'confirm-down', 'node2'] }]);
});

test('a host that reports a closed port has power, so confirm-down is not suggested', () => {
  const observation = { ...DARK, peers: [{ ...peer, refusedFor: 1 }] };
  expect(observationsOf(2, observation).join()).toContain('picketd is not running there');
  expect(manualConfirmation(2, observation).text).toBe('');
});

test('a node whose own links are down reports that first', () => {
  const deaf = new Map(config.heartbeat.links.map((_, link) => [link, 'no carrier']));
  expect(observationsOf(2, { ...DARK, deaf }).join()).toMatch(/all links on node1 are down .*no carrier/);
  const [check] = repairOwnLinks({ ...DARK, deaf }).steps;
  expect(check).toEqual({ command: ['ip', '-brief', 'link'], on: 'node1' });
});
