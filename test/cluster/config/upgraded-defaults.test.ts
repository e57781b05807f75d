/** The reference pair, whose cluster.xml states no defaults, before and after its last node is upgraded. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { witnessRole } from '#src/cluster/ledger/witness-role.ts';
import { Membership } from '#src/membership/membership.ts';
import type { PeerView } from '#src/membership/peer-view.ts';
import { THIS_RELEASE } from '#src/wire/abilities.ts';
import { push } from '#test/cluster/support/configs.ts';
import { places } from '#test/cluster/support/guests.ts';
import { RECOMMENDED } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

function asOlder({ heartbeat, ...peer }: PeerView): PeerView {
  const abilities = heartbeat?.abilities?.filter((one) => one !== THIS_RELEASE) ?? [];
  return { ...peer, heartbeat: heartbeat && { ...heartbeat, abilities } };
}

/** Each node takes its peer for the previous release, and therefore has the defaults of that release itself. */
async function halfUpgraded(): Promise<Pair & { upgrade(): Promise<void> }> {
  const { peer, peers } = Membership.prototype;
  const older = [
    vi.spyOn(Membership.prototype, 'peers').mockImplementation(function (this: Membership) {
      return peers.call(this).map(asOlder);
    }),
    vi.spyOn(Membership.prototype, 'peer').mockImplementation(function (this: Membership, id) {
      const seen = peer.call(this, id);
      return seen && asOlder(seen);
    }),
  ];
  const restore = (): void => {
    for (const spy of older) spy.mockRestore();
  };
  onTestFinished(restore);
  const pair = createPair(RECOMMENDED, 1);
  onTestFinished(() => pair.world.end());
  await pair.start();
  return {
    ...pair,
    async upgrade() {
      restore();
      pair.world.apply({ kind: 'restart-daemon', node: 2 });
      await pair.run(90_000);
    },
  };
}

function isOptional({ world }: Pair): boolean {
  return witnessRole(world.host(1).daemon?.core.state.ledger ?? new Map()).optional === true;
}

test('the witness becomes optional with the last upgrade, which disturbs no guest and no host', async () => {
  const pair = await halfUpgraded();
  const { world } = pair;
  await pair.run(30_000);
  expect(isOptional(pair)).toBe(false);
  const seen = world.events.length;
  await pair.upgrade();
  expect(isOptional(pair)).toBe(true);
  expect(
    world.events.slice(seen).filter(({ text }) => /guest\d.* (is active|stop)|power|fenc/.test(text)),
  ).toEqual([]);
  expect(world.hosts.map(({ losses }) => losses)).toEqual([0, 0]);
});

test.each([
  [false, '1 2'],
  [true, '2 2'],
])('upgraded: %s. A firewall on node1 leaves the guests on %s', async (isUpgraded, expected) => {
  const pair = await halfUpgraded();
  await (isUpgraded ? pair.upgrade() : pair.run(90_000));
  pair.world.bridges.setFiltering(1, true);
  await pair.run(90_000);
  expect(places(pair.world)).toBe(expected);
});

test.each([false, true])('upgraded: %s. The running daemon detects a crash early', async (isUpgraded) => {
  const pair = await halfUpgraded();
  if (isUpgraded) await pair.upgrade();
  pair.world.apply({ kind: 'pause', node: 2, ms: 600_000 });
  await pair.run(8_000);
  const peer = pair.world.host(1).daemon?.core.state.peers[0];
  expect(peer?.state).toBe(isUpgraded ? 'dead' : 'late');
});

test('<backup> is refused until the last node is upgraded', async () => {
  const pair = await halfUpgraded();
  const { config } = pair.world;
  const next = { ...config, version: config.version + 1, backup: { to: '/backup', variables: [] } as never };
  expect((await push(pair.world, 1, next)).message).toMatch(/^The element <backup> .* Upgrade node\d first/);
  await pair.upgrade();
  expect(await push(pair.world, 1, next)).toMatchObject({ ok: true });
});

test('a host whose daemon is down during the last upgrade keeps its guest', async () => {
  const pair = await halfUpgraded();
  const { world } = pair;
  world.host(1).killDaemon();
  await pair.run(30_000);
  await pair.upgrade();
  world.apply({ kind: 'restart-daemon', node: 2 });
  await pair.run(60_000);
  expect([places(world), world.hosts.map(({ losses }) => losses)]).toEqual(['1 2', [0, 0]]);
});
