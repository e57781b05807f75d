/** The evidence that a port collects, and the verdicts that the reference pair cannot produce. */
import { expect, test } from 'vitest';
import type { Files } from '#src/base/ports.ts';
import { judge } from '#src/reporting/networks/judge.ts';
import { createProber } from '#src/reporting/networks/prober.ts';
import { loadProvenPaths } from '#src/reporting/networks/proven-paths.ts';
import { encodeArpProbe, encodeProbe } from '#src/wire/probe-frames.ts';

const [OWN, PEER] = ['020000000001', '020000000002'];
const PORT = { name: 'br0', mac: PEER, isSettling: false, proven: [] };
const probe = (round: number) => encodeProbe(PEER, OWN, { node: 2, round, acknowledges: true }, 'peer');

/** The bridge never returns the port's own probes. */
async function setUp(isExternal = true, roundMs = 5_000) {
  let round = 0;
  let queue: readonly Uint8Array[] = [];
  const files = { read: async () => Buffer.from('br0 1\nbr0 2\n'), writeDurably: async () => {} };
  const prober = createProber({
    name: 'br0',
    mac: OWN,
    key: 'own',
    self: 1,
    tap: {
      state: () => 'forwarding',
      send() {},
      receive: () => queue,
      isExternal: () => isExternal,
      guestPorts: () => [],
      close() {},
    },
    clock: { now: () => round * roundMs },
    proven: await loadProvenPaths(files as unknown as Files, 'networks'),
    nodeName: String,
  });
  function exchange(reported: number, ...frames: readonly Uint8Array[]) {
    queue = frames;
    prober.exchange(++round, new Map([[2, { key: 'peer', round: reported, ports: [PORT] }]]));
  }
  return { prober, exchange };
}

test.each([
  ['a replayed probe hides no fault', [1, 2, 3, 4], true],
  ['a stalled peer is no fault', [1, 1, 1, 1], false],
])('%s', async (_, rounds, isBroken) => {
  const { prober, exchange } = await setUp();
  for (const round of rounds) exchange(round, probe(1));
  expect(prober.peers()).toMatchObject([{ isBroken }]);
});

test.each([5_000, 4_499])(
  'with rounds of %i ms, a peer is out of reach after two lost probes',
  async (ms) => {
    const { prober, exchange } = await setUp(true, ms);
    exchange(1, probe(1));
    exchange(2);
    expect(prober.report().reaches).toBe('node');
    exchange(3);
    expect(prober.report().reaches).toBeUndefined();
  },
);

test('a firewall that only isolates the guests is no fault when the peer stops', async () => {
  const { prober, exchange } = await setUp();
  for (const round of [1, 2, 3, 3, 3, 3]) exchange(round, probe(round));
  expect(prober.report().forwards).toBe(true);
});

test.each([
  [true, 'neighbor'],
  [false, 'nothing'],
])('a router that is external (%s) proves: %s', async (isExternal, reaches) => {
  const { prober, exchange } = await setUp(isExternal);
  prober.solicit([{ ip: '10.0.0.1', kind: 'neighbor' }]);
  exchange(1, encodeArpProbe(PEER, '10.0.0.1').with(21, 2).copyWithin(28, 38, 42));
  expect(prober.report().reaches).toBe(reaches);
});

test.each([
  ['nothing', 'node', 'silent'],
  ['nothing', 'device', 'silent'],
  ['device', 'neighbor', 'silent'],
  ['device', 'device', 'doubtful'],
  ['neighbor', 'node', 'doubtful'],
  ['node', 'neighbor', undefined],
  ['node', 'node', 'doubtful'],
  ['nothing', 'nothing', 'doubtful'],
] as const)('a host that reaches %s, with a peer that reaches %s, is %s', (own, reaches, kind) => {
  const peer = { node: 'n2', isBroken: true, isSettling: false, forwards: true, reaches };
  expect(
    judge({ ...peer, hasWorked: true, dropsEverything: false, reaches: own }, [peer], undefined)?.kind,
  ).toBe(kind);
});
