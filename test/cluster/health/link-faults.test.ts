/** One-sentence descriptions of link faults, from the perspective of an affected node. */
import { expect, test } from 'vitest';
import { linkFaults } from '#src/cluster/health/link-faults.ts';
import type { LinkView, PeerView } from '#src/membership/peer-view.ts';
import { heartbeat, incarnation } from '#test/membership/support/samples.ts';

type Seen = 'up' | 'half' | 'down';

/** A peer as seen by node 1: its links, and the nodes that it reports as up on each link. */
function peer(
  id: number,
  links: readonly (readonly [Seen, readonly number[]])[],
  more: Partial<PeerView> = {},
) {
  const view: PeerView = {
    id,
    state: 'up',
    incarnation: incarnation(id),
    heartbeat: heartbeat({ sender: id }),
    silentFor: 0,
    unheardFor: 0,
    links: links.map(
      ([seen, ups]): LinkView => ({
        up: seen === 'up',
        half: seen === 'half',
        silentFor: 0,
        reason: '',
        claims: [1, 2, 3, 4].map((node) => ({
          node,
          incarnation: incarnation(node),
          sequence: 1,
          up: ups.includes(node),
        })),
      }),
    ),
    ...more,
  };
  return view;
}

const ALL = [1, 2, 3, 4];

test.each<readonly [string, readonly PeerView[], readonly string[]]>([
  [
    'nothing',
    [
      peer(2, [
        ['up', ALL],
        ['up', ALL],
      ]),
    ],
    [],
  ],
  [
    'two nodes, one link cut',
    [
      peer(2, [
        ['up', ALL],
        ['down', []],
      ]),
    ],
    ['link sn: down between node1 and node2; bcn is fine'],
  ],
  [
    'one way',
    [
      peer(2, [
        ['up', ALL],
        ['half', []],
      ]),
    ],
    ['link sn: node2 receives no heartbeats from node1; bcn is fine'],
  ],
  [
    'one of three is cut off',
    [
      peer(2, [
        ['up', ALL],
        ['down', []],
      ]),
      peer(3, [
        ['up', ALL],
        ['up', [1]],
      ]),
    ],
    ['link sn: node2 receives no heartbeats; bcn is fine'],
  ],
  [
    'this node is cut off from two others',
    [
      peer(2, [
        ['up', ALL],
        ['down', [3]],
      ]),
      peer(3, [
        ['up', ALL],
        ['down', [2]],
      ]),
    ],
    ['link sn: node1 receives no heartbeats; bcn is fine'],
  ],
  [
    'two other nodes have no contact',
    [
      peer(2, [
        ['up', [1]],
        ['up', ALL],
      ]),
      peer(3, [
        ['up', [1]],
        ['up', ALL],
      ]),
    ],
    ['link bcn: down between node2 and node3; sn is fine'],
  ],
  [
    'different faults on both links',
    [
      peer(2, [
        ['down', []],
        ['up', ALL],
      ]),
      peer(3, [
        ['up', [1]],
        ['half', [2]],
      ]),
    ],
    ['link bcn: node2 receives no heartbeats', 'link sn: node3 receives no heartbeats from node1'],
  ],
  [
    'a pulled cable',
    [
      peer(
        2,
        [
          ['up', ALL],
          ['down', []],
        ],
        { heartbeat: heartbeat({ sender: 2, carriers: ['up', 'down'] }) },
      ),
    ],
    ['link sn: down between node1 and node2 (node2: no carrier); bcn is fine'],
  ],
  [
    'a dead node indicates no link fault',
    [
      peer(
        2,
        [
          ['down', []],
          ['down', []],
        ],
        { state: 'dead' },
      ),
    ],
    [],
  ],
])('%s', (_, peers, texts) => {
  const found = linkFaults({ self: 1, links: ['bcn', 'sn'], peers, nodeName: (id) => `node${id}` });
  expect(found.map(({ text }) => text)).toEqual(texts);
});

test('an older peer that does not report on other nodes is not blamed', () => {
  const old = peer(2, [['up', ALL]]);
  const silent = {
    ...old,
    links: old.links.map((link) => ({
      ...link,
      claims: [{ node: 3, incarnation: incarnation(3), sequence: 1 }],
    })),
  };
  const input = { self: 1, links: ['bcn'], nodeName: (id: number) => `node${id}` };
  expect(linkFaults({ ...input, peers: [silent, peer(3, [['up', ALL]])] })).toEqual([]);
});

test('a node reports that its own interface is down', () => {
  const input = { self: 1, links: ['bcn', 'sn'], nodeName: (id: number) => `node${id}` };
  const out = (link: number) => link !== 1;
  const down = (id: number) =>
    peer(id, [
      ['up', ALL],
      ['down', []],
    ]);
  const texts = (...ids: readonly number[]) =>
    linkFaults({ ...input, carrier: out, peers: ids.map(down) }).map(({ text }) => text);
  expect(texts(2)).toEqual(['link sn: down between node1 and node2 (node1: no carrier); bcn is fine']);
  expect(texts(2, 3)).toEqual(['link sn: node1 has no carrier; bcn is fine']);
});
