/** Padded heartbeats measure the path MTU from echoes alone. */
import { expect, test } from 'vitest';
import { createPathMtu } from '#src/membership/path-mtu.ts';
import { heartbeat, incarnation } from './support/samples.ts';

/** Node 1 measures the path to node 2. `loses` selects the packets that are lost by chance. */
function measured(own: number, theirs: number | undefined) {
  const way = { lets: 65_535, loses: (_probe: number): boolean => false, isAccepted: true };
  const paths = createPathMtu(
    () => [own],
    (echo) => echo.node === 1,
  );
  let sequence = 1;
  let padded = 0;
  let probes = 0;
  const suspected: number[] = [];
  /** One keepalive: the padded heartbeat if it is due, the plain heartbeat, and the reply of the peer. */
  const pass = (times: number): void => {
    for (let time = 0; time < times; time++) {
      const bytes = paths.next(2, 0);
      if (bytes !== undefined) {
        sequence++;
        probes++;
        paths.sent(2, 0, sequence, bytes);
        if (bytes <= way.lets && !way.loses(probes)) padded = sequence;
      }
      sequence++;
      const echoes = [
        { node: 1, incarnation: incarnation(1), sequence, ...(way.isAccepted && { up: true, padded }) },
      ];
      const more = theirs === undefined ? {} : { mtus: [theirs] };
      if (paths.heard(heartbeat({ sender: 2, echoes, ...more }), 0)) suspected.push(sequence);
    }
  };
  return { way, paths, pass, suspected };
}

test.each([
  [1_500, 1_500, 1_400, 1_400],
  [9_000, 9_000, 1_500, 1_500],
  [65_536, 9_000, 1_350, 1_280],
  [1_500, 1_500, 300, 0],
  // The smaller interface MTU determines the TCP segment size.
  [9_000, 1_500, 1_500, undefined],
])('interface MTUs %i and %i with a path MTU of %i: found %s', (own, theirs, lets, found) => {
  const { way, paths, pass } = measured(own, theirs);
  pass(4);
  expect([paths.isWide(2, 0), paths.short(2, 0)]).toEqual([true, undefined]);
  way.lets = lets;
  pass(40);
  expect([paths.isWide(2, 0), paths.short(2, 0)]).toEqual([found === undefined, found]);
  way.lets = 65_535;
  pass(12);
  expect([paths.isWide(2, 0), paths.short(2, 0)]).toEqual([true, undefined]);
});

test('random packet loss is not mistaken for a smaller MTU', () => {
  const { way, paths, pass, suspected } = measured(1_500, 1_500);
  way.loses = (probe) => probe % 3 !== 0;
  for (let round = 0; round < 100; round++) {
    pass(1);
    expect(paths.short(2, 0)).toBeUndefined();
  }
  expect(suspected).toEqual([]);
});

test('a daemon that has not accepted this node yet proves nothing about the MTU', () => {
  const { way, paths, pass, suspected } = measured(1_500, 1_500);
  way.isAccepted = false;
  pass(40);
  expect([paths.short(2, 0), suspected]).toEqual([undefined, []]);
});

test('a peer of an older version is not measured, and is sent whole frames', () => {
  const { paths, pass } = measured(1_500, undefined);
  pass(10);
  expect([paths.next(2, 0), paths.isWide(2, 0)]).toEqual([undefined, true]);
});
