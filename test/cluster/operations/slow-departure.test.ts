/** The other nodes can form a view without a leaving node before a slow host has stored its own departure. */
import { expect, test } from 'vitest';
import { runningCluster } from '#test/cluster/support/cluster.ts';
import { expectNoRestart, guest, guestOnDrbd } from '#test/cluster/support/guests.ts';

const KINDS = ['reboot', 'leave', 'shutdown'] as const;
// Node 1 is the coordinator.
const CASES = KINDS.flatMap((kind) =>
  [2, 3].flatMap((nodes) => [1, 2].flatMap((node) => [1, 2].map((seed) => ({ kind, nodes, node, seed })))),
);

test.each(CASES)(
  '$kind of the slow node $node of $nodes, seed $seed',
  async ({ kind, nodes, node, seed }) => {
    const service = nodes === 2 ? guestOnDrbd('a') : guest('a');
    const world = await runningCluster({ nodes, services: [service] }, seed);
    await world.run(5_000);
    const began = world.events.length;
    world.apply({ kind: 'disk', node, mode: 'slow' });
    if (kind === 'shutdown') world.apply({ kind, node: 3 - node, poweroff: false });
    else world.apply(kind === 'leave' ? { kind, node } : { kind, node: 3 - node, target: node });
    await world.until('the daemon exits', () => !world.host(node).hasDaemon, 120_000);
    await world.run(1_000);
    const log = world.events.slice(began).map(({ text }) => text);
    expect(log.filter((text) => /node\.(joined|lost)|fence\.started|aborted/.test(text))).toEqual([]);
    expect(log).toContainEqual(expect.stringMatching(new RegExp(`node\\.left node${node}`)));
    expectNoRestart(world);
  },
);
