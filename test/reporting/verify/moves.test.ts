/** The effect of a published difference between DRBD copies on plans, failback and failover. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { drbdResourcesOf } from '#src/config/guests.ts';
import { REGISTRY } from '#src/reporting/registry.ts';
import { publishDifferences } from '#src/reporting/verify/differences.ts';
import { asked, prefers, runningCluster } from '#test/cluster/support/cluster.ts';
import { guestOnDrbd } from '#test/cluster/support/guests.ts';

test('a difference warns in plans and commands, and postpones the failback, but not the failover', async () => {
  const parts = vi.spyOn(REGISTRY, 'verify');
  onTestFinished(() => parts.mockRestore());
  const policy = { domain: 'first', autoFailback: 'live', failbackDelay: 1_000 } as const;
  const world = await runningCluster({
    nodes: 2,
    domains: [prefers('first', 1, 2)],
    services: ['a', 'b'].map((name) => ({ ...guestOnDrbd(name), ...policy })),
  });
  const [resource = ''] = drbdResourcesOf(world.config.services);
  const suspects = [{ offset: 0, length: 4096, count: 1, checked: 0 }];
  const [context] = parts.mock.calls.find(([{ self }]) => self === 2) ?? expect.unreachable();
  const { daemon } = world.host(2);
  const owners = () => ['service:a', 'service:b'].flatMap((id) => world.where(id));
  const warning = expect.stringContaining('destroy the only good copy');

  expect(context.state.isCoordinator).toBe(false);
  void publishDifferences(context, [{ resource, minor: 0, added: 0, tried: 0, offset: 0, suspects }]);
  await world.run(5_000);
  expect((await asked(world, daemon?.plans.move({ services: ['service:a'] }))).warnings).toEqual([warning]);
  expect((await asked(world, daemon?.plans.move({ services: ['service:b'] }))).warnings).toEqual([]);
  expect((await asked(world, daemon?.plans.standby({ node: 'node1' }))).warnings).toEqual([warning]);
  for (const node of ['node1', 'node2'])
    expect((await asked(world, daemon?.reboots.plan({ node }))).warnings).toContainEqual(warning);

  world.apply({ kind: 'reset', node: 1 });
  await world.run(240_000);
  expect(owners()).toEqual([2, 1]);
  expect((await asked(world, daemon?.plans.rebalance())).warnings).toContainEqual(warning);
  void publishDifferences(context, []);
  await world.run(90_000);
  expect(owners()).toEqual([1, 1]);

  void publishDifferences(context, [{ resource, minor: 0, tried: 0, offset: 0, suspects }]);
  await world.run(5_000);
  const warned = { code: 'SUCCESS', message: warning };
  const migrate = (service: string) => asked(world, daemon?.service({ verb: 'migrate', service }));
  expect((await migrate('service:b')).message).not.toEqual(warning);
  expect(await migrate('service:a')).toMatchObject(warned);
  for (const verb of ['standby', 'reboot'] as const)
    expect(await asked(world, daemon?.restrict({ verb, node: 'node1' }))).toMatchObject(warned);
});
