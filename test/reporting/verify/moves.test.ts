/** The effect of a published difference between DRBD copies on moves, reboots and failovers. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { drbdResourcesOf } from '#src/config/guests.ts';
import { REGISTRY } from '#src/reporting/registry.ts';
import { publishDifferences } from '#src/reporting/verify/differences.ts';
import { readinessSummary } from '#src/views/readiness-text.ts';
import { asked, prefers, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { guestOnDrbd, powerLosses } from '#test/cluster/support/guests.ts';

const DIFFER = 'the copies of DRBD a differ';

/** Both guests run on node1, and a comparison has found a difference in the disk of `a`. */
async function differing() {
  const parts = vi.spyOn(REGISTRY, 'verify');
  onTestFinished(() => parts.mockRestore());
  const policy = { domain: 'first', autoFailback: 'live', failbackDelay: 1_000 } as const;
  const world = await runningCluster({
    nodes: 2,
    domains: [prefers('first', 1, 2)],
    services: ['a', 'b'].map((name) => ({ ...guestOnDrbd(name), ...policy })),
  });
  const [resource = ''] = drbdResourcesOf(world.config.services);
  const [context] = parts.mock.calls.find(([{ self }]) => self === 2) ?? expect.unreachable();
  async function publish(count: number): Promise<void> {
    const suspects = count === 0 ? [] : [{ offset: 0, length: 4096, count, checked: 0 }];
    void publishDifferences(context, [{ resource, minor: 0, tried: 0, offset: 0, suspects }]);
    await world.run(20_000);
  }
  await publish(1);
  const owners = (): string => ['service:a', 'service:b'].map((id) => world.where(id)[0] ?? 0).join(' ');
  return { world, daemon: world.host(2).daemon ?? expect.unreachable(), owners, repair: () => publish(0) };
}

test('status, dry runs and commands all refuse a move or a reboot until the repair', async () => {
  const { world, daemon, owners, repair } = await differing();
  for (const node of [1, 2])
    expect(statusOf(world, node).conditions).toMatchObject([
      { code: 'drbd.rechecking', resource: 'a' },
      { code: 'failover.not-ready', node: 'node1' },
    ]);
  const requests: readonly (() => Promise<object>)[] = [
    () => daemon.plans.move({ services: ['service:a'] }),
    () => daemon.plans.standby({ node: 'node1' }),
    () => daemon.service({ verb: 'migrate', service: 'service:a' }),
    () => daemon.service({ verb: 'relocate', service: 'service:a', node: 'node2' }),
    () => daemon.reboots.all({}),
    ...['node1', 'node2'].flatMap((node) => [
      () => daemon.reboots.plan({ node }),
      () => daemon.restrict({ verb: 'reboot', node }),
    ]),
  ];
  for (const request of requests) expect(JSON.stringify(await asked(world, request()))).toContain(DIFFER);
  await world.run(60_000);
  expect([owners(), powerLosses(world)]).toEqual(['1 1', [0, 0]]);

  await asked(world, daemon.restrict({ verb: 'standby', node: 'node1' }));
  await world.run(60_000);
  expect(owners()).toBe('1 2');
  await repair();
  expect(owners()).toBe('2 2');
});

test('a failover ignores the difference, and the failback waits for the repair', async () => {
  const { world, owners, repair } = await differing();
  world.host(1).powerOff('fence');
  await world.run(240_000);
  expect(owners()).toBe('2 1');
  await repair();
  expect(owners()).toBe('1 1');
  expect(statusOf(world, 1).readiness?.state).toBe('ready');
});

test('a node that shuts down stops its guest, and only an operator then starts the other copy', async () => {
  const { world, daemon, owners } = await differing();
  await world.run(60_000);
  const { readiness = expect.unreachable() } = statusOf(world, 2);
  expect(readiness.nodes).toMatchObject([{ state: 'not-ready', down: ['service:a'] }, { state: 'ready' }]);
  expect(readinessSummary(readiness)).toBe(
    `If node1 fails, service:a starts on a copy that may be damaged: ${DIFFER}. A shutdown of node1 therefore leaves service:a down`,
  );
  expect(await asked(world, world.host(1).leave())).toBeUndefined();
  await world.run(60_000);
  expect(owners()).toBe('0 2');
  expect(JSON.stringify(statusOf(world, 2))).toContain('picket enable service:a node2');
  await asked(world, daemon.service({ verb: 'enable', service: 'service:a', node: 'node2' }));
  expect(owners()).toBe('2 2');
});
