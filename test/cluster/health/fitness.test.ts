/** A fault that would only matter in a failover is reported on every node, and clears after its repair. */
import { expect, test } from 'vitest';
import { fitnessOf } from '#src/cluster/ledger/fitness-records.ts';
import { RESOURCE_DEFAULTS } from '#src/config/defaults.ts';
import type { ResourceConfig } from '#src/config/model.ts';
import { nodeRecord, toLedger } from '#src/membership/ledger.ts';
import { drbdadm } from '#src/sim/drbd-tools.ts';
import { asked, isWhole } from '#test/cluster/support/cluster.ts';
import type { ClusterPlan } from '#test/simulator/cluster-config.ts';
import { readLedger } from '#test/simulator/rules/ledger-file.ts';
import { createWorld } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

const A = 'service:a';

async function running(
  services: ClusterPlan['services'],
): Promise<{ world: World; owner: number; standby: number }> {
  const world = createWorld(1, { nodes: 2, services });
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  const [owner = 0] = world.where(A);
  return { world, owner, standby: 3 - owner };
}

function warnings(world: World, node: number): readonly string[] {
  return world.host(node).daemon?.status().warnings ?? [];
}

async function shownOnBoth(world: World, text: string): Promise<void> {
  await world.until(text, () =>
    [1, 2].every((node) => warnings(world, node).some((one) => one.includes(text))),
  );
}

async function clearedOnBoth(world: World): Promise<void> {
  await world.until('no warnings', () => [1, 2].every((node) => warnings(world, node).length === 0));
}

function recorded(world: World, node: number): readonly string[] {
  const ledger = toLedger(readLedger(world.host(3 - node).disk)?.records ?? []);
  return Object.keys(fitnessOf(ledger, node, nodeRecord(ledger, node).incarnation?.boot));
}

function withDrbd(): ClusterPlan['services'] {
  const resource = (type: string, name: string, children: readonly ResourceConfig[]): ResourceConfig => ({
    ...RESOURCE_DEFAULTS,
    id: `${type}:${name}`,
    type,
    name,
    attributes: { resource: 'r0' },
    children,
  });
  return [{ name: 'a', resources: [resource('drbd', 'r0', [resource('sim', 'a', [])])] }];
}

test('a unit that disappears from the standby is reported, and the failover there really fails', async () => {
  const { world, owner, standby } = await running([{ name: 'a' }]);
  world.apply({ kind: 'unit', service: A, node: standby, missing: true });
  await shownOnBoth(
    world,
    `${A} cannot start on node${standby}: unit a.service does not exist. Install the unit on node${standby}`,
  );
  expect(recorded(world, standby)).toEqual([A]);
  world.apply({ kind: 'unit', service: A, node: standby, missing: false });
  await clearedOnBoth(world);
  expect(recorded(world, standby)).toEqual([]);

  world.apply({ kind: 'unit', service: A, node: standby, missing: true });
  world.apply({ kind: 'power-off', node: owner });
  await world.until('a start is attempted', () => world.services.starts.includes(`${A}@${standby}`));
  await world.run(5_000);
  expect(world.where(A)).not.toContain(standby);
  await world.repair();
});

test('the record lists every affected service, and survives a restart of the daemon', async () => {
  const { world } = await running([
    { name: 'a' },
    ...Array.from({ length: 30 }, (_, index) => ({ name: `s${index}` })),
  ]);
  for (const { id } of world.config.services)
    world.apply({ kind: 'unit', service: id, node: 2, missing: true });
  await world.until('all are recorded', () => recorded(world, 2).length === 31);
  world.apply({ kind: 'restart-daemon', node: 2 });
  for (let second = 0; second < 10; second += 1) {
    await world.run(1_000);
    expect(recorded(world, 2)).toHaveLength(31);
  }
});

test.each(['owner', 'standby'] as const)(
  'a dead DRBD disk on the %s is reported on both nodes',
  async (which) => {
    const { world, ...nodes } = await running(withDrbd());
    await clearedOnBoth(world);
    world.apply({ kind: 'drbd-disk', resource: 'r0', node: nodes[which], dead: true });
    await shownOnBoth(world, 'drbdadm adjust r0');
    expect(world.host(nodes.owner).daemon?.status().degraded).toHaveLength(1);
    world.apply({ kind: 'drbd-disk', resource: 'r0', node: nodes[which], dead: false });
    await clearedOnBoth(world);
    expect(world.services.starts).toHaveLength(1);

    world.apply({ kind: 'drbd-disk', resource: 'r0', node: nodes[which], dead: true });
    world.apply({ kind: 'power-off', node: 3 - nodes[which] });
    await world.run(60_000);
    await world.repair();
  },
);

test('a disconnected copy is reported on both nodes, and the suggested command reconnects it', async () => {
  const { world, standby } = await running(withDrbd());
  world.apply({ kind: 'operator', node: 1, verb: 'freeze', service: A });
  await world.run(2_000);
  for (const device of world.drbd.devices) await drbdadm(world.drbd, standby, device, ['disconnect']);
  world.drbd.changed();
  await shownOnBoth(
    world,
    `${A} has no usable copy on node${standby}: the local copy of DRBD r0 is Outdated`,
  );
  for (const device of world.drbd.devices) await drbdadm(world.drbd, standby, device, ['adjust']);
  world.apply({ kind: 'operator', node: 1, verb: 'thaw', service: A });
  await clearedOnBoth(world);
});

test('explain shows a finding on the line of its node, which remains eligible', async () => {
  const { world, standby } = await running([{ name: 'a' }]);
  world.apply({ kind: 'unit', service: A, node: standby, missing: true });
  await shownOnBoth(world, 'unit a.service does not exist');
  const { explanations } = await asked(world, world.host(standby).daemon?.explain(A));
  const [own, other] = explanations[0]?.nodes ?? [];
  expect(own?.reasons.join()).not.toContain('a.service');
  expect(other?.eligible).toBe(true);
  expect(other?.reasons[0]).toBe('a start would fail (unit a.service does not exist)');
});
