/** A node that is recorded as off still sends heartbeats. The proof was wrong, so no more services are started. */
import { describe, expect, test } from 'vitest';
import { findFalseFence, isConfirmedOff } from '#src/cluster/fencing/false-fence.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { check } from '#src/views/status/check.ts';
import {
  asked,
  confirmDown,
  isWhole,
  prefers,
  runningCluster,
  serviceOn,
  statusOf,
} from '#test/cluster/support/cluster.ts';
import { incarnation, ledgerOf, member, nodeEntry, record } from '#test/membership/support/samples.ts';

test('no services start and all nodes warn until the node has really been off', async () => {
  const world = await runningCluster({
    nodes: 2,
    services: [
      { name: 'a', domain: 'first' },
      { name: 'b', domain: 'first', autostart: false },
    ],
    domains: [prefers('first', 1, 2)],
  });
  for (const { id } of world.hosts) world.power.setMode(id, 'fails');
  world.network.cut(1, 2);
  await world.until('it is lost', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
  await world.run(6_000);
  world.confirmWrongly(2);
  const confirmation = await confirmDown(world, 1, 'node2');
  expect(confirmation.code).toBe('SUCCESS');
  expect(statusOf(world, 1).warnings).toEqual([]);
  world.network.heal();
  await world.until('it is heard', () => statusOf(world, 1).nodes[1]?.peer === 'up');
  await world.until('it is lost again', () => statusOf(world, 1).nodes[1]?.standing === 'lost');
  expect(statusOf(world, 1).warnings.join()).toContain(
    'node2 is recorded as off but still sends heartbeats: it kept running after it was confirmed down by root',
  );
  expect(check(statusOf(world, 1)).state).toBe('CRITICAL');
  const enable = await asked(world, world.host(1).daemon?.service({ verb: 'enable', service: 'b' }));
  expect(enable).toMatchObject({
    code: 'FENCE',
    message: expect.stringContaining('Reset node2 manually'),
  });
  await world.run(30_000);
  expect(world.services.starts).toEqual(['service:a@1']);
  // An operator follows the advice.
  world.host(2).powerOff();
  world.confirmOff(2);
  world.host(2).powerOn();
  await world.until('b runs', () => serviceOn(world, 1, 'service:b').state === 'started');
  await world.until('node 2 is a member', () => isWhole(world));
  expect(statusOf(world, 1).warnings.join()).not.toContain('is recorded as off');
});

describe('a false fence is detected', () => {
  const heard = (state: PeerView['state'], own = incarnation(2), silentFor = 0): PeerView => ({
    id: 2,
    state,
    incarnation: own,
    heartbeat: undefined,
    silentFor,
    unheardFor: 0,
    links: [],
  });
  const cases: readonly (readonly [string, Parameters<typeof nodeEntry>[0], PeerView, boolean])[] = [
    ['when the fenced incarnation is up', 'fenced', heard('up'), true],
    ['when it is late', 'fenced', heard('late'), true],
    [
      'when it sent a heartbeat after it was recorded as off',
      'fenced',
      heard('late', incarnation(2), 4_999),
      true,
    ],
    ['when it has missed one heartbeat', 'fenced', heard('up', incarnation(2), 1_900), true],
    ['not when it has sent nothing since it was off', 'fenced', heard('up', incarnation(2), 5_000), false],
    ['not when it is dead', 'fenced', heard('dead'), false],
    ['not when it was restarted', 'fenced', heard('up', incarnation(2, 2)), false],
    ['not when it was only lost', 'lost', heard('up'), false],
    ['not when it left', 'left', heard('up'), false],
  ];
  test.each(cases)('%s', (_, standing, peer, isFalseFence) => {
    const ledger = ledgerOf(record('node:2', nodeEntry(standing, incarnation(2))));
    const since = { keepalive: 1_000, offFor: () => 5_000 };
    const found = findFalseFence({ ledger, peers: [peer], nodeName: (id) => `node${id}`, ...since });
    expect(found !== undefined).toBe(isFalseFence);
  });

  test('a proof about another incarnation is ignored', () => {
    const ledger = ledgerOf(record('node:2', nodeEntry('fenced', incarnation(2))));
    expect(isConfirmedOff(ledger, member(2))).toBe(true);
    expect(isConfirmedOff(ledger, member(2, incarnation(2, 2)))).toBe(false);
  });
});
