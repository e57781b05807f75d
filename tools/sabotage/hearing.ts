/** Sabotages of heartbeat validation. */
import type { Sabotage } from './sabotage.ts';

const ALIVE = 'alive = Math.max(alive, Math.min(heardAt, echoedAt + keepalive));';
const LINK_UP =
  'link.echoedAt !== undefined &&\n      now - link.heardAt < deadtime &&\n      now - link.echoedAt < deadtime + keepalive';

export const HEARING: readonly Sabotage[] = [
  {
    name: 'one-way-is-up',
    what: 'A link is treated as up while heartbeats arrive, even if the peer receives none from this node.',
    rules: ['L2', 'L1', 'S9'],
    patches: [
      { file: 'membership/detector.ts', find: ALIVE, replace: 'alive = Math.max(alive, heardAt);' },
      { file: 'membership/detector.ts', find: LINK_UP, replace: 'now - link.heardAt < deadtime' },
    ],
    seeds: 20,
    scenario: 'node-that-cannot-receive-loses',
  },
  {
    name: 'unproven-incarnation',
    what: 'A new incarnation of a peer is accepted without proof that it receives this node, so a replay is sufficient.',
    rules: ['S9', 'L2', 'L1'],
    patches: [
      {
        file: 'membership/detector.ts',
        find: 'if (heardUsAt === undefined) return this.#unproven(peer, heartbeat, link, at);',
        replace: '',
      },
      {
        file: 'membership/detector.ts',
        find: "if (heardUsAt < latest(peer.links, 'echoedAt'))",
        replace: 'if (heardUsAt === Infinity)',
      },
    ],
    seeds: 20,
    scenario: 'replay-of-an-earlier-incarnation',
  },
  {
    name: 'later-start-supplanted',
    what: 'A replay from an earlier daemon that this node never saw is accepted as a new incarnation.',
    rules: ['L1'],
    patches: [
      {
        file: 'membership/detector.ts',
        find: "if (heardUsAt < latest(peer.links, 'echoedAt'))",
        replace: 'if (heardUsAt === Infinity)',
      },
    ],
    seeds: 20,
    scenario: 'replay-of-a-start-never-received',
  },
  {
    name: 'replays-count',
    what: 'Replayed heartbeats are accepted as new ones.',
    rules: ['S9'],
    patches: [
      {
        file: 'membership/peer-links.ts',
        find: 'if (highest - sequence >= WIDTH) return false;',
        replace: 'return true;',
      },
      { file: 'membership/detector.ts', find: ALIVE, replace: 'alive = Math.max(alive, heardAt);' },
      { file: 'membership/detector.ts', find: LINK_UP, replace: 'now - link.heardAt < deadtime' },
    ],
    seeds: 20,
    scenario: 'replayed-datagrams',
  },
  {
    name: 'unsealed',
    what: 'Datagrams are accepted without verifying their authentication tag.',
    rules: ['S9', 'L1'],
    patches: [
      {
        file: 'wire/seal.ts',
        find: 'return Buffer.concat([decipher.update(body), decipher.final()]);',
        replace: 'return decipher.update(body);',
      },
    ],
    seeds: 20,
    scenario: 'unauthenticated-peers-again-and-again',
  },
];
