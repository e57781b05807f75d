/** `picket doctor` checks the fence devices instead of relying on the last periodic check. */
import { expect, test } from 'vitest';
import { areasWithoutErrors, examine } from '#src/apps/cli/doctor/command.ts';
import { asked, isWhole, runningCluster, statusOf } from '#test/cluster/support/cluster.ts';
import { clusterConfig } from '#test/simulator/cluster-config.ts';
import { createWorldFrom } from '#test/simulator/world.ts';
import type { World } from '#test/simulator/world-type.ts';

async function doctor(world: World, node: number) {
  const client = { doctor: world.host(node).daemon?.doctor, status: async () => statusOf(world, node) };
  const { report } = await asked(world, examine(client as never, statusOf(world, node), 0));
  return {
    well: areasWithoutErrors(report)
      .map(({ text }) => text)
      .join('\n'),
    findings: report.findings.map(({ text }) => text).join('\n'),
  };
}

async function cluster(): Promise<World> {
  const world = await runningCluster({ nodes: 2, services: [{ name: 'web' }] });
  await world.run(20_000);
  return world;
}

test.each([
  [1, 1],
  [1, 2],
  [2, 1],
  [2, 2],
])('doctor on node%i and status agree on a changed password of node%i', async (node, target) => {
  const world = await cluster();
  world.power.setMode(target, 'wrong-password');
  const broken = await doctor(world, node);
  expect(broken.findings).toContain(`cannot use bmc${target}`);
  expect(broken.well).not.toMatch(/can be fenced|Failover ready/);
  for (const at of [1, 2]) expect(statusOf(world, at).nodes[target - 1]?.fencing?.armed).toBe('no');

  world.power.setMode(target, 'ok');
  expect((await doctor(world, node)).findings, 'a recent check is not repeated').toContain('cannot use');
  await world.run(10_000);
  const repaired = await doctor(world, node);
  expect(repaired.findings).not.toContain(`bmc${target}`);
  expect(repaired.well).toContain('node1 and node2 can be fenced');
});

test('doctor does not wait for a device that hangs, and reports the incomplete check', async () => {
  const world = await cluster();
  world.power.setMode(1, 'hangs');
  const { findings, well } = await doctor(world, 1);
  expect(findings).toContain('fence device bmc1 of node1 has not responded');
  expect(well).not.toContain('can be fenced');
});

test('a host check that hangs is reported, and the other results of that node are kept', async () => {
  const hostCheckOf = (node: number) => () =>
    node === 2 ? new Promise<never>(() => {}) : Promise.resolve([]);
  const world = createWorldFrom(clusterConfig({ nodes: 2, services: [{ name: 'web' }] }), 1, undefined, {
    hostCheckOf,
  });
  world.powerOnAll();
  await world.until('everything runs', () => isWhole(world));
  const { findings, well } = await doctor(world, 1);
  expect(findings).toContain('cannot check the requirements of cluster.xml');
  expect(well).toContain('valid and identical on node1 and node2');
  expect(well).not.toContain('is active on');
});
