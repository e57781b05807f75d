/** Selecting the link for a session. */
import { expect, test } from 'vitest';
import { createPathMtu } from '#src/membership/path-mtu.ts';
import type { LinkView } from '#src/membership/peer-view.ts';
import { isStranded, leavesNarrowLink, routesTo } from '#src/membership/routes.ts';
import { heartbeat, incarnation } from './support/samples.ts';

const LINKS = [0, 1].map((link) => ({
  name: `link${link}`,
  local: { host: `10.${link}.0.1`, port: 694 },
  peers: new Map([[2, { host: `10.${link}.0.2`, port: 694 }]]),
}));
const TIMING = { keepalive: 1_000, warntime: 3_000 };
const fine: LinkView = { up: true, silentFor: 500, reason: '' };
const silent: LinkView = { up: true, silentFor: 3_000, reason: '' };
const oneWay: LinkView = { up: false, silentFor: 500, reason: 'one-way link', half: true };
const never: LinkView = { up: false, silentFor: undefined, reason: 'no heartbeat yet' };

const widths = (...bytes: number[]) => ({ width: (_: number, link: number) => bytes[link] ?? Infinity });

test('a session prefers the link that carries larger packets, and leaves one that only carries heartbeats', () => {
  expect(routesTo(2, LINKS, [fine, fine], widths(0, 1_400))[0]?.from).toBe('10.1.0.1');
  const moves = (seen: LinkView[], ...bytes: number[]) =>
    leavesNarrowLink(2, 0, seen, { ...widths(...bytes), abandon: () => true }, TIMING.warntime);
  expect(moves([fine, fine], 0, 1_400)).toBe(true);
  expect(moves([fine, fine], 1_400, Infinity)).toBe(false);
  expect(moves([fine, fine], 0, 0)).toBe(false);
  expect(moves([fine, silent], 0, Infinity)).toBe(false);
});

test('a session leaves a narrow link only once, because it may have to return to it', () => {
  const paths = createPathMtu(
    () => [1_500, 1_500],
    () => true,
  );
  for (let sequence = 1; sequence <= 7; sequence++) {
    paths.sent(2, 0, sequence, 1_500);
    const echoes = [{ node: 1, incarnation: incarnation(1), sequence, up: true }];
    paths.heard(heartbeat({ sender: 2, mtus: [1_500], echoes }), 0);
  }
  const leaves = () => leavesNarrowLink(2, 0, [fine, fine], paths, TIMING.warntime);
  expect([leaves(), leaves()]).toEqual([true, false]);
});

test('the link with the latest heartbeat comes first, and a link without any is omitted', () => {
  expect(routesTo(2, LINKS, [silent, fine], widths()).map(({ to }) => to.host)).toEqual([
    '10.1.0.2',
    '10.0.0.2',
  ]);
  expect(routesTo(2, LINKS, [never, fine], widths()).map(({ from }) => from)).toEqual(['10.1.0.1']);
  expect(routesTo(2, LINKS, [never, never], widths())).toEqual([]);
});

test.each([
  ['its link is fine', [fine, fine], false],
  ['its link is silent, the other fine', [silent, fine], true],
  ['its link works in only one direction, the other is fine', [oneWay, fine], true],
  ['both links work in only one direction', [oneWay, oneWay], false],
  ['both links are silent, so the peer may be dead', [silent, silent], false],
  ['its link is silent, and the other never carried a heartbeat', [silent, never], false],
])('a session is stranded or not: %s', (_, seen, stranded) => {
  expect(isStranded(2, { host: '10.0.0.2', port: 694 }, LINKS, seen, TIMING, 60_000)).toBe(stranded);
});

test('a link has warntime after the first contact to work in both directions', () => {
  expect(isStranded(2, { host: '10.0.0.2', port: 694 }, LINKS, [oneWay, fine], TIMING, 2_999)).toBe(false);
});

test('a late link is no alternative to itself if warntime is less than two keepalives', () => {
  const timing = { keepalive: 2_000, warntime: 3_000 };
  expect(isStranded(2, { host: '10.0.0.2', port: 694 }, LINKS, [silent, never], timing, 60_000)).toBe(false);
  expect(isStranded(2, { host: '10.0.0.2', port: 694 }, LINKS, [silent, silent], timing, 60_000)).toBe(false);
  expect(isStranded(2, { host: '10.0.0.2', port: 694 }, LINKS, [silent, fine], timing, 60_000)).toBe(true);
});

test.each([
  [2_000, false],
  [2_001, true],
])('a session whose link is unplugged has been silent for %i ms', (silentFor, stranded) => {
  const seen = [{ ...silent, silentFor }, fine];
  const remote = { host: '10.0.0.2', port: 694 };
  expect(isStranded(2, remote, LINKS, seen, TIMING, 60_000, (link) => link === 0)).toBe(stranded);
  expect(isStranded(2, remote, LINKS, seen, TIMING, 60_000, (link) => link === 1)).toBe(false);
});

test.each([
  ['the heartbeat that ended the stall', 500, false],
  ['a heartbeat one keepalive later', 1_500, true],
])('after a stall, the other link has delivered %s', (_, steadyFor, stranded) => {
  expect(isStranded(2, { host: '10.0.0.2', port: 694 }, LINKS, [silent, fine], TIMING, steadyFor)).toBe(
    stranded,
  );
});
