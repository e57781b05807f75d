/** A host of the recommended pair is cut off together with its BMC, and nothing resets it. */
import { afterEach, expect, test, vi } from 'vitest';
import { copyRecordsOf } from '#src/cluster/ledger/drbd-records.ts';
import { Membership } from '#src/membership/membership.ts';
import { asked, confirmDown, statusOf } from '#test/cluster/support/cluster.ts';
import { CABLE, NODES, RECOMMENDED } from '#test/simulator/pair/config.ts';
import { createPair, type Pair } from '#test/simulator/pair/pair.ts';

afterEach(() => void vi.restoreAllMocks());

function connect({ world, lan }: Pair, node: number, isUp: boolean): void {
  for (const id of NODES)
    world.apply({ kind: 'interface', node: id, link: CABLE, mode: isUp ? 'up' : 'no-carrier' });
  for (const port of [`host${node}`, `bmc${node}`] as const) lan.set(port, isUp ? 'forwarding' : 'down');
}

/** A guest cannot shut down while its disk is suspended. */
async function overtaken(node: number, stop: 'hang' | 'ok' = 'hang'): Promise<Pair> {
  const pair = createPair(RECOMMENDED, node);
  await pair.start();
  for (const id of NODES) pair.setBootTime(id, 10_000);
  pair.world.apply({ kind: 'watchdog-resets', node, by: 'nothing' });
  pair.world.services.behave(`service:guest${node}`, node, { stop });
  connect(pair, node, false);
  await pair.run(35_000);
  expect(pair.world.where(`service:guest${node}`)).toContain(3 - node);
  return pair;
}

const losses = ({ world }: Pair): readonly number[] => world.hosts.map((host) => host.losses);
const logOf = ({ world }: Pair): string =>
  world.events.map(({ at, who, text }) => `${at} ${who} ${text}`).join('\n');
const hasDiverged = ({ world }: Pair, node: number): boolean =>
  world.drbd.devices.some((device) => world.drbd.side(device, node).diverged);

test.each([
  { node: 1, restarts: [] },
  { node: 2, restarts: [2] },
  { node: 1, restarts: [2] },
])('node $node is contained and fenced again (restarted daemons: $restarts)', async ({ node, restarts }) => {
  const pair = await overtaken(node);
  for (const id of restarts) pair.world.apply({ kind: 'kill-daemon', node: id, restart: true });
  connect(pair, node, true);
  await pair.until('"Failover ready"', pair.isReady, 180_000);
  expect(logOf(pair)).toContain(`node${node} fence.recorded-off`);
  expect(losses(pair)).toEqual(NODES.map((id) => Number(id === node)));
});

test('a node that has stopped its guest rejoins without a reboot, and its copy is trusted again', async () => {
  const starts = vi.spyOn(Membership.prototype, 'start');
  const pair = await overtaken(1, 'ok');
  connect(pair, 1, true);
  await pair.until('"Failover ready"', pair.isReady, 120_000);
  expect(losses(pair)).toEqual([0, 0]);

  const { world } = pair;
  world.apply({ kind: 'operator', node: 1, verb: 'migrate', service: 'service:guest1', target: 1 });
  await pair.run(30_000);
  expect(world.where('service:guest1')).toEqual([1]);
  // The peer dies just after it has stored a precautionary mark.
  const diverged = { since: 1, isPending: true };
  for (const { agreement } of starts.mock.contexts as Membership[])
    Object.assign(copyRecordsOf(agreement.ledger, 2)['guest1'] ?? {}, { diverged });
  pair.setBootTime(2, 3_600_000);
  world.host(2).powerOff();
  const writesAlone = (): boolean => world.drbd.devices.every((one) => world.drbd.side(one, 1).diverged);
  await pair.until('both guests to write', writesAlone, 60_000);
});

test('a stale copy neither claims a fence nor resumes if an older peer admits its node', async () => {
  // Earlier releases send no notice after a fence by timeout.
  const start: Membership['start'] = Reflect.get(Membership.prototype, 'start');
  vi.spyOn(Membership.prototype, 'start').mockImplementation(function (this: Membership) {
    const echoes = this.echoing.echoes.bind(this.echoing);
    this.echoing.echoes = (link, now) => echoes(link, now).map(({ off: _, ...echo }) => echo);
    return start.call(this);
  });
  const pair = await overtaken(1);
  // Only the ledger shows a new daemon that its copy is stale.
  pair.world.apply({ kind: 'kill-daemon', node: 1, restart: true });
  connect(pair, 1, true);
  await pair.run(70_000);
  expect([losses(pair), hasDiverged(pair, 1)]).toEqual([[0, 0], false]);
  expect(JSON.stringify(statusOf(pair.world, 1).waits)).toContain('node2 may have newer data');
  // An earlier release on the stale node would send this claim.
  expect(
    await pair.world
      .host(2)
      .daemon?.drbd.handlers['drbd-claim']({ asker: 1, target: 2, ready: true }, {} as never),
  ).toMatchObject({ code: 'FAIL' });
});

test('no stale copy is used if the peer has died since the takeover, until an operator chooses it', async () => {
  const pair = await overtaken(1);
  pair.setBootTime(2, 3_600_000);
  pair.world.host(2).powerOff();
  connect(pair, 1, true);
  await pair.run(90_000);
  expect(statusOf(pair.world, 1).nodes[1]?.standing).toBe('fenced');
  expect(hasDiverged(pair, 1)).toBe(false);
  const command = { resource: 'guest2', node: 'node1', who: 'root' };
  await confirmDown(pair.world, 1, 'node2');
  pair.world.host(2).powerOff();
  expect(await asked(pair.world, pair.world.host(1).daemon?.drbd.useData(command))).toMatchObject({
    code: 'SUCCESS',
  });
  await pair.until('the chosen copy', () => pair.world.where('service:guest2').includes(1), 60_000);
});
