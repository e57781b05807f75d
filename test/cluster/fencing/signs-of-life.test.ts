/** What is said of a node that may be down, and is not. */
import { expect, test } from 'vitest';
import {
  manualConfirmation,
  observationsOf,
  repairOwnLinks,
  signOfLife,
} from '#src/cluster/fencing/signs-of-life.ts';
import { Detector } from '#src/membership/detector.ts';
import { mergeContext } from '#test/cluster/support/merge.ts';
import { epoch, heartbeat, member } from '#test/membership/support/samples.ts';

const { config } = mergeContext();
const [peer] = new Detector(member(1), [2], 1, { keepalive: 1, warntime: 2, deadtime: 3 }).peers(0);
if (peer === undefined) throw new Error('no peer');
const SAME = 'both run the same version of Picket';

test.each([
  ['refused for its key', { unreadFor: 1, unreadAs: 'wrong-key' }, /another key file/, /the same key file/],
  [
    'refused for a key not known here',
    { unreadFor: 1, unreadAs: 'other-key' },
    /another key file than/,
    /the same key file; on/,
  ],
  [
    'refused for its cluster',
    { unreadFor: 1, unreadAs: 'other-name' },
    /gives the cluster another name than that of node1/,
    /scp node2:\/etc\/picket\/cluster.xml/,
  ],
  ['refused for its version', { unreadFor: 1, unreadAs: 'later-version' }, /later version/, SAME],
  [
    'heard, and not understood',
    { silentFor: 1, heartbeat: heartbeat({ state: 'unknown' }) },
    /later version/,
    SAME,
  ],
  [
    'heard a while ago',
    { state: 'left', silentFor: 4_000, heartbeat: heartbeat() },
    /may be alive: it was heard 4 s ago, and may count as off after 1 s more/,
    '',
  ],
  ['heard', { state: 'up', silentFor: 1, heartbeat: heartbeat() }, /it was heard just now/, ''],
  ['heard, and does not hear', { silentFor: 1 }, /node1 hears it, and it does not hear node1/, /ping -c 3/],
] as const)('of one that is %s', (_what, seen, what, wayOut) => {
  const sight = { self: 1, config, peers: [{ ...peer, ...seen }], view: undefined };
  const sign = signOfLife(2, sight);
  expect(sign?.what).toMatch(what);
  expect(sign?.wayOut.text).toMatch(wayOut);
  const inView = { epoch: epoch(1), members: [member(1), member(2)] };
  if (wayOut === SAME && 'silentFor' in seen)
    expect(signOfLife(2, { ...sight, view: inView })?.wayOut.text).toBe('');
});

const DARK = { self: 1, config, peers: [peer], view: undefined, silent: new Set([2]) };

test('silence of a host is no proof, and whoever confirms it down is sent to look', () => {
  expect(observationsOf(2, DARK)).toEqual([
    'its host does not answer ping: node2 has no power or has crashed, or the network to it is cut and it still runs',
  ]);
  const { text, steps } = manualConfirmation(2, DARK);
  expect(text).toContain('at the host itself');
  expect(steps).toMatchObject([{ command: ['picket', 'confirm-down', 'node2'] }]);
});

test('a host that answers that nobody listens has power: nobody confirms it down', () => {
  const sight = { ...DARK, peers: [{ ...peer, refusedFor: 1 }] };
  expect(observationsOf(2, sight).join()).toContain('picketd does not run there');
  expect(manualConfirmation(2, sight).text).toBe('');
});

test('a node whose own cables are out says that first', () => {
  const deaf = new Map(config.heartbeat.links.map((_, link) => [link, 'no carrier']));
  expect(observationsOf(2, { ...DARK, deaf }).join()).toMatch(/no link of node1 works .*no carrier/);
  const [look] = repairOwnLinks({ ...DARK, deaf }).steps;
  expect(look).toEqual({ command: ['ip', '-brief', 'link'], on: 'node1' });
});
